#include "platform/serde/json/repair.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/serde/json/tokens.h"

namespace millrace::serde {
namespace {

/// A text begins with ASCII, so a zero byte shows UTF-16 even without a mark (RFC 4627, section 3). Characters
/// outside ASCII can only be in strings, and become escapes.
std::string without_utf16(std::string_view text) {
  if (text.size() % 2 != 0) return std::string(text);
  const bool big = take_prefix(text, "\xfe\xff") || (text.size() >= 2 && text[0] == 0);
  if (!big && !take_prefix(text, "\xff\xfe") && !(text.size() >= 4 && text[1] == 0 && text[2] != 0))
    return std::string(text);
  std::string converted;
  for (size_t i = 0; i + 1 < text.size(); i += 2) {
    const int unit =
        static_cast<uint8_t>(text[big ? i : i + 1]) << 8 | static_cast<uint8_t>(text[big ? i + 1 : i]);
    converted += unit < 0x80 ? std::string(1, static_cast<char>(unit)) : fmt::format("\\u{:04x}", unit);
  }
  return converted;
}

}  // namespace

size_t end_of_first_value(std::string_view text) {
  size_t depth = 0;
  for (size_t i = text.find_first_not_of(" \t\r\n"); i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') {
      i += json_string_size(text.substr(i)) - 1;
    } else if (c == '{' || c == '[') {
      ++depth;
    } else if (depth == 0) {
      const bool is_word = c == 't' || c == 'f' || c == 'n';
      return std::min(text.find_first_of(is_word ? " \t\r\n,:;.#\"[]{}" : " \t\r\n", i), text.size());
    } else if (c == '}' || c == ']') {
      --depth;
    }
    if (depth == 0) return i + 1;
  }
  return text.size();
}

std::string repaired_json(std::string_view given) {
  constexpr size_t kEscapeBytes = 6;
  take_prefix(given, "\xef\xbb\xbf");
  std::string repaired = without_utf16(given);
  repaired.resize(repaired.find_last_not_of('\0') + 1);
  const std::string_view text = repaired;
  for (size_t at = text.find('\\'); at != text.npos; at = text.find('\\', at + 2)) {
    std::string_view rest = text.substr(at);
    const char32_t code = take_unicode_escape(rest).value_or(0);
    if (is_surrogate(code)) std::string_view("\\ufffd").copy(&repaired[at], kEscapeBytes);
    if (code > 0xffff) at += kEscapeBytes;  // the second half of the pair
  }
  return repaired;
}

}  // namespace millrace::serde
