// The requests of the S3 API that the S3 sink, the Iceberg sink and tiered storage need. None is conditional, because Garage ignores conditions, and none
// depends on the order of a listing, because SeaweedFS has its own.
#pragma once

#include <mutex>

#include "io/object_store.h"
#include "platform/connectors/s3/credentials.h"
#include "platform/connectors/s3/store.h"
#include "platform/connectors/transport/oauth.h"

namespace millrace::connectors::s3 {

/// Where a bucket is, as a connector's settings have it.
struct Address {
  struct Setting {
    std::string_view key;  ///< for messages
    std::string value;
  };
  Setting url;  ///< empty for the worker's AWS_ENDPOINT_URL, or else AWS
  Setting region;
  Setting bucket;
  Setting key_id;  ///< empty for the worker's credentials, if the worker has chosen the host
  Setting secret;
  std::string session_token;
  bool path_style;
  http::Proxy proxy{};
  security::TlsConfig tls{};
  std::optional<OAuthGrant> grant{};  ///< instead of a key
  bool is_from_operator = false;      ///< the process's own credentials may then go to any host
};

struct BucketConfig {
  std::string_view name_key{};  ///< the setting with the name of the bucket
  Endpoint endpoint{};
  CredentialsConfig credentials{};
  std::optional<OAuthGrant> grant{};  ///< replaces the credentials
  http::ClientConfig http{};
  http::Fields object_headers{};  ///< for a new object: its encryption and its ACL
  http::Fields part_headers{};    ///< for each part: the customer's key
  int64_t retries = 0;
  int64_t backoff_ms = 0;

  /// Without headers and retries. Error of both: wrong_setting().
  static Result<BucketConfig> at(const Address& address);
  static Result<BucketConfig> of(const service::Options& options, connect::Context& context);
};

/// Thread-safe, except for abort() and abort_others().
class Bucket final : public Store {
 public:
  Bucket(BucketConfig config, connect::RequestContext& context);

  Status probe() override;
  Result<bool> exists(const std::string& object) override;
  Status add_part(Upload& upload, std::string bytes) override;
  Status complete(Upload& upload, std::string rest) override;
  Status tag(const std::string& object, const http::Fields& tags) override;
  /// The whole object if `size` is 0, else at most that range. Errors also: not_found.
  Result<std::string> read(const std::string& object, uint64_t position = 0, uint64_t size = 0);
  Status remove(const std::string& object);
  /// See io::ObjectStore::list(). Keys must need no escaping in XML.
  Result<io::ObjectListing> list(const std::string& folder, const std::string& after, bool subfolders);

  void abort(const Upload& upload) override;
  void abort_others(const std::string& object) override;

 private:
  Result<http::Response> send(std::string_view method, std::string_view object, const http::Fields& query,
                              std::string body = {}, http::Fields headers = {});

  Result<http::Response> first_filled_page(const http::Fields& query);

  /// Sets the URL and the login of `request`, and sends it. After a refusal it may do so again with a new login.
  Result<http::Response> send_as_user(const http::Client& client, http::ClientRequest& request,
                                      std::string_view object, const http::Fields& query);

  const BucketConfig config_;
  connect::RequestContext& context_;
  std::mutex login_mutex_;  // for the next two
  Credentials credentials_;
  std::optional<OAuthTokens> tokens_;
  http::Client client_;
  http::Client short_timeout_client_;
  bool aborts_work_ = true;
};

}  // namespace millrace::connectors::s3
