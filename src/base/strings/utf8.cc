#include "base/strings/utf8.h"

#include "base/binary/short_bytes.h"

namespace millrace {

namespace {

/// The length of the character that starts with `lead` (not ASCII); 0 if no character starts with it.
size_t character_size(uint8_t lead) {
  if (lead < 0xc2) return 0;  // a continuation, or an overlong form of ASCII
  if (lead < 0xe0) return 2;
  if (lead < 0xf0) return 3;
  return lead < 0xf5 ? 4 : 0;
}

/// Whether `second` may follow `lead`. Some first bytes allow only part of the range 80..bf.
bool second_fits(uint8_t lead, uint8_t second) {
  if (lead == 0xe0) return second >= 0xa0;  // overlong otherwise
  if (lead == 0xed) return second < 0xa0;   // surrogates
  if (lead == 0xf0) return second >= 0x90;  // overlong
  if (lead == 0xf4) return second < 0x90;   // beyond U+10FFFF
  return true;
}

}  // namespace

bool is_utf8(ByteView bytes) {
  if (is_ascii(as_text(bytes))) return true;
  for (size_t i = 0; i < bytes.size();) {
    if (bytes[i] < 0x80) {
      ++i;
      continue;
    }
    const size_t size = character_size(bytes[i]);
    if (size == 0 || size > bytes.size() - i || !second_fits(bytes[i], bytes[i + 1])) return false;
    for (size_t k = 1; k < size; ++k) {
      if ((bytes[i + k] & 0xc0) != 0x80) return false;
    }
    i += size;
  }
  return true;
}

}  // namespace millrace
