#include "platform/connectors/s3/cloud_store.h"

#include <openssl/evp.h>
#include <re2/re2.h>

#include "base/strings/text.h"
#include "platform/connectors/transport/http_target.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

constexpr int64_t kHurriedTimeoutMs = 3'000;

/// Without TLS, the proxy of the environment could read the records.
Link for_endpoint(Link link, const Endpoint& endpoint) {
  link.http.use_proxy = link.http.use_proxy && endpoint.scheme == "https";
  return link;
}

/// The store's own authorities do not vouch for a token endpoint, and no proxy can reach a metadata server.
http::ClientConfig token_client_config(const Link& link, const std::optional<OAuthGrant>& grant) {
  const bool has_tls = grant && grant->token_url.starts_with("https://");
  return {.connect_timeout_ms = 3'000,
          .timeout_ms = 10'000,
          .body_bytes_max = 1 << 20,
          .use_proxy = has_tls,
          .proxy = has_tls ? link.http.proxy : http::Proxy()};
}

/// For a failure of TLS or of a login, which the callers would take for a missing object or a missing right.
Error as_wrong_setting(Error error) {
  if (!connect::is_transient(error)) error.code = ErrorCode::invalid_config;
  return error;
}

/// A login that may only write cannot list.
bool lacks_right(const Error& error) {
  return error.code == ErrorCode::permission_denied;
}

}  // namespace

Result<Endpoint> parse_endpoint(const Setting& url) {
  Endpoint endpoint;
  if (!RE2::FullMatch(url.value, R"((https?)://([\w.:\[\]-]+)((?:/[\w.~-]+)*)/?)", &endpoint.scheme,
                      &endpoint.host, &endpoint.path))
    return connect::wrong_setting(url.key, "expected http://HOST:PORT or https://HOST:PORT, without a login");
  return endpoint;
}

CloudStore::CloudStore(Endpoint endpoint, Link link, std::optional<OAuthGrant> grant,
                       connect::RequestContext& context)
    : endpoint_(std::move(endpoint)),
      context_(context),
      link_(for_endpoint(std::move(link), endpoint_)),
      client_(link_.http),
      hurried_client_({.tls = link_.http.tls,
                       .timeout_ms = kHurriedTimeoutMs,
                       .use_proxy = link_.http.use_proxy,
                       .proxy = link_.http.proxy}),
      token_client_(token_client_config(link_, grant)) {
  if (grant) tokens_.emplace(std::move(*grant), context);
}

std::string CloudStore::md5_of(ByteView bytes) {
  uint8_t digest[16];
  const bool made = EVP_Digest(bytes.data(), bytes.size(), digest, nullptr, EVP_md5(), nullptr) == 1;
  return made ? security::to_base64(digest) : "";
}

Result<std::string> CloudStore::token() {
  const std::scoped_lock lock(token_mutex_);
  Result<std::string> found = tokens_->token(token_client_);
  return found.ok() ? found : as_wrong_setting(found.error());
}

Result<http::Response> CloudStore::send_as_user(const Call& call, http::ClientRequest& request) {
  for (bool is_first = true;; is_first = false) {
    request.headers = call.headers;
    TRY(address(call, request));
    if (tokens_) {
      TRY_ASSIGN(const std::string bearer, token());
      request.headers.emplace_back("authorization", "Bearer " + bearer);
    }
    Result<http::Response> response = (call.is_hurried ? hurried_client_ : client_).send(request);
    if (!response) return as_wrong_setting(transport_error(response.error(), endpoint_.host));
    if (!is_first) return response;
    if (tokens_ && response->status == 401) {
      const std::scoped_lock lock(token_mutex_);
      tokens_->forget();
    } else if (!renews_login(*response)) {
      return response;
    }
  }
}

Result<http::Response> CloudStore::send(Call call) {
  constexpr int64_t kRetryAfterSecondsMax = 10;
  http::ClientRequest request{.method = std::string(call.method),
                              .body = std::exchange(call.body, {}),
                              .content_type = "application/octet-stream",
                              .cancelled = call.is_hurried ? nullptr : &context_.stopping()};
  for (int64_t attempt = 0;; ++attempt) {
    Result<http::Response> response = send_as_user(call, request);
    const Status status = response ? judge(call, *response) : Status(response.error());
    if (status) return response;
    Error error = status.error();
    error.message += fmt::format(" ({} {}{}/{})", call.method, endpoint_.host, endpoint_.path, call.object);
    if (!connect::is_transient(error) || call.is_hurried || attempt >= link_.retries || context_.stopping())
      return error;
    const std::string_view asked =
        response ? http::find_field(response->headers, "retry-after").value_or("") : "";
    const int64_t asked_ms = std::min(parse_integer(asked, 0).value_or(0), kRetryAfterSecondsMax) * 1000;
    context_.wait_to_retry("waiting for the store: " + error.message,
                           std::max(asked_ms, backoff_ms(link_.backoff_ms, attempt)));
  }
}

Status CloudStore::probe() {
  const Result<Page> page = list_page({.wants_one = true, .is_hurried = true});
  return page.ok() || lacks_right(page.error()) ? Status() : page.error();
}

// A store may end its scan early, for example among delete markers, and return only a token.
Result<CloudStore::Page> CloudStore::find_page(PageRequest request,
                                               const std::function<bool(Page&)>& has_enough) {
  while (!context_.stopping()) {
    TRY_ASSIGN(Page page, list_page(request));
    if (has_enough(page) || page.is_last) return page;
    if (page.token.empty() || page.token == request.token)
      return Error(ErrorCode::parse_error, "the store's listing does not continue");
    request.token = std::move(page.token);
  }
  return connect::unavailable("stopped during a listing");
}

Result<bool> CloudStore::exists(const std::string& object) {
  // A listing needs no key for an encrypted object, and is allowed to more logins than reading is.
  const Result<Page> page = find_page({.prefix = object, .wants_one = true},
                                      [](const Page& found) { return !found.objects.empty(); });
  if (!page.ok() && lacks_right(page.error())) return false;
  TRY(page);
  return !page->objects.empty();  // no other object's name begins with this one
}

Result<std::string> CloudStore::read(const std::string& object, uint64_t position, uint64_t size) {
  Call call = reading(object);
  if (size > 0) call.headers.emplace_back("range", fmt::format("bytes={}-{}", position, position + size - 1));
  TRY_ASSIGN(http::Response response, send(std::move(call)));
  if (size == 0 || response.status == 206) return std::move(response.body);
  return response.body.substr(std::min<size_t>(position, response.body.size()), size);
}

Status CloudStore::remove(const std::string& object) {
  const Result<http::Response> response = send({.method = "DELETE", .object = object});
  return response.ok() || response.code() == ErrorCode::not_found ? Status() : response.error();
}

Result<io::ObjectListing> CloudStore::list(const std::string& folder, const std::string& after,
                                           bool subfolders) {
  const auto keep_wanted = [&](Page& page) {
    std::erase_if(page.objects,
                  [&](const auto& object) { return !object.key.starts_with(folder) || object.key <= after; });
    return !page.objects.empty();
  };
  TRY_ASSIGN(Page page, find_page({.prefix = folder, .after = after, .subfolders = subfolders}, keep_wanted));
  io::ObjectListing listing{.objects = std::move(page.objects), .next = ""};
  // SeaweedFS has its own order within a page.
  if (!page.is_last)
    listing.next = std::ranges::max_element(listing.objects, {}, &io::ObjectListing::Object::key)->key;
  return listing;
}

}  // namespace millrace::connectors::s3
