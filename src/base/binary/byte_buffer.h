// ByteBuffer: bytes that an encoder appends through a pointer. It tests once that there is room for a whole record,
// where a vector tests for each byte.
#pragma once

#include <algorithm>

#include "base/binary/short_bytes.h"
#include "base/bytes.h"

namespace millrace {

class ByteBuffer {
 public:
  ByteBuffer() = default;
  ByteBuffer(const ByteBuffer&) = default;
  ByteBuffer(ByteBuffer&& other) noexcept
      : storage_(std::move(other.storage_)), size_(std::exchange(other.size_, 0)) {}
  ByteBuffer& operator=(ByteBuffer other) noexcept {
    storage_.swap(other.storage_);
    size_ = other.size_;
    return *this;
  }

  size_t size() const { return size_; }
  ByteView view() const { return {storage_.data(), size_}; }

  /// The end, with room for `count` bytes behind it. Pass the new end to advance_to().
  uint8_t* room(size_t count) {
    if (storage_.size() - size_ < count) grow(size_ + count);
    return storage_.data() + size_;
  }
  void advance_to(const uint8_t* end) {
    size_ = static_cast<size_t>(end - storage_.data());
    ASSERT(size_ <= storage_.size());
  }
  void append(ByteView bytes) { advance_to(copy_short(room(bytes.size()), bytes.data(), bytes.size())); }

  /// Avoids the copies of growing up to this size.
  void reserve(size_t bytes) { storage_.reserve(bytes); }
  /// Keeps the memory.
  void clear() { size_ = 0; }
  /// The buffer is empty afterwards.
  Bytes take() {
    storage_.resize(std::exchange(size_, 0));
    return std::exchange(storage_, {});
  }

 private:
  /// A vector fills its new part with zeros. In small steps, those are overwritten while they are in the cache.
  [[gnu::noinline]] void grow(size_t size) {
    constexpr size_t kStepBytes = 4096;
    if (size > storage_.capacity()) storage_.reserve(std::max(size, 2 * storage_.capacity()));
    storage_.resize(std::min(size + kStepBytes, storage_.capacity()));
  }

  Bytes storage_;
  size_t size_ = 0;
};

}  // namespace millrace
