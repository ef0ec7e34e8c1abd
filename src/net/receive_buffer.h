// The bytes that one connection has received and its handler has not consumed yet. The memory is borrowed
// from the loop's pool only while it is needed. Used on the connection's loop only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/bytes.h"
#include "net/buffer_pool.h"

namespace millrace::net {

class ReceiveBuffer {
 public:
  static constexpr size_t kReadMin = size_t{64} << 10;
  /// The size of a new buffer: one receive takes all that a client has in flight. Only the bytes that arrive
  /// are touched, and shrink() gives a large buffer back.
  static constexpr size_t kReadMax = size_t{256} << 10;

  explicit ReceiveBuffer(BufferPool& pool) : pool_(pool) {}

  /// Number of bytes that are not consumed yet.
  size_t kept() const { return end_ - begin_; }

  /// Makes room after the unconsumed bytes: enough for a frame of `wanted` bytes, and at least for one socket
  /// read.
  void make_room(size_t wanted);
  MutableByteView room() { return {buffer_.data() + end_, buffer_.capacity() - end_}; }
  /// Keeps `count` bytes that were read into room().
  void add(size_t count) {
    end_ += count;
    received_ += count;
  }

  /// Passes the kept bytes to `reader`, which returns how many it has consumed. During the call this buffer
  /// is empty, and the bytes stay valid even if clear() is called.
  template <class Reader>
  void consume(const Reader& reader) {
    Buffer bytes = std::move(buffer_);
    const size_t begin = std::exchange(begin_, 0);
    const size_t end = std::exchange(end_, 0);
    const size_t used = reader(MutableByteView(bytes.data() + begin, end - begin));
    if (used == end - begin) return pool_.release(std::move(bytes));
    buffer_ = std::move(bytes);
    begin_ = begin + used;
    end_ = end;
  }

  /// Releases memory that the kept bytes do not need.
  void shrink();
  /// Drops the kept bytes and releases all memory.
  void clear();

 private:
  BufferPool& pool_;
  Buffer buffer_;  // bytes [begin_, end_) are kept for the handler
  size_t begin_ = 0;
  size_t end_ = 0;
  uint64_t received_ = 0;  // since the connection began
};

}  // namespace millrace::net
