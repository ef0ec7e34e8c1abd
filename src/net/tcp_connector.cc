#include "net/tcp_connector.h"

#include <errno.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>

#include "io/posix_clock.h"
#include "net/tcp_stream.h"

namespace millrace::net {
namespace {

// After a network failure the kernel retransmits less and less often. Giving the connection up early is
// better: a new one works as soon as the network does.
constexpr int kSilenceMaxMs = 10'000;

// At most this many addresses of one name are tried.
constexpr size_t kAddressesMax = 8;

}  // namespace

Connector::Connector(LoopThread& loop, const TcpOptions& options, io::Disk* disk, io::Endpoint endpoint,
                     int64_t timeout_ms, Done done)
    : loop_(loop),
      options_(options),
      disk_(disk),
      endpoint_(std::move(endpoint)),
      timeout_ms_(timeout_ms),
      done_(std::move(done)),
      resolver_(loop.context()),
      socket_(loop.context()) {}

std::string Connector::what() const {
  return "connect to " + endpoint_.host + ":" + std::to_string(endpoint_.port);
}

void Connector::start() {
  deadline_ms_ = io::PosixClock().now().mono_ms + timeout_ms_;
  total_timer_ = loop_.call_after(timeout_ms_, [self = shared_from_this()] {
    self->total_timer_ = 0;
    self->finish(Error(ErrorCode::timed_out,
                       self->what() + ": no answer in " + std::to_string(self->timeout_ms_) + " ms"));
  });
  Address address;
  if (Address::parse(endpoint_.host, endpoint_.port, address)) {
    addresses_.push_back(address);
    try_next();
    return;
  }
  try {
    resolver_.async_resolve(endpoint_.host, std::to_string(endpoint_.port),
                            asio::ip::resolver_base::numeric_service,
                            [self = shared_from_this()](const asio::error_code& failed,
                                                        const asio::ip::tcp::resolver::results_type& found) {
                              self->loop_.woken();
                              self->resolved(failed, found);
                            });
  } catch (const std::system_error& refused) {  // the loop's first lookup starts a thread
    failed(
        Error(ErrorCode::closed, what() + ": cannot start a thread to resolve the name: " + refused.what()));
  }
}

void Connector::resolved(const asio::error_code& failed, const asio::ip::tcp::resolver::results_type& found) {
  if (!done_) return;  // timed out meanwhile
  if (failed) {
    finish(Error(ErrorCode::not_found, what() + ": " + failed.message()));
    return;
  }
  for (const auto& entry : found) {
    if (addresses_.size() == kAddressesMax) break;
    Address address;
    const asio::ip::tcp::endpoint endpoint = entry.endpoint();
    ASSERT(endpoint.size() <= sizeof(address.storage));
    std::memcpy(&address.storage, endpoint.data(), endpoint.size());
    address.length = static_cast<socklen_t>(endpoint.size());
    addresses_.push_back(address);
  }
  try_next();
}

void Connector::try_next() {
  asio::error_code ignored;  // the attempt failed anyway
  socket_.close(ignored);
  if (attempt_timer_ != 0) loop_.cancel(std::exchange(attempt_timer_, 0));
  const uint64_t attempt = ++attempt_;
  if (addresses_.empty()) {
    finish(last_error_);
    return;
  }
  const Address address = addresses_.front();
  if (addresses_.size() > 1) {
    const int64_t share = std::max<int64_t>(deadline_ms_ - io::PosixClock().now().mono_ms, 0) /
                          static_cast<int64_t>(addresses_.size());
    attempt_timer_ = loop_.call_after(share, [self = shared_from_this()] {
      self->attempt_timer_ = 0;
      self->failed(Error(ErrorCode::timed_out, self->what() + ": no answer"));
    });
  }
  addresses_.pop_front();

  SocketDescriptor socket(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket) {
    failed(socket_error(errno, what()));
    return;
  }
  SocketOptions options = options_.socket;
  options.silence_max_ms = kSilenceMaxMs;
  apply(options, socket.get());
  // Lets a server on this machine listen at the port that the system chooses for this end.
  const int on = 1;
  (void)::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const int result = ::connect(socket.get(), address.get(), address.length);
  if (result != 0 && errno != EINPROGRESS && errno != EINTR) {
    failed(socket_error(errno, what()));
    return;
  }
  asio::error_code refused;
  socket_.assign(socket.get(), refused);
  if (refused) {
    failed(socket_error(refused.value(), what()));
    return;
  }
  (void)socket.release();
  socket_.async_wait(asio::posix::descriptor_base::wait_write,
                     [self = shared_from_this(), attempt](const asio::error_code& stopped) {
                       self->loop_.woken();
                       if (!stopped && attempt == self->attempt_ && self->done_) self->on_writable();
                     });
}

void Connector::on_writable() {
  int number = 0;
  socklen_t length = sizeof(number);
  if (::getsockopt(socket_.native_handle(), SOL_SOCKET, SO_ERROR, &number, &length) != 0) number = errno;
  if (number != 0) {
    failed(socket_error(number, what()));
    return;
  }
  // The system may choose the requested port as the local port; the socket is then connected to itself.
  const Address local = local_address(socket_.native_handle());
  const Address peer = peer_address(socket_.native_handle());
  if (peer.length == 0 ||
      (local.length == peer.length && std::memcmp(local.get(), peer.get(), peer.length) == 0)) {
    failed(Error(ErrorCode::closed, what() + ": nobody listens"));
    return;
  }
  if (options_.tls_client == nullptr) return succeed();
  // This address answers, so the handshake gets all of the remaining time.
  if (attempt_timer_ != 0) loop_.cancel(std::exchange(attempt_timer_, 0));
  tls_ = std::make_unique<TlsSession>(options_.tls_client, socket_.native_handle(), loop_.buffers(),
                                      endpoint_.host);
  shake_hands();
}

void Connector::shake_hands() {
  const Result<bool> complete = tls_->handshake();
  if (!complete.ok()) return finish(Error(complete.code(), what() + ": " + complete.error().message));
  if (*complete && tls_->unsent_bytes() == 0) return succeed();
  using Wait = asio::posix::descriptor_base;
  socket_.async_wait(tls_->unsent_bytes() > 0 ? Wait::wait_write : Wait::wait_read,
                     [self = shared_from_this(), attempt = attempt_](const asio::error_code& stopped) {
                       self->loop_.woken();
                       if (!stopped && attempt == self->attempt_) self->shake_hands();
                     });
}

void Connector::succeed() {
  auto connection = std::make_shared<TcpConnection>(loop_, SocketDescriptor(socket_.release()), disk_,
                                                    options_, std::move(tls_));
  finish(std::unique_ptr<io::Stream>(std::make_unique<TcpStream>(std::move(connection))));
}

void Connector::failed(Error why) {
  if (!done_) return;
  last_error_ = std::move(why);
  // Posted, not called directly: several attempts may fail immediately, one after the other.
  loop_.post([self = shared_from_this()] {
    if (self->done_) self->try_next();
  });
}

void Connector::finish(Result<std::unique_ptr<io::Stream>> result) {
  if (!done_) return;
  ++attempt_;
  if (total_timer_ != 0) loop_.cancel(std::exchange(total_timer_, 0));
  if (attempt_timer_ != 0) loop_.cancel(std::exchange(attempt_timer_, 0));
  resolver_.cancel();
  asio::error_code ignored;  // the socket is not needed any more
  socket_.close(ignored);
  const Done done = std::exchange(done_, nullptr);
  done(std::move(result));
}

}  // namespace millrace::net
