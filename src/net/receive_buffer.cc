#include "net/receive_buffer.h"

#include <cstring>

namespace millrace::net {

namespace {

// A frame up to this size gets its whole buffer at once; the buffer of a larger one grows as its bytes
// arrive, so that a false size alone costs no memory.
constexpr size_t kTrustedFrame = size_t{1} << 20;
// Until it has sent this much, which is more than a login allows, a peer holds only the memory that it has filled.
constexpr uint64_t kNewcomerBytes = uint64_t{1} << 20;

}  // namespace

void ReceiveBuffer::make_room(size_t wanted) {
  if (kept() == 0) {
    begin_ = end_ = 0;
    if (buffer_.empty()) buffer_ = pool_.acquire(std::max(kReadMax, std::min(wanted, kTrustedFrame)));
    return;
  }
  const size_t trusted = std::max(kTrustedFrame, 4 * kept());
  const size_t frame = std::min(wanted, trusted);
  const size_t needed = frame > kept() ? frame : kept() + kReadMin;
  if (begin_ + needed <= buffer_.capacity()) return;
  if (needed <= buffer_.capacity()) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, kept());
  } else {
    Buffer larger = pool_.acquire(std::max(needed, kReadMax));
    std::memcpy(larger.data(), buffer_.data() + begin_, kept());
    pool_.release(std::exchange(buffer_, std::move(larger)));
  }
  end_ = kept();
  begin_ = 0;
}

void ReceiveBuffer::shrink() {
  if (buffer_.empty()) return;
  if (kept() == 0) {
    clear();
    return;
  }
  const bool newcomer = received_ < kNewcomerBytes && kept() <= kReadMin;
  const size_t fitting = BufferPool::capacity_for(newcomer ? kept() : 2 * kept());
  if (fitting > buffer_.capacity() / (newcomer ? 2 : 4)) return;
  Buffer smaller = pool_.acquire(fitting);
  std::memcpy(smaller.data(), buffer_.data() + begin_, kept());
  pool_.release(std::exchange(buffer_, std::move(smaller)));
  end_ = kept();
  begin_ = 0;
}

void ReceiveBuffer::clear() {
  pool_.release(std::move(buffer_));
  begin_ = end_ = 0;
}

}  // namespace millrace::net
