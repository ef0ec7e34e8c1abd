// What only PostgreSQL has: the streaming replication protocol.
#pragma once

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::database {

/// Is right with either value of standard_conforming_strings.
std::string postgres_literal(std::string_view text);

/// From `atttypid` and `atttypmod`.
Column postgres_column(std::string name, uint32_t oid, int modifier);

/// Whether a statement has failed with this SQLSTATE.
inline bool has_sql_state(const Status& status, std::string_view state) {
  return !status.ok() && status.error().message.ends_with(fmt::format("(SQLSTATE {})", state));
}

/// A session with a WAL sender. It takes replication commands and SQL until start_stream().
class ReplicationSession : public Connection {
 public:
  /// Connects to the first host. `context` must outlive the result.
  static Result<std::unique_ptr<ReplicationSession>> connect_to(Address address,
                                                                const connect::Context& context);

  /// `command` is START_REPLICATION.
  virtual Status start_stream(const std::string& command) = 0;
  /// The next message, valid until the next call; empty if none has arrived. Does not wait.
  virtual Result<ByteView> take_message() = 0;
  /// Returns when bytes have arrived, or after `wait_ms`.
  virtual void await_bytes(int wait_ms) = 0;
  virtual Status send_message(ByteView message) = 0;
};

}  // namespace millrace::connectors::database
