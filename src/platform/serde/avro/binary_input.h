// BinaryInput: the elements of the binary encoding of one Avro datum. The first error is kept; after it all
// reads return zero or nothing, so callers check only once for each field or item.
#pragma once

#include <bit>
#include <utility>

#include "base/binary/varint.h"
#include "platform/serde/codec.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde::avro {

class BinaryInput {
 public:
  BinaryInput(ByteView data, ValueBudget limit) : rest(data), budget(limit) {}

  int64_t read_long() {
    // The first 8 bytes hold 56 bits, which cannot overflow.
    const uint8_t* const bytes = rest.data();
    const size_t usable = std::min<size_t>(rest.size(), 8);
    uint64_t bits = 0;
    for (size_t i = 0; i < usable; ++i) {
      bits |= uint64_t{bytes[i] & 0x7fu} << 7 * i;
      if (bytes[i] >= 0x80) continue;
      rest = {bytes + i + 1, rest.size() - i - 1};
      return unzigzag(bits);
    }
    return read_wide_long();
  }
  int64_t read_int() {
    const int64_t number = read_long();
    if (!std::in_range<int32_t>(number)) fail("an int has more than 32 bits");
    return number;
  }
  bool read_boolean() {
    const auto byte = read_raw<uint8_t>();
    if (byte > 1) fail("a boolean is neither 0 nor 1");
    return byte == 1;
  }
  template <class Number>
  Number read_raw() {
    static_assert(std::endian::native == std::endian::little);
    Number number = 0;
    if (const ByteView bytes = take(sizeof(Number)); !bytes.empty())
      std::memcpy(&number, bytes.data(), sizeof(Number));
    return number;
  }
  ByteView read_bytes() { return take(static_cast<size_t>(read_long())); }
  ByteView take(size_t size) {
    if (size > rest.size()) {
      fail("the data ends too early");
      return {};
    }
    const uint8_t* const bytes = rest.data();
    rest = {bytes + size, rest.size() - size};
    return {bytes, size};
  }
  /// The index of a branch or symbol of `schema`; valid only if ok().
  size_t read_index(const Schema& schema) {
    const auto index = static_cast<size_t>(read_long());
    if (index >= schema.fields.size()) fail("the index of a branch or symbol is out of range");
    return index;
  }
  /// The number of items in the next block of an array or map; 0 at the end.
  size_t read_block(int depth);
  /// Passes over a value and checks its structure.
  [[gnu::noinline]] void skip(const Schema& schema, bool check_utf8, int depth);

  /// Takes `count` values from the budget, and returns ok().
  bool spend(size_t count, int depth) {
    if (!budget.take(count, depth)) exhaust();
    return ok();
  }

  bool ok() const { return !error_; }
  [[gnu::cold, gnu::noinline]] void fail(const char* message);
  [[gnu::cold, gnu::noinline]] void fail(Error error);
  /// Adds the enclosing field to the error.
  [[gnu::cold, gnu::noinline]] void failed_in(const Field& field);
  /// The first error. Unread bytes are an error, too.
  Status finish() { return ok() && rest.empty() ? Status() : failure(); }

  ByteView rest;
  ValueBudget budget;

 private:
  [[gnu::noinline]] int64_t read_wide_long();
  [[gnu::cold, gnu::noinline]] void exhaust() { fail(ValueBudget::error()); }
  [[gnu::cold, gnu::noinline]] Status failure();

  std::optional<Error> error_;
};

}  // namespace millrace::serde::avro
