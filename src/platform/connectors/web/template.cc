#include "platform/connectors/web/template.h"

#include <fmt/core.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/formats/record_json.h"
#include "platform/http/message.h"

namespace millrace::connectors::web {
namespace {

std::string escaped(const std::string& value, Place place) {
  if (place == Place::url) return http::percent_encode(value);
  if (place == Place::json_replacement)
    return escaped(escaped(value, Place::json_string), Place::regex_replacement);
  if (place == Place::json_string) {
    const std::string quoted = json_quoted(value);
    return quoted.substr(1, quoted.size() - 2);
  }
  std::string out;
  for (const char c : value) {
    if (place == Place::slack_text && (c == '&' || c == '<' || c == '>')) {
      out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;";
    } else {
      out.append(place == Place::regex_replacement && c == '\\' ? 2 : 1, c);
    }
  }
  return out;
}

}  // namespace

Result<std::string> expand(std::string_view text, Place place, const Variables& variables) {
  constexpr size_t kBytesMax = 16 << 20;
  std::string out;
  for (size_t start = text.find("${"); text.find('}', start) != std::string_view::npos;
       start = text.find("${")) {
    out += text.substr(0, start);
    text.remove_prefix(start + 2);
    const std::string_view name = take_until(text, '}');
    TRY_ASSIGN(const std::string value, variables(name));
    if (place == Place::url && (value == "." || value == "..") && !out.contains('?'))
      return Error(ErrorCode::invalid_record,
                   fmt::format("${{{}}} is '{}', which cannot be a part of a path", name, value));
    out += escaped(value, place);
    if (out.size() > kBytesMax)
      return Error(ErrorCode::invalid_record, "the values of the variables are too long");
  }
  return out.append(text);
}

Result<std::string> expand(std::string_view text, Place place, const connect::Record& record) {
  return expand(text, place, [&](const std::string_view name) -> Result<std::string> {
    if (name == "topic") return std::string(record.topic);
    std::string_view path = name;
    const std::string_view root = take_until(path, '.');
    if (root != "key" && root != "value") path = name;
    std::optional<connect::Datum> datum = root == "key" ? record.key : record.value;
    while (datum && !path.empty()) datum = member_of(*datum, take_until(path, '.'));
    Result<std::string> value = datum && !datum->value.is_null() ? text_of(*datum) : std::string();
    if (!datum || (place == Place::url && value && value->empty()))
      return Error(ErrorCode::invalid_record, fmt::format("the record has no value for ${{{}}}", name));
    return value;
  });
}

Result<std::string> text_of(connect::Datum datum) {
  if (datum.value.kind() == serde::Kind::string || datum.value.kind() == serde::Kind::bytes)
    return std::string(datum.value.as_string());
  std::string text;
  TRY(append_plain_json(datum, text));
  return text;
}

std::vector<std::string> split_at(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  if (text.empty()) return parts;
  for (size_t at = 0; !separator.empty() && (at = text.find(separator)) != std::string_view::npos;) {
    parts.emplace_back(text.substr(0, at));
    text.remove_prefix(at + separator.size());
  }
  parts.emplace_back(text);
  return parts;
}

}  // namespace millrace::connectors::web
