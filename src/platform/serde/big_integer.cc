#include "platform/serde/big_integer.h"

#include <openssl/bn.h>
#include <openssl/crypto.h>

#include "base/binary/endian.h"

namespace millrace::serde {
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

}  // namespace

BigInteger BigInteger::from_digits(const std::string& digits, bool negative) {
  BigInteger number(0);
  if (std::ssize(digits) <= kSmallDigitsMax) {
    for (const char digit : digits) number.small_ = number.small_ * 10 + (digit - '0');
  } else {
    BIGNUM* parsed = nullptr;
    expect_bignum(BN_dec2bn(&parsed, digits.c_str()) > 0);
    number.big_ = Big(parsed, BN_free);
  }
  return negative ? BigInteger(0) - number : number;
}

BigInteger BigInteger::power_of_ten(int exponent) {
  ASSERT(exponent >= 0);
  if (exponent > kSmallDigitsMax) return BigInteger(10).compute('^', exponent);
  int64_t power = 1;
  while (exponent-- > 0) power *= 10;
  return power;
}

int BigInteger::big_sign() const {
  return BN_is_zero(big_.get()) ? 0 : BN_is_negative(big_.get()) ? -1 : 1;
}

ByteView BigInteger::to_bytes(Arena& arena) const {
  const Big number = to_big();
  const int size = BN_num_bits(number.get()) / 8 + 1;
  const auto bytes = arena.allocate(static_cast<size_t>(size));
  expect_bignum(BN_bn2binpad(number.get(), bytes.data(), size) == size);
  if (sign() < 0) negate_twos_complement(bytes);
  return bytes;
}

std::string BigInteger::digits() const {
  if (sign() == 0) return {};
  std::string text;
  if (big_) {
    char* printed = BN_bn2dec(big_.get());
    expect_bignum(printed != nullptr);
    text = printed;
    OPENSSL_free(printed);
  } else {
    text = std::to_string(small_);
  }
  return sign() < 0 ? text.substr(1) : text;
}

BigInteger::Big BigInteger::from_bytes(ByteView twos_complement) {
  Bytes digits = millrace::to_bytes(twos_complement);
  const bool negative = twos_complement[0] >= 0x80;
  if (negative) negate_twos_complement(digits);
  Big number(BN_bin2bn(digits.data(), static_cast<int>(digits.size()), nullptr), BN_free);
  expect_bignum(number != nullptr);
  BN_set_negative(number.get(), negative ? 1 : 0);
  return number;
}

BigInteger::Big BigInteger::to_big() const {
  uint8_t bytes[sizeof(small_)];
  store_be(bytes, small_);
  return big_ ? big_ : from_bytes(bytes);
}

BigInteger BigInteger::compute(char operation, const BigInteger& other) const {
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
  BigInteger result(0);
  result.big_ = out;
  return result;
}

}  // namespace millrace::serde
