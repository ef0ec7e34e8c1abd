#include "platform/serde/scalar_text.h"

#include <charconv>
#include <cmath>

#include "base/strings/java_number.h"
#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "security/crypto.h"

namespace millrace::serde {

namespace {

template <class Number>
void append_digits(Number number, std::string& out) {
  char buffer[24];
  out.append(buffer, static_cast<size_t>(std::to_chars(buffer, std::end(buffer), number).ptr - buffer));
}

std::optional<int64_t> integer_from_text(const Schema& schema, std::string_view text, Arena& arena) {
  if (schema.logical == Logical::uint64) {
    const std::optional<uint64_t> bits = parse_integer<uint64_t>(text);
    return bits ? std::optional(static_cast<int64_t>(*bits)) : std::nullopt;
  }
  if (const auto number = parse_integer(text)) return number;
  // 1.0 and 1e3 are integers, too.
  auto decimal = decimal_from_text(text, arena);
  if (decimal) decimal = fit_decimal({.precision = 19, .scale = int16_t{0}}, *decimal, arena);
  if (!decimal || decimal->is_wide_decimal()) return std::nullopt;
  return decimal->unscaled();
}

}  // namespace

Result<Value> scalar_from_text(const Schema& schema, std::string_view text, Arena& arena) {
  switch (schema.kind()) {
    case Kind::boolean:
      if (const auto word = lower_case(text); word == "true" || word == "false")
        return Value::boolean(word == "true");
      break;
    case Kind::integer:
      if (const auto number = integer_from_text(schema, text, arena);
          number && in_range(schema.type, *number)) {
        return Value::integer(*number);
      }
      break;
    case Kind::real:
      // As Java's parseDouble().
      text = trim(text);
      if (!text.starts_with("+-")) take_prefix(text, "+");
      if (schema.type == Type::float32) {
        if (const auto number = parse_real<float>(text)) return Value::real(static_cast<double>(*number));
      } else if (const auto number = parse_real(text)) {
        return Value::real(*number);
      }
      break;
    case Kind::decimal: {
      TRY_ASSIGN(const Value decimal, decimal_from_text(text, arena));
      return fit_decimal(schema, decimal, arena);
    }
    case Kind::string:
      if (schema.type == Type::string || schema.find(text)) return arena.string(text);
      break;
    case Kind::bytes:
      if (const auto bytes = security::from_base64(text)) {
        TRY(check_shape(schema, Value::bytes(*bytes)));
        return arena.bytes(*bytes);
      }
      return type_mismatch(schema, "text that is not base64");
    default:
      break;
  }
  return type_mismatch(schema, text);
}

void append_scalar(const Schema& schema, Value value, std::string& out) {
  switch (value.kind()) {
    case Kind::boolean:
      out += value.as_boolean() ? "true" : "false";
      break;
    case Kind::integer:
      if (schema.logical == Logical::uint64)
        return append_digits(static_cast<uint64_t>(value.as_integer()), out);
      return append_digits(value.as_integer(), out);
    case Kind::real:
      return append_real(value.as_real(), schema.type, out);
    case Kind::decimal:
      out += decimal_to_text(value);
      break;
    case Kind::string:
      out += value.as_string();
      break;
    case Kind::bytes:
      out += security::to_base64(value.as_bytes());
      break;
    default:
      break;
  }
}

void append_real(double number, Type type, std::string& out) {
  const auto narrow = static_cast<float>(number);
  if (type == Type::float32 && std::isfinite(narrow)) {
    append_java_number(narrow, out);
  } else {
    append_java_number(number, out);
  }
}

}  // namespace millrace::serde
