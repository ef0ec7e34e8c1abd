// An HTTP server on streams in memory and virtual time, with one route of each kind.
#pragma once

#include "base/strings/text.h"
#include "platform/http/front.h"
#include "support/manual_loop.h"
#include "support/scripted_stream.h"

namespace millrace::test {

/// Copies the request to the response, no faster than the client reads.
inline void relay(const http::ExchangePtr& exchange) {
  exchange->read([exchange](std::string piece, bool last) {
    exchange->write(std::move(piece));
    if (last) return exchange->end();
    exchange->when_writable([exchange] { relay(exchange); });
  });
}

inline http::Api example_api() {
  const http::Handler echo = [](const http::Request& r) { return http::Response{200, r.body}; };
  const http::Handler item = [](const http::Request& r) {
    return http::Response{200, r.param("name").append(r.query("q").value_or(""))};
  };
  const http::Handler who = [](const http::Request& r) { return http::Response{200, r.principal.text}; };
  const auto stream = [](const http::ExchangePtr& exchange) {
    exchange->begin({});
    relay(exchange);
  };
  return {"example",
          {{"GET", "/items/{name}", "An item.", item, {}, {}, {"q"}},
           {"GET", "/items/{name}:alter", "", item},
           {"GET", "/items/who", "", who},
           {.method = "GET", .path = "/open", .summary = "", .immediate = who, .open = true},
           {"POST", "/echo", "", echo},
           {.method = "POST", .path = "/pool", .summary = "", .blocking = echo},
           {.method = "POST", .path = "/relay", .summary = "", .deferred = stream, .streams_body = true}}};
}

struct HttpRig {
  using Peer = std::shared_ptr<ScriptedPeer>;

  explicit HttpRig(http::ServerConfig config = {}, Trace trace = {}) {
    http::Api api = example_api();
    const auto keep = [this](const http::ExchangePtr& exchange) { held.push_back(exchange); };
    api.routes.push_back({.method = "GET", .path = "/hold", .summary = "", .deferred = keep});
    const http::Offload offload = [this](std::function<void()> work) {
      if (!pool_full) loop.post(std::move(work));
      return !pool_full;
    };
    const auto authenticator = [this](const http::Credentials& c) -> Result<http::Identity> {
      ++login_checks;
      if (c.secret != secret) return ErrorCode::permission_denied;
      return http::Identity{security::Principal::user(c.user), expiry_ms};
    };
    front.emplace(std::move(config), std::move(api), http::ServerEnvironment{trace, authenticator},
                  http::Front::Runtime{loop, clock, offload, offload});
  }

  Peer connect() {
    Peer peer = std::make_shared<ScriptedPeer>(loop);
    front->accept(peer->stream(), false);
    return peer;
  }
  /// Returns what the server has sent since the last call.
  std::string say(const Peer& peer, std::string_view bytes = "") {
    peer->feed(as_bytes(bytes));
    loop.settle();
    return std::string(as_text(std::exchange(peer->sent, {})));
  }
  std::string ask(std::string_view bytes) { return say(connect(), bytes); }

  ManualClock clock;
  ManualLoop loop{clock};
  std::vector<http::ExchangePtr> held;  // the requests for /hold
  bool pool_full = false;
  std::string secret = "pw";
  int64_t expiry_ms = kNoDeadline;
  int login_checks = 0;
  std::optional<http::Front> front;
};

/// `headers` end with CRLF.
inline std::string http1_head(std::string_view method, std::string_view target,
                              std::string_view headers = "") {
  const bool has_host = lower_case(headers).contains("host:");
  return fmt::format("{} {} HTTP/1.1\r\n{}{}Content-Type: application/json\r\n\r\n", method, target,
                     has_host ? "" : "Host: localhost\r\n", headers);
}

enum class Http2Type : uint8_t { data = 0, headers = 1, reset = 3, settings = 4, window_update = 8 };

inline std::string http2_frame(Http2Type type, uint8_t flags, uint8_t stream, std::string_view payload) {
  const Bytes head{0,
                   static_cast<uint8_t>(payload.size() >> 8),
                   static_cast<uint8_t>(payload.size()),
                   static_cast<uint8_t>(type),
                   flags,
                   0,
                   0,
                   0,
                   stream};
  return std::string(as_text(head)).append(payload);
}

inline std::string http2_preface() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + http2_frame(Http2Type::settings, 0, 0, "");
}

/// A GET ends its stream.
inline std::string http2_head(uint8_t stream, const std::string& method, const std::string& path,
                              const http::Fields& more = {}) {
  http::Fields fields{{":method", method},
                      {":path", path},
                      {":scheme", "http"},
                      {":authority", "a"},
                      {"content-type", "application/json"}};
  fields.insert(fields.end(), more.begin(), more.end());
  std::string block;
  for (const auto& [name, value] : fields)
    block += fmt::format("{}{}{}{}{}", '\0', static_cast<char>(name.size()), name,
                         static_cast<char>(value.size()), value);
  return http2_frame(Http2Type::headers, method == "GET" ? 5 : 4, stream, block);
}

}  // namespace millrace::test
