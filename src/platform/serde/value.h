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
    value.scale_ = scale;
    return value;
  }
  /// `unscaled` is the shortest big-endian two's complement of a number that needs more than 64 bits.
  static Value wide_decimal(ByteView unscaled, int16_t scale) {
    ASSERT(unscaled.size() > sizeof(int64_t));
    Value value(Kind::decimal, unscaled.data(), unscaled.size());
    value.scale_ = scale;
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

  Kind kind() const { return kind_; }
  bool is_null() const { return kind_ == Kind::null; }
  bool is_wide_decimal() const { return kind_ == Kind::decimal && size_ != 0; }

  // Each accessor asserts the kind.
  bool as_boolean() const {
    ASSERT(kind_ == Kind::boolean);
    return integer_ != 0;
  }
  int64_t as_integer() const {
    ASSERT(kind_ == Kind::integer);
    return integer_;
  }
  double as_real() const {
    ASSERT(kind_ == Kind::real);
    return real_;
  }
  int64_t unscaled() const {
    ASSERT(kind_ == Kind::decimal && size_ == 0);
    return integer_;
  }
  int16_t scale() const {
    ASSERT(kind_ == Kind::decimal);
    return scale_;
  }
  /// Of a string, bytes or a wide decimal.
  ByteView as_bytes() const {
    ASSERT(kind_ == Kind::string || kind_ == Kind::bytes || is_wide_decimal());
    return {static_cast<const uint8_t*>(data_), size_};
  }
  std::string_view as_string() const { return as_text(as_bytes()); }
  /// Of an array, a map or a record.
  std::span<const Value> items() const {
    ASSERT(kind_ == Kind::array || kind_ == Kind::map || kind_ == Kind::record);
    return {static_cast<const Value*>(data_), size_};
  }
  Value operator[](size_t index) const {
    ASSERT(index < size_);
    return items()[index];
  }
  size_t branch() const {
    ASSERT(kind_ == Kind::variant);
    return size_;
  }
  /// The content of a variant; any other value is returned unchanged.
  Value content() const { return kind_ == Kind::variant ? *static_cast<const Value*>(data_) : *this; }
  /// The value of the last entry of a map with this string key, or nullptr. Linear.
  const Value* find(std::string_view key) const;

  /// Deep identity, not SQL's equality: kinds, scales and the order of map entries count; NaN equals NaN.
  bool operator==(const Value& other) const;

 private:
  Value(Kind kind, int64_t number) : kind_(kind), integer_(number) {}
  Value(Kind kind, const void* data, size_t size)
      : kind_(kind), size_(static_cast<uint32_t>(size)), data_(data) {
    ASSERT(size <= UINT32_MAX);
  }

  Kind kind_ = Kind::null;
  int16_t scale_ = 0;
  uint32_t size_ = 0;
  union {
    int64_t integer_ = 0;
    double real_;
    const void* data_;
  };
};

static_assert(sizeof(Value) == 16);

}  // namespace millrace::serde
