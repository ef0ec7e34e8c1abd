#include "base/strings/hex.h"

namespace millrace {
namespace {

constexpr std::string_view kLowerHexDigits = "0123456789abcdef";
constexpr uint8_t kNoHexDigit = 0xff;

constexpr std::array<uint8_t, 256> kHexValues = [] {
  std::array<uint8_t, 256> values{};
  values.fill(kNoHexDigit);
  for (uint8_t value = 0; value < 16; ++value) {
    values[static_cast<uint8_t>(kLowerHexDigits[value])] = value;
    values[static_cast<uint8_t>("0123456789ABCDEF"[value])] = value;
  }
  return values;
}();

char* put_hex(uint8_t byte, char* at) {
  *at++ = kLowerHexDigits[byte >> 4];
  *at++ = kLowerHexDigits[byte & 15];
  return at;
}

bool follows_hyphen(size_t uuid_byte) {
  return uuid_byte == 4 || uuid_byte == 6 || uuid_byte == 8 || uuid_byte == 10;
}

}  // namespace

std::string hex_of(ByteView bytes) {
  std::string digits(2 * bytes.size(), '0');
  for (char* at = digits.data(); const uint8_t byte : bytes) at = put_hex(byte, at);
  return digits;
}

bool decode_hex(std::string_view digits, MutableByteView out) {
  if (digits.size() != 2 * out.size()) return false;
  const ByteView codes = as_bytes(digits);
  for (size_t i = 0; i < out.size(); ++i) {
    const uint8_t high = kHexValues[codes[2 * i]], low = kHexValues[codes[2 * i + 1]];
    if (high == kNoHexDigit || low == kNoHexDigit) return false;
    out[i] = static_cast<uint8_t>(high << 4 | low);
  }
  return true;
}

std::optional<std::string> bytes_of_hex(std::string_view digits) {
  Bytes bytes(digits.size() / 2);
  if (!decode_hex(digits, bytes)) return std::nullopt;
  return std::string(as_text(bytes));
}

UuidText::UuidText(ByteView uuid) {
  ASSERT(uuid.size() == 16);
  char* at = text;
  for (size_t i = 0; i < uuid.size(); ++i) {
    if (follows_hyphen(i)) *at++ = '-';
    at = put_hex(uuid[i], at);
  }
}

std::optional<Uuid> uuid_of_text(std::string_view text) {
  if (text.size() != kUuidTextSize) return std::nullopt;
  Uuid uuid;
  for (size_t i = 0, at = 0; i < uuid.bytes.size(); ++i, at += 2) {
    if (follows_hyphen(i) && text[at++] != '-') return std::nullopt;
    if (!decode_hex(text.substr(at, 2), {&uuid.bytes[i], 1})) return std::nullopt;
  }
  return uuid;
}

}  // namespace millrace
