// The S3 API. Google's XML API accepts it, too, with an HMAC key.
#pragma once

#include "platform/connectors/s3/cloud_store.h"

namespace millrace::connectors::s3 {

/// Where a bucket is, as a connector's settings have it.
struct Address {
  Setting url;  ///< empty for the worker's AWS_ENDPOINT_URL, or else AWS
  Setting region;
  Setting bucket;
  Setting key_id;  ///< empty for the worker's credentials, if the worker has chosen the host
  Setting secret;
  std::string session_token;
  bool path_style;
  http::Proxy proxy{};
  security::TlsConfig tls{};
  bool is_from_operator = false;  ///< the process's own credentials may then go to any host
};

struct BucketConfig {
  std::string_view name_key{};  ///< the setting with the name of the bucket
  Endpoint endpoint{};
  CredentialsConfig credentials{};
  Link link{};
  http::Fields object_headers{};  ///< for a new object: its encryption and its ACL
  http::Fields part_headers{};    ///< for each part: the customer's key

  /// Without headers and retries. Error of both: wrong_setting().
  static Result<BucketConfig> at(const Address& address);
  static Result<BucketConfig> of(const service::Options& options, connect::Context& context);
};

class Bucket final : public CloudStore {
 public:
  Bucket(BucketConfig config, connect::RequestContext& context);

  Status add_part(Upload& upload, std::string bytes) override;
  Status complete(Upload& upload, std::string rest) override;
  Status tag(const std::string& object, const http::Fields& tags) override;
  void abort(const Upload& upload) override;
  void abort_others(const std::string& object) override;

  using CloudStore::md5_of;

 private:
  Status address(const Call& call, http::ClientRequest& request) override;
  Status judge(const Call& call, const http::Response& response) const override;
  bool renews_login(const http::Response& response) override;
  Call reading(const std::string& object) const override {
    return {.object = object, .headers = config_.part_headers};
  }
  Result<Page> list_page(const PageRequest& request) override;

  const BucketConfig config_;
  std::mutex credentials_mutex_;
  Credentials credentials_;
  bool aborts_work_ = true;
};

}  // namespace millrace::connectors::s3
