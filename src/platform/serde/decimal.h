// Conversions of Kind::decimal. All errors are INVALID_RECORD; nothing is rounded.
#pragma once

#include <string>

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::serde {

/// Bounds the digits and the scale, because conversion to text is quadratic. PostgreSQL's largest precision.
inline constexpr int kDecimalDigitsMax = 1000;

/// `unscaled` is big-endian two's complement, as in Avro and Connect. The result can refer to it.
Result<Value> decimal_from_bytes(ByteView unscaled, int16_t scale);
/// The shortest such form, in the arena or in the storage of `decimal`.
ByteView decimal_to_bytes(Value decimal, Arena& arena);

/// Reads "-12.30" or "1.2e3". The scale is the one written.
Result<Value> decimal_from_text(std::string_view text, Arena& arena);
/// Without an exponent.
std::string decimal_to_text(Value decimal);
/// As Java's BigDecimal.toString(): with an exponent if the scale is negative or the number is below 0.000001.
std::string java_decimal_text(Value decimal);
/// The same for the text of a number of any size. Other text, and an exponent of more than 32 bits, stay as they are.
std::string java_number_text(std::string_view number);

/// The same number in the scale of `schema`. Fails if digits would be lost or the precision is exceeded.
Result<Value> fit_decimal(const Schema& schema, Value decimal, Arena& arena);

/// "-0.01250e1" has the significant digits "125", and 3 places after the point. Zero has no digits.
struct Digits {
  std::string text{};
  int64_t places = 0;
  bool operator==(const Digits&) const = default;
};
/// Skips other characters, because databases accept spaces and underscores in a number.
Digits significant_digits(std::string_view number);

/// Whether the number has at most 15 significant digits and is not huge or tiny, so that every program can hold it in a double.
bool fits_double(std::string_view number);

/// No float or double is exactly 0.1. So a number counts as kept if the nearest one is printed with the same digits.
/// Writers print the shortest form. Any length will do only if the number is meant to be a float or a double.
enum class Printed : uint8_t { shortest, in_any_length };
template <class Real>
bool real_loses_digits(std::string_view number, Printed printed = Printed::shortest);

/// Whether `value` has no schema and was written with a fraction or an exponent, in more digits than Kind::real keeps.
/// It can be an exact amount, or a double from a program such as C's "%.17g", which prints 19.99 as 19.989999999999998.
inline bool is_long_real(const Schema* schema, Value value) {
  return schema == nullptr && value.kind() == Kind::decimal && value.scale() != 0;
}
/// Whether is_long_real() holds and the nearest double gives all the digits back.
bool is_printed_double(const Schema* schema, Value value);

}  // namespace millrace::serde
