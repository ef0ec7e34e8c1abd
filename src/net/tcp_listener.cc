#include "net/tcp_listener.h"

#include <errno.h>
#include <sys/socket.h>

#include <utility>

#include "io/posix_clock.h"
#include "io/posix_error.h"
#include "net/tcp_stream.h"

namespace millrace::net {
namespace {

constexpr size_t kAcceptsPerEvent = 64;
// If no descriptor is free, connections wait in the kernel's queue, and accepting is tried again after this
// time.
constexpr int64_t kRetryMs = 100;
// At most this many connections may wait for their first bytes; normally there are few. A further one
// replaces the oldest, so that silent connections cannot keep others out.
constexpr size_t kWaitingMax = 1'000;
// Also counts those that a busy loop has yet to take or close. Above it, new connections are dropped.
constexpr size_t kUndecidedMax = 2 * kWaitingMax;

}  // namespace

// An accepted connection on its way to a loop. If that loop has stopped, it is dropped and thereby closed.
struct Acceptor::Arrival {
  SocketDescriptor socket;
  std::unique_ptr<TlsSession> tls;
  Bytes first;  // read already
};

// A connection that waits on `loop` for the bytes that decide its final loop.
struct Acceptor::Undecided {
  LoopThread& loop;
  asio::posix::stream_descriptor socket;
  std::shared_ptr<Arrival> arrival;
  io::TimerId timer = 0;
  uint64_t sequence = 0;  // the key in `waiting_`

  /// Ends the wait in read_first_bytes(). No effect after the connection was handed over.
  void close() {
    asio::error_code ignored;
    socket.close(ignored);
  }

  /// Reads until `count` first bytes are there or the socket has no more. False if the connection has ended.
  bool read(size_t count) {
    Bytes& first = arrival->first;
    uint8_t bytes[kFirstBytesMax];
    const MutableByteView room(bytes, count - first.size());
    if (TlsSession* tls = arrival->tls.get()) {
      const Result<size_t> got = tls->receive(room);
      if (!got.ok() || !tls->flush().ok()) return false;
      first.insert(first.end(), bytes, bytes + *got);
      return first.size() == count || !tls->has_input();  // the remaining input is the end or an error
    }
    const ssize_t got = ::recv(socket.native_handle(), room.data(), room.size(), MSG_DONTWAIT);
    if (got < 0) return errno == EAGAIN || errno == EINTR;
    first.insert(first.end(), bytes, bytes + got);
    return got > 0;
  }
};

Acceptor::Acceptor(LoopThread& home, SocketDescriptor socket, const TcpOptions& options, io::Disk* disk,
                   Trace trace, FirstBytes first, std::function<io::Loop&(ByteView)> choose,
                   std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted)
    : home_(home),
      options_(options),
      disk_(disk),
      trace_(std::move(trace)),
      first_(first),
      unwatched_(std::move(socket)),
      socket_(home.context()),
      descriptor_(unwatched_.get()),
      choose_(std::move(choose)),
      accepted_(std::move(accepted)) {}

void Acceptor::start() {
  const std::lock_guard lock(mutex_);
  if (!open_) return;
  asio::error_code failed;
  socket_.assign(unwatched_.get(), failed);
  if (failed) {
    trace_.error("a listener cannot be watched: {}", failed.message());
    return;
  }
  (void)unwatched_.release();
  arm();
}

void Acceptor::stop() {
  {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(open_, false)) return;
    // Stops listening at once; the home loop closes the descriptor.
    if (descriptor_ >= 0) ::shutdown(descriptor_, SHUT_RDWR);
  }
  home_.post([self = shared_from_this()] {
    const std::lock_guard lock(self->mutex_);
    self->descriptor_ = -1;
    asio::error_code ignored;  // a listening socket has no data to lose
    self->socket_.close(ignored);
    self->unwatched_ = SocketDescriptor();
  });
}

void Acceptor::arm() {
  socket_.async_wait(asio::posix::descriptor_base::wait_read,
                     [self = shared_from_this()](const asio::error_code& failed) {
                       self->home_.woken();
                       if (!failed) self->on_readable();
                     });
}

void Acceptor::on_readable() {
  for (size_t i = 0; i < kAcceptsPerEvent; ++i) {
    if (!socket_.is_open()) return;
    SocketDescriptor socket(
        ::accept4(socket_.native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket) {
      apply(options_.socket, socket.get());
      const auto arrival = std::make_shared<Arrival>();
      arrival->socket = std::move(socket);
      if (first_.count == 0) {
        hand_over(arrival);
      } else if (undecided_ < kUndecidedMax) {
        ++undecided_;
        LoopThread& loop = options_.handshake_loop ? options_.handshake_loop() : home_;
        loop.post([self = shared_from_this(), &loop, arrival] { self->await_first_bytes(loop, arrival); });
      }
      continue;
    }
    const int number = errno;
    if (number == EAGAIN) break;
    if (number == EMFILE || number == ENFILE || number == ENOBUFS || number == ENOMEM) {
      uint64_t held_back = 0;
      if (complaints_.admit(io::PosixClock().now().mono_ms, held_back))
        trace_.warn("connections are not accepted for now: {}", io::posix_message(number));
      home_.call_after(kRetryMs, [self = shared_from_this()] {
        {
          const std::lock_guard lock(self->mutex_);
          if (!self->open_) return;
        }
        self->arm();
      });
      return;
    }
    {
      const std::lock_guard lock(mutex_);
      if (!open_) return;  // stop() was called
    }
    // Any other error concerns only that one connection: accept(2) also returns its pending network errors.
  }
  arm();
}

void Acceptor::await_first_bytes(LoopThread& loop, const std::shared_ptr<Arrival>& arrival) {
  const auto undecided =
      std::make_shared<Undecided>(Undecided{loop, asio::posix::stream_descriptor(loop.context()), arrival});
  asio::error_code failed;
  undecided->socket.assign(arrival->socket.get(), failed);
  if (failed) {
    --undecided_;
    return;
  }
  const int socket = arrival->socket.release();
  if (options_.tls_server)
    arrival->tls = std::make_unique<TlsSession>(options_.tls_server, socket, loop.buffers());
  undecided->timer = loop.call_after(first_.timeout_ms, [undecided] { undecided->close(); });
  add_waiting(undecided);
  read_first_bytes(undecided);
}

void Acceptor::add_waiting(const std::shared_ptr<Undecided>& undecided) {
  const std::lock_guard lock(mutex_);
  undecided->sequence = next_sequence_++;
  waiting_[undecided->sequence] = {&undecided->loop, undecided};
  if (waiting_.size() <= kWaitingMax) return;
  const auto oldest = waiting_.extract(waiting_.begin());
  oldest.mapped().first->post([weak = oldest.mapped().second] {
    if (const auto replaced = weak.lock()) replaced->close();
  });
}

void Acceptor::read_first_bytes(const std::shared_ptr<Undecided>& undecided) {
  Arrival& arrival = *undecided->arrival;
  const bool open = undecided->socket.is_open() && undecided->read(first_.count);
  if (open && arrival.first.size() < first_.count) {
    using Wait = asio::posix::descriptor_base;
    undecided->socket.async_wait(
        arrival.tls && arrival.tls->unsent_bytes() > 0 ? Wait::wait_write : Wait::wait_read,
        [self = shared_from_this(), undecided](const asio::error_code&) {
          undecided->loop.woken();
          self->read_first_bytes(undecided);
        });
    return;
  }
  --undecided_;
  {
    const std::lock_guard lock(mutex_);
    waiting_.erase(undecided->sequence);
  }
  undecided->loop.cancel(undecided->timer);
  if (!open) return;
  arrival.socket = SocketDescriptor(undecided->socket.release());
  hand_over(undecided->arrival);
}

void Acceptor::hand_over(const std::shared_ptr<Arrival>& arrival) {
  LoopThread* loop = nullptr;
  {
    const std::lock_guard lock(mutex_);
    if (!open_) return;
    loop = dynamic_cast<LoopThread*>(&choose_(arrival->first));
  }
  ASSERT(loop != nullptr);  // a requirement of TcpNetwork
  loop->post([self = shared_from_this(), loop, arrival] {
    const TcpOptions& options = self->options_;
    if (options.tls_server && !arrival->tls)
      arrival->tls = std::make_unique<TlsSession>(options.tls_server, arrival->socket.get(), loop->buffers());
    const std::lock_guard lock(self->mutex_);
    if (!self->open_) return;
    auto connection = std::make_shared<TcpConnection>(*loop, std::move(arrival->socket), self->disk_, options,
                                                      std::move(arrival->tls));
    connection->put_back(arrival->first);
    self->accepted_(*loop, std::make_unique<TcpStream>(std::move(connection)));
  });
}

}  // namespace millrace::net
