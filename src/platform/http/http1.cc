// HTTP/1.1 and 1.0 (RFC 9112). The parser is strict wherever a proxy might read the same bytes differently: lines
// end with CRLF, headers are not folded, and a body has exactly one length. After an error the connection closes.
// Pipelined requests are served one after the other. The only upgrade is to a WebSocket.
#include "base/strings/text.h"
#include "platform/http/call.h"
#include "platform/http/syntax.h"
#include "platform/http/websocket.h"

namespace millrace::http {
namespace {

// clang-format off
constexpr std::pair<int, std::string_view> kReasonPhrases[] = {
    {101, "Switching Protocols"}, {307, "Temporary Redirect"}, {417, "Expectation Failed"},
    {200, "OK"}, {201, "Created"}, {202, "Accepted"}, {204, "No Content"}, {400, "Bad Request"},
    {401, "Unauthorized"}, {403, "Forbidden"}, {404, "Not Found"}, {405, "Method Not Allowed"},
    {406, "Not Acceptable"}, {408, "Request Timeout"}, {409, "Conflict"}, {413, "Content Too Large"},
    {415, "Unsupported Media Type"}, {422, "Unprocessable Entity"}, {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"}, {500, "Internal Server Error"}, {503, "Service Unavailable"}};
// clang-format on

std::string_view reason_phrase(int status) {
  for (const auto& [code, phrase] : kReasonPhrases) {
    if (code == status) return phrase;
  }
  return "";
}

class Http1 final : public Framing {
 public:
  explicit Http1(Connection& connection) : connection_(connection) {}

  size_t receive(std::string_view bytes) override {
    std::string_view rest = bytes;
    while (!rest.empty() && !connection_.closing()) {
      if (must_wait()) {
        paused_ = true;
        connection_.stream().pause_reading();
        break;
      }
      if (websocket_) {
        connection_.send(websocket_->receive(std::exchange(rest, {})));
        if (websocket_->ended()) connection_.close(true);
      } else if (next_ == Next::data) {
        take_data(rest);
      } else if (!take_line(rest)) {
        break;
      }
    }
    if (next_ == Next::header || !rest.empty()) connection_.expect_request();
    return bytes.size() - rest.size();
  }

  void release(StreamId, size_t) override { resume(); }

  void send_continue(StreamId) override {
    if (!version_1_0_) connection_.send("HTTP/1.1 100 Continue\r\n\r\n");
  }

  void send_head(StreamId, int status, const Fields& headers, Body body) override {
    const bool streamed = body == Body::streamed;
    if (status == kSwitchingProtocols) websocket_ = std::make_unique<WebSocketFrames>();
    chunked_out_ = streamed && !version_1_0_ && !websocket_;
    if (streamed ? version_1_0_ : next_ != Next::request_line) keep_alive_ = false;
    std::string head;
    head.reserve(256);
    head.append("HTTP/1.1 ")
        .append(std::to_string(status))
        .append(" ")
        .append(reason_phrase(status))
        .append("\r\n");
    for (const auto& [name, value] : headers) {
      // Names ignore case, but some scripts look only for the usual spelling.
      for (const char c : name) {
        const bool initial = (head.back() == '\n' || head.back() == '-') && c >= 'a' && c <= 'z';
        head += initial ? static_cast<char>(c - 'a' + 'A') : c;
      }
      head.append(": ").append(value).append("\r\n");
    }
    if (chunked_out_) head += "Transfer-Encoding: chunked\r\n";
    if (websocket_) head += "Connection: Upgrade\r\n";
    if (!keep_alive_ && !websocket_) head += "Connection: close\r\n";
    if (keep_alive_ && version_1_0_) head += "Connection: keep-alive\r\n";
    head += "\r\n";
    connection_.send(std::move(head));
    if (body == Body::none) end_response();
    if (websocket_) resume();
  }

  void send_body(StreamId, std::string piece, bool last) override {
    if (websocket_) {
      connection_.send(last ? websocket_->close() : websocket_->text(piece));
      if (last) connection_.expect_request();  // limits the time for the client's closing frame
      return;
    }
    if (chunked_out_ && !piece.empty()) piece = fmt::format("{:x}\r\n{}\r\n", piece.size(), piece);
    if (chunked_out_ && last) piece += "0\r\n\r\n";
    connection_.send(std::move(piece));
    if (last) end_response();
  }

  void abort(StreamId) override { connection_.close(true); }

  void on_drained() override {
    if (const auto call = connection_.call(0)) call->on_sent();
    resume();
  }

  void drain() override {
    keep_alive_ = false;
    if (!connection_.call(0)) connection_.close(true);
  }

 private:
  enum class Next : uint8_t { request_line, header, data, chunk_size, chunk_end, trailer };

  bool must_wait() const {
    if (websocket_) return connection_.congested();
    const auto call = connection_.call(0);
    if (next_ == Next::request_line) return call != nullptr || connection_.congested();
    return call != nullptr && call->unread_bytes() >= kWindowBytes;
  }

  void resume() {
    if (std::exchange(paused_, false)) connection_.stream().resume_reading();
  }

  /// False if `rest` has no complete line.
  bool take_line(std::string_view& rest) {
    const size_t end = rest.find('\n');
    if (line_bytes_ + std::min(end, rest.size()) >= connection_.front().limits().header_bytes_max) {
      fail("The headers are larger than max.request.header.size", 431);
      return false;
    }
    if (end == std::string_view::npos) return false;
    line_bytes_ += end + 1;
    on_line(take_until(rest, '\n'));
    return true;
  }

  void on_line(std::string_view line) {
    if (!line.ends_with('\r')) return fail("A line does not end with CRLF");
    line.remove_suffix(1);
    if (!is_field_value(line)) return fail("A line contains a control character");
    if (next_ == Next::request_line) {
      if (!line.empty()) on_request_line(line);
    } else if (next_ == Next::chunk_size) {
      const auto size = parse_integer<uint64_t>(take_until(line, ';'), 0, UINT64_MAX, 16);
      if (!size) return fail("The size of a chunk is malformed");
      remaining_ = *size;
      next_ = remaining_ > 0 ? Next::data : Next::trailer;
    } else if (next_ == Next::chunk_end) {
      if (!line.empty()) return fail("A chunk is longer than its size");
      next_ = Next::chunk_size;
    } else if (!line.empty()) {
      on_field(line);
    } else if (next_ == Next::header) {
      on_headers_end();
    } else {
      deliver("", true);
    }
  }

  void on_request_line(std::string_view line) {
    const std::string_view method = take_until(line, ' ');
    std::string_view target = take_until(line, ' ');
    if (take_prefix(target, "http://") || take_prefix(target, "https://"))
      target.remove_prefix(std::min(target.find('/'), target.size()));
    version_1_0_ = line == "HTTP/1.0";
    if (!is_token(method) || !target.starts_with('/') || (line != "HTTP/1.1" && !version_1_0_))
      return fail("This is not an HTTP/1.1 request");
    request_.method = method;
    request_.target = target;
    next_ = Next::header;
  }

  void on_field(std::string_view line) {
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || !is_token(line.substr(0, colon)))
      return fail("A header is malformed");
    if (next_ == Next::trailer) return;
    if (request_.headers.size() == kHeadersMax) return fail("There are too many headers", 431);
    request_.headers.emplace_back(lower_case(line.substr(0, colon)), trim(line.substr(colon + 1)));
  }

  void on_headers_end() {
    const auto lengths = std::ranges::count_if(request_.headers, [](const auto& h) {
      return h.first == "content-length" || h.first == "transfer-encoding";
    });
    const auto length = parse_integer<uint64_t>(request_.header("content-length"));
    chunked_in_ = !version_1_0_ && lower_case(request_.header("transfer-encoding")) == "chunked";
    if (lengths > (length || chunked_in_ ? 1 : 0)) return fail("The length of the body is ambiguous");
    if (!version_1_0_ && !find_field(request_.headers, "host"))
      return fail("There is no Host");  // RFC 9112, 3.2
    const std::string options = lower_case(request_.header("connection"));
    keep_alive_ =
        version_1_0_ ? options == "keep-alive" : std::ranges::count(split_list(options), "close") == 0;
    remaining_ = length.value_or(0);
    next_ = chunked_in_ ? Next::chunk_size : remaining_ > 0 ? Next::data : Next::request_line;
    line_bytes_ = 0;
    discarded_bytes_ = 0;
    connection_.add_call(0, std::exchange(request_, {}))->start(next_ != Next::request_line);
  }

  void take_data(std::string_view& rest) {
    const std::string_view piece = rest.substr(0, remaining_);
    rest.remove_prefix(piece.size());
    remaining_ -= piece.size();
    if (remaining_ == 0 && chunked_in_) next_ = Next::chunk_end;
    deliver(piece, remaining_ == 0 && !chunked_in_);
  }

  void deliver(std::string_view piece, bool last) {
    line_bytes_ = 0;
    if (last) next_ = Next::request_line;
    if (const auto call = connection_.call(0)) return call->on_body(piece, last);
    discarded_bytes_ += piece.size();
    if ((last && !keep_alive_) || discarded_bytes_ > kDiscardBytesMax) connection_.close(true);
  }

  void end_response() {
    if (next_ != Next::request_line) {
      connection_.expect_request();  // limits the time for the rest of the body
    } else if (!keep_alive_) {
      return connection_.close_after_response();
    }
    resume();
  }

  void fail(std::string_view why, int status = 400) {
    keep_alive_ = false;
    if (next_ == Next::request_line || next_ == Next::header)
      connection_.add_call(0, std::exchange(request_, {}));
    if (const auto call = connection_.call(0)) call->refuse(status, why);
    connection_.close(true);
  }

  Connection& connection_;
  std::unique_ptr<WebSocketFrames> websocket_;  // after an upgrade
  Next next_ = Next::request_line;
  Request request_;         // until its headers are complete
  size_t line_bytes_ = 0;   // of the head, or since the last data
  uint64_t remaining_ = 0;  // of the body or the chunk
  size_t discarded_bytes_ = 0;
  bool version_1_0_ = false;
  bool keep_alive_ = true;
  bool chunked_in_ = false;
  bool chunked_out_ = false;
  bool paused_ = false;
};

}  // namespace

std::unique_ptr<Framing> make_http1(Connection& connection) {
  return std::make_unique<Http1>(connection);
}

}  // namespace millrace::http
