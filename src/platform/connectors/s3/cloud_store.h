// What S3, Azure Blob Storage and Google Cloud Storage have in common: the interface that the object sinks, the Iceberg
// sink and the brokers use, and the rules by which a request is repeated and a listing is continued.
//
// Errors: those of store.h, not_found for a missing object, and permission_denied if the login is valid but lacks a right.
#pragma once

#include <mutex>

#include "io/object_store.h"
#include "platform/aws/credentials.h"
#include "platform/aws/xml.h"
#include "platform/connectors/s3/store.h"
#include "platform/connectors/transport/oauth.h"

namespace millrace::connectors::s3 {

using aws::AccessKey, aws::Credentials, aws::CredentialsConfig, aws::Endpoint;
using aws::aws_host, aws::element_of, aws::is_aws_region, aws::sign, aws::take_element, aws::url_of,
    aws::worker_endpoint_url;

inline aws::Caller caller_in(const connect::RequestContext& context) {
  return {context.trace(), context.wall_ms(), &context.stopping()};
}

struct Setting {
  std::string_view key{};  ///< for messages
  std::string value{};
};

/// How a store is reached.
struct Link {
  http::ClientConfig http{.timeout_ms = 300'000};
  int64_t retries = 0;
  int64_t backoff_ms = 0;
};

/// Error: wrong_setting().
Result<Endpoint> parse_endpoint(const Setting& url);

/// True if there is a proxy, unless it only carries a tunnel whose TLS the settings have not changed.
inline bool proxy_could_read(const Endpoint& endpoint, const http::ClientConfig& client) {
  return !client.proxy.url.empty() && (endpoint.scheme != "https" || client.tls != security::TlsConfig());
}

/// Thread-safe, except for abort() and abort_others(). No request is conditional, because not all stores honour that.
class CloudStore : public Store {
 public:
  Status probe() final;
  Result<bool> exists(const std::string& object) final;
  /// The whole object if `size` is 0, else at most that range.
  Result<std::string> read(const std::string& object, uint64_t position = 0, uint64_t size = 0);
  /// A missing object is no error.
  Status remove(const std::string& object);
  /// See io::ObjectStore::list(). Keys must need no escaping in XML.
  Result<io::ObjectListing> list(const std::string& folder, const std::string& after, bool subfolders);

 protected:
  struct Call {
    std::string_view method = "GET";
    std::string_view object{};  ///< empty for the bucket itself
    http::Fields query{};
    std::string body{};
    http::Fields headers{};   ///< with names in lower case
    bool is_hurried = false;  ///< one attempt of some seconds, also while the task is stopping
  };
  struct PageRequest {
    std::string_view prefix{};
    std::string_view after{};  ///< the page may have earlier keys, too
    bool subfolders = false;
    bool wants_one = false;  ///< only the first key matters
    std::string token{};
    bool is_hurried = false;
  };
  struct Page {
    std::vector<io::ObjectListing::Object> objects{};
    bool is_last = true;
    std::string token{};  ///< of the next page
  };

  /// `grant` gives the token that each request gets after address().
  CloudStore(Endpoint endpoint, Link link, std::optional<OAuthGrant> grant, connect::RequestContext& context);

  /// Sends the request until judge() accepts the response, or its error is not transient, or the retries are used up.
  Result<http::Response> send(Call call);
  /// In base64, for the header Content-MD5. Empty if OpenSSL has MD5 disabled.
  static std::string md5_of(ByteView bytes);

  /// Sets the URL, and a signature if the login has one. `request` has the call's method, headers and body.
  virtual Status address(const Call& call, http::ClientRequest& request) = 0;
  virtual Status judge(const Call& call, const http::Response& response) const = 0;
  /// For a response other than 401. True if the login was at fault, and the next request will have a new one.
  virtual bool renews_login(const http::Response& /*response*/) { return false; }
  virtual Call reading(const std::string& object) const { return {.object = object}; }
  virtual Result<Page> list_page(const PageRequest& request) = 0;

  const Endpoint endpoint_;
  connect::RequestContext& context_;

 private:
  Result<http::Response> send_as_user(const Call& call, http::ClientRequest& request);
  Result<std::string> token();
  /// The first page for which `has_enough` is true, or the last one.
  Result<Page> find_page(PageRequest request, const std::function<bool(Page&)>& has_enough);

  const Link link_;
  const http::Client client_;
  const http::Client hurried_client_;
  const http::Client token_client_;
  std::mutex token_mutex_;
  std::optional<OAuthTokens> tokens_;
};

}  // namespace millrace::connectors::s3
