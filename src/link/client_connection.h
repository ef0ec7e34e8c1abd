// The client side of a connection: sends typed requests and matches the responses in order. Use it on its
// loop only.
//
// Kafka answers requests in order, so a response whose correlation id is not that of the oldest unanswered
// request closes the connection. So does a request that times out: later responses could no longer be
// matched.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "io/loop.h"
#include "io/network.h"
#include "wire/headers.h"

namespace millrace::link {

class ClientConnection final : public io::StreamHandler,
                               public std::enable_shared_from_this<ClientConnection> {
 public:
  static std::shared_ptr<ClientConnection> create(io::Loop& loop, std::unique_ptr<io::Stream> stream,
                                                  std::string client_id, size_t frame_bytes_max);
  ~ClientConnection() override;

  /// Sends `request` at `version`; `done` runs on the loop with the response or an error: closed (connection
  /// lost), timed_out, corrupt (the response does not parse). The response's records are views into a buffer
  /// that is valid during the callback only.
  template <class Request>
  void send(int16_t version, const Request& request, int64_t timeout_ms,
            std::function<void(Result<typename Request::Response>)> done) {
    wire::Writer writer;
    wire::encode_request_header(writer, header(Request::kApiKey, version));
    encode(writer, version, request);
    send_frame(Request::kApiKey, version, writer.take_framed(), timeout_ms,
               [version, done = std::move(done)](Result<MutableByteView> body) {
                 if (!body.ok()) return done(std::move(body).error());
                 wire::Reader reader(*body);
                 typename Request::Response response;
                 const Status parsed = decode(reader, version, response);
                 if (!parsed.ok()) return done(parsed.error());
                 done(std::move(response));
               });
  }
  /// Sends a private request with the encoded `body` (protobuf, on the internal listener). `done` gets the
  /// encoded body of the response, which is valid during the callback only. `id_suffix` extends the client id of this request.
  void send_bytes(wire::ApiKey api, int16_t version, ByteView body, int64_t timeout_ms,
                  std::function<void(Result<MutableByteView>)> done, std::string_view id_suffix = {});
  /// Like send_bytes(), for a request that gets no response.
  void send_bytes_only(wire::ApiKey api, int16_t version, ByteView body);
  /// Sends a request that gets no response (Produce with acks=0).
  template <class Request>
  void send_only(int16_t version, const Request& request) {
    wire::Writer writer;
    wire::encode_request_header(writer, header(Request::kApiKey, version));
    encode(writer, version, request);
    transmit(writer.take_framed());
  }

  bool open() const { return !closed_; }
  /// Closes the connection; unanswered requests fail with `closed`.
  void close();
  /// `f` is called once when the connection is lost or closed.
  void on_lost(std::function<void()> f) { lost_ = std::move(f); }
  size_t outstanding() const { return waiting_.size() + held_waiting_.size(); }
  size_t unsent_bytes() const { return stream_->unsent_bytes() + held_.size(); }

  size_t on_bytes(MutableByteView bytes) override;
  void on_closed(const Status& why) override;
  size_t wanted() const override { return wanted_; }

 private:
  friend class ClientSession;
  using BodyDone = std::function<void(Result<MutableByteView>)>;
  struct Waiting {
    int32_t correlation_id = 0;
    wire::ApiKey api{};
    int16_t version = 0;
    io::TimerId timer = 0;
    BodyDone done;
  };

  ClientConnection(io::Loop& loop, std::unique_ptr<io::Stream> stream, std::string client_id,
                   size_t frame_bytes_max);
  wire::RequestHeader header(wire::ApiKey api, int16_t version);
  void send_frame(wire::ApiKey api, int16_t version, Payload frame, int64_t timeout_ms, BodyDone done);
  void transmit(Payload frame);
  /// Between these calls only SASL requests are sent; the others wait, and their timeouts run.
  void hold_requests() { holding_ = true; }
  void release_requests();
  void cancel_timers();
  void fail(const Error& why);

  io::Loop& loop_;
  std::unique_ptr<io::Stream> stream_;
  const std::string client_id_;
  const size_t frame_bytes_max_;
  std::deque<Waiting> waiting_;
  Payload held_;
  std::vector<Waiting> held_waiting_;
  bool holding_ = false;
  io::TimerId renewal_ = 0;  // of the SASL session
  std::function<void()> lost_;
  int32_t next_correlation_id_ = 1;
  size_t wanted_ = 0;
  bool closed_ = false;
};

}  // namespace millrace::link
