// What differs between HTTP/1.1 and HTTP/2: how requests and responses are written on a connection. A Framing
// starts Calls on its Connection and passes them their bodies. Calls may respond from inside receive().
#pragma once

#include <memory>

#include "platform/http/message.h"

namespace millrace::http {

class Connection;

/// Names a request within its connection. Always 0 in HTTP/1.1.
using StreamId = int32_t;

/// How far a sender may be ahead of its receiver, in each direction.
inline constexpr size_t kWindowBytes = 256 << 10;
inline constexpr size_t kHeadersMax = 100;
/// So much of a refused body is still read: many clients look at the response only after they have sent it all.
inline constexpr size_t kDiscardBytesMax = 64 << 20;

class Framing {
 public:
  enum class Body : uint8_t { none, sized, streamed };

  virtual ~Framing() = default;
  /// Returns how many bytes it has consumed.
  virtual size_t receive(std::string_view bytes) = 0;
  /// The call has processed `count` bytes of its body, so the client may send more.
  virtual void release(StreamId id, size_t count) = 0;

  virtual void send_continue(StreamId id) = 0;
  /// With Body::none this completes the response.
  virtual void send_head(StreamId id, int status, const Fields& headers, Body body) = 0;
  /// ServerCall::on_sent() follows when all pieces have left.
  virtual void send_body(StreamId id, std::string piece, bool last) = 0;
  /// Ends a response so that the client sees that it is incomplete.
  virtual void abort(StreamId id) = 0;
  /// The connection has no unsent bytes any more.
  virtual void on_drained() = 0;
  /// Bytes of responses that have not been given to the connection yet.
  virtual size_t buffered_bytes() const { return 0; }

  virtual void check_deadlines(int64_t /*now_ms*/) {}
  /// Accepts no more requests, and closes the connection after the running ones.
  virtual void drain() = 0;
};

std::unique_ptr<Framing> make_http1(Connection& connection);
std::unique_ptr<Framing> make_http2(Connection& connection);

}  // namespace millrace::http
