#include "platform/http/websocket.h"

#include <openssl/sha.h>
#include <wslay/wslay.h>

#include <algorithm>
#include <array>

#include "base/assert.h"
#include "base/strings/text.h"
#include "security/crypto.h"

namespace millrace::http {

// The conditions are those of RFC 6455, section 4.2.1. WebSocket over HTTP/2 (RFC 8441) is not supported.
std::optional<Response> accept_websocket(const Request& request) {
  constexpr size_t kNonceBytes = 16;
  std::string key(request.header("sec-websocket-key"));
  const std::string options = lower_case(request.header("connection"));
  const bool has_body = !request.body.empty() || !request.header("transfer-encoding").empty();
  if (request.http2 || request.method != "GET" || has_body ||
      lower_case(request.header("upgrade")) != "websocket" ||
      std::ranges::count(split_list(options), "upgrade") == 0 ||
      request.header("sec-websocket-version") != "13" ||
      security::from_base64(key).value_or(Bytes()).size() != kNonceBytes)
    return std::nullopt;
  key += "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";  // RFC 6455, section 4.2.2
  std::array<uint8_t, SHA_DIGEST_LENGTH> proof{};
  SHA1(as_bytes(key).data(), key.size(), proof.data());
  return Response{
      .status = kSwitchingProtocols,
      .headers = {{"upgrade", "websocket"}, {"sec-websocket-accept", security::to_base64(proof)}}};
}

WebSocketFrames::WebSocketFrames() {
  wslay_event_callbacks callbacks{};
  callbacks.recv_callback = [](wslay_event_context* context, uint8_t* to, size_t room, int,
                               void* self) -> ssize_t {
    std::string_view& input = static_cast<WebSocketFrames*>(self)->input_;
    if (input.empty()) {
      wslay_event_set_error(context, WSLAY_ERR_WOULDBLOCK);
      return -1;
    }
    const size_t count = input.copy(reinterpret_cast<char*>(to), room);
    input.remove_prefix(count);
    return static_cast<ssize_t>(count);
  };
  callbacks.send_callback = [](wslay_event_context*, const uint8_t* bytes, size_t count, int, void* self) {
    static_cast<WebSocketFrames*>(self)->output_ += as_text(ByteView(bytes, count));
    return static_cast<ssize_t>(count);
  };
  const int made = wslay_event_context_server_init(&context_, &callbacks, this);
  ASSERT(made == 0);
  // No callback takes the client's messages, so they are dropped instead of collected in memory.
  wslay_event_config_set_no_buffering(context_, 1);
}

WebSocketFrames::~WebSocketFrames() {
  wslay_event_context_free(context_);
}

std::string WebSocketFrames::receive(std::string_view bytes) {
  // The library returns whenever a frame's header is cut by the end of its own buffer.
  for (input_ = bytes; !input_.empty() && !ended();) {
    if (wslay_event_recv(context_) != 0) wslay_event_shutdown_read(context_);
  }
  return take_output();
}

std::string WebSocketFrames::text(std::string_view message) {
  const wslay_event_msg frame{WSLAY_TEXT_FRAME, as_bytes(message).data(), message.size()};
  wslay_event_queue_msg(context_, &frame);
  return take_output();
}

std::string WebSocketFrames::close() {
  wslay_event_queue_close(context_, WSLAY_CODE_NORMAL_CLOSURE, nullptr, 0);
  return take_output();
}

bool WebSocketFrames::ended() const {
  return wslay_event_want_read(context_) == 0;
}

std::string WebSocketFrames::take_output() {
  wslay_event_send(context_);
  return std::exchange(output_, {});
}

}  // namespace millrace::http
