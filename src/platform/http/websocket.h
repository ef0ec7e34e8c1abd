// The server's side of a WebSocket (RFC 6455) that only sends. Needs HTTP/1.1; there are no extensions.
#pragma once

#include "platform/http/message.h"

struct wslay_event_context;

namespace millrace::http {

inline constexpr int kSwitchingProtocols = 101;

/// The head for Exchange::begin(), or nullopt if `request` is not a valid handshake. After it, each piece is
/// one text message and must be UTF-8, and Exchange::end() closes the WebSocket.
std::optional<Response> accept_websocket(const Request& request);

/// Frames by wslay. Each function returns the bytes to send.
class WebSocketFrames {
 public:
  WebSocketFrames();
  WebSocketFrames(const WebSocketFrames&) = delete;
  WebSocketFrames& operator=(const WebSocketFrames&) = delete;
  ~WebSocketFrames();

  /// Answers pings and closing frames, and discards messages.
  std::string receive(std::string_view bytes);
  std::string text(std::string_view message);
  std::string close();
  /// Whether the client has closed the WebSocket or violated the protocol.
  bool ended() const;

 private:
  std::string take_output();

  wslay_event_context* context_ = nullptr;
  std::string_view input_;
  std::string output_;
};

}  // namespace millrace::http
