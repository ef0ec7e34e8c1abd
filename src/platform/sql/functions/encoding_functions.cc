// Conversions between strings, bytes and numbers.
#include <fmt/format.h>
#include <openssl/evp.h>
#include <bit>
#include "base/text.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/unicode.h"
#include "platform/sql/functions/built_in.h"
#include "security/crypto.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kUnknownEncoding = "the encoding must be hex, base64, utf8 or ascii";

std::optional<uint32_t> read_hex(std::string_view digits) {
  return parse_integer<uint32_t>(digits, 0, UINT32_MAX, 16);
}

void append_hex_digits(ByteView bytes, bool upper, std::string& out) {
  const char* digits = upper ? "0123456789ABCDEF" : "0123456789abcdef";
  for (const uint8_t byte : bytes) out += {digits[byte / 16], digits[byte % 16]};
}

/// Also reads 0x1f and X'1f'. Only after 0x may the number of digits be odd.
Value bytes_from_hex(FunctionCall& call, std::string_view text) {
  if (text.size() > 2 && text.ends_with('\'') && (take_prefix(text, "X'") || take_prefix(text, "x'")))
    text.remove_suffix(1);
  if (!take_prefix(text, "0x") && text.size() % 2 != 0) return call.fail("the text is not valid hex");
  const auto bytes = call.arena().allocate((text.size() + 1) / 2);
  for (uint8_t& byte : bytes) {
    const size_t digits = 2 - text.size() % 2;
    const auto number = read_hex(text.substr(0, digits));
    if (!number) return call.fail("the text is not valid hex");
    byte = static_cast<uint8_t>(*number);
    text.remove_prefix(digits);
  }
  return Value::bytes(bytes);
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
  while (out.size() % 4 != 0) out += '=';
  const auto bytes = security::from_base64(out);
  return bytes ? call.copy_result(out.assign(as_text(*bytes))) : call.fail("the text is not valid base64");
}

/// The encoding is the last argument.
Value bytes_to_text(FunctionCall& call, Value bytes, bool upper_hex) {
  if (bytes.is_null()) return {};
  const std::string encoding = lower_case(call.text(call.size() - 1));
  if (encoding == "utf8") return Value::string(valid_utf8(bytes.as_string(), call.arena()));
  std::string& out = call.buffer();
  if (encoding == "hex") {
    append_hex_digits(bytes.as_bytes(), upper_hex, out);
  } else if (encoding == "base64") {
    out = security::to_base64(bytes.as_bytes());
  } else if (encoding == "ascii") {
    for (const uint8_t byte : bytes.as_bytes()) append_code_point(byte < 0x80 ? byte : U'\ufffd', out);
  } else {
    return call.fail(kUnknownEncoding);
  }
  return call.copy_result(out);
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

Value character_of(FunctionCall& call, int64_t code) {
  if (code < 0 || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return {};
  std::string out;
  append_code_point(static_cast<char32_t>(code), out);
  return call.copy_result(out);
}

Value character_of_escape(FunctionCall& call) {
  const std::string_view text = call.text(0);
  const auto unit_at = [&](size_t at) -> int64_t {
    return text.substr(at, 2) == "\\u" ? read_hex(text.substr(at + 2, 4)).value_or(UINT32_MAX) : UINT32_MAX;
  };
  if (text.size() == 6) return character_of(call, unit_at(0));
  const bool surrogates =
      text.size() == 12 && (unit_at(0) & ~0x3ff) == 0xd800 && (unit_at(6) & ~0x3ff) == 0xdc00;
  return surrogates ? character_of(call, 0x10000 + ((unit_at(0) & 0x3ff) << 10) + (unit_at(6) & 0x3ff))
                    : Value();
}

Value md5_text(FunctionCall& call) {
  uint8_t digest[16];
  if (EVP_Digest(call.text(0).data(), call.text(0).size(), digest, nullptr, EVP_md5(), nullptr) != 1)
    return call.fail("OpenSSL does not allow this digest");
  std::string& out = call.buffer();
  append_hex_digits(digest, false, out);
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
              "TO_BYTES, then FROM_BYTES, but with hex in lower case.",
              [](FunctionCall& call) { return bytes_to_text(call, text_to_bytes(call), false); });
  strings.add("CHR(code INTEGER) STRING", "The character with this code point or \\uXXXX escape, or NULL.",
              [](FunctionCall& call) { return character_of(call, call.integer(0)); });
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
