// A service's interface as a table of routes. The server dispatches by it, labels its metrics with it, and
// serves it as /openapi.json.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "platform/http/delivery.h"
#include "platform/http/message.h"

namespace millrace {
class MetricsRegistry;
}

namespace millrace::http {

class Sessions;

using Handler = std::function<Response(const Request&)>;

/// One request whose response comes later or in pieces. All methods are thread-safe, and have no effect after
/// the exchange has closed, also if the server is gone. Callbacks run on the server's thread, never inside the
/// call that passes them, and must not block. They are dropped when the exchange closes, so they may own it.
class Exchange {
 public:
  virtual ~Exchange() = default;
  virtual const Request& request() const = 0;

  /// Sends the whole response. Without it or begin() the client gets 503 after Limits::handler_ms.
  virtual void respond(Response response) = 0;
  /// Responds with the result of `handler`, which runs as that of Route::blocking does.
  virtual void respond_blocking(Handler handler) = 0;

  /// Starts a streamed response; `head.body` is its first piece. It has no time limit while the client reads.
  virtual void begin(Response head) = 0;
  /// Queues a piece. False if the exchange has closed or the client is more than 256 KiB behind: then wait for
  /// when_writable(). A writer that gets 64 MiB ahead closes the exchange.
  virtual bool write(std::string piece) = 0;
  /// Calls `ready` once, when the client has caught up.
  virtual void when_writable(std::function<void()> ready) = 0;
  /// As when_writable(), for a thread of the service: blocks. False if the exchange has closed.
  virtual bool wait_writable() = 0;
  virtual void end() = 0;

  /// With Route::streams_body: calls `got` once, with the next bytes of the body (decompressed, cut anywhere,
  /// empty only if `last`). A handler that does not call read() again slows the client down.
  virtual void read(std::function<void(std::string piece, bool last)> got) = 0;

  /// Calls `closed` once: after the response is complete, the client has gone, or a limit was exceeded. It is
  /// also called if that has happened already, unless the server has stopped.
  virtual void on_close(std::function<void()> closed) = 0;
  virtual bool is_closed() const = 0;
  /// Call it just before respond().
  virtual DeliveryReport watch_delivery() = 0;
};

using ExchangePtr = std::shared_ptr<Exchange>;

struct Route {
  std::string method;  // GET also serves HEAD
  /// "/subjects/{subject}/versions". A parameter is one segment, which may contain %2F; text may follow it, as
  /// in "{id}:alter". Literal segments win over parameters. Empty segments of a request are ignored.
  std::string path;
  std::string summary;

  // Exactly one of the three handlers is set.
  /// Runs on the server's thread and must not block.
  Handler immediate{};
  /// Runs on a pool of Limits::threads. The client gets 503 if Limits::queued_max requests wait for it.
  Handler blocking{};
  /// Runs on the server's thread and must not block; it responds now, or later from any thread.
  std::function<void(const ExchangePtr&)> deferred{};

  std::vector<std::string> query{};  // names of the query parameters, for the OpenAPI page
  /// `deferred` runs when the headers have arrived and reads the body, of any length, with Exchange::read().
  bool streams_body = false;
  bool open = false;  // needs no login
  /// Routes of another realm (RFC 9110, 11.5) have logins of their own. The Authenticator finds it in the credentials.
  std::string realm{};
};

struct Api {
  std::string name;  // "registry": the label `service` of the metrics, the realm of the login
  std::vector<Route> routes{};
  std::string content_type = "application/json";  // of responses that name none
  /// A body must be application/json, application/*+json, or of one of these types; else the answer is 415.
  /// Never list a type that an HTML form can send.
  std::vector<std::string> other_body_types{};
  /// Any type is accepted from a client that is not a browser, such as `curl -d` without Content-Type.
  bool any_body_type_from_programs = false;
  /// Makes the server's own refusals (404, 413, ...). Default: error_response() with the status as its code.
  std::function<Response(int status, std::string_view message)> refusal{};
  /// The service's own metrics, exposed with those of the server. They must outlive the server.
  const MetricsRegistry* metrics = nullptr;

  // For a service with web pages.
  /// A request without an Authorization header logs in by its cookie. A 401 has no challenge, which would open the
  /// browser's own dialog, and repeated failures to log in get 429. Must outlive the server.
  Sessions* sessions = nullptr;
  /// If set, all methods but GET need this header. A page of another origin cannot send it without CORS.
  std::string change_header{};
  Fields headers{};  ///< added to each response that lacks them
};

}  // namespace millrace::http
