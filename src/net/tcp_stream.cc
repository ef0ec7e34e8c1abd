#include "net/tcp_stream.h"

#include <errno.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <utility>

#include "base/assert.h"
#include "net/tcp_network.h"

namespace millrace::net {
namespace {

constexpr size_t kReadsPerEvent = 4;
// Unread input makes the kernel answer a close with a reset, which may destroy the data sent last. After a
// close with flush, up to this much input is therefore read and discarded.
constexpr size_t kDiscardMax = size_t{1} << 20;

}  // namespace

TcpConnection::TcpConnection(LoopThread& loop, SocketDescriptor socket, io::Disk* disk,
                             const TcpOptions& options, std::unique_ptr<TlsSession> tls)
    : loop_(loop),
      socket_(loop.context()),
      disk_(disk),
      flush_ms_max_(options.flush_ms_max),
      handshake_ms_max_(options.handshake_ms_max),
      sendfile_(prefers_sendfile(socket.get())),
      peer_(peer_address(socket.get()).endpoint()),
      local_(local_address(socket.get()).endpoint()),
      tls_(std::move(tls)),
      received_(loop.buffers()) {
  if (tls_) tls_->use_pool(loop.buffers());
  asio::error_code failed;
  socket_.assign(socket.get(), failed);
  if (failed) {
    why_ = socket_error(failed.value(), "watch a connection");
    dead_ = true;
    return;
  }
  (void)socket.release();
}

void TcpConnection::put_back(ByteView bytes) {
  if (bytes.empty()) return;
  received_.make_room(bytes.size());
  std::memcpy(received_.room().data(), bytes.data(), bytes.size());
  received_.add(bytes.size());
}

void TcpConnection::set_handler(io::StreamHandler* handler) {
  ASSERT(loop_.may_touch());
  handler_ = handler;
  if (handler_ == nullptr) return;
  if (tls_ && !tls_->established() && !dead_ && deadline_ == 0)
    set_deadline(handshake_ms_max_, "the TLS handshake took too long");
  if (dead_) {
    loop_.post([self = shared_from_this()] { self->report(); });
  } else if (received_.kept() > 0 || offering_) {
    offer_soon();
  } else {
    arm_read();
  }
}

// Reading.

void TcpConnection::arm_read() {
  if (read_armed_ || offer_posted_ || !can_read()) return;
  read_armed_ = true;
  if (tls_ && tls_->has_input()) {
    loop_.post([self = shared_from_this()] {
      self->read_armed_ = false;
      self->read_tls();
    });
    return;
  }
  socket_.async_wait(asio::posix::descriptor_base::wait_read,
                     [self = shared_from_this()](const asio::error_code& failed) {
                       self->loop_.woken();
                       self->read_armed_ = false;
                       if (!failed) self->on_readable();
                     });
}

void TcpConnection::on_readable() {
  if (tls_) return read_tls();
  for (size_t i = 0; i < kReadsPerEvent && can_read(); ++i) {
    received_.make_room(handler_->wanted());
    const MutableByteView room = received_.room();
    const ssize_t got = ::recv(socket_.native_handle(), room.data(), room.size(), MSG_DONTWAIT);
    if (got < 0) {
      if (errno == EINTR) continue;
      if (errno == EAGAIN) break;
      finish(socket_error(errno, "receive"), true);
      return;
    }
    if (got == 0) {
      on_peer_closed();
      return;
    }
    const auto n = static_cast<size_t>(got);
    received_.add(n);
    offer();
    if (n < room.size()) break;
  }
  received_.shrink();
  arm_read();
}

void TcpConnection::read_tls() {
  for (size_t i = 0; i < kReadsPerEvent && can_read(); ++i) {
    received_.make_room(handler_->wanted());
    const Result<size_t> got = tls_->receive(received_.room());
    if (!got.ok()) return finish(got.error(), true);
    if (deadline_ != 0 && tls_->established()) loop_.cancel(std::exchange(deadline_, 0));
    if (unsent_bytes() > 0) schedule_flush();  // TLS may have a reply, or the handshake is complete now
    if (*got == 0) {
      if (!tls_->ended()) break;
      return tls_->established() ? on_peer_closed() : finish({}, true);
    }
    received_.add(*got);
    offer();
    if (*got < ReceiveBuffer::kReadMin / 2 && !tls_->has_input()) break;  // the socket is probably empty
  }
  received_.shrink();
  arm_read();
}

void TcpConnection::offer() {
  ASSERT(handler_ != nullptr && !offering_ && received_.kept() > 0);
  // The handler may close and destroy the stream: the bytes stay until it returns.
  received_.consume([this](MutableByteView bytes) {
    offering_ = true;
    const size_t used = handler_->on_bytes(bytes);
    offering_ = false;
    ASSERT(used <= bytes.size());
    return dead_ || closing_ ? bytes.size() : used;
  });
}

void TcpConnection::offer_soon() {
  if (offer_posted_) return;
  offer_posted_ = true;
  loop_.post([self = shared_from_this()] {
    self->offer_posted_ = false;
    if (!self->can_read()) return;
    if (self->received_.kept() > 0) self->offer();
    self->received_.shrink();
    self->arm_read();
  });
}

void TcpConnection::pause_reading() {
  ASSERT(loop_.may_touch());
  // A pending wait is kept; nothing is read when it ends.
  paused_ = true;
}

void TcpConnection::resume_reading() {
  ASSERT(loop_.may_touch());
  if (!std::exchange(paused_, false)) return;
  if (received_.kept() > 0 || offering_) {
    offer_soon();
  } else {
    arm_read();
  }
}

void TcpConnection::on_peer_closed() {
  peer_closed_ = true;
  received_.clear();
  // Responses to requests that arrived just before the end are still gathered in this tick.
  loop_.at_end_of_tick([self = shared_from_this()] {
    if (!self->dead_ && self->unsent_bytes() == 0) self->finish({}, true);
  });
}

// Sending.

void TcpConnection::send(Payload payload) {
  ASSERT(loop_.may_touch());
  if (dead_ || closing_ || payload.empty()) return;
  queue_.push(std::move(payload));
  schedule_flush();
}

size_t TcpConnection::unacknowledged_bytes() {
  if (dead_) return unacknowledged_at_close_;
  int in_kernel = 0;
  (void)::ioctl(socket_.native_handle(), SIOCOUTQ, &in_kernel);  // fails only for a listening socket
  return unsent_bytes() + static_cast<size_t>(in_kernel);
}

void TcpConnection::schedule_flush() {
  if (flush_scheduled_ || write_armed_ || reading_cold_) return;
  flush_scheduled_ = true;
  loop_.at_end_of_tick([self = shared_from_this()] {
    self->flush_scheduled_ = false;
    self->flush();
  });
}

void TcpConnection::flush() {
  if (dead_) return;
  if (tls_ && !tls_->established()) return flush_handshake();
  Status failed;
  switch (tls_ ? queue_.write_to(*tls_, loop_.buffers(), failed)
               : queue_.write_to(socket_.native_handle(), loop_.buffers(), sendfile_, failed)) {
    case SendQueue::Progress::drained:
      if (closing_ || peer_closed_) {
        finish({}, true);
      } else if (handler_ != nullptr) {
        handler_->on_drained();
      }
      break;
    case SendQueue::Progress::blocked:
    case SendQueue::Progress::yielded:
      arm_write();
      break;
    case SendQueue::Progress::cold:
      start_cold_read();
      break;
    case SendQueue::Progress::broken:
      finish(std::move(failed), true);
      break;
  }
}

void TcpConnection::flush_handshake() {
  if (Status sent = tls_->flush(); !sent.ok()) return finish(std::move(sent), true);
  if (tls_->unsent_bytes() > 0) arm_write();
}

void TcpConnection::arm_write() {
  write_armed_ = true;
  socket_.async_wait(asio::posix::descriptor_base::wait_write,
                     [self = shared_from_this()](const asio::error_code& failed) {
                       self->loop_.woken();
                       self->write_armed_ = false;
                       if (!failed) self->flush();
                     });
}

void TcpConnection::start_cold_read() {
  struct Read {
    SendQueue::ColdRead what;
    Bytes bytes;
    Status result;
  };
  const auto read = std::make_shared<Read>();
  read->what = queue_.cold_read();
  auto work = [read] {
    read->bytes.resize(read->what.length);
    const Result<size_t> got = read->what.file->read_at(read->what.position, read->bytes);
    if (!got.ok()) {
      read->result = got.error();
    } else if (got.value() < read->what.length) {
      read->result = Error(ErrorCode::io_error,
                           read->what.file->path() + ": the file is shorter than the range to send");
    }
  };
  auto done = [self = shared_from_this(), read] {
    self->reading_cold_ = false;
    if (self->dead_) return;
    if (!read->result.ok()) {
      self->finish(std::move(read->result), true);
      return;
    }
    self->queue_.supply(Slice(std::move(read->bytes)));
    self->flush();
  };
  reading_cold_ = true;
  if (disk_ != nullptr) {
    disk_->run_in(io::Lane::read, loop_, std::move(work), std::move(done));
  } else {
    work();
    loop_.post(std::move(done));
  }
}

// The end.

void TcpConnection::close(bool flush) {
  ASSERT(loop_.may_touch());
  if (dead_) return;
  if (!flush || unsent_bytes() == 0 || (tls_ && !tls_->established())) {
    closing_ = closing_ || flush;
    finish({}, false);
    return;
  }
  if (closing_) return;
  closing_ = true;
  if (!offering_) received_.clear();
  // A peer that does not read must not hold the connection for ever.
  set_deadline(flush_ms_max_, "the peer did not read the remaining bytes");
}

void TcpConnection::set_deadline(int64_t delay_ms, const char* why) {
  deadline_ = loop_.call_after(delay_ms, [self = shared_from_this(), why] {
    self->deadline_ = 0;
    self->finish(Error(ErrorCode::timed_out, why), true);
  });
}

void TcpConnection::abandon() {
  ASSERT(loop_.may_touch());
  handler_ = nullptr;
  if (!closing_) close(false);
}

void TcpConnection::finish(Status why, bool now) {
  if (dead_) return;
  unacknowledged_at_close_ = unacknowledged_bytes();
  dead_ = true;
  why_ = std::move(why);
  if (deadline_ != 0) loop_.cancel(std::exchange(deadline_, 0));
  received_.clear();
  queue_.clear();
  if (tls_ && why_.ok()) tls_->notify_close();
  // After a failure of TLS, the last bytes are the alert that tells the peer why.
  if ((closing_ && why_.ok()) || why_.code() == ErrorCode::permission_denied) {
    ::shutdown(socket_.native_handle(), SHUT_WR);
    Buffer scratch = loop_.buffers().acquire(ReceiveBuffer::kReadMin);
    for (size_t n = 0; n < kDiscardMax / ReceiveBuffer::kReadMin; ++n) {
      if (::recv(socket_.native_handle(), scratch.data(), scratch.capacity(), MSG_DONTWAIT) <= 0) break;
    }
    loop_.buffers().release(std::move(scratch));
  }
  asio::error_code ignored;  // no data can be lost any more
  socket_.close(ignored);
  if (now) {
    report();
  } else if (handler_ != nullptr) {
    loop_.post([self = shared_from_this()] { self->report(); });
  }
}

void TcpConnection::report() {
  if (reported_ || handler_ == nullptr) return;
  reported_ = true;
  std::exchange(handler_, nullptr)->on_closed(why_);
}

}  // namespace millrace::net
