// The server of a connector: how to log in, and what SQL says about its binary log. Errors are those of
// database::Connection.
#pragma once

#include "platform/connectors/cdc/mysql/binlog/event.h"

namespace millrace::connectors::cdc::mysql {

/// Does not connect. Error: connect::wrong_setting().
Result<database::Address> read_address(const service::Options& options, const connect::Context& context);

class Server {
 public:
  /// Connects. `context` must outlive the result.
  static Result<std::unique_ptr<Server>> open(const service::Options& options, connect::Context& context);

  connect::Context& context() const { return context_; }
  bool is_mariadb() const { return version_.is_mariadb; }
  /// Whether a dump can start by GTID.
  bool has_gtids() const { return has_gtids_; }

  /// MySQL's server_uuid, or MariaDB's server_id. A copy of the server can have the same.
  const std::string& identity() const { return identity_; }

  /// A further session. Error: also unavailable(), if the address no longer leads to the process that session() is with.
  Result<std::unique_ptr<database::Connection>> connect() const;
  /// The one that the functions below use.
  database::Connection& session() const { return *session_; }

  /// The first cell of the result; empty if there is none.
  Result<std::string> value(const std::string& sql);
  /// The file, the position, and the databases of the options binlog-do-db and binlog-ignore-db.
  Result<std::vector<std::string>> log_status();
  Result<Position> end_of_log();
  /// The end of each file, the oldest first.
  Result<std::vector<Position>> files();
  /// MySQL: those of the visible transactions. MariaDB: those before `position`, which is between two transactions.
  Result<std::optional<GtidSet>> gtids_at(const Position& position);

  /// MySQL: whether a transaction is in the log that other sessions do not see yet.
  Result<bool> is_committing();
  /// MySQL: waits for a moment in which none is, but at most `limit_ms`. A busy server may never have such a moment, so
  /// the result is also true if all transactions that are committing by then have entered the log after the call.
  Result<bool> await_commits(int64_t limit_ms);

 private:
  explicit Server(connect::Context& context) : context_(context) {}
  Result<std::unique_ptr<database::Connection>> log_in() const;
  /// The sum of the status variables whose names are like `pattern`.
  Result<int64_t> status_sum(std::string_view pattern);
  Result<std::vector<std::string>> instance_of(database::Connection& session) const;

  connect::Context& context_;
  database::Address address_;
  std::vector<std::string> initial_statements_;
  std::unique_ptr<database::Connection> session_;
  ServerVersion version_;
  bool has_gtids_ = false;
  std::string identity_;
  std::vector<std::string> instance_;  // the identity, the host's name and the port
};

/// Begins a read-only transaction. On MariaDB it returns the position in the log that the transaction sees.
Result<Position> begin_consistent_read(const Server& server, database::Connection& reader);

}  // namespace millrace::connectors::cdc::mysql
