#include "platform/aws/signature.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/serde/time/iso_time.h"
#include "security/crypto.h"

namespace millrace::aws {
namespace {

std::string sha256_of(std::string_view text) {
  return hex_of(security::digest(security::Hash::sha256, as_bytes(text)));
}

std::string signing_time(int64_t wall_ms) {
  std::string time = serde::iso_time(wall_ms).substr(0, 19) + "Z";
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return time;
}

std::string scope_of(const Endpoint& endpoint, std::string_view time) {
  return fmt::format("{}/{}/{}/aws4_request", time.substr(0, 8), endpoint.region, endpoint.service);
}

std::string signature_of(std::string_view canonical, std::string_view time, std::string_view scope,
                         const AccessKey& key) {
  Bytes secret = to_bytes("AWS4" + key.secret);
  for (std::string_view rest = scope; !rest.empty();)
    secret = security::hmac(security::Hash::sha256, secret, as_bytes(take_until(rest, '/')));
  const std::string text = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_of(canonical));
  return hex_of(security::hmac(security::Hash::sha256, secret, as_bytes(text)));
}

}  // namespace

std::string url_of(const Endpoint& endpoint, std::string_view object, http::Fields query) {
  // Stores refuse a raw `+` or `=`, and object names have both.
  std::string path = endpoint.path;
  while (!object.empty()) path += "/" + http::percent_encode(take_until(object, '/'));
  if (path.empty()) path = "/";
  std::ranges::sort(query);
  std::string parameters;
  for (const auto& [name, value] : query)
    parameters += fmt::format("{}{}={}", parameters.empty() ? "" : "&", name, http::percent_encode(value));
  return fmt::format("{}://{}{}{}{}", endpoint.scheme, endpoint.host, path, query.empty() ? "" : "?",
                     parameters);
}

void sign(http::ClientRequest& request, const Endpoint& endpoint, std::string_view object, http::Fields query,
          const AccessKey& key, int64_t wall_ms) {
  // The URL and the signature have the same bytes.
  request.url = url_of(endpoint, object, std::move(query));
  std::string_view parameters =
      std::string_view(request.url).substr(endpoint.scheme.size() + 3 + endpoint.host.size());
  std::string path(take_until(parameters, '?'));

  const std::string time = signing_time(wall_ms);
  const std::string body_hash = sha256_of(request.body);
  http::Fields& headers = request.headers;
  headers.insert(headers.end(),
                 {{"host", endpoint.host}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}});
  if (!key.session_token.empty()) headers.emplace_back("x-amz-security-token", key.session_token);
  std::ranges::sort(headers);
  std::string lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines += fmt::format("{}:{}\n", name, trim(value));
    names += (names.empty() ? "" : ";") + name;
  }

  // All other services encode the path a second time.
  if (endpoint.service != "s3") {
    const std::string once = std::exchange(path, "");
    for (std::string_view rest = std::string_view(once).substr(1); !rest.empty();)
      path += "/" + http::percent_encode(take_until(rest, '/'));
    if (path.empty()) path = "/";
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, path, parameters, lines, names, body_hash);
  const std::string scope = scope_of(endpoint, time);
  headers.emplace_back("authorization",
                       fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                   key.id, scope, names, signature_of(canonical, time, scope, key)));
}

std::string presigned_url(const Endpoint& endpoint, http::Fields query, const AccessKey& key, int64_t wall_ms,
                          int64_t seconds) {
  ASSERT(endpoint.path.empty());
  const std::string time = signing_time(wall_ms);
  const std::string scope = scope_of(endpoint, time);
  query.insert(query.end(), {{"X-Amz-Algorithm", "AWS4-HMAC-SHA256"},
                             {"X-Amz-Credential", key.id + "/" + scope},
                             {"X-Amz-Date", time},
                             {"X-Amz-Expires", std::to_string(seconds)},
                             {"X-Amz-SignedHeaders", "host"}});
  if (!key.session_token.empty()) query.emplace_back("X-Amz-Security-Token", key.session_token);
  const std::string url = url_of(endpoint, "", std::move(query));
  const std::string canonical = fmt::format("GET\n/\n{}\nhost:{}\n\nhost\n{}", url.substr(url.find('?') + 1),
                                            endpoint.host, sha256_of(""));
  return url + "&X-Amz-Signature=" + signature_of(canonical, time, scope, key);
}

}  // namespace millrace::aws
