// Value: one datum of any format, in 16 bytes. See docs/internals/data-model.md.
//
// A Value is an immutable view, like std::string_view. Its text and its elements are in an Arena, in the
// decoded input or in a Schema (defaults, enum symbols), and these must outlive it. Arena::clone() detaches
// a Value from all of them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/assert.h"
#include "base/bytes.h"

namespace millrace::serde {

/// Decoders and encoders refuse values that are nested more deeply.
inline constexpr int kValueDepthMax = 200;
/// Decoders refuse a record with more elements than this plus kValuesPerByteMax for each of its bytes.
inline constexpr size_t kValuesBaseMax = 65536;
inline constexpr size_t kValuesPerByteMax = 8;

/// How a value is stored. Widths, units and field names are in the Schema.
enum class Kind : uint8_t {
  null,
  boolean,
  integer,
  real,
  decimal,
  string,
  bytes,
  array,
  map,
  record,
  variant
};

std::string_view kind_name(Kind kind);

class Value {
 public:
  /// Null.
  constexpr Value() = default;

  static Value boolean(bool truth) { return Value(Kind::boolean, truth ? 1 : 0); }
  static Value integer(int64_t number) { return Value(Kind::integer, number); }
  static Value real(double number) {
    Value value(Kind::real, 0);
    value.real_ = number;
    return value;
  }
  /// unscaled * 10^-scale. decimal.h has the functions for any number of digits.
  static Value decimal(int64_t unscaled, int16_t scale) {
    Value value(Kind::decimal, unscaled);
    value.head_ |= uint64_t{static_cast<uint16_t>(scale)} << 16;
    return value;
  }
  /// `unscaled` is the shortest big-endian two's complement of a number that needs more than 64 bits.
  static Value wide_decimal(ByteView unscaled, int16_t scale) {
    ASSERT(unscaled.size() > sizeof(int64_t));
    Value value(Kind::decimal, unscaled.data(), unscaled.size());
    value.head_ |= uint64_t{static_cast<uint16_t>(scale)} << 16;
    return value;
  }
  static Value string(std::string_view utf8) { return {Kind::string, utf8.data(), utf8.size()}; }
  static Value bytes(ByteView data) { return {Kind::bytes, data.data(), data.size()}; }
  static Value array(std::span<const Value> items) { return {Kind::array, items.data(), items.size()}; }
  /// `items` is key, value, key, value, ... Their order is kept.
  static Value map(std::span<const Value> items) {
    ASSERT(items.size() % 2 == 0);
    return {Kind::map, items.data(), items.size()};
  }
  /// One item for each of Schema::fields, in that order.
  static Value record(std::span<const Value> items) { return {Kind::record, items.data(), items.size()}; }
  /// See Type::variant; Arena::variant() also stores the content.
  static Value variant(size_t branch, const Value* content) { return {Kind::variant, content, branch}; }

  Kind kind() const { return static_cast<Kind>(head_ & 0xff); }
  bool is_null() const { return kind() == Kind::null; }
  bool is_wide_decimal() const { return kind() == Kind::decimal && size() != 0; }

  // Each accessor asserts the kind.
  bool as_boolean() const {
    ASSERT(kind() == Kind::boolean);
    return integer_ != 0;
  }
  int64_t as_integer() const {
    ASSERT(kind() == Kind::integer);
    return integer_;
  }
  double as_real() const {
    ASSERT(kind() == Kind::real);
    return real_;
  }
  int64_t unscaled() const {
    ASSERT(kind() == Kind::decimal && size() == 0);
    return integer_;
  }
  int16_t scale() const {
    ASSERT(kind() == Kind::decimal);
    return static_cast<int16_t>(head_ >> 16);
  }
  /// Of a string, bytes or a wide decimal.
  ByteView as_bytes() const {
    ASSERT(kind() == Kind::string || kind() == Kind::bytes || is_wide_decimal());
    return {static_cast<const uint8_t*>(data_), size()};
  }
  std::string_view as_string() const { return as_text(as_bytes()); }
  /// Of an array, a map or a record.
  std::span<const Value> items() const {
    ASSERT(kind() == Kind::array || kind() == Kind::map || kind() == Kind::record);
    return {static_cast<const Value*>(data_), size()};
  }
  Value operator[](size_t index) const {
    ASSERT(index < size());
    return items()[index];
  }
  size_t branch() const {
    ASSERT(kind() == Kind::variant);
    return size();
  }
  /// The content of a variant; any other value is returned unchanged.
  Value content() const { return kind() == Kind::variant ? *static_cast<const Value*>(data_) : *this; }
  /// The value of the last entry of a map with this string key, or nullptr. Linear.
  const Value* find(std::string_view key) const;

  /// Deep identity, not SQL's equality: kinds, scales and the order of map entries count; NaN equals NaN.
  bool operator==(const Value& other) const;

 private:
  Value(Kind kind, int64_t number) : head_(static_cast<uint64_t>(kind)), integer_(number) {}
  Value(Kind kind, const void* data, size_t size)
      : head_(static_cast<uint64_t>(kind) | size << 32), data_(data) {
    ASSERT(size <= UINT32_MAX);
  }
  size_t size() const { return head_ >> 32; }

  /// The kind, the scale from bit 16 and the size from bit 32. As separate members they would be stored one by
  /// one, and a copy of the Value would have to wait until those stores have reached the cache.
  uint64_t head_ = 0;
  union {
    int64_t integer_ = 0;
    double real_;
    const void* data_;
  };
};

static_assert(sizeof(Value) == 16);

}  // namespace millrace::serde
