// A non-blocking socket of the load generator, with or without TLS.
#pragma once

#include <sys/uio.h>

#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "io/network.h"

namespace millrace::net {
class TlsContext;
}

namespace millrace::cli::perf {

/// Errors of all methods: closed, io_error, permission_denied (TLS failed).
class Socket {
 public:
  /// Takes ownership of the descriptor.
  explicit Socket(int owned);
  ~Socket();

  int descriptor() const { return descriptor_; }
  /// The name of the congestion control algorithm.
  std::string congestion() const;
  /// Blocks until the socket is readable, or writable if `for_write`. Error: timed_out.
  Status wait(bool for_write, int timeout_ms) const;
  /// Blocks until the handshake is complete.
  Status start_tls(std::shared_ptr<net::TlsContext> context, const std::string& host, int timeout_ms);

  /// Returns the number of bytes sent, which may be 0. The next call must begin with the remaining bytes.
  Result<size_t> send(std::span<const iovec> pieces);
  Result<size_t> send(ByteView bytes);
  /// Returns the number of bytes received; 0 if there are none now. `discard`: the kernel may drop the bytes
  /// instead of copying them.
  Result<size_t> receive(MutableByteView room, bool discard = false);
  /// Whether receive() has more to report although the descriptor may not be readable.
  bool has_input() const;

 private:
  struct Tls;

  const int descriptor_;
  std::unique_ptr<Tls> tls_;
};
using SocketPtr = std::shared_ptr<Socket>;

/// `congestion`: the congestion control algorithm, empty for the machine's default.
/// Errors: closed, timed_out, invalid_argument (the machine has no such algorithm), io_error.
Result<SocketPtr> connect_socket(const io::Endpoint& endpoint, const std::string& congestion, int timeout_ms);

}  // namespace millrace::cli::perf
