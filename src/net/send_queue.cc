#include "net/send_queue.h"

#include <errno.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <vector>

#include "io/posix_file.h"
#include "net/socket.h"
#include "net/tls_session.h"

namespace millrace::net {
namespace {

constexpr size_t kPiecesPerSend = 256;
constexpr size_t kBytesPerSend = size_t{1} << 20;
// Fairness: one stream sends at most this much before other streams get their turn.
constexpr size_t kBytesPerTurn = size_t{2} << 20;
constexpr size_t kScratchBytes = size_t{256} << 10;

const io::FileRegion& as_region(const Payload::Piece& piece) {
  const auto* foreign = std::get_if<std::shared_ptr<const ForeignBytes>>(&piece);
  ASSERT(foreign != nullptr);
  const auto* region = dynamic_cast<const io::FileRegion*>(foreign->get());
  ASSERT(region != nullptr);  // the only kind of ForeignBytes
  return *region;
}

/// The file from which these bytes can go by sendfile; null if there is none, or if a copy is faster.
const io::PosixFile* sendfile_from(const io::ByteSource& source) {
  return source.length >= SendQueue::kSendfileMin ? dynamic_cast<const io::PosixFile*>(source.file) : nullptr;
}

Error short_file(const io::FileRegion& region) {
  return Error(ErrorCode::io_error, region.file->path() + ": the file is shorter than the range to send");
}

}  // namespace

// The pieces of one sendmsg.
struct SendQueue::Gathered {
  std::array<iovec, kPiecesPerSend> pieces;
  size_t count = 0;
  size_t bytes = 0;
  size_t bytes_max = kBytesPerSend;  // the last slice may exceed it
  bool sendfile = false;             // stop before a region that can go by sendfile
  bool for_kernel = true;            // only the kernel reads the pieces, so they may be mapped memory
  Buffer scratch;                    // content of small file regions
  size_t scratch_used = 0;
  std::vector<Slice> mapped;  // keeps mapped memory from being reused
  bool cold = false;

  bool full() const { return count == pieces.size() || bytes >= bytes_max; }
  void add(const uint8_t* data, size_t size) {
    // sendmsg only reads these buffers.
    pieces[count++] = iovec{const_cast<uint8_t*>(data), size};
    bytes += size;
  }
  /// Adds as much of a region as it can, from `offset` on. Returns whether that was all.
  Result<bool> add(const io::FileRegion& region, size_t offset, BufferPool& buffers);
};

Result<bool> SendQueue::Gathered::add(const io::FileRegion& region, size_t offset, BufferPool& buffers) {
  while (offset < region.length && !full()) {
    io::ByteSource source = region.file->source_of(region.position + offset, region.length - offset);
    if (sendfile && sendfile_from(source) != nullptr) break;
    if (source.file == nullptr && for_kernel) {
      add(source.memory.data(), source.length);
      mapped.push_back(std::move(source.memory));
      offset += source.length;
      continue;
    }
    if (scratch.empty()) scratch = buffers.acquire(kScratchBytes);
    const size_t take = std::min({source.length, scratch.capacity() - scratch_used, bytes_max - bytes});
    if (take == 0) break;
    const MutableByteView out(scratch.data() + scratch_used, take);
    TRY_ASSIGN(const std::optional<size_t> got, region.file->read_at_cached(region.position + offset, out));
    cold = !got;
    if (cold) break;
    if (*got < take) return short_file(region);
    add(out.data(), take);
    scratch_used += take;
    offset += take;
  }
  return offset == region.length;
}

void SendQueue::push(Payload payload) {
  if (payload.empty()) return;
  bytes_ += payload.size();
  payloads_.push_back(std::move(payload));
}

void SendQueue::clear() {
  payloads_.clear();
  piece_ = 0;
  offset_ = 0;
  supplied_ = Slice();
  known_cached_ = 0;
  bytes_ = 0;
}

bool SendQueue::at_region() const {
  return supplied_.empty() && !payloads_.front().pieces().empty() &&
         !std::holds_alternative<Slice>(payloads_.front().pieces()[piece_]);
}

const io::FileRegion& SendQueue::region() const {
  return as_region(payloads_.front().pieces()[piece_]);
}

size_t SendQueue::front_left() const {
  const Payload::Piece& piece = payloads_.front().pieces()[piece_];
  const Slice* slice = std::get_if<Slice>(&piece);
  return (slice != nullptr ? slice->size() : as_region(piece).length) - offset_;
}

void SendQueue::consume(size_t n) {
  ASSERT(n <= bytes_);
  bytes_ -= n;
  known_cached_ -= std::min(known_cached_, n);
  while (n > 0) {
    const size_t left = front_left();
    const size_t now = std::min(n, left);
    n -= now;
    offset_ += now;
    if (!supplied_.empty()) {
      const size_t from_supplied = std::min(now, supplied_.size());
      supplied_ = supplied_.sub(from_supplied, supplied_.size() - from_supplied);
    }
    if (now < left) return;
    offset_ = 0;
    supplied_ = Slice();
    if (++piece_ == payloads_.front().pieces().size()) {
      payloads_.pop_front();
      piece_ = 0;
    }
  }
}

// Gathers from the front: the supplied bytes, slices, and regions by way of the scratch buffer.
inline bool SendQueue::gather(Gathered& g, BufferPool& buffers, Status& why) const {
  size_t at_piece = piece_;
  size_t at_offset = offset_;
  if (!supplied_.empty()) {
    g.add(supplied_.data(), supplied_.size());
    at_offset += supplied_.size();
  }
  for (size_t p = 0; p < payloads_.size() && !g.full() && !g.cold; ++p) {
    const std::vector<Payload::Piece>& pieces = payloads_[p].pieces();
    for (; at_piece < pieces.size() && !g.full(); ++at_piece, at_offset = 0) {
      if (const Slice* slice = std::get_if<Slice>(&pieces[at_piece])) {
        if (slice->size() > at_offset) g.add(slice->data() + at_offset, slice->size() - at_offset);
        continue;
      }
      Result<bool> whole = g.add(as_region(pieces[at_piece]), at_offset, buffers);
      if (!whole.ok()) {
        why = std::move(whole).error();
        buffers.release(std::move(g.scratch));
        return false;
      }
      if (!*whole) break;
    }
    if (at_piece < pieces.size()) break;
    at_piece = 0;
  }
  return true;
}

SendQueue::Progress SendQueue::write_to(int socket, BufferPool& buffers, bool sendfile, Status& why) {
  size_t sent_this_turn = 0;
  while (!empty()) {
    if (sent_this_turn >= kBytesPerTurn) return Progress::yielded;

    if (sendfile && at_region() && front_left() >= kSendfileMin) {
      const io::FileRegion& r = region();
      const io::ByteSource source = r.file->source_of(r.position + offset_, front_left());
      if (const io::PosixFile* file = sendfile_from(source)) {
        if (known_cached_ == 0) {
          if (!file->is_cached(r.position + offset_, source.length)) return Progress::cold;
          known_cached_ = source.length;
        }
        const io::PinnedDescriptor descriptor = file->pin_if_open();
        if (!descriptor) return Progress::cold;
        auto position = static_cast<off_t>(r.position + offset_);
        const size_t wanted = std::min(known_cached_, kBytesPerSend);
        const ssize_t got = ::sendfile(socket, descriptor.get(), &position, wanted);
        if (got < 0) {
          if (errno == EINTR) continue;
          if (errno == EAGAIN) return Progress::blocked;
          why = socket_error(errno, "send");
          return Progress::broken;
        }
        if (got == 0) {
          why = short_file(r);
          return Progress::broken;
        }
        consume(static_cast<size_t>(got));
        sent_this_turn += static_cast<size_t>(got);
        continue;
      }
    }

    Gathered g;
    g.sendfile = sendfile;
    if (!gather(g, buffers, why)) return Progress::broken;
    if (g.count == 0) {
      buffers.release(std::move(g.scratch));
      if (g.cold) return Progress::cold;
      continue;  // the region has just left the tail buffer, and goes by sendfile
    }
    msghdr message{};
    message.msg_iov = g.pieces.data();
    message.msg_iovlen = g.count;
    // With MSG_MORE the kernel fills up the segment, as more follows at once, unless that has to be read
    // first.
    const bool more = g.bytes < bytes_ && !g.cold;
    ssize_t got = 0;
    do {
      got = ::sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT | (more ? MSG_MORE : 0));
    } while (got < 0 && errno == EINTR);
    const int number = errno;
    buffers.release(std::move(g.scratch));
    if (got < 0) {
      if (number == EAGAIN) return Progress::blocked;
      why = socket_error(number, "send");
      return Progress::broken;
    }
    consume(static_cast<size_t>(got));
    sent_this_turn += static_cast<size_t>(got);
    if (static_cast<size_t>(got) < g.bytes) return Progress::blocked;
  }
  return Progress::drained;
}

SendQueue::Progress SendQueue::write_to(TlsSession& tls, BufferPool& buffers, Status& why) {
  for (size_t sent_this_turn = 0;;) {
    why = tls.flush();
    if (!why.ok()) return Progress::broken;
    if (tls.unsent_bytes() > 0) return Progress::blocked;
    if (empty()) return Progress::drained;
    if (sent_this_turn >= kBytesPerTurn) return Progress::yielded;
    Gathered g;
    g.bytes_max = TlsSession::kEncryptMax;
    g.for_kernel = false;
    if (!gather(g, buffers, why)) return Progress::broken;
    const Result<size_t> taken = g.count == 0 ? size_t{0} : tls.encrypt({g.pieces.data(), g.count});
    buffers.release(std::move(g.scratch));
    if (!taken.ok()) {
      why = taken.error();
      return Progress::broken;
    }
    if (*taken == 0) return Progress::cold;
    consume(*taken);
    sent_this_turn += *taken;
  }
}

SendQueue::ColdRead SendQueue::cold_read() const {
  ASSERT(at_region());
  const io::FileRegion& r = region();
  return {.file = r.file, .position = r.position + offset_, .length = std::min(front_left(), kColdReadMax)};
}

void SendQueue::supply(Slice bytes) {
  ASSERT(at_region() && bytes.size() <= front_left());
  supplied_ = std::move(bytes);
}

}  // namespace millrace::net
