#include "platform/http/message.h"

#include <fmt/core.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/http/syntax.h"
#include "security/crypto.h"

namespace millrace::http {

std::optional<std::string_view> find_field(const Fields& fields, std::string_view name) {
  for (const auto& [key, value] : fields) {
    if (key == name) return value;
  }
  return std::nullopt;
}

Fields login_headers(const Credentials& credentials) {
  if (!credentials.has_secret()) return {};
  Fields headers{{"authorization", credentials.kind == Credentials::Kind::bearer
                                       ? "Bearer " + credentials.secret
                                       : "Basic " + security::to_base64(as_bytes(credentials.user + ':' +
                                                                                 credentials.secret))}};
  if (!credentials.forwarded_for.empty()) headers.emplace_back(kForwardedHeader, credentials.forwarded_for);
  return headers;
}

bool Request::flag(std::string_view name) const {
  return lower_case(query(name).value_or("")) == "true";
}

std::string Request::media_type() const {
  std::string_view type = header("content-type");
  return lower_case(trim(take_until(type, ';')));
}

std::optional<std::string_view> Request::negotiate(const std::vector<std::string_view>& offered) const {
  const std::string_view accepted = header("accept");
  std::optional<std::string_view> chosen;
  Preference best;
  for (const std::string_view type : offered) {
    if (accepted.empty()) return type;
    const Preference preference = preference_for(accepted, type);
    if (preference.weight > 0 && preference > best) {
      best = preference;
      chosen = type;
    }
  }
  return chosen;
}

std::string Request::base_url() const {
  return std::string(tls ? "https://" : "http://").append(find_field(headers, "host").value_or("localhost"));
}

Response error_response(int status, int error_code, std::string_view message) {
  return {status, fmt::format("{{\"error_code\":{},\"message\":{}}}", error_code, json_quoted(message))};
}

std::string percent_encode(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (is_alphanumeric_or(c, "-._~")) {
      out += c;
    } else {
      out += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return out;
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string out;
  for (size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%')) {
    const auto byte = parse_integer<uint64_t>(text.substr(at + 1, 2), 0, UINT64_MAX, 16);
    if (!byte || text.size() < at + 3) return std::nullopt;
    out.append(text.substr(0, at)).push_back(static_cast<char>(*byte));
    text.remove_prefix(at + 3);
  }
  out += text;
  return out;
}

}  // namespace millrace::http
