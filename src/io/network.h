// The only interface to other machines: byte streams. A stream belongs to one loop: all its callbacks run on
// that loop, and all its methods must be called there.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "io/loop.h"

namespace millrace::io {

struct Endpoint {
  std::string host;  // name or address; IPv6 without brackets
  uint16_t port = 0;
};

/// "host:port"; an IPv6 address is in brackets.
inline std::string to_string(const Endpoint& endpoint) {
  const bool v6 = endpoint.host.contains(':');
  return (v6 ? "[" + endpoint.host + "]" : endpoint.host) + ":" + std::to_string(endpoint.port);
}

/// The callbacks of a stream.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;
  /// `bytes` are all bytes that arrived and were not consumed yet. Returns how many are consumed from the
  /// front; the next call gets the rest again, followed by new bytes. The handler may change the bytes in
  /// place; consumed bytes are invalid after the call. The new bytes of one call are limited to wanted() plus
  /// the size of one socket read.
  virtual size_t on_bytes(MutableByteView bytes) = 0;
  /// The stream was closed by the peer (`why` is ok) or broke. Called once; no other callback follows.
  virtual void on_closed(const Status& why) = 0;
  /// Everything given to send() has been handed to the kernel.
  virtual void on_drained() {}
  /// The size that the unconsumed bytes must reach before the handler can use them (a frame's size), so that
  /// the receive buffer grows only once. 0: unknown. Must be within the handler's own limit.
  virtual size_t wanted() const { return 0; }
};

class Stream {
 public:
  virtual ~Stream() = default;
  /// Sends the pieces in order after what was sent before. Never blocks; unsent bytes are queued.
  virtual void send(Payload payload) = 0;
  /// Bytes queued and not yet taken by the kernel.
  virtual size_t unsent_bytes() const = 0;
  /// Bytes of send() that the peer's machine has not confirmed. After the close, the number at that moment.
  virtual size_t unacknowledged_bytes() const { return unsent_bytes(); }
  /// Stops and resumes reading (throttling, back-pressure). on_bytes is not called while reading is paused.
  /// After resuming, the unconsumed bytes are offered again even if no new ones arrive; that call comes from
  /// the loop, never from inside resume_reading.
  virtual void pause_reading() = 0;
  virtual void resume_reading() = 0;
  /// Closes the stream; with `flush`, only after the queued bytes have been sent. on_closed follows, unless
  /// the handler is detached.
  virtual void close(bool flush) = 0;
  /// Replaces the handler; nullptr detaches (no more callbacks).
  virtual void set_handler(StreamHandler* handler) = 0;
  virtual Endpoint peer() const = 0;
  virtual Endpoint local() const = 0;
  /// For an accepted TLS connection: the user name from the client's verified certificate. Known from the
  /// first on_bytes on. Empty without a certificate.
  virtual std::string certified_name() const { return {}; }
};

class Listener {
 public:
  virtual ~Listener() = default;  // stops accepting
  /// The bound endpoint, with the port that was chosen if port 0 was requested.
  virtual Endpoint bound() const = 0;
};

class Network {
 public:
  virtual ~Network() = default;
  /// Accepts connections on `endpoint`. `choose` returns the loop for each new stream; `accepted` then runs
  /// on that loop.
  /// Errors: address_in_use, invalid_argument (no such address), permission_denied, io_error.
  virtual Result<std::unique_ptr<Listener>> listen(
      const Endpoint& endpoint, std::function<Loop&()> choose,
      std::function<void(Loop&, std::unique_ptr<Stream>)> accepted) = 0;
  /// As listen(), but the loop of a stream is chosen when its first `count` bytes (at most 64) have arrived.
  /// `choose` gets these bytes without consuming them. A connection that does not send them within
  /// `timeout_ms` is closed.
  virtual Result<std::unique_ptr<Listener>> listen_by_first_bytes(
      const Endpoint& endpoint, size_t count, int64_t timeout_ms, std::function<Loop&(ByteView)> choose,
      std::function<void(Loop&, std::unique_ptr<Stream>)> accepted) = 0;
  /// Connects; `done` runs on `loop` with the stream or an error: closed (connection refused), timed_out,
  /// not_found (the name does not resolve).
  virtual void connect(Loop& loop, const Endpoint& endpoint, int64_t timeout_ms,
                       std::function<void(Result<std::unique_ptr<Stream>>)> done) = 0;
};

}  // namespace millrace::io
