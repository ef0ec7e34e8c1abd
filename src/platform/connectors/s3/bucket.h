// The requests of the S3 API that the S3 sink and the Iceberg sink need. None is conditional, because Garage ignores conditions, and none
// depends on the order of a listing, because SeaweedFS has its own.
//
// Errors: unavailable() if the store does not answer, is overloaded or has lost an upload; all others fail the task.
#pragma once

#include "platform/connect/api/plugin.h"
#include "platform/connectors/s3/signature.h"

namespace millrace::connectors::s3 {

/// Each part of an upload but the last has at least this size.
inline constexpr size_t kPartBytesMin = 5 << 20;

/// The variables AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. A request shows the id and the token to
/// the server, and the server can replay it. So they must go to no host that a connector's settings have chosen.
AccessKey worker_access_key();

/// Where a bucket is, as a connector's settings have it.
struct Address {
  struct Setting {
    std::string_view key;  ///< for messages
    std::string value;
  };
  Setting url;  ///< empty for the worker's AWS_ENDPOINT_URL, or else AWS
  Setting region;
  Setting bucket;
  Setting key_id;  ///< empty for worker_access_key(), if the worker has chosen the host
  Setting secret;
  std::string session_token;
  bool path_style;
};

struct BucketConfig {
  Endpoint endpoint{};
  AccessKey key{};
  http::ClientConfig http{};
  http::Fields object_headers{};  ///< for a new object: its encryption and its ACL
  http::Fields part_headers{};    ///< for each part: the customer's key
  int64_t retries = 0;
  int64_t backoff_ms = 0;

  /// Without TLS settings, headers and retries. Error of both: wrong_setting().
  static Result<BucketConfig> at(const Address& address);
  static Result<BucketConfig> of(const service::Options& options, connect::Context& context);
};

/// A multipart upload. Its object is invisible until it is completed.
struct Upload {
  std::string object{};
  std::string id{};  ///< empty before the first part
  std::vector<std::string> etags{};
};

class Bucket {
 public:
  Bucket(BucketConfig config, connect::Context& context);

  /// Whether the bucket exists and the credentials are valid.
  Status probe();
  /// Begins the upload with its first part.
  Status add_part(Upload& upload, std::string bytes);
  /// Makes the object visible, with `rest` at its end, and replaces any object of its name.
  Status complete(Upload& upload, std::string rest);
  Status tag(const std::string& object, const http::Fields& tags);
  /// The whole object if `size` is 0, else at most that range. Errors also: not_found.
  Result<std::string> read(const std::string& object, uint64_t position = 0, uint64_t size = 0);
  Status remove(const std::string& object);

  // These two only free space, so they report no errors.

  /// Also works while the task is stopping. After one failure, further calls do nothing.
  void abort(const Upload& upload);
  /// Aborts the uploads of this object that killed tasks have left.
  void abort_others(const std::string& object);

 private:
  Result<http::Response> send(std::string_view method, std::string_view object, const http::Fields& query,
                              std::string body = {}, http::Fields headers = {});

  const BucketConfig config_;
  connect::Context& context_;
  http::Client client_;
  http::Client impatient_client_;
  bool aborts_work_ = true;
};

}  // namespace millrace::connectors::s3
