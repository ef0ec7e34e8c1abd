// An integer of any size, for the unscaled value of a decimal: an int64_t until an operation overflows, then an
// immutable number of OpenSSL. Callers bound the size (kDecimalDigitsMax): conversions to and from text are quadratic.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "platform/serde/arena.h"
#include "platform/serde/value.h"

struct bignum_st;

namespace millrace::serde {

class BigInteger {
 public:
  BigInteger(int64_t number) : small_(number) {}
  /// The unscaled value of a decimal.
  explicit BigInteger(Value decimal) {
    if (decimal.is_wide_decimal()) {
      big_ = from_bytes(decimal.as_bytes());
    } else {
      small_ = decimal.unscaled();
    }
  }

  /// `digits` has only the characters 0 to 9; empty is 0.
  static BigInteger from_digits(const std::string& digits, bool negative);
  /// Requires `exponent` >= 0.
  static BigInteger power_of_ten(int exponent);

  /// -1, 0 or 1.
  int sign() const { return big_ ? big_sign() : (small_ > 0) - (small_ < 0); }
  BigInteger magnitude() const { return sign() < 0 ? BigInteger(0) - *this : *this; }

  BigInteger operator+(const BigInteger& b) const {
    int64_t sum = 0;
    return big_ || b.big_ || __builtin_add_overflow(small_, b.small_, &sum) ? compute('+', b) : sum;
  }
  BigInteger operator-(const BigInteger& b) const {
    int64_t rest = 0;
    return big_ || b.big_ || __builtin_sub_overflow(small_, b.small_, &rest) ? compute('-', b) : rest;
  }
  BigInteger operator*(const BigInteger& b) const {
    int64_t product = 0;
    return big_ || b.big_ || __builtin_mul_overflow(small_, b.small_, &product) ? compute('*', b) : product;
  }
  /// Rounds toward zero. Requires that `b` is not zero.
  BigInteger operator/(const BigInteger& b) const {
    return big_ || b.big_ || small_ == INT64_MIN ? compute('/', b) : small_ / b.small_;
  }

  /// nullopt if an operation has overflowed, even if the number would fit again.
  std::optional<int64_t> small() const { return big_ ? std::nullopt : std::optional(small_); }
  /// Big-endian two's complement, not always the shortest.
  ByteView to_bytes(Arena& arena) const;
  /// The magnitude in base 10; empty for 0.
  std::string digits() const;

 private:
  using Big = std::shared_ptr<bignum_st>;

  static Big from_bytes(ByteView twos_complement);
  Big to_big() const;
  int big_sign() const;
  BigInteger compute(char operation, const BigInteger& other) const;

  int64_t small_ = 0;
  Big big_;
};

}  // namespace millrace::serde
