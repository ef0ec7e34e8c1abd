// io::Network over TCP, on the loops of `net`.
#pragma once

#include <functional>
#include <memory>

#include "base/monitoring/trace.h"
#include "io/disk.h"
#include "io/network.h"
#include "net/asio_loop.h"
#include "net/socket.h"

namespace millrace::net {

class TlsContext;

struct TcpOptions {
  SocketOptions socket;
  int backlog = 1024;             // connections the kernel holds until they are accepted
  int64_t flush_ms_max = 30'000;  // how long a close with flush waits for a peer that does not read
  /// If set, listeners speak TLS. listen() passes a stream on before its handshake, which runs when the stream
  /// is read: the owner's limits and timeouts then cover the handshake.
  std::shared_ptr<TlsContext> tls_server{};
  int64_t handshake_ms_max = 10'000;  // for a stream of listen(), from set_handler() on
  /// If set, connect() includes a TLS handshake. Its error is permission_denied if TLS itself fails.
  std::shared_ptr<TlsContext> tls_client{};
  /// Chooses the loop on which a connection of listen_by_first_bytes() waits for these bytes and does its TLS
  /// handshake. Default: the loop that watches the listening sockets.
  std::function<LoopThread&()> handshake_loop{};
};

/// How many bytes a new connection must send, and within what time, before its loop is chosen.
struct FirstBytes {
  size_t count = 0;
  int64_t timeout_ms = 0;
};

/// All loops given to a TcpNetwork (by `choose` or connect()) must be LoopThreads. They must outlive the
/// listeners; streams must be destroyed before their loop.
class TcpNetwork final : public io::Network {
 public:
  /// `home` watches the listening sockets. `disk` reads file regions that are not in the page cache; if it is
  /// null, the loops read them themselves.
  TcpNetwork(LoopThread& home, TcpOptions options, io::Disk* disk = nullptr, Trace trace = {});

  /// As io::Network. An empty host means all addresses of the machine, "::" both address families,
  /// "localhost" both loopback addresses (`choose` and `accepted` are then stored twice). Blocks if the host
  /// is a name. From any thread. After the listener is destroyed, `accepted` does not run any more.
  Result<std::unique_ptr<io::Listener>> listen(
      const io::Endpoint& endpoint, std::function<io::Loop&()> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  Result<std::unique_ptr<io::Listener>> listen_by_first_bytes(
      const io::Endpoint& endpoint, size_t count, int64_t timeout_ms,
      std::function<io::Loop&(ByteView)> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted) override;
  /// As io::Network. From any thread; names are resolved on a separate thread. If the loop stops first,
  /// `done` is never called.
  void connect(io::Loop& loop, const io::Endpoint& endpoint, int64_t timeout_ms,
               std::function<void(Result<std::unique_ptr<io::Stream>>)> done) override;

 private:
  Result<std::unique_ptr<io::Listener>> start_listener(
      const io::Endpoint& endpoint, FirstBytes first, std::function<io::Loop&(ByteView)> choose,
      std::function<void(io::Loop&, std::unique_ptr<io::Stream>)> accepted);

  LoopThread& home_;
  const TcpOptions options_;
  io::Disk* const disk_;
  Trace trace_;
};

}  // namespace millrace::net
