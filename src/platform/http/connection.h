// One accepted connection: its calls, its time limits and its unsent bytes. The first bytes choose the protocol.
// Used on the server's loop.
#pragma once

#include "platform/http/delivery.h"
#include "platform/http/framing.h"
#include "platform/http/front.h"

namespace millrace::http {

class ServerCall;

class Connection final : private io::StreamHandler {
 public:
  Connection(Front& front, std::unique_ptr<io::Stream> stream, bool tls);
  ~Connection() override;

  void check_deadlines(int64_t now_ms);
  void drain();
  /// The connection is destroyed later, from the loop.
  void close(bool flush);
  bool closing() const { return closing_; }
  /// kNoDeadline while a request or a response is in progress.
  int64_t idle_since_ms() const {
    return calls_.empty() && counted_bytes_ == 0 ? idle_since_ms_ : kNoDeadline;
  }
  /// The unsent bytes, as last reported to the Front.
  size_t counted_bytes() const { return counted_bytes_; }

  // For the framing and the calls.
  Front& front() { return front_; }
  Framing& framing() { return *framing_; }
  io::Stream& stream() { return *stream_; }
  std::shared_ptr<ServerCall> add_call(StreamId id, Request request);
  /// Null if the call has closed.
  std::shared_ptr<ServerCall> call(StreamId id) const;
  void remove_call(StreamId id);
  /// Also reports Framing::buffered_bytes(); `bytes` may be empty for that.
  void send(std::string bytes);
  bool congested() const { return stream_->unsent_bytes() >= kWindowBytes; }
  /// The connection is closed unless a call starts within Limits::request_ms.
  void expect_request();
  void watch_delivery(DeliveryReport report);
  /// As close(true). If the response is watched, it first waits until the client has closed, or has got the bytes and had
  /// a moment to reset the connection.
  void close_after_response();

 private:
  size_t on_bytes(MutableByteView bytes) override;
  void on_drained() override;
  void on_closed(const Status& why) override;
  void count_unsent();
  void check_delivery_after(int64_t delay_ms);
  void report_delivery(Delivery delivery);
  void stop_watching();

  Front& front_;
  const std::unique_ptr<io::Stream> stream_;
  const bool tls_;
  std::unique_ptr<Framing> framing_;  // null before the first bytes
  std::map<StreamId, std::shared_ptr<ServerCall>> calls_;
  int64_t idle_since_ms_;
  int64_t deadline_ms_ = kNoDeadline;  // applies while the connection is idle
  uint64_t given_bytes_ = 0;           // to the stream, in total
  uint64_t taken_bytes_ = 0;           // of those by the client, as of `taken_at_ms_`
  int64_t taken_at_ms_;
  size_t counted_bytes_ = 0;
  std::vector<DeliveryReport> watched_;  // of the responses since the last request
  io::TimerId delivery_timer_ = 0;
  bool closing_ = false;
  bool lingering_ = false;  // see close_after_response()
  bool dropped_ = false;    // closed without a flush
};

}  // namespace millrace::http
