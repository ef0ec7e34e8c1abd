// Arena: the memory of the Values of one record or batch, freed all at once. For one thread at a time.
#pragma once

#include <initializer_list>
#include <memory>
#include <vector>

#include "base/binary/short_bytes.h"
#include "platform/serde/value.h"

namespace millrace::serde {

/// Moving an Arena keeps its Values valid.
class Arena {
 public:
  Arena() = default;
  Arena(Arena&& other) noexcept { *this = std::move(other); }
  Arena& operator=(Arena&& other) noexcept;

  /// Uninitialized, aligned for a Value.
  MutableByteView allocate(size_t size) {
    const size_t padded = (size + alignof(Value) - 1) & ~(alignof(Value) - 1);
    if (padded >= block_bytes_ - used_bytes_) grow(padded);
    return {block_.get() + std::exchange(used_bytes_, used_bytes_ + padded), size};
  }
  /// `count` nulls, to be filled and passed to Value::record(), array() or map().
  std::span<Value> values(size_t count) {
    auto* first = static_cast<Value*>(static_cast<void*>(allocate(count * sizeof(Value)).data()));
    for (size_t i = 0; i < count; ++i) {
      new (first + i) Value();
      asm("");  // or else the compiler calls memset(), which is slower for a row
    }
    return {first, count};
  }
  /// A shallow copy.
  std::span<Value> copy(std::span<const Value> items);

  // Like the functions of Value, but the argument is copied (shallowly) into the arena.
  Value string(std::string_view utf8) { return Value::string(bytes(as_bytes(utf8)).as_string()); }
  Value bytes(ByteView data) {
    const MutableByteView result = allocate(data.size());
    copy_short(result.data(), data.data(), data.size());
    return Value::bytes(result);
  }
  Value array(std::initializer_list<Value> items) { return Value::array(copy(items)); }
  Value map(std::initializer_list<Value> items) { return Value::map(copy(items)); }
  Value record(std::initializer_list<Value> items) { return Value::record(copy(items)); }
  Value variant(size_t branch, Value content) { return Value::variant(branch, copy({&content, 1}).data()); }

  /// A deep copy that refers only to this arena.
  Value clone(Value value);

  /// Invalidates all Values. The largest block is kept, so steady use does not allocate.
  void reset() {
    if (!full_blocks_.empty()) drop_full_blocks();
    used_bytes_ = 0;
  }

 private:
  [[gnu::noinline]] void grow(size_t size);
  [[gnu::noinline]] void drop_full_blocks();

  std::vector<std::unique_ptr<uint8_t[]>> full_blocks_;
  std::unique_ptr<uint8_t[]> block_;
  size_t block_bytes_ = 0;
  size_t used_bytes_ = 0;
};

/// `bytes` itself if it is valid UTF-8; otherwise a copy in the arena, with U+FFFD for each byte that is not.
std::string_view valid_utf8(std::string_view bytes, Arena& arena);

}  // namespace millrace::serde
