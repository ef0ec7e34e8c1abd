#include "platform/connectors/s3/signature.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/serde/time/iso_time.h"
#include "security/crypto.h"

namespace millrace::connectors::s3 {
namespace {

std::string sha256_of(std::string_view text) {
  return hex_of(security::digest(security::Hash::sha256, as_bytes(text)));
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

  std::string time = serde::iso_time(wall_ms).substr(0, 19) + "Z";
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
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
  const std::string scope =
      fmt::format("{}/{}/{}/aws4_request", time.substr(0, 8), endpoint.region, endpoint.service);
  Bytes secret = to_bytes("AWS4" + key.secret);
  for (std::string_view rest = scope; !rest.empty();)
    secret = security::hmac(security::Hash::sha256, secret, as_bytes(take_until(rest, '/')));
  const std::string text = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_of(canonical));
  headers.emplace_back(
      "authorization",
      fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}", key.id, scope, names,
                  hex_of(security::hmac(security::Hash::sha256, secret, as_bytes(text)))));
}

}  // namespace millrace::connectors::s3
