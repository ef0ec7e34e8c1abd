#include "cli/perf/socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "io/posix_error.h"
#include "net/tls_session.h"

namespace millrace::cli::perf {
namespace {

Error errno_error(const std::string& what, int number) {
  const bool gone = number == ECONNREFUSED || number == ECONNRESET || number == EPIPE;
  return Error(gone ? ErrorCode::closed : ErrorCode::io_error, what + ": " + io::posix_message(number));
}

Status wait_connected(const Socket& socket, int timeout_ms) {
  TRY(socket.wait(true, timeout_ms));
  int failed = 0;
  socklen_t size = sizeof(failed);
  if (::getsockopt(socket.descriptor(), SOL_SOCKET, SO_ERROR, &failed, &size) != 0) failed = errno;
  if (failed != 0) return errno_error("connect", failed);
  return {};
}

Status set_up(int socket, const std::string& congestion) {
  const int on = 1;
  if (::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0) {
    return errno_error("TCP_NODELAY", errno);
  }
  if (!congestion.empty() && ::setsockopt(socket, IPPROTO_TCP, TCP_CONGESTION, congestion.data(),
                                          static_cast<socklen_t>(congestion.size())) != 0) {
    return Error(ErrorCode::invalid_argument,
                 "congestion control " + congestion + ": " + io::posix_message(errno));
  }
  return {};
}

}  // namespace

Result<SocketPtr> connect_socket(const io::Endpoint& endpoint, const std::string& congestion,
                                 int timeout_ms) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed =
      ::getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found);
  if (failed != 0) return Error(ErrorCode::not_found, endpoint.host + ": " + ::gai_strerror(failed));
  Status last = Error(ErrorCode::not_found, endpoint.host + ": no address");
  SocketPtr connected;
  for (const addrinfo* a = found; a != nullptr && connected == nullptr; a = a->ai_next) {
    const int s = ::socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (s < 0) {
      last = errno_error("socket", errno);
      continue;
    }
    const auto made = std::make_shared<Socket>(s);
    last = set_up(s, congestion);
    if (last.ok() && ::connect(s, a->ai_addr, a->ai_addrlen) != 0) {
      last = errno == EINPROGRESS ? wait_connected(*made, timeout_ms) : Status(errno_error("connect", errno));
    }
    if (last.ok()) connected = made;
  }
  ::freeaddrinfo(found);
  if (connected == nullptr) {
    return Error(last.code(),
                 endpoint.host + ":" + std::to_string(endpoint.port) + ": " + last.error().message);
  }
  return connected;
}

std::string Socket::congestion() const {
  std::array<char, 32> name{};
  socklen_t size = name.size() - 1;
  if (::getsockopt(descriptor_, IPPROTO_TCP, TCP_CONGESTION, name.data(), &size) != 0) return "unknown";
  return name.data();
}

struct Socket::Tls {
  Tls(std::shared_ptr<net::TlsContext> context, int socket, const std::string& host)
      : session(std::move(context), socket, pool, host) {}
  net::BufferPool pool;
  net::TlsSession session;
  size_t encrypted = 0;  // bytes that send() reports when all of their ciphertext is sent
};

Socket::Socket(int owned) : descriptor_(owned) {}

Socket::~Socket() {
  ::close(descriptor_);
}

Status Socket::wait(bool for_write, int timeout_ms) const {
  if (!for_write && has_input()) return {};
  pollfd p{.fd = descriptor_, .events = static_cast<short>(for_write ? POLLOUT : POLLIN), .revents = 0};
  int ready = 0;
  do {
    ready = ::poll(&p, 1, timeout_ms);
  } while (ready < 0 && errno == EINTR);
  if (ready == 0) return Error(ErrorCode::timed_out, "no answer");
  return {};
}

Status Socket::start_tls(std::shared_ptr<net::TlsContext> context, const std::string& host, int timeout_ms) {
  tls_ = std::make_unique<Tls>(std::move(context), descriptor_, host);
  for (;;) {
    TRY_ASSIGN(const bool complete, tls_->session.handshake());
    const bool unsent = tls_->session.unsent_bytes() > 0;
    if (complete && !unsent) return {};
    TRY(wait(unsent, timeout_ms));
  }
}

Result<size_t> Socket::send(std::span<const iovec> pieces) {
  if (tls_) {
    if (tls_->encrypted == 0 && tls_->session.unsent_bytes() == 0) {
      TRY_ASSIGN(tls_->encrypted, tls_->session.encrypt(pieces));
    }
    TRY(tls_->session.flush());
    return tls_->session.unsent_bytes() > 0 ? size_t{0} : std::exchange(tls_->encrypted, size_t{0});
  }
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = pieces.size();
  const ssize_t n = ::sendmsg(descriptor_, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  if (n < 0 && errno != EAGAIN && errno != EINTR) return errno_error("send", errno);
  return n < 0 ? size_t{0} : static_cast<size_t>(n);
}

Result<size_t> Socket::send(ByteView bytes) {
  const iovec pieces[] = {{.iov_base = const_cast<uint8_t*>(bytes.data()), .iov_len = bytes.size()}};
  return send(pieces);
}

Result<size_t> Socket::receive(MutableByteView room, bool discard) {
  if (tls_) {
    TRY_ASSIGN(const size_t n, tls_->session.receive(room));
    if (n > 0 || !tls_->session.ended()) return n;
  } else {
    const ssize_t n = ::recv(descriptor_, room.data(), room.size(), MSG_DONTWAIT | (discard ? MSG_TRUNC : 0));
    if (n < 0 && errno != EAGAIN && errno != EINTR) return errno_error("receive", errno);
    if (n != 0) return n < 0 ? size_t{0} : static_cast<size_t>(n);
  }
  return Error(ErrorCode::closed, "the broker closed the connection");
}

bool Socket::has_input() const {
  return tls_ && tls_->session.has_input();
}

}  // namespace millrace::cli::perf
