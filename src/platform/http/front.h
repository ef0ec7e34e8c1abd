// A server without its sockets and threads: the connections and what they share. Tests and the fuzzer drive it
// with streams in memory. Used and destroyed on its loop.
//
//   io::Stream -> Connection -> Framing (HTTP/1.1 or HTTP/2) -> ServerCall (one request) -> the route's handler
#pragma once

#include <unordered_map>

#include "platform/http/logins.h"
#include "platform/http/router.h"
#include "platform/http/server_metrics.h"

namespace millrace::http {

class Connection;

class Front {
 public:
  struct Runtime {
    io::Loop& loop;
    const io::Clock& clock;
    Offload handlers;
    Offload logins;
    /// Replace `logins`, so that a realm whose checks hang delays no other one.
    std::map<std::string, Offload> realm_logins{};
  };

  Front(ServerConfig config, Api api, const ServerEnvironment& environment, Runtime runtime);
  ~Front();

  /// At the limit of connections, the new one replaces the one that has been without a request for longest.
  void accept(std::unique_ptr<io::Stream> stream, bool tls);
  /// Closes each connection when its requests have ended. Then posts `done`, after Limits::stop_ms at the latest.
  void drain(std::function<void()> done);

  // For connections and calls.
  const ServerConfig& config() const { return config_; }
  const Limits& limits() const { return config_.limits; }
  const Api& api() const { return api_; }
  const Router& router() const { return router_; }
  const Runtime& runtime() const { return runtime_; }
  const Trace& trace() const { return trace_; }
  const std::shared_ptr<Mailbox>& mailbox() const { return mailbox_; }
  Logins& logins() { return logins_; }
  /// The part of Mailbox::request_bytes that belongs to the request's user.
  std::shared_ptr<std::atomic<size_t>> request_bytes_of(const Request& request);
  int64_t now_ms() const { return runtime_.clock.mono_ns() / 1'000'000; }
  /// The value of the Date header.
  const std::string& date();
  /// Counts and logs a request that has ended. `route` may be null.
  void record(const Request& request, const Route* route, int status, size_t body_bytes, int64_t begun_ns);
  /// The unsent bytes of a connection have changed. Above the limit, the connection with the most is closed.
  void count_unsent(size_t before, size_t after);
  /// Destroys the connection.
  void forget(const Connection* connection);

 private:
  Api with_own_routes(Api api, bool with_metrics);
  void check_deadlines_later();
  void end_drain();

  const ServerConfig config_;
  const Api api_;
  const Router router_;
  const Runtime runtime_;
  const Trace trace_;
  const std::shared_ptr<Mailbox> mailbox_;
  const std::shared_ptr<ServerMetrics> metrics_;
  std::atomic<size_t>& connections_gauge_;
  std::map<std::pair<const Route*, int>, ServerMetrics::OfRoute> cells_;  // by route and status
  Logins logins_;
  std::map<std::string, std::weak_ptr<std::atomic<size_t>>> request_bytes_by_user_;
  std::unordered_map<const Connection*, std::unique_ptr<Connection>> connections_;
  size_t unsent_bytes_ = 0;
  bool check_scheduled_ = false;
  std::function<void()> drained_;
  int64_t date_seconds_ = -1;
  std::string date_;
};

}  // namespace millrace::http
