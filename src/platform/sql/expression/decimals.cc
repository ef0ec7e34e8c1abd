#include "platform/sql/expression/decimals.h"

#include <fmt/format.h>
#include <openssl/bn.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/endian.h"
#include "platform/serde/decimal.h"

namespace millrace::sql {
namespace {

constexpr int kSmallDigitsMax = 18;

/// OpenSSL's arithmetic fails only if memory is exhausted.
void expect_bignum(bool done) {
  ASSERT(done);
}

void negate_twos_complement(MutableByteView number) {
  bool carry = true;
  for (size_t i = number.size(); i-- > 0;) {
    number[i] = static_cast<uint8_t>(~number[i] + (carry ? 1 : 0));
    carry = carry && number[i] == 0;
  }
}

/// An integer of any size: an int64_t until an operation overflows, then an immutable BIGNUM.
class Unscaled {
 public:
  Unscaled(int64_t number) : small_(number) {}
  explicit Unscaled(Value decimal) {
    if (decimal.is_wide_decimal()) {
      big_ = from_bytes(decimal.as_bytes());
    } else {
      small_ = decimal.unscaled();
    }
  }

  static Unscaled power_of_ten(int exponent) {
    ASSERT(exponent >= 0);
    if (exponent > kSmallDigitsMax) return Unscaled(10).compute('^', exponent);
    int64_t power = 1;
    while (exponent-- > 0) power *= 10;
    return power;
  }

  int sign() const {
    if (!big_) return (small_ > 0) - (small_ < 0);
    return BN_is_zero(big_.get()) ? 0 : BN_is_negative(big_.get()) ? -1 : 1;
  }
  Unscaled magnitude() const { return sign() < 0 ? Unscaled(0) - *this : *this; }

  Unscaled operator+(const Unscaled& b) const {
    int64_t sum = 0;
    return big_ || b.big_ || __builtin_add_overflow(small_, b.small_, &sum) ? compute('+', b) : sum;
  }
  Unscaled operator-(const Unscaled& b) const {
    int64_t rest = 0;
    return big_ || b.big_ || __builtin_sub_overflow(small_, b.small_, &rest) ? compute('-', b) : rest;
  }
  Unscaled operator*(const Unscaled& b) const {
    int64_t product = 0;
    return big_ || b.big_ || __builtin_mul_overflow(small_, b.small_, &product) ? compute('*', b) : product;
  }
  Unscaled operator/(const Unscaled& b) const {
    return big_ || b.big_ || small_ == INT64_MIN ? compute('/', b) : small_ / b.small_;
  }

  Value to_value(int scale, RowContext& context) const {
    if (!big_) return Value::decimal(small_, static_cast<int16_t>(scale));
    const int size = BN_num_bits(big_.get()) / 8 + 1;
    const auto bytes = context.arena.allocate(static_cast<size_t>(size));
    expect_bignum(BN_bn2binpad(big_.get(), bytes.data(), size) == size);
    if (sign() < 0) negate_twos_complement(bytes);
    const auto decimal = serde::decimal_from_bytes(bytes, static_cast<int16_t>(scale));
    if (!decimal) return context.fail(decimal.error().message);
    constexpr size_t kBignumCost = 512;
    return context.charge(kBignumCost) && context.charge_for(*decimal) ? *decimal : Value();
  }

 private:
  using Big = std::shared_ptr<BIGNUM>;

  static Big from_bytes(ByteView twos_complement) {
    Bytes digits = to_bytes(twos_complement);
    const bool negative = twos_complement[0] >= 0x80;
    if (negative) negate_twos_complement(digits);
    Big number(BN_bin2bn(digits.data(), static_cast<int>(digits.size()), nullptr), BN_free);
    expect_bignum(number != nullptr);
    BN_set_negative(number.get(), negative ? 1 : 0);
    return number;
  }

  Big to_big() const {
    uint8_t bytes[sizeof(small_)];
    store_be(bytes, small_);
    return big_ ? big_ : from_bytes(bytes);
  }

  Unscaled compute(char operation, const Unscaled& other) const {
    const Big a = to_big(), b = other.to_big(), out(BN_new(), BN_free);
    BN_CTX* scratch = BN_CTX_new();
    expect_bignum(out != nullptr && scratch != nullptr);
    const int done = operation == '+'   ? BN_add(out.get(), a.get(), b.get())
                     : operation == '-' ? BN_sub(out.get(), a.get(), b.get())
                     : operation == '*' ? BN_mul(out.get(), a.get(), b.get(), scratch)
                     : operation == '/' ? BN_div(out.get(), nullptr, a.get(), b.get(), scratch)
                                        : BN_exp(out.get(), a.get(), b.get(), scratch);
    expect_bignum(done == 1);
    BN_CTX_free(scratch);
    Unscaled result(0);
    result.big_ = out;
    return result;
  }

  int64_t small_ = 0;
  Big big_;
};

/// `scale` is not below that of `decimal`.
Unscaled at_scale(Value decimal, int scale) {
  if (scale == decimal.scale()) return Unscaled(decimal);
  return Unscaled(decimal) * Unscaled::power_of_ten(scale - decimal.scale());
}

Unscaled rounded_quotient(const Unscaled& a, const Unscaled& b, Rounding rounding) {
  const Unscaled quotient = a / b, rest = a - quotient * b;
  const int sign = rest.sign() * b.sign();
  const int beyond_half = (rest.magnitude() * 2 - b.magnitude()).sign();
  const bool away_from_zero = (rounding == Rounding::floor && sign < 0) ||
                              (rounding == Rounding::ceiling && sign > 0) ||
                              (rounding == Rounding::half_up && beyond_half >= 0) ||
                              (rounding == Rounding::half_ceiling && beyond_half >= (sign > 0 ? 0 : 1));
  return away_from_zero ? quotient + sign : quotient;
}

Unscaled rescaled(Value decimal, int scale, Rounding rounding) {
  if (scale >= decimal.scale()) return at_scale(decimal, scale);
  return rounded_quotient(Unscaled(decimal), Unscaled::power_of_ten(decimal.scale() - scale), rounding);
}

}  // namespace

int compare_decimals(Value a, Value b) {
  const int scale = std::max(a.scale(), b.scale());
  return (at_scale(a, scale) - at_scale(b, scale)).sign();
}

Value add_decimals(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  return (at_scale(a, scale) + at_scale(b, scale)).to_value(scale, context);
}

Value subtract_decimals(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  return (at_scale(a, scale) - at_scale(b, scale)).to_value(scale, context);
}

Value multiply_decimals(Value a, Value b, RowContext& context) {
  return (Unscaled(a) * Unscaled(b)).to_value(a.scale() + b.scale(), context);
}

Value divide_decimals(Value a, Value b, int32_t scale, RowContext& context) {
  const int divisor_scale = std::max<int>(b.scale(), a.scale() - scale);
  return rounded_quotient(at_scale(a, scale + divisor_scale), at_scale(b, divisor_scale), Rounding::half_up)
      .to_value(scale, context);
}

Value decimal_remainder(Value a, Value b, RowContext& context) {
  const int scale = std::max(a.scale(), b.scale());
  const Unscaled x = at_scale(a, scale), y = at_scale(b, scale);
  return (x - x / y * y).to_value(scale, context);
}

Value round_decimal(Value decimal, int64_t places, Rounding rounding, RowContext& context) {
  if (places >= decimal.scale()) return decimal;
  if (places < -serde::kDecimalDigitsMax) return Value::decimal(0, 0);
  const auto scale = static_cast<int>(places);
  return rescaled(decimal, scale, rounding).to_value(scale, context);
}

Value to_decimal_type(Value decimal, const SqlType& type, RowContext& context) {
  if (decimal.is_null()) return {};
  const Value result = rescaled(decimal, type.scale(), Rounding::half_up).to_value(type.scale(), context);
  if (result.is_null() || (!result.is_wide_decimal() && type.precision() > kSmallDigitsMax)) return result;
  if ((Unscaled(result).magnitude() - Unscaled::power_of_ten(type.precision())).sign() < 0) return result;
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
  const char* end = std::to_chars(text, std::end(text), number, std::chars_format::scientific).ptr;
  return *serde::decimal_from_text({text, static_cast<size_t>(end - text)}, context.arena);
}

uint64_t decimal_to_bits(Value decimal, RowContext& context) {
  const Value whole = rescaled(decimal, 0, Rounding::down).to_value(0, context);
  if (whole.is_wide_decimal()) return load_be<uint64_t>(whole.as_bytes().last(sizeof(uint64_t)).data());
  return whole.is_null() ? 0 : static_cast<uint64_t>(whole.unscaled());
}

}  // namespace millrace::sql
