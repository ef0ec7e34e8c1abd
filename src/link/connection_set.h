// The client connections of one loop and one service: accepts them, closes idle ones, limits their log lines,
// and closes all at shutdown.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "base/monitoring/trace_limits.h"
#include "io/clock.h"
#include "io/loop.h"
#include "link/client_traffic.h"
#include "link/server_connection.h"
#include "security/acls/audit_log.h"

namespace millrace::link {

class ConnectionSet {
 public:
  ConnectionSet(io::Loop& loop, size_t loop_index, const io::Clock& clock, Service& service,
                ConnectionLimits limits, size_t connections_max, Trace trace);

  /// Connections of the gate's listener must log in by SASL. Call it before any connection is added.
  void require_login(std::shared_ptr<LoginGate> gate) { gates_.push_back(std::move(gate)); }
  /// Adds an accepted stream of `listener`, or closes it if the set is full or the service wants no more
  /// connections. `memory` counts the bytes of the connection's requests, and reading pauses at its limit; it
  /// is null for connections of other nodes. On the loop.
  void add(const std::string& listener, std::unique_ptr<io::Stream> stream, RequestMemory* memory);
  /// Closes connections that have been idle too long, and repeats that check periodically. Call it once, on
  /// the loop.
  void sweep();
  /// Closes all connections; with `flush`, after their queued responses are sent. New ones are refused. On
  /// the loop.
  void close_all(bool flush);
  /// Closes the connections whose user or delegation token is gone. On the loop.
  void close_revoked();
  size_t size() const { return connections_.size(); }
  const std::map<uint64_t, std::shared_ptr<ServerConnection>>& open() const { return connections_; }
  /// The last connections that have produced records and are closed. Some programs connect for each record.
  const std::deque<ConnectionContext>& closed_producers() const { return closed_producers_; }

  // For ServerConnection.
  void forget(ServerConnection& connection);
  /// Lets `connection` continue to read when there is memory for its next request. Connections continue in
  /// the order in which they stopped.
  void wait_for_memory(ServerConnection& connection, RequestMemory& memory);
  /// Logs a warning. Repeated warnings of one `kind` are limited, without affecting other kinds.
  void complain(const ConnectionContext& context, const std::string& what, uint64_t kind);
  security::AuditLog& audit() { return audit_; }
  Service& service() { return service_; }
  const ConnectionLimits& limits() const { return limits_; }
  int64_t now_ms() const { return clock_.now().mono_ms; }

 private:
  struct Waiting {
    std::weak_ptr<ServerConnection> connection;
    RequestMemory* memory = nullptr;
  };
  void on_verdict(const std::shared_ptr<ConnectionContext>& context, RequestMemory* memory,
                  const Result<int64_t>& delay_ms);
  void find_memory();

  io::Loop& loop_;
  const size_t loop_index_;
  const io::Clock& clock_;
  Service& service_;
  const ConnectionLimits limits_;
  const size_t connections_max_;
  Trace trace_;
  security::AuditLog audit_{trace_};
  TraceLimits complaints_{5, 10'000};
  std::vector<std::shared_ptr<LoginGate>> gates_;
  std::map<uint64_t, std::shared_ptr<ServerConnection>> connections_;
  std::map<uint64_t, std::unique_ptr<io::Stream>> undecided_;  // wait for Service::admit()
  std::vector<Waiting> waiting_;                               // for memory
  std::deque<ConnectionContext> closed_producers_;
  const ClientTraffic::Supply counted_topics_;
  uint64_t next_id_ = 1;
  bool closing_ = false;
};

}  // namespace millrace::link
