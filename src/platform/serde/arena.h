// Arena: the memory of the Values of one record or batch, freed all at once. For one thread at a time.
#pragma once

#include <initializer_list>
#include <memory>
#include <vector>

#include "platform/serde/value.h"

namespace millrace::serde {

/// Moving an Arena keeps its Values valid.
class Arena {
 public:
  /// Uninitialized, aligned for a Value.
  MutableByteView allocate(size_t size) {
    const size_t padded = (size + alignof(Value) - 1) & ~(alignof(Value) - 1);
    if (blocks_.empty() || padded > block_bytes_ - used_bytes_) grow(padded);
    uint8_t* start = blocks_.back().get() + used_bytes_;
    used_bytes_ += padded;
    return {start, size};
  }
  /// `count` nulls, to be filled and passed to Value::record(), array() or map().
  std::span<Value> values(size_t count) {
    auto* first = static_cast<Value*>(static_cast<void*>(allocate(count * sizeof(Value)).data()));
    std::uninitialized_default_construct_n(first, count);
    return {first, count};
  }
  /// A shallow copy.
  std::span<Value> copy(std::span<const Value> items);

  // Like the functions of Value, but the argument is copied (shallowly) into the arena.
  Value string(std::string_view utf8) { return Value::string(bytes(as_bytes(utf8)).as_string()); }
  Value bytes(ByteView data);
  Value array(std::initializer_list<Value> items) { return Value::array(copy(items)); }
  Value map(std::initializer_list<Value> items) { return Value::map(copy(items)); }
  Value record(std::initializer_list<Value> items) { return Value::record(copy(items)); }
  Value variant(size_t branch, Value content) { return Value::variant(branch, copy({&content, 1}).data()); }

  /// A deep copy that refers only to this arena.
  Value clone(Value value);

  /// Invalidates all Values. The largest block is kept, so steady use does not allocate.
  void reset();

 private:
  void grow(size_t size);

  std::vector<std::unique_ptr<uint8_t[]>> blocks_;
  size_t block_bytes_ = 0;  // of the last block
  size_t used_bytes_ = 0;
};

}  // namespace millrace::serde
