// The interface that handles the requests of server connections, and the Responder that answers them.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "base/bytes.h"
#include "link/connection_context.h"
#include "link/request_memory.h"
#include "wire/headers.h"

namespace millrace::link {

class ServerConnection;

/// Answers one request, once, on the connection's loop. Responses are sent in the order of the requests. A
/// Responder that is destroyed without an answer closes the connection, because a missing response would
/// block all later ones.
class Responder {
 public:
  Responder() = default;
  /// `kept`: the memory that the request takes up until it is answered.
  Responder(std::weak_ptr<ServerConnection> connection, uint64_t slot, RequestMemory::Share kept)
      : connection_(std::move(connection)), kept_(std::move(kept)), slot_(slot), armed_(true) {}
  Responder(Responder&& other) noexcept
      : connection_(std::move(other.connection_)),
        kept_(std::move(other.kept_)),
        slot_(other.slot_),
        armed_(std::exchange(other.armed_, false)) {}
  Responder& operator=(Responder&& other) noexcept {
    if (this != &other) {
      release();
      connection_ = std::move(other.connection_);
      kept_ = std::move(other.kept_);
      slot_ = other.slot_;
      armed_ = std::exchange(other.armed_, false);
    }
    return *this;
  }
  Responder(const Responder&) = delete;
  Responder& operator=(const Responder&) = delete;
  ~Responder() { release(); }

  bool armed() const { return armed_; }
  /// Whether the connection is still there.
  bool connected() const { return !connection_.expired(); }
  /// Counts `bytes` of the request as kept in memory until the answer. Only Produce and Fetch handlers need
  /// this: by default their requests count as 0 bytes (leaves_nothing() in server_connection.cc).
  void keep(size_t bytes) { kept_.resize(bytes); }
  /// `framed` is the whole response: size, header and body.
  void reply(Payload framed);
  /// Stops reading the connection until its ConnectionContext::throttled_until_ms (KIP-219).
  void mute();
  /// The request gets no response (Produce with acks=0).
  void no_reply();
  /// Sends the responses to earlier requests and `framed`, if any, then closes the connection.
  void close_connection(Payload framed = {});

 private:
  void release();

  std::weak_ptr<ServerConnection> connection_;
  RequestMemory::Share kept_;
  uint64_t slot_ = 0;
  bool armed_ = false;
};

struct Request {
  wire::RequestHeader header;
  MutableByteView body;  // in the receive buffer: valid until Service::on_request returns
  size_t frame_bytes = 0;
  Responder responder;
};

class Service {
 public:
  virtual ~Service() = default;
  /// Called on the connection's loop, in the order of arrival.
  virtual void on_request(const std::shared_ptr<ConnectionContext>& context, Request request) = 0;
  virtual void on_connection_closed(const ConnectionContext& context) = 0;
  /// Gets the milliseconds until a new connection may be read, or the reason to close it.
  using Verdict = std::function<void(const Result<int64_t>& delay_ms)>;
  /// Decides on a new connection, at once or later; `done` runs on its loop. on_connection_closed() is called only
  /// for connections that were admitted.
  virtual void admit(const ConnectionContext& /*context*/, const Verdict& done) { done(int64_t{0}); }
};

}  // namespace millrace::link
