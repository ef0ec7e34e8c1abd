// The server side of one client connection: reads frames, passes requests to the Service, and sends responses
// in order.
//
// Owned by the ConnectionSet of its loop; everything runs on that loop. Requests are pipelined: up to
// `in_flight_max` are passed on before the first one is answered. Beyond that, the stream is not read until
// responses are sent. It is also not read while there is no memory for the next request
// (link/request_memory.h).
//
// Frame: i32 size (of what follows) | request header | body.
#pragma once

#include <deque>
#include <memory>

#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/network.h"
#include "link/service.h"

namespace millrace::link {

struct ConnectionLimits {
  size_t frame_bytes_max = 100 * 1024 * 1024;   // socket.request.max.bytes
  size_t in_flight_max = 1000;                  // requests passed on and not answered
  size_t unsent_bytes_max = 128 * 1024 * 1024;  // unsent responses at which reading stops
  int64_t idle_ms_max = 600'000;                // connections.max.idle.ms; negative: never
};

class ConnectionSet;
class LoginGate;
class ServerLogin;

class ServerConnection final : public io::StreamHandler,
                               public std::enable_shared_from_this<ServerConnection> {
 public:
  /// `memory` counts the bytes of this connection's requests; if it is null, nothing is counted.
  ServerConnection(ConnectionSet& set, std::shared_ptr<ConnectionContext> context,
                   std::unique_ptr<io::Stream> stream, RequestMemory* memory);
  ~ServerConnection() override;

  /// Begins to read. Call it once, after the set owns the connection. `gate` is null on a listener without SASL.
  void start(LoginGate* gate);

  size_t on_bytes(MutableByteView bytes) override;
  void on_closed(const Status& why) override;
  void on_drained() override;
  size_t wanted() const override { return wanted_; }

  /// Closes at once (`flush` false) or after the queued responses are sent.
  void close(bool flush);
  /// See ServerLogin::check_revoked().
  void check_revoked();
  int64_t last_active_ms() const { return last_active_ms_; }
  bool idle() const { return slots_.empty() && !muted_; }
  /// Called while the connection waits for memory. True: it reads again, or is closing. False: there is still
  /// no memory.
  bool find_memory();
  /// Whether this connection is taking too long to receive a request while others wait for memory.
  bool holds_up_others() const;
  const ConnectionContext& context() const { return *context_; }

 private:
  friend class Responder;
  struct Slot {
    bool ready = false;
    bool silent = false;  // no response frame
    bool last = false;    // close the connection after this response
    bool large = false;   // not answered yet, and the response may be large
    Payload response;
  };

  /// Whether the next request may be read. False: reading stops until there is memory for it.
  bool admit(size_t frame_bytes);
  void begin_arrival(size_t frame_bytes);
  /// False: the connection is closing; stop parsing.
  bool accept_frame(MutableByteView frame);
  void accept_token(ByteView frame);
  void refuse(std::string_view why, ByteView evidence, uint64_t kind = 0);
  void fill(uint64_t slot, Slot answer);
  void schedule_flush();
  void flush();
  /// Sends the responses that are next in order. True: the connection must be closed after the last of them.
  bool send_ready();
  void update_mute();
  bool has_room_for_responses();
  void update_reading();

  ConnectionSet& set_;
  std::shared_ptr<ConnectionContext> context_;
  std::unique_ptr<io::Stream> stream_;
  std::shared_ptr<ServerLogin> login_;  // null without SASL
  RequestMemory* const memory_;
  RequestMemory::Share arriving_;  // memory reserved for the large request that is being received
  RequestMemory::Share unsent_;    // responses that the client has not taken yet
  int64_t arriving_since_ms_ = 0;
  size_t awaited_bytes_ = 0;  // size of the request that waits for memory
  std::deque<Slot> slots_;
  uint64_t first_slot_ = 0;
  size_t large_waiting_ = 0;
  size_t ready_bytes_ = 0;  // size of the finished responses that wait for earlier ones
  size_t wanted_ = 0;
  int64_t last_active_ms_ = 0;
  bool reading_ = true;
  bool muted_ = false;
  bool flush_scheduled_ = false;
  bool closing_ = false;
  bool closed_ = false;
};

}  // namespace millrace::link
