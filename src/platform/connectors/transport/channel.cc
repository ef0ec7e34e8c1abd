#include "platform/connectors/transport/channel.h"

#include <poll.h>

#include "client/addresses.h"
#include "io/posix_clock.h"
#include "io/posix_error.h"

namespace millrace::connectors {
namespace {

Error channel_error(const Error& error) {
  return error.code == ErrorCode::permission_denied ? error : connect::unavailable(error.message);
}

Result<size_t> bytes_moved(ssize_t count) {
  if (count < 0 && errno != EAGAIN && errno != EINTR) return connect::unavailable(io::posix_message(errno));
  return static_cast<size_t>(std::max<ssize_t>(count, 0));
}

Result<net::SocketDescriptor> connected_socket(const net::Address& address, const Deadline& deadline) {
  net::SocketDescriptor socket(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  int failure = socket && ::connect(socket.get(), address.get(), address.length) == 0 ? 0 : errno;
  while (failure == EINPROGRESS) {
    TRY_ASSIGN(const bool ready, deadline.wait(socket.get(), POLLOUT));
    socklen_t size = sizeof(failure);
    if (ready) ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &failure, &size);
  }
  if (failure != 0) return connect::unavailable(io::posix_message(failure));
  return socket;
}

}  // namespace

std::optional<io::Endpoint> endpoint_of(std::string_view text, int64_t default_port) {
  const bool has_port = text.contains(':') && !text.ends_with(']');
  const auto parsed =
      client::parse_bootstrap(has_port ? std::string(text) : fmt::format("{}:{}", text, default_port));
  if (!parsed.ok() || text.find_first_of("/@,") != text.npos) return std::nullopt;
  return parsed->front();
}

void Deadline::renew() {
  end_ns_ = io::PosixClock().mono_ns() + timeout_ms_ * 1'000'000;
}

Result<bool> Deadline::wait(int socket, int events) const {
  pollfd watched{.fd = socket, .events = static_cast<short>(events), .revents = 0};
  const bool ready = ::poll(&watched, 1, 100) > 0;
  if (!ready && context_.stopping()) return connect::unavailable("the task is stopping");
  if (io::PosixClock().mono_ns() > end_ns_)
    return connect::unavailable(fmt::format("no answer for {} ms", timeout_ms_));
  return ready;
}

Channel::Channel(net::SocketDescriptor socket, std::shared_ptr<net::TlsContext> tls, net::BufferPool& pool,
                 const std::string& host)
    : socket_(std::move(socket)) {
  net::apply({}, socket_.get());
  if (tls) tls_ = std::make_unique<net::TlsSession>(std::move(tls), socket_.get(), pool, host);
}

Result<Channel> Channel::open(const io::Endpoint& to, const std::shared_ptr<net::TlsContext>& tls,
                              net::BufferPool& pool, Deadline deadline) {
  const Result<std::vector<net::Address>> addresses = net::look_up(to);
  if (!addresses.ok()) return channel_error(addresses.error());
  Result<net::SocketDescriptor> socket = ErrorCode::closed;
  for (size_t i = 0; i < addresses->size() && !socket.ok(); ++i) {
    deadline.renew();
    socket = connected_socket((*addresses)[i], deadline);
  }
  if (!socket.ok()) return socket.error();
  Channel channel(std::move(*socket), tls, pool, to.host);
  while (tls) {
    const Result<bool> done = channel.tls_->handshake();
    if (!done.ok()) return channel_error(done.error());
    if (*done) break;
    if (channel.tls_->ended()) return connect::unavailable("the connection was closed");
    TRY(deadline.wait(channel.socket(), channel.events()));
  }
  return channel;
}

Result<size_t> Channel::receive(MutableByteView out) {
  if (tls_) {
    (void)tls_->flush();  // receive() reports a failure
    const Result<size_t> count = tls_->receive(out);
    if (!count.ok()) return channel_error(count.error());
    if (*count > 0 || !tls_->ended()) return *count;
  } else if (const ssize_t count = ::recv(socket(), out.data(), out.size(), MSG_DONTWAIT); count != 0) {
    return bytes_moved(count);
  }
  return connect::unavailable("the connection was closed");
}

Result<size_t> Channel::send(std::string_view bytes) {
  if (!tls_) return bytes_moved(::send(socket(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
  const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  const Result<size_t> taken = tls_->unsent_bytes() == 0 ? tls_->encrypt({&piece, 1}) : Result<size_t>(0);
  const Status flushed = taken.ok() ? tls_->flush() : taken.error();
  return flushed.ok() ? taken : channel_error(flushed.error());
}

short Channel::events() const {
  if (!tls_ || tls_->unsent_bytes() == 0) return POLLIN;
  return tls_->established() ? POLLIN | POLLOUT : POLLOUT;
}

}  // namespace millrace::connectors
