#include "base/strings/properties.h"

#include <fmt/format.h>

#include <optional>

#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace {
namespace {

bool is_blank(char c) {
  return c == ' ' || c == '\t' || c == '\f';
}

std::string_view without_leading_blanks(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  return text;
}

/// Removes one line from `text` and returns it without its end (\n, \r\n or \r).
std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  take_prefix(text, "\r");
  take_prefix(text, "\n");
  return line;
}

bool continues(std::string_view line) {
  size_t backslashes = 0;
  while (backslashes < line.size() && line[line.size() - 1 - backslashes] == '\\') ++backslashes;
  return backslashes % 2 == 1;
}

/// `text` with its escapes resolved; nullopt: a malformed \u.
std::optional<std::string> unescaped(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (true) {
    const std::string_view plain = text.substr(0, text.find('\\'));
    out += plain;
    text.remove_prefix(plain.size());
    if (text.size() < 2) break;  // a lone backslash at the end is dropped
    if (const char c = text[1]; c == 'u') {
      const std::optional<char32_t> code = take_unicode_escape(text);
      if (!code || is_surrogate(*code)) return std::nullopt;
      append_code_point(*code, out);
    } else {
      out.push_back(c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : c == 'f' ? '\f' : c);
      text.remove_prefix(2);
    }
  }
  return out;
}

/// Length of the key at the start of a logical line, escapes included.
size_t key_length(std::string_view line) {
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '\\') {
      ++i;
    } else if (line[i] == '=' || line[i] == ':' || is_blank(line[i])) {
      return i;
    }
  }
  return line.size();
}

Result<Property> parse_logical_line(std::string_view line, uint32_t number) {
  const size_t length = key_length(line);
  std::string_view rest = without_leading_blanks(line.substr(length));
  if (!rest.empty() && (rest.front() == '=' || rest.front() == ':')) {
    rest = without_leading_blanks(rest.substr(1));
  }
  std::optional<std::string> key = unescaped(line.substr(0, length));
  std::optional<std::string> value = unescaped(rest);
  if (!key || !value) {
    return Error(ErrorCode::parse_error, fmt::format("line {}: \\u needs four hexadecimal digits", number));
  }
  if (key->empty())
    return Error(ErrorCode::parse_error, fmt::format("line {}: no key before the '='", number));
  return Property{std::move(*key), std::move(*value), number};
}

}  // namespace

Result<std::vector<Property>> parse_properties(std::string_view text) {
  if (text.size() > kPropertiesBytesMax) {
    return Error(ErrorCode::limit_exceeded, fmt::format("{} bytes of properties, at most {} are read",
                                                        text.size(), kPropertiesBytesMax));
  }
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::vector<Property> properties;
  uint32_t number = 0;
  while (!text.empty()) {
    std::string_view line = without_leading_blanks(take_line(text));
    const uint32_t first = ++number;
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    std::string logical;
    while (continues(line)) {
      logical.append(line.substr(0, line.size() - 1));
      line = {};
      if (text.empty()) break;
      line = without_leading_blanks(take_line(text));
      ++number;
    }
    logical.append(line);
    if (logical.empty()) continue;
    if (logical.contains('\0')) {
      return Error(ErrorCode::parse_error, fmt::format("line {}: a NUL byte", first));
    }
    if (properties.size() == kPropertiesCountMax) {
      return Error(ErrorCode::limit_exceeded, fmt::format("more than {} properties", kPropertiesCountMax));
    }
    TRY_ASSIGN(Property property, parse_logical_line(logical, first));
    properties.push_back(std::move(property));
  }
  return properties;
}

}  // namespace millrace
