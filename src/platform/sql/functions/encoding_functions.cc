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
    return is_ascii(text) ? Value::bytes(as_bytes(text)) : call.fail("the text is not ASCII");
  }
  if (encoding != "base64") return call.fail(kUnknownEncoding);
  for (const char c : text) {
    if (c != '\r' && c != '\n') out += c == '-' ? '+' : c == '_' ? '/' : c;  // both alphabets
  }
  const Value bytes = bytes_of_base64(out, call.arena());
  return bytes.is_null() ? call.fail("the text is not valid base64") : bytes;
}

/// The encoding is the last argument.
Value bytes_to_text(FunctionCall& call, Value bytes, bool upper_hex) {
  if (bytes.is_null()) return {};
  const std::string encoding = lower_case(call.text(call.size() - 1));
  if (encoding == "utf8" || encoding == "ascii") {
    const std::string_view text = bytes.as_string();
    const bool valid = encoding == "ascii" ? is_ascii(text) : valid_utf8(text, call.arena()) == text;
    return valid ? Value::string(text) : call.fail(fmt::format("the bytes are not valid {}", encoding));
  }
  std::string& out = call.buffer();
  if (encoding == "hex") {
    out = hex_of(bytes.as_bytes());
    if (upper_hex) out = upper_case(out);
  } else if (encoding == "base64") {
    out = security::to_base64(bytes.as_bytes());
  } else {
    return call.fail(kUnknownEncoding);
  }
  return call.copy_result(out);
}

Value change_encoding(FunctionCall& call) {
  const std::string from = lower_case(call.text(1));
  if (from == lower_case(call.text(2))) return call.fail("the encodings must differ");
  return bytes_to_text(call, text_to_bytes(call), false);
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
  if (type == TypeId::real) return Value::real(std::bit_cast<double>(bits));
  return Value::integer(type == TypeId::integer ? static_cast<int32_t>(bits) : static_cast<int64_t>(bits));
}

constexpr std::string_view kNoCharacter = "there is no character with this code";

Value character_of_code(FunctionCall& call) {
  const auto code = static_cast<char32_t>(call.integer(0));
  if (code > 0x10ffff || is_surrogate(code)) return call.fail(kNoCharacter);
  std::string& out = call.buffer();
  append_code_point(code, out);
  return call.copy_result(out);
}

/// The text starts with an escape. Other characters and more escapes can follow.
Value character_of_escape(FunctionCall& call) {
  std::string_view text = call.text(0);
  if (!text.starts_with("\\u")) return call.fail(kNoCharacter);
  std::string& out = call.buffer();
  while (!text.empty()) {
    if (!text.starts_with("\\u")) {
      out += take_character(text);
      continue;
    }
    const std::optional<char32_t> code = take_unicode_escape(text);
    if (!code || is_surrogate(*code)) return call.fail(kNoCharacter);
    append_code_point(*code, out);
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
              "TO_BYTES, then FROM_BYTES with another encoding. Writes hex in lower case.", change_encoding);
  strings.add("CHR(code INTEGER) STRING", "The character with this code point or \\uXXXX escape.",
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
