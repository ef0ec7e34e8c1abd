// Functions of URLs (RFC 3986) and of their parameters (application/x-www-form-urlencoded).
#include <fmt/format.h>
#include <algorithm>
#include "base/strings/text.h"
#include "platform/http/message.h"
#include "platform/http/syntax.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

/// The port is an INTEGER, the others are STRINGs that are still encoded. Missing parts are NULL.
struct UrlParts {
  Value scheme, host, port, path, query, fragment;
};

/// Removes the first `mark` and the text after it from `url`, and returns that text.
Value take_url_suffix(std::string_view& url, char mark) {
  const size_t at = url.find(mark);
  return at == url.npos ? Value() : Value::string(std::exchange(url, url.substr(0, at)).substr(at + 1));
}

/// As java.net.URI: an IPv6 or IPv4 address, or a name by RFC 2396, which has no underscores.
bool is_host(std::string_view host) {
  if (host.starts_with('[')) return host.ends_with(']');
  size_t labels = 0, bytes = 0;
  std::string_view label;
  for (; !host.empty(); ++labels) {
    label = take_until(host, '.');
    if (label.empty() || label.front() == '-' || label.back() == '-') return false;
    if (!std::ranges::all_of(label, [](char c) { return http::is_alphanumeric_or(c, "-"); })) return false;
    if (parse_integer<uint8_t>(label)) ++bytes;
  }
  return labels == 1 || (labels == 4 && bytes == 4) || (labels > 1 && label[0] > '9');
}

void read_authority(std::string_view authority, UrlParts& parts) {
  authority.remove_prefix(authority.find('@') + 1);
  const size_t colon = authority.find(':', authority.starts_with('[') ? authority.find(']') : 0);
  if (!is_host(authority.substr(0, colon))) return;
  if (colon != authority.npos && colon + 1 < authority.size()) {
    const std::optional<int32_t> port = parse_integer<int32_t>(authority.substr(colon + 1), 0);
    if (!port) return;
    parts.port = Value::integer(*port);
  }
  parts.host = Value::string(authority.substr(0, colon));
}

bool has_url_characters(std::string_view url) {
  for (size_t i = 0; i < url.size(); ++i) {
    if (url[i] == '%' ? i + 2 >= url.size() || !parse_integer<uint8_t>(url.substr(i + 1, 2), 0, 255, 16)
                      : static_cast<uint8_t>(url[i]) < 0x80 &&
                            !http::is_alphanumeric_or(url[i], "-._~:/?#[]@!$&'()*+,;="))
      return false;
  }
  return url.find('#') == url.rfind('#');
}

/// Nothing if it is not valid.
std::optional<UrlParts> parse_url(std::string_view url) {
  if (!has_url_characters(url)) return std::nullopt;
  UrlParts parts;
  parts.fragment = take_url_suffix(url, '#');
  if (url.find(':') < url.find_first_of("/?")) {
    const std::string_view scheme = take_until(url, ':');
    if (scheme.empty() || scheme[0] <= '9' || url.empty() || url == "//" ||
        !std::ranges::all_of(scheme, [](char c) { return http::is_alphanumeric_or(c, "+-."); }))
      return std::nullopt;
    parts.scheme = Value::string(scheme);
    if (!url.starts_with('/')) return parts;  // mailto:a@example.com
  }
  parts.query = take_url_suffix(url, '?');
  if (take_prefix(url, "//")) {
    const std::string_view authority = url.substr(0, url.find('/'));
    read_authority(authority, parts);
    url.remove_prefix(authority.size());
  }
  if (url.find_first_of("[]") != url.npos) return std::nullopt;
  parts.path = Value::string(url);
  return parts;
}

UrlParts split_url(FunctionCall& call) {
  const std::optional<UrlParts> parts = parse_url(call.text(0));
  if (!parts) call.fail("the text is not a valid URL");
  return parts.value_or(UrlParts());
}

Value decode_url_part(FunctionCall& call, Value part) {
  if (part.kind() != serde::Kind::string || !part.as_string().contains('%')) return part;
  const auto decoded = http::percent_decode(part.as_string());
  return decoded ? call.arena().string(valid_utf8(*decoded, call.arena()))
                 : call.fail("% needs two hex digits");
}

template <Value UrlParts::* kPart>
Value extract_url_part(FunctionCall& call) {
  return decode_url_part(call, split_url(call).*kPart);
}

Value extract_url_parameter(FunctionCall& call) {
  const Value query = split_url(call).query;
  for (std::string_view rest = query.is_null() ? "" : query.as_string(); !rest.empty();) {
    std::string_view name = take_until(rest, '&');
    const Value value = take_url_suffix(name, '=');
    if (equal_values(decode_url_part(call, Value::string(name)), call[1]))
      return value.is_null() ? Value::string("") : decode_url_part(call, value);
  }
  return {};
}

Value encode_url_parameter(FunctionCall& call) {
  std::string& out = call.buffer();
  for (const char c : call.text(0)) {
    if (http::is_alphanumeric_or(c, "-._* ")) {
      out += c == ' ' ? '+' : c;
    } else {
      out += fmt::format("%{:02X}", static_cast<uint8_t>(c));
    }
  }
  return call.copy_result(out);
}

Value decode_url_parameter(FunctionCall& call) {
  std::string& text = call.buffer().append(call.text(0));
  std::replace(text.begin(), text.end(), '+', ' ');
  return decode_url_part(call, call.copy_result(text));
}

}  // namespace

void add_url_functions(FunctionRegistry& registry) {
  const FunctionGroup url{registry, "URL"};
  url.add("URL_EXTRACT_PROTOCOL(url STRING) STRING", "The scheme, such as https, or NULL.",
          extract_url_part<&UrlParts::scheme>);
  url.add("URL_EXTRACT_HOST(url STRING) STRING", "The host; NULL if there is none or it is not a valid name.",
          extract_url_part<&UrlParts::host>);
  url.add("URL_EXTRACT_PORT(url STRING) INTEGER", "The port, or NULL.", extract_url_part<&UrlParts::port>);
  url.add("URL_EXTRACT_PATH(url STRING) STRING", "The decoded path.", extract_url_part<&UrlParts::path>);
  url.add("URL_EXTRACT_QUERY(url STRING) STRING", "The decoded text after ?, or NULL.",
          extract_url_part<&UrlParts::query>);
  url.add("URL_EXTRACT_FRAGMENT(url STRING) STRING", "The decoded text after #, or NULL.",
          extract_url_part<&UrlParts::fragment>);
  url.add("URL_EXTRACT_PARAMETER(url STRING, name STRING) STRING",
          "The decoded value of the first parameter with this name, or NULL. Empty if it has no =.",
          extract_url_parameter);
  url.add("URL_ENCODE_PARAM(text STRING) STRING", "Encodes as an HTML form does; a space becomes +.",
          encode_url_parameter);
  url.add("URL_DECODE_PARAM(text STRING) STRING", "The reverse of URL_ENCODE_PARAM.", decode_url_parameter);
}

}  // namespace millrace::sql
