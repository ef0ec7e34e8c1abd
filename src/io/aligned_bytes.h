// A growable buffer for direct writes (DirectFile).
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>

#include "base/bytes.h"
#include "io/disk.h"

namespace millrace::io {

/// Begins at a multiple of DirectFile::kBlockBytesMax.
class AlignedBytes {
 public:
  uint8_t* data() { return bytes_.get(); }
  size_t size() const { return size_; }
  MutableByteView view() { return {bytes_.get(), size_}; }

  /// Keeps the content. New bytes are not initialised.
  void resize(size_t size) {
    if (size > capacity_) {
      capacity_ = size + size / 2;
      Storage larger(static_cast<uint8_t*>(::operator new(capacity_, kAlignment)));
      if (size_ > 0) std::memcpy(larger.get(), bytes_.get(), size_);
      bytes_ = std::move(larger);
    }
    size_ = size;
  }
  /// Keeps only the last `count` bytes.
  void keep_last(size_t count) {
    ASSERT(count <= size_);
    if (count > 0) std::memmove(data(), data() + size_ - count, count);
    size_ = count;
  }

 private:
  static constexpr std::align_val_t kAlignment{DirectFile::kBlockBytesMax};
  struct Free {
    void operator()(uint8_t* bytes) const { ::operator delete(bytes, kAlignment); }
  };
  using Storage = std::unique_ptr<uint8_t, Free>;

  Storage bytes_;
  size_t size_ = 0;
  size_t capacity_ = 0;
};

}  // namespace millrace::io
