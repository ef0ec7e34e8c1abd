// HTTP/2 (RFC 9113) by nghttp2, which checks frames and headers. A stream's window opens only as its handler
// reads; the connection's window opens at once, so that a slow stream does not stop the others.
#include <nghttp2/nghttp2.h>

#include <algorithm>

#include "platform/http/call.h"

namespace millrace::http {
namespace {

constexpr uint32_t kStreamsMax = 100;
constexpr size_t kQueuedFramesMax = 500;  // answers that a client has provoked but does not read
constexpr int32_t kConnectionWindowBytes = 4 << 20;

nghttp2_nv name_value(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) { return const_cast<uint8_t*>(as_bytes(text).data()); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

class Http2 final : public Framing {
 public:
  explicit Http2(Connection& connection) : connection_(connection) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    const bool allocated =
        nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0;
    ASSERT(allocated);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, &on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, &on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, &on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &on_stream_close);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    const int made = nghttp2_session_server_new2(&session_, callbacks, this, options);
    ASSERT(made == 0);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreamsMax},
                                               {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  }
  ~Http2() override { nghttp2_session_del(session_); }

  size_t receive(std::string_view bytes) override {
    // PING and SETTINGS frames are each acknowledged, so a client that only sends could grow the queue
    // without limit.
    if (connection_.congested() && nghttp2_session_get_outbound_queue_size(session_) > kQueuedFramesMax) {
      paused_ = true;
      connection_.stream().pause_reading();
      return 0;
    }
    in_library_ = true;
    const ssize_t used = nghttp2_session_mem_recv(session_, as_bytes(bytes).data(), bytes.size());
    in_library_ = false;
    if (used < 0) connection_.close(false);
    flush();
    return bytes.size();
  }

  void release(StreamId id, size_t count) override {
    streams_[id].unreleased_bytes -= count;
    nghttp2_session_consume_stream(session_, id, count);
    flush();
  }

  void send_continue(StreamId id) override {
    const nghttp2_nv status = name_value(":status", "100");
    nghttp2_submit_headers(session_, NGHTTP2_FLAG_NONE, id, nullptr, &status, 1, nullptr);
    flush();
  }

  void send_head(StreamId id, int status, const Fields& headers, Body body) override {
    const std::string code = std::to_string(status);
    std::vector<nghttp2_nv> list{name_value(":status", code)};
    for (const auto& [name, value] : headers) list.push_back(name_value(name, value));
    const nghttp2_data_provider provider{{}, &on_read};
    nghttp2_submit_response(session_, id, list.data(), list.size(), body == Body::none ? nullptr : &provider);
    if (body == Body::none) send_body(id, "", true);
    // A streamed head leaves at once. A sized one leaves with its body, which follows immediately.
    if (body == Body::streamed) flush();
  }

  void send_body(StreamId id, std::string piece, bool last) override {
    Stream& stream = streams_[id];
    buffered_bytes_ += piece.size();
    if (stream.unsent.empty()) {
      stream.progress_ms = connection_.front().now_ms();
      stream.unsent = std::move(piece);
    } else {
      stream.piece_starts.push_back(stream.unsent.size());
      stream.unsent += piece;
    }
    stream.complete = last;
    nghttp2_session_resume_data(session_, id);
    release(id, last ? stream.unreleased_bytes : 0);  // the rest of the request is discarded
  }

  void abort(StreamId id) override {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_INTERNAL_ERROR);
    flush();
  }

  void on_drained() override {
    if (std::exchange(paused_, false)) connection_.stream().resume_reading();
    flush();
  }

  size_t buffered_bytes() const override { return buffered_bytes_; }

  void check_deadlines(int64_t now_ms) override {
    for (const auto& [id, stream] : streams_) {
      // A stream also waits after its complete response, if the client has not ended its request.
      const bool waits_for_client = stream.complete || !stream.unsent.empty();
      if (waits_for_client && now_ms - stream.progress_ms > connection_.front().limits().request_ms)
        cancel(id, stream);
    }
    flush();
  }

  void drain() override {
    if (connection_.closing()) return;
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_),
                          NGHTTP2_NO_ERROR, nullptr, 0);
    flush();
  }

 private:
  /// Exists from the request's headers until both directions have ended; the call may close earlier.
  struct Stream {
    std::string unsent;
    std::vector<size_t> piece_starts;  // in `unsent`, without the first
    size_t position = 0;               // in `unsent`
    bool complete = false;             // `unsent` is the end of the response
    int64_t progress_ms = 0;
    size_t unreleased_bytes = 0;
    size_t discarded_bytes = 0;
  };

  // After a complete response, NO_ERROR asks the client to stop sending and to keep it (RFC 9113, 8.1).
  void cancel(StreamId id, const Stream& stream) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id,
                              stream.unsent.empty() ? NGHTTP2_NO_ERROR : NGHTTP2_CANCEL);
  }

  void flush() {
    if (connection_.closing()) return;
    // Nothing is sent; this only updates the connection's count of unsent bytes.
    if (in_library_) return connection_.send("");
    in_library_ = true;
    std::string out;
    ssize_t size = 0;
    // The rest stays in the streams until on_drained(), where it can still be cancelled.
    while (connection_.stream().unsent_bytes() + out.size() < kWindowBytes) {
      const uint8_t* data = nullptr;
      size = nghttp2_session_mem_send(session_, &data);
      if (size <= 0) break;
      out += as_text({data, static_cast<size_t>(size)});
    }
    in_library_ = false;
    connection_.send(std::move(out));
    if (size < 0 || (nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0))
      connection_.close(true);
  }

  void start_call(StreamId id, bool has_body) {
    streams_.try_emplace(id);
    const auto call = connection_.add_call(id, std::exchange(request_, {}));
    if (headers_too_large_) return call->refuse(431, "The headers are larger than max.request.header.size");
    call->start(has_body);
  }

  static Http2& of(void* self) { return *static_cast<Http2*>(self); }

  static int on_begin_headers(nghttp2_session*, const nghttp2_frame*, void* self) {
    Http2& h = of(self);
    h.request_ = {.http2 = true};
    h.header_bytes_ = 0;
    h.headers_too_large_ = false;
    h.connection_.expect_request();
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame*, const uint8_t* name_bytes, size_t name_size,
                       const uint8_t* value_bytes, size_t value_size, uint8_t, void* self) {
    Http2& h = of(self);
    Request& request = h.request_;
    const size_t limit = h.connection_.front().limits().header_bytes_max;
    h.header_bytes_ += name_size + value_size;
    h.headers_too_large_ |= h.header_bytes_ > limit || request.headers.size() == kHeadersMax;
    // The rest of the block is decoded and dropped, which keeps the HPACK state valid and allows a 431 (RFC
    // 9113, 10.5.1). Far beyond the limit the connection ends.
    if (h.headers_too_large_)
      return h.header_bytes_ > limit + kWindowBytes ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
    const std::string_view name = as_text({name_bytes, name_size});
    const std::string_view value = as_text({value_bytes, value_size});
    if (name == ":method") {
      request.method = value;
    } else if (name == ":path") {
      request.target = value;
    } else if (name == ":authority" || name == "host") {
      // If the two differ, both are kept, and ServerCall::start() refuses the request (RFC 9113, 8.3.1).
      if (request.header("host") != value) request.headers.emplace_back("host", value);
    } else if (!name.starts_with(':')) {
      request.headers.emplace_back(name, value);
    }
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    Http2& h = of(self);
    if (h.connection_.closing()) return NGHTTP2_ERR_CALLBACK_FAILURE;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    const bool last = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      h.start_call(frame->hd.stream_id, !last);
    } else if (const auto call = h.connection_.call(frame->hd.stream_id); call && last) {
      call->on_body("", true);
    }
    return 0;
  }

  static int on_data(nghttp2_session* session, uint8_t, StreamId id, const uint8_t* data, size_t size,
                     void* self) {
    Http2& h = of(self);
    nghttp2_session_consume_connection(session, size);
    Stream& stream = h.streams_[id];
    if (const auto call = h.connection_.call(id)) {
      stream.unreleased_bytes += size;
      call->on_body(as_text({data, size}), false);
    } else if (stream.discarded_bytes += size; stream.discarded_bytes > kDiscardBytesMax) {
      // The call has ended, and the client continues to send its body.
      h.cancel(id, stream);
    } else {
      nghttp2_session_consume_stream(session, id, size);
    }
    return 0;
  }

  static ssize_t on_read(nghttp2_session*, StreamId id, uint8_t* out, size_t room, uint32_t* flags,
                         nghttp2_data_source*, void* self) {
    Http2& h = of(self);
    Stream& stream = h.streams_[id];
    // send_body() resumes the stream.
    if (stream.unsent.empty() && !stream.complete) return NGHTTP2_ERR_DEFERRED;
    // Pieces do not share a frame, because several SQL clients parse each frame as one row.
    const auto next = std::ranges::upper_bound(stream.piece_starts, stream.position);
    if (next != stream.piece_starts.end()) room = std::min(room, *next - stream.position);
    const size_t count = stream.unsent.copy(reinterpret_cast<char*>(out), room, stream.position);
    stream.position += count;
    stream.progress_ms = h.connection_.front().now_ms();
    if (stream.position == stream.unsent.size()) {
      h.buffered_bytes_ -= std::exchange(stream.position, 0);
      std::string().swap(stream.unsent);
      std::vector<size_t>().swap(stream.piece_starts);
      if (stream.complete) *flags |= NGHTTP2_DATA_FLAG_EOF;
      if (const auto call = h.connection_.call(id)) call->on_sent();
    }
    return static_cast<ssize_t>(count);
  }

  static int on_stream_close(nghttp2_session*, StreamId id, uint32_t, void* self) {
    Http2& h = of(self);
    if (const auto ended = h.streams_.extract(id)) h.buffered_bytes_ -= ended.mapped().unsent.size();
    if (const auto call = h.connection_.call(id)) call->close();
    return 0;
  }

  Connection& connection_;
  nghttp2_session* session_ = nullptr;
  std::map<StreamId, Stream> streams_;
  size_t buffered_bytes_ = 0;
  // Header blocks are not interleaved, so only one is incomplete.
  Request request_;
  size_t header_bytes_ = 0;
  bool headers_too_large_ = false;
  bool in_library_ = false;  // nghttp2 must not send from inside its callbacks
  bool paused_ = false;
};

}  // namespace

std::unique_ptr<Framing> make_http2(Connection& connection) {
  return std::make_unique<Http2>(connection);
}

}  // namespace millrace::http
