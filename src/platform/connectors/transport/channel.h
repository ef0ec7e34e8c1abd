// A TCP connection, with or without TLS, for the connectors that speak a protocol themselves on their task's thread.
#pragma once

#include "net/socket.h"
#include "net/tls_context.h"
#include "net/tls_session.h"
#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

/// From "host", "host:port" or "[::1]:port".
std::optional<io::Endpoint> endpoint_of(std::string_view text, int64_t default_port);

/// A time limit for calls that block. It also ends when the task stops.
class Deadline {
 public:
  Deadline(const connect::Context& context, int64_t timeout_ms) : context_(context), timeout_ms_(timeout_ms) {
    renew();
  }

  void renew();
  /// Waits up to 100 ms for these events of poll(), and returns whether one occurred. Error: unavailable().
  Result<bool> wait(int socket, int events) const;

 private:
  const connect::Context& context_;
  const int64_t timeout_ms_;
  int64_t end_ns_ = 0;
};

/// Errors: permission_denied (TLS has failed), unavailable(). They are final.
class Channel {
 public:
  /// `tls` may be null. `pool` must outlive the channel. A client passes the `host` that the certificate must name.
  Channel(net::SocketDescriptor socket, std::shared_ptr<net::TlsContext> tls, net::BufferPool& pool,
          const std::string& host = "");
  /// Tries each address of the host, and completes the handshake.
  static Result<Channel> open(const io::Endpoint& to, const std::shared_ptr<net::TlsContext>& tls,
                              net::BufferPool& pool, Deadline deadline);

  /// Neither waits; both return the number of bytes. The end of the input is an error.
  Result<size_t> receive(MutableByteView out);
  Result<size_t> send(std::string_view bytes);

  int socket() const { return socket_.get(); }
  /// What to poll() for before the next receive().
  short events() const;
  /// Whether receive() has something although the socket is not readable.
  bool has_input() const { return tls_ && tls_->established() && tls_->has_input(); }

 private:
  net::SocketDescriptor socket_;
  std::unique_ptr<net::TlsSession> tls_;
};

}  // namespace millrace::connectors
