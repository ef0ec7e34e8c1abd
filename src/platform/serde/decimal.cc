#include "platform/serde/decimal.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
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

/// A decimal in base 10, of any size.
struct DecimalDigits {
  bool negative = false;
  std::string digits;  // without leading zeros, so empty for 0
  int64_t scale = 0;
};

DecimalDigits digits_of(Value decimal) {
  const BigInteger unscaled(decimal);
  return {unscaled.sign() < 0, unscaled.digits(), decimal.scale()};
}

/// Nothing if `text` is not a number, or if its exponent has more than 32 bits.
std::optional<DecimalDigits> parse_digits(std::string_view text) {
  const auto take_minus = [&] { return !take_prefix(text, "+") && take_prefix(text, "-"); };
  const auto take_digits = [&] {
    const auto digits = text.substr(0, text.find_first_not_of("0123456789"));
    text.remove_prefix(digits.size());
    return digits;
  };
  DecimalDigits number;
  number.negative = take_minus();
  number.digits = take_digits();
  const auto fraction = take_prefix(text, ".") ? take_digits() : std::string_view();
  number.digits += fraction;
  number.scale = std::ssize(fraction);
  if (take_prefix(text, "e") || take_prefix(text, "E")) {
    const bool minus = take_minus();
    const std::optional<int32_t> exponent = parse_integer<int32_t>(take_digits());
    if (!exponent) return std::nullopt;
    number.scale += minus ? *exponent : -*exponent;
  }
  if (number.digits.empty() || !text.empty()) return std::nullopt;
  number.digits.erase(0, number.digits.find_first_not_of('0'));
  return number;
}

std::string java_text(DecimalDigits number) {
  auto& [negative, digits, scale] = number;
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

Result<Value> from_digits(const DecimalDigits& number, Arena& arena) {
  if (std::ssize(number.digits) > kDecimalDigitsMax || std::abs(number.scale) > kDecimalDigitsMax)
    return decimal_too_long();
  const auto scale = static_cast<int16_t>(number.scale);
  const BigInteger unscaled = BigInteger::from_digits(number.digits, number.negative);
  if (const auto small = unscaled.small()) return Value::decimal(*small, scale);
  return decimal_from_bytes(unscaled.to_bytes(arena), scale);
}

/// A subnormal number has fewer digits than its type promises.
template <class Real>
bool always_fits(const Digits& digits, Real nearest) {
  return std::ssize(digits.text) <= std::numeric_limits<Real>::digits10 && std::isnormal(nearest);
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
  const std::optional<DecimalDigits> number = parse_digits(text);
  if (!number) return Error(ErrorCode::invalid_record, "expected decimal, found " + bounded_text(text));
  return from_digits(*number, arena);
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
  return java_text(digits_of(decimal));
}

std::string java_number_text(std::string_view number) {
  std::optional<DecimalDigits> parsed = parse_digits(number);
  return parsed ? java_text(std::move(*parsed)) : std::string(number);
}

Result<Value> fit_decimal(const Schema& schema, Value decimal, Arena& arena) {
  DecimalDigits number = digits_of(decimal);
  const int16_t scale = schema.scale.value_or(decimal.scale());
  int shift = number.digits.empty() ? 0 : scale - decimal.scale();
  for (; shift < 0 && number.digits.back() == '0'; ++shift) number.digits.pop_back();
  if (shift < 0 && schema.precision == 0)
    return Error(ErrorCode::invalid_record,
                 fmt::format("{} does not fit a decimal with {} digits after the point",
                             decimal_to_text(decimal), scale));
  if (shift < 0 || (schema.precision > 0 && std::ssize(number.digits) + shift > schema.precision)) {
    return Error(ErrorCode::invalid_record, fmt::format("{} does not fit decimal({}, {})",
                                                        decimal_to_text(decimal), schema.precision, scale));
  }
  if (scale == decimal.scale()) return decimal;
  number.digits.append(static_cast<size_t>(shift), '0');
  number.scale = scale;
  return from_digits(number, arena);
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

bool fits_double(std::string_view number) {
  const Digits digits = significant_digits(number);
  return digits.text.empty() || always_fits(digits, parse_real(number).value_or(0));
}

template <class Real>
bool real_loses_digits(std::string_view number, Printed printed) {
  constexpr size_t kDigitsMax = 800;  // no double has more
  if (std::ssize(number) <= std::numeric_limits<Real>::digits10 && number.find_first_of("eE") == number.npos)
    return false;
  number = trim(number);
  take_prefix(number, "+");
  const Digits digits = significant_digits(number);
  Real stored = 0;  // stays 0 if the number is out of range
  if (digits.text.empty() || std::from_chars(number.begin(), number.end(), stored).ptr != number.end())
    return false;
  if (always_fits(digits, stored)) return false;
  if (digits == significant_digits(fmt::format("{}", stored))) return false;
  const size_t places = std::min(digits.text.size(), kDigitsMax) - 1;
  return printed == Printed::shortest || digits != significant_digits(fmt::format("{:.{}e}", stored, places));
}
template bool real_loses_digits<float>(std::string_view, Printed);
template bool real_loses_digits<double>(std::string_view, Printed);

bool is_printed_double(const Schema* schema, Value value) {
  return is_long_real(schema, value) &&
         !real_loses_digits<double>(decimal_to_text(value), Printed::in_any_length);
}

}  // namespace millrace::serde
