#include "platform/serde/decimal.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "platform/serde/big_integer.h"

namespace millrace::serde {

namespace {

constexpr size_t kDecimalBytesMax = 416;  // holds kDecimalDigitsMax digits and a sign

Error decimal_too_long() {
  return {ErrorCode::invalid_record, fmt::format("a decimal has more than {} digits", kDecimalDigitsMax)};
}

ByteView without_sign_extension(ByteView number) {
  while (number.size() > 1 && number[0] == (number[1] < 0x80 ? 0 : 0xff)) number = number.subspan(1);
  return number;
}

/// An unscaled value in base 10.
struct DecimalDigits {
  bool negative = false;
  std::string digits;  // without leading zeros, so empty for 0

  void trim() { digits.erase(0, digits.find_first_not_of('0')); }
};

DecimalDigits digits_of(Value decimal) {
  const BigInteger unscaled(decimal);
  return {unscaled.sign() < 0, unscaled.digits()};
}

Result<Value> from_digits(const DecimalDigits& number, int64_t scale, Arena& arena) {
  if (std::ssize(number.digits) > kDecimalDigitsMax || std::abs(scale) > kDecimalDigitsMax)
    return decimal_too_long();
  const BigInteger unscaled = BigInteger::from_digits(number.digits, number.negative);
  if (const auto small = unscaled.small()) return Value::decimal(*small, static_cast<int16_t>(scale));
  return decimal_from_bytes(unscaled.to_bytes(arena), static_cast<int16_t>(scale));
}

}  // namespace

Result<Value> decimal_from_bytes(ByteView unscaled, int16_t scale) {
  unscaled = without_sign_extension(unscaled);
  if (unscaled.size() > kDecimalBytesMax || std::abs(scale) > kDecimalDigitsMax) return decimal_too_long();
  if (unscaled.size() > sizeof(int64_t)) return Value::wide_decimal(unscaled, scale);
  uint64_t bits = !unscaled.empty() && unscaled[0] >= 0x80 ? UINT64_MAX : 0;
  for (const uint8_t byte : unscaled) bits = bits << 8 | byte;
  return Value::decimal(static_cast<int64_t>(bits), scale);
}

ByteView decimal_to_bytes(Value decimal, Arena& arena) {
  if (decimal.is_wide_decimal()) return decimal.as_bytes();
  const auto bytes = arena.allocate(sizeof(int64_t));
  store_be(bytes.data(), decimal.unscaled());
  return without_sign_extension(bytes);
}

Result<Value> decimal_from_text(std::string_view text, Arena& arena) {
  std::string_view rest = text;
  const auto take_minus = [&] { return !take_prefix(rest, "+") && take_prefix(rest, "-"); };
  const auto take_digits = [&] {
    const auto digits = rest.substr(0, rest.find_first_not_of("0123456789"));
    rest.remove_prefix(digits.size());
    return digits;
  };
  DecimalDigits number;
  number.negative = take_minus();
  number.digits = take_digits();
  const auto fraction = take_prefix(rest, ".") ? take_digits() : std::string_view();
  number.digits += fraction;
  int64_t scale = std::ssize(fraction);
  bool valid = !number.digits.empty();
  if (valid && (take_prefix(rest, "e") || take_prefix(rest, "E"))) {
    const bool minus = take_minus();
    const auto digits = take_digits();
    int32_t exponent = 0;
    valid = std::from_chars(digits.data(), digits.data() + digits.size(), exponent).ec == std::errc();
    scale += minus ? exponent : -exponent;
  }
  if (!valid || !rest.empty())
    return Error(ErrorCode::invalid_record, "expected decimal, found " + bounded_text(text));
  number.trim();
  return from_digits(number, scale, arena);
}

std::string decimal_to_text(Value decimal) {
  const DecimalDigits number = digits_of(decimal);
  const auto places = static_cast<size_t>(std::abs(decimal.scale()));
  std::string text(number.negative ? "-" : "");
  if (decimal.scale() <= 0)
    return number.digits.empty() ? "0" : text.append(number.digits).append(places, '0');
  if (number.digits.size() <= places) text.append(places + 1 - number.digits.size(), '0');
  text += number.digits;
  text.insert(text.size() - places, 1, '.');
  return text;
}

std::string java_decimal_text(Value decimal) {
  DecimalDigits number = digits_of(decimal);
  return java_decimal_text(number.negative, std::move(number.digits), decimal.scale());
}

std::string java_decimal_text(bool negative, std::string digits, int64_t scale) {
  digits.erase(0, digits.find_first_not_of('0'));
  const std::string sign = negative && !digits.empty() ? "-" : "";
  if (digits.empty()) digits += '0';
  const int64_t exponent = std::ssize(digits) - 1 - scale;
  if (scale < 0 || exponent < -6) {
    if (digits.size() > 1) digits.insert(1, 1, '.');
    return fmt::format("{}{}E{:+}", sign, digits, exponent);
  }
  if (exponent < 0) digits.insert(0, static_cast<size_t>(-exponent), '0');
  if (scale > 0) digits.insert(digits.size() - static_cast<size_t>(scale), 1, '.');
  return sign + digits;
}

Result<Value> fit_decimal(const Schema& schema, Value decimal, Arena& arena) {
  DecimalDigits number = digits_of(decimal);
  const int16_t scale = schema.scale.value_or(decimal.scale());
  int shift = number.digits.empty() ? 0 : scale - decimal.scale();
  for (; shift < 0 && number.digits.back() == '0'; ++shift) number.digits.pop_back();
  if (shift < 0 || (schema.precision > 0 && std::ssize(number.digits) + shift > schema.precision)) {
    return Error(ErrorCode::invalid_record, fmt::format("{} does not fit decimal({}, {})",
                                                        decimal_to_text(decimal), schema.precision, scale));
  }
  if (scale == decimal.scale()) return decimal;
  number.digits.append(static_cast<size_t>(shift), '0');
  return from_digits(number, scale, arena);
}

Digits significant_digits(std::string_view number) {
  const size_t end = std::min({number.find('e'), number.find('E'), number.size()});
  std::string_view exponent = number.substr(std::min(end + 1, number.size()));
  take_prefix(exponent, "+");
  Digits digits{.places = -int64_t{parse_integer<int32_t>(exponent).value_or(0)}};
  bool is_fraction = false;
  for (const char c : number.substr(0, end)) {
    is_fraction |= c == '.';
    if (c < '0' || c > '9') continue;
    if (c != '0' || !digits.text.empty()) digits.text += c;
    if (is_fraction) ++digits.places;
  }
  for (; digits.text.ends_with('0'); --digits.places) digits.text.pop_back();
  return digits;
}

template <class Real>
bool real_loses_digits(std::string_view number) {
  constexpr size_t kDigitsMax = 800;  // no double has more
  const Digits digits = significant_digits(number);
  Real stored = 0;  // stays 0 if the number is out of range
  if (digits.text.empty() || std::from_chars(number.begin(), number.end(), stored).ptr != number.end())
    return false;
  const size_t places = std::min(digits.text.size(), kDigitsMax) - 1;
  return digits != significant_digits(fmt::format("{}", stored)) &&
         digits != significant_digits(fmt::format("{:.{}e}", stored, places));
}
template bool real_loses_digits<float>(std::string_view);
template bool real_loses_digits<double>(std::string_view);

}  // namespace millrace::serde
