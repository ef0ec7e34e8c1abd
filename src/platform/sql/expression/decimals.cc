#include "platform/sql/expression/decimals.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/binary/endian.h"
#include "platform/serde/big_integer.h"
#include "platform/serde/decimal.h"

namespace millrace::sql {
namespace {

constexpr int kSmallDigitsMax = 18;

using serde::BigInteger;

Value to_value(const BigInteger& unscaled, int scale, RowContext& context) {
  if (const auto small = unscaled.small()) return Value::decimal(*small, static_cast<int16_t>(scale));
  const auto decimal =
      serde::decimal_from_bytes(unscaled.to_bytes(context.arena), static_cast<int16_t>(scale));
  if (!decimal) return context.fail(decimal.error().message);
  constexpr size_t kBignumCost = 512;
  return context.charge(kBignumCost) && context.charge_for(*decimal) ? *decimal : Value();
}

/// `scale` is not below that of `decimal`.
BigInteger at_scale(Value decimal, int scale) {
  if (scale == decimal.scale()) return BigInteger(decimal);
  return BigInteger(decimal) * BigInteger::power_of_ten(scale - decimal.scale());
}

BigInteger rounded_quotient(const BigInteger& a, const BigInteger& b, Rounding rounding) {
  const BigInteger quotient = a / b, rest = a - quotient * b;
  // The division has rounded toward zero. `sign` is that of the part that it dropped, and 0 if it was exact.
  const int sign = rest.sign() * b.sign();
  const int beyond_half = (rest.magnitude() * 2 - b.magnitude()).sign();
  const bool away_from_zero = (rounding == Rounding::floor && sign < 0) ||
                              (rounding == Rounding::ceiling && sign > 0) ||
                              (rounding == Rounding::half_up && beyond_half >= 0);
  return away_from_zero ? quotient + sign : quotient;
}

BigInteger rescaled(Value decimal, int scale, Rounding rounding) {
  if (scale >= decimal.scale()) return at_scale(decimal, scale);
  return rounded_quotient(BigInteger(decimal), BigInteger::power_of_ten(decimal.scale() - scale), rounding);
}

}  // namespace

int compare_decimals(Value a, Value b) {
  const int scale = std::max(a.scale(), b.scale());
  return (at_scale(a, scale) - at_scale(b, scale)).sign();
}

Value add_decimals(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  return to_value(at_scale(a, scale) + at_scale(b, scale), scale, context);
}

Value subtract_decimals(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  return to_value(at_scale(a, scale) - at_scale(b, scale), scale, context);
}

Value multiply_decimals(Value a, Value b, RowContext& context) {
  return to_value(BigInteger(a) * BigInteger(b), a.scale() + b.scale(), context);
}

Value divide_decimals(Value a, Value b, int32_t scale, RowContext& context) {
  // The quotient of the unscaled values has the difference of their scales. Both are only scaled up, so that
  // nothing is rounded before the division.
  const int divisor_scale = std::max<int>(b.scale(), a.scale() - scale);
  return to_value(
      rounded_quotient(at_scale(a, scale + divisor_scale), at_scale(b, divisor_scale), Rounding::half_up),
      scale, context);
}

Value decimal_remainder(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  const BigInteger x = at_scale(a, scale), y = at_scale(b, scale);
  return to_value(x - x / y * y, scale, context);
}

Value round_decimal(Value decimal, int64_t places, Rounding rounding, RowContext& context) {
  if (places >= decimal.scale()) return decimal;
  if (places < -serde::kDecimalDigitsMax) return Value::decimal(0, 0);
  const auto scale = static_cast<int>(places);
  return to_value(rescaled(decimal, scale, rounding), scale, context);
}

bool fits_precision(Value decimal, int32_t digits) {
  // An int64 has at most 19 digits, so it fits any such precision.
  if (!decimal.is_wide_decimal() && digits > kSmallDigitsMax) return true;
  return (BigInteger(decimal).magnitude() - BigInteger::power_of_ten(digits)).sign() < 0;
}

Value to_decimal_type(Value decimal, const SqlType& type, RowContext& context) {
  if (decimal.is_null()) return {};
  const Value result = to_value(rescaled(decimal, type.scale(), Rounding::half_up), type.scale(), context);
  if (result.is_null() || fits_precision(result, type.precision())) return result;
  return context.fail(fmt::format("the number does not fit {}", type.to_string()));
}

SqlType type_of_decimal(Value decimal) {
  int32_t digits = 0;
  for (const char c : serde::decimal_to_text(decimal)) digits += c != '-' && c != '.';
  return SqlType::decimal(std::min(digits, serde::kDecimalDigitsMax), std::max<int32_t>(decimal.scale(), 0));
}

double decimal_to_real(Value decimal) {
  // If both numbers are exact as doubles, their quotient is rounded correctly.
  constexpr int64_t kExactMax = int64_t{1} << 53;
  if (!decimal.is_wide_decimal() && decimal.unscaled() > -kExactMax && decimal.unscaled() < kExactMax &&
      decimal.scale() >= 0 && decimal.scale() <= 22) {
    double divisor = 1;
    for (int i = 0; i < decimal.scale(); ++i) divisor *= 10;
    return static_cast<double>(decimal.unscaled()) / divisor;
  }
  return std::strtod(serde::decimal_to_text(decimal).c_str(), nullptr);
}

Value real_to_decimal(double number, RowContext& context) {
  if (!std::isfinite(number)) return context.fail("a DECIMAL cannot be NaN or infinite");
  char text[32];
  // The shortest digits that give this double again, so that 0.1 does not become 0.1000000000000000055...
  const char* end = std::to_chars(text, std::end(text), number, std::chars_format::scientific).ptr;
  return *serde::decimal_from_text({text, static_cast<size_t>(end - text)}, context.arena);
}

}  // namespace millrace::sql
