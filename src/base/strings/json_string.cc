#include "base/strings/json_string.h"

#include <optional>

#include "base/strings/utf8.h"

namespace millrace {
namespace {

void append_json_escape(uint8_t byte, std::string& out) {
  constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t", kLetters = "\"\\bfnrt",
                             kDigits = "0123456789ABCDEF";
  const size_t special = kSpecial.find(static_cast<char>(byte));
  if (special != kSpecial.npos) {
    out += {'\\', kLetters[special]};
  } else if (byte < 0x80) {
    out += {'\\', 'u', '0', '0', kDigits[byte / 16u], kDigits[byte % 16u]};
  } else {
    out += "\\uFFFD";
  }
}

}  // namespace

void append_json_string(std::string_view text, std::string& out) {
  std::optional<bool> valid;  // checked at the first byte that is not ASCII
  size_t copied = 0;
  out += '"';
  for (size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<uint8_t>(text[i]);
    if (byte >= 0x80) {
      if (!valid.has_value()) valid = is_utf8(as_bytes(text.substr(i)));
      if (*valid) continue;
    } else if (byte >= ' ' && byte != '"' && byte != '\\') {
      continue;
    }
    out += text.substr(copied, i - copied);
    append_json_escape(byte, out);
    copied = i + 1;
  }
  out += text.substr(copied);
  out += '"';
}

}  // namespace millrace
