// The client connections of all brokers, and the producers of topics (proto/kafka/connections.schema).
#pragma once

#include "client/session.h"
#include "wire/messages/connections.h"

namespace millrace::client {

struct ClientConnections {
  struct Entry : wire::ConnectionsResponse::ClientEntry {
    int32_t broker = -1;
  };
  std::vector<Entry> entries;  // the busiest first
  int64_t matched = 0;         // before the request's limit was applied
  bool has_all_users = true;   // false: the caller may see only its own connections
  std::vector<int32_t> silent_brokers;

  /// Error: broker_not_available, if a broker has not answered.
  Status check_complete() const;
};

/// Sends the request to all brokers. Producers are added up over the brokers. Errors: unsupported_version (Apache Kafka),
/// cluster_authorization_failed, and the brokers' other codes.
Result<ClientConnections> ask_connections(Session& session, const wire::ConnectionsRequest& request);
/// Errors: policy_violation (a connection has logged in with it), broker_not_available, and those of ask_connections().
Status check_old_password_unused(Session& session, const std::string& user);
/// The busiest producers of one topic, or of all if it is empty. Each entry has one topic.
Result<ClientConnections> describe_producing_clients(Session& session, const std::string& topic,
                                                     int32_t limit);

}  // namespace millrace::client
