#include "platform/connectors/cdc/mysql/binlog/packed_decimal.h"

#include "base/binary/endian.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kGroupDigits = 9;
constexpr size_t kGroupBytes[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
constexpr uint32_t kGroupEnd[] = {1,       10,        100,        1000,        10'000,
                                  100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000};
/// JSON can hold the 81 digits of the server's arithmetic, a column only 65.
constexpr size_t kPrecisionMax = 81, kLimbsMax = 9;

}  // namespace

size_t packed_decimal_size(size_t precision, size_t scale) {
  if (precision > kPrecisionMax || scale > precision) return 0;
  const auto size = [](size_t digits) {
    return digits / kGroupDigits * 4 + kGroupBytes[digits % kGroupDigits];
  };
  return size(precision - scale) + size(scale);
}

Result<serde::Value> unpack_decimal(ByteView data, size_t precision, size_t scale, serde::Arena& arena) {
  if (data.empty() || data.size() != packed_decimal_size(precision, scale)) return malformed("a decimal");
  const bool is_negative = (data[0] & 0x80) == 0;
  const size_t limb_count = precision <= 18 ? 2 : kLimbsMax;
  uint32_t limbs[kLimbsMax] = {};  // of the magnitude, the lowest first
  size_t at = 0;
  bool is_valid = true;
  const auto take = [&](size_t digits) {
    uint64_t carry = 0;
    for (const size_t end = at + kGroupBytes[digits]; at < end; ++at)
      carry = carry << 8 | (data[at] ^ (at == 0 ? 0x80U : 0U) ^ (is_negative ? 0xFFU : 0U));
    is_valid &= carry < kGroupEnd[digits];
    for (size_t i = 0; i < limb_count; ++i, carry >>= 32)
      limbs[i] = static_cast<uint32_t>(carry += uint64_t{limbs[i]} * kGroupEnd[digits]);
  };
  take((precision - scale) % kGroupDigits);
  for (size_t n = (precision - scale) / kGroupDigits + scale / kGroupDigits; n > 0; --n) take(kGroupDigits);
  take(scale % kGroupDigits);
  if (!is_valid) return malformed("a decimal");

  if (limb_count == 2) {
    const auto magnitude = static_cast<int64_t>(uint64_t{limbs[1]} << 32 | limbs[0]);
    return serde::Value::decimal(is_negative ? -magnitude : magnitude, static_cast<int16_t>(scale));
  }
  const MutableByteView unscaled = arena.allocate(sizeof(limbs));
  uint64_t carry = is_negative ? 1 : 0;
  for (size_t i = 0; i < kLimbsMax; ++i, carry >>= 32)
    store_be(&unscaled[4 * (kLimbsMax - 1 - i)],
             static_cast<uint32_t>(carry += is_negative ? ~limbs[i] : limbs[i]));
  return serde::decimal_from_bytes(unscaled, static_cast<int16_t>(scale));
}

}  // namespace millrace::connectors::cdc::mysql
