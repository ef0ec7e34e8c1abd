// Reader decodes bytes that came from outside: it checks every length and count against the remaining bytes
// before it allocates anything.
//
// Errors are sticky: after the first one every read returns zero or empty, remaining() is 0, and status()
// returns the error. Decoders therefore check the status only once, at the end.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "base/binary/endian.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "wire/records.h"

namespace millrace::wire {

class Reader {
 public:
  /// Reads a frame: `records` fields become views into it.
  explicit Reader(MutableByteView bytes) : Reader(bytes.data(), bytes.size(), true) {}
  /// Reads bytes that may not be changed: `records` fields are copied.
  explicit Reader(ByteView bytes) : Reader(bytes.data(), bytes.size(), false) {}
  explicit Reader(Bytes& bytes) : Reader(bytes.data(), bytes.size(), true) {}
  explicit Reader(Bytes&&) = delete;

  /// For requests; call it before the first read. Decoding fails if the arrays and strings would take more than
  /// kMemoryFactor times the bytes of the input (but kMemoryMin is always allowed), or if all arrays together
  /// have more than kElementsMax elements. The latter also limits responses that have an entry for each.
  void limit_memory() { memory_left_ = std::max(kMemoryMin, kMemoryFactor * remaining()); }
  static constexpr size_t kMemoryFactor = 8;
  static constexpr size_t kMemoryMin = size_t{1} << 20;
  static constexpr size_t kElementsMax = 1'000'000;

  bool ok() const { return failure_ == nullptr; }
  /// The first error: corrupt, with the reason and the position.
  Status status() const;
  size_t remaining() const { return static_cast<size_t>(end_ - p_); }
  size_t position() const { return static_cast<size_t>(p_ - begin_); }
  bool at_end() const { return p_ == end_; }
  /// Marks the input as corrupt. `why` must be a string literal.
  void fail(const char* why);

  bool read_bool() { return read_i8() != 0; }
  int8_t read_i8() { return fixed<int8_t>(); }
  int16_t read_i16() { return fixed<int16_t>(); }
  uint16_t read_u16() { return fixed<uint16_t>(); }
  int32_t read_i32() { return fixed<int32_t>(); }
  uint32_t read_u32() { return fixed<uint32_t>(); }
  int64_t read_i64() { return fixed<int64_t>(); }
  double read_f64();
  Uuid read_uuid();
  /// Unsigned varint of at most five bytes.
  uint32_t read_uvarint();
  /// The next `n` bytes, not copied; empty if there are fewer.
  ByteView read_view(size_t n);

  // Strings, bytes, records and arrays begin with a length: i16 for strings, i32 for bytes, records and
  // arrays; -1 means null. If `flexible`, the length is an unsigned varint of length + 1, and 0 means null.
  // Null in a non-nullable field is an error.
  std::string read_string(bool flexible);
  std::optional<std::string> read_nullable_string(bool flexible);
  Bytes read_bytes(bool flexible);
  std::optional<Bytes> read_nullable_bytes(bool flexible);
  Records read_records(bool flexible, bool nullable);

  /// The element count of an array. Each element takes at least `element_min` bytes: a count that cannot fit
  /// into the remaining bytes is an error.
  size_t read_count(bool flexible, size_t element_min);
  /// As read_count(); nullopt if the array is null.
  std::optional<size_t> read_nullable_count(bool flexible, size_t element_min);
  /// How many elements to reserve before the first is read: limits the memory that a false count can cost.
  size_t first_reserve(size_t count, size_t element_bytes);

  // Tagged fields: a count, then tag, size and value of each, in ascending order of tags. end_tag() fails if
  // the value was not read completely.
  struct Tag {
    uint32_t tag = 0;
    const uint8_t* outer_end = nullptr;
  };
  uint32_t read_tag_count();
  Tag begin_tag(int64_t& last_tag);
  void end_tag(const Tag& tag);
  /// Skips the value of a tag that this version does not know.
  void skip_tag() { p_ = end_; }
  /// Skips a whole tagged block.
  void skip_tags();

 private:
  Reader(const uint8_t* p, size_t size, bool writable)
      : p_(p), end_(p + size), begin_(p), writable_(writable) {}

  template <class T>
  T fixed() {
    if (remaining() < sizeof(T)) {
      fail("truncated");
      return 0;
    }
    const T v = load_be<T>(p_);
    p_ += sizeof(T);
    return v;
  }
  /// Reads a length and checks it against remaining(). Returns -1 for null.
  int64_t length(bool flexible, bool wide);
  int64_t string_length(bool flexible);
  /// Counts an allocation. False: it is above the limit, and the reader has failed.
  bool spend(size_t bytes);
  /// Like read_view(), for bytes that the caller copies.
  ByteView read_copied(int64_t n);

  const uint8_t* p_;
  const uint8_t* end_;
  const uint8_t* begin_;
  const char* failure_ = nullptr;
  size_t failure_position_ = 0;
  size_t memory_left_ = SIZE_MAX;  // SIZE_MAX: no limit
  size_t elements_ = 0;
  bool writable_;
};

}  // namespace millrace::wire
