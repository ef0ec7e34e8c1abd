// Conversions between strings, bytes and numbers.
#include <fmt/format.h>
#include <openssl/evp.h>
#include <bit>
#include "base/strings/hex.h"
#include "base/strings/text.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/unicode.h"
#include "platform/sql/functions/built_in.h"
#include "security/crypto.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kUnknownEncoding = "the encoding must be hex, base64, utf8 or ascii";

/// Also reads 0x1f and X'1f'. Only after 0x may the number of digits be odd.
Value bytes_from_hex(FunctionCall& call, std::string_view text) {
  if (text.size() > 2 && text.ends_with('\'') && (take_prefix(text, "X'") || take_prefix(text, "x'")))
    text.remove_suffix(1);
  const bool lacks_digit = take_prefix(text, "0x") && text.size() % 2 != 0;
  const std::string digits = std::string(lacks_digit ? "0" : "").append(text);
  const auto bytes = call.arena().allocate(digits.size() / 2);
  return decode_hex(digits, bytes) ? Value::bytes(bytes) : call.fail("the text is not valid hex");
}

Value text_to_bytes(FunctionCall& call) {
  std::string_view text = call.text(0);
  const std::string encoding = lower_case(call.text(1));
  if (encoding == "utf8") return Value::bytes(as_bytes(text));
  if (encoding == "hex") return bytes_from_hex(call, text);
  std::string& out = call.buffer();
  if (encoding == "ascii") {
    while (!text.empty()) {
      const char32_t code = take_code_point(text);
      out += code < 0x80 ? static_cast<char>(code) : '?';
    }
    return call.copy_result(out);
  }
  if (encoding != "base64") return call.fail(kUnknownEncoding);
  for (const char c : text) {
    if (c != '\r' && c != '\n') out += c;
  }
  const Value bytes = bytes_of_base64(out, call.arena());
  return bytes.is_null() ? call.fail("the text is not valid base64") : bytes;
}

/// Reads both alphabets up to the padding, and skips all other characters.
Value bytes_of_loose_base64(std::string_view text, Arena& arena) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const auto bytes = arena.allocate(text.size());
  size_t size = 0, bits = 0, count = 0;
  for (const char c : text.substr(0, text.find('='))) {
    const size_t digit = kDigits.find(c == '-' ? '+' : c == '_' ? '/' : c);
    if (digit == kDigits.npos) continue;
    bits = bits << 6 | digit;
    count += 6;
    if (count >= 8) bytes[size++] = static_cast<uint8_t>(bits >> (count -= 8));
  }
  return Value::bytes(bytes.first(size));
}

/// The encoding is the last argument.
Value bytes_to_text(FunctionCall& call, Value bytes, bool upper_hex) {
  if (bytes.is_null()) return {};
  const std::string encoding = lower_case(call.text(call.size() - 1));
  if (encoding == "utf8") return Value::string(valid_utf8(bytes.as_string(), call.arena()));
  std::string& out = call.buffer();
  if (encoding == "hex") {
    out = hex_of(bytes.as_bytes());
    if (upper_hex) out = upper_case(out);
  } else if (encoding == "base64") {
    out = security::to_base64(bytes.as_bytes());
  } else if (encoding == "ascii") {
    for (const uint8_t byte : bytes.as_bytes()) append_code_point(byte < 0x80 ? byte : U'\ufffd', out);
  } else {
    return call.fail(kUnknownEncoding);
  }
  return call.copy_result(out);
}

Value change_encoding(FunctionCall& call) {
  const std::string from = lower_case(call.text(1));
  if (from == lower_case(call.text(2))) return call.fail("the encodings must differ");
  return bytes_to_text(
      call, from == "base64" ? bytes_of_loose_base64(call.text(0), call.arena()) : text_to_bytes(call),
      false);
}

Value number_from_bytes(FunctionCall& call) {
  const TypeId type = call.binding().result.id();
  const ByteView bytes = call[0].as_bytes();
  const size_t size = type == TypeId::integer ? 4 : 8;
  if (bytes.size() != size) return call.fail(fmt::format("expected {} bytes, found {}", size, bytes.size()));
  const std::string order = call.size() > 1 ? upper_case(call.text(1)) : "BIG_ENDIAN";
  const bool big = order == "BIG_ENDIAN";
  if (!big && order != "LITTLE_ENDIAN") return call.fail("the order must be BIG_ENDIAN or LITTLE_ENDIAN");
  uint64_t bits = 0;
  for (size_t i = 0; i < size; ++i) bits = bits << 8 | bytes[big ? i : size - 1 - i];
  return type == TypeId::real ? Value::real(std::bit_cast<double>(bits)) : wrap_integer(bits, type);
}

/// Java encodes half of a surrogate pair as '?'.
void append_character(uint32_t code, std::string& out) {
  append_code_point(is_surrogate(code) ? U'?' : code, out);
}

Value character_of_code(FunctionCall& call) {
  if (call.integer(0) < 0 || call.integer(0) > 0x10ffff) return {};
  std::string& out = call.buffer();
  append_character(static_cast<uint32_t>(call.integer(0)), out);
  return call.copy_result(out);
}

/// The text starts with an escape. Other characters and more escapes can follow.
Value character_of_escape(FunctionCall& call) {
  std::string_view text = call.text(0);
  if (!text.starts_with("\\u")) return {};
  std::string& out = call.buffer();
  while (!text.empty()) {
    if (!text.starts_with("\\u")) {
      out += take_character(text);
      continue;
    }
    const std::optional<char32_t> code = take_unicode_escape(text);
    if (!code) return {};
    append_character(*code, out);
  }
  return call.copy_result(out);
}

Value md5_text(FunctionCall& call) {
  uint8_t digest[16];
  if (EVP_Digest(call.text(0).data(), call.text(0).size(), digest, nullptr, EVP_md5(), nullptr) != 1)
    return call.fail("OpenSSL does not allow this digest");
  std::string& out = call.buffer();
  out = hex_of(digest);
  return call.copy_result(out);
}

}  // namespace

void add_encoding_functions(FunctionRegistry& registry) {
  const FunctionGroup strings{registry, "STRING"};
  strings.add("TO_BYTES(text STRING, encoding STRING) BYTES", "Reads 'hex', 'base64', 'utf8' or 'ascii'.",
              text_to_bytes);
  strings.add("FROM_BYTES(data BYTES, encoding STRING) STRING",
              "Writes 'hex' (in upper case), 'base64', 'utf8' or 'ascii'.",
              [](FunctionCall& call) { return bytes_to_text(call, call[0], true); });
  strings.add("ENCODE(text STRING, from STRING, to STRING) STRING",
              "TO_BYTES, then FROM_BYTES with another encoding. Writes hex in lower case, and skips what is "
              "not base64.",
              change_encoding);
  strings.add("CHR(code INTEGER) STRING", "The character with this code point or \\uXXXX escape, or NULL.",
              character_of_code);
  strings.add("CHR(escape STRING) STRING", "", character_of_escape);
  strings.add("MD5(text TEXT) STRING", "The MD5 digest in hex.", md5_text);

  const FunctionGroup numbers{registry, "CONVERSIONS"};
  numbers.add("INT_FROM_BYTES(data BYTES, order STRING?) INTEGER",
              "Reads 4 bytes, 'BIG_ENDIAN' (the default) or 'LITTLE_ENDIAN'.", number_from_bytes);
  numbers.add("BIGINT_FROM_BYTES(data BYTES, order STRING?) BIGINT", "Like INT_FROM_BYTES, for 8 bytes.",
              number_from_bytes);
  numbers.add("DOUBLE_FROM_BYTES(data BYTES, order STRING?) DOUBLE",
              "Like INT_FROM_BYTES, for 8 bytes of IEEE 754.", number_from_bytes);
}

}  // namespace millrace::sql
