// Requests and responses (RFC 9110), the same for HTTP/1.1 and HTTP/2.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "security/principal.h"

namespace millrace::http {

/// Names with values, in their original order: headers (names in lower case) or parameters.
using Fields = std::vector<std::pair<std::string, std::string>>;

/// The first value of `name`.
std::optional<std::string_view> find_field(const Fields& fields, std::string_view name);

/// What a caller presented to log in.
struct Credentials {
  enum class Kind : uint8_t { none, basic, bearer, certificate };
  Kind kind = Kind::none;
  std::string user{};    // for a token, it is set once that has been verified
  std::string secret{};  // the password or the token
  /// Where the caller is, for ACLs with a host (security/acls/forwarded_addresses.h). Never send it to the caller.
  std::string forwarded_for{};
  std::string realm{};  ///< that of the route at which they were presented
  std::string
      session{};  ///< identifies the browser's session, if they belong to one; it outlives a renewed token

  /// Whether another server can be given these credentials.
  bool has_secret() const { return kind == Kind::basic || kind == Kind::bearer; }
};

/// Carries Credentials::forwarded_for from one service to the next.
inline constexpr std::string_view kForwardedHeader = "x-millrace-forwarded-for";
/// The headers with which another server is called as this caller. None without a password or a token.
Fields login_headers(const Credentials& credentials);

struct Request {
  std::string method{};
  std::string target{};   // path and query as they were sent, still percent-encoded
  Fields headers{};       // HTTP/2's :authority is "host"
  Fields path_params{};   // decoded
  Fields query_params{};  // decoded
  std::string body{};     // decompressed; empty if the route streams it
  std::string peer{};     // IP address
  bool tls = false;
  bool http2 = false;
  /// Verified. Anonymous if the listener has no login.
  security::Principal principal{};
  /// The proof of `principal`, for a service that logs in to brokers as its caller. Never log it.
  Credentials credentials{};

  std::string_view path() const { return std::string_view(target).substr(0, target.find('?')); }
  /// `name` is in lower case. Empty if the header is missing.
  std::string_view header(std::string_view name) const { return find_field(headers, name).value_or(""); }
  /// The value of {name} in the route's path. Empty if the route has none.
  std::string param(std::string_view name) const {
    return std::string(find_field(path_params, name).value_or(""));
  }
  std::optional<std::string_view> query(std::string_view name) const {
    return find_field(query_params, name);
  }
  /// Whether the query parameter is "true", in any letter case.
  bool flag(std::string_view name) const;
  /// Content-Type in lower case, without parameters.
  std::string media_type() const;
  /// The one of `offered` that the Accept header prefers; the first if there is no such header.
  std::optional<std::string_view> negotiate(const std::vector<std::string_view>& offered) const;
  /// "http://host:port" as the caller addressed the server.
  std::string base_url() const;
};

struct Response {
  int status = 200;
  std::string body{};
  std::string content_type{};  // empty: Api::content_type
  Fields headers{};
};

/// The body is {"error_code":CODE,"message":"..."}, as in all REST interfaces of the Kafka ecosystem.
Response error_response(int status, int error_code, std::string_view message);
/// Encodes all but the unreserved characters of RFC 3986: for one path segment or one query value.
std::string percent_encode(std::string_view text);
/// nullopt if an escape is malformed.
std::optional<std::string> percent_decode(std::string_view text);

}  // namespace millrace::http
