#include "platform/connectors/cdc/mysql/server.h"

#include "base/strings/text.h"
#include "platform/connectors/cdc/change_log.h"
#include "platform/connectors/cdc/mysql/tables/definition.h"

namespace millrace::connectors::cdc::mysql {
namespace {

Result<std::string> pem_path(const service::Options& options, std::string_view key,
                             const connect::Context& context) {
  const std::string path = options.text(key);
  if (path.ends_with(".jks") || path.ends_with(".p12") || path.ends_with(".pfx"))
    return connect::wrong_setting(key, "Java's key stores cannot be read: name a PEM file");
  return path_setting(options, key, context);
}

Position position_of(const std::string& file, std::string_view offset) {
  return {file, parse_integer<uint64_t>(offset).value_or(0)};
}

}  // namespace

Result<database::Address> read_address(const service::Options& options, const connect::Context& context) {
  using enum database::TlsMode;
  const std::string mode = options.text("database.ssl.mode");
  database::Address address{
      .product = database::Product::mysql,
      .hosts = {{options.text("database.hostname"), static_cast<uint16_t>(options.number("database.port"))}},
      .user = options.text("database.user"),
      .password = options.text("database.password"),
      .tls = mode.starts_with("disable")  ? disable
             : mode == "preferred"        ? prefer
             : mode.starts_with("verify") ? verify_full
                                          : require,
      .key_password = options.text("database.ssl.keystore.password"),
      .connect_timeout_ms = options.number("connect.timeout.ms"),
      .only_reads = true};
  TRY_ASSIGN(address.ca_file, pem_path(options, "database.ssl.truststore", context));
  TRY_ASSIGN(address.key_file, pem_path(options, "database.ssl.keystore", context));
  address.certificate_file = address.key_file;
  return address;
}

Result<std::unique_ptr<Server>> Server::open(const service::Options& options, connect::Context& context) {
  std::unique_ptr<Server> server(new Server(context));
  TRY_ASSIGN(server->address_, read_address(options, context));
  server->initial_statements_ = initial_statements_of(options);
  TRY_ASSIGN(server->session_, server->log_in());
  TRY_ASSIGN(const std::string version, server->value("SELECT VERSION()"));
  server->version_ = ServerVersion::parse(version);
  TRY_ASSIGN(const std::string mode,
             server->value(server->is_mariadb() ? "SELECT 'ON'" : "SELECT @@gtid_mode"));
  server->has_gtids_ = mode == "ON";
  TRY_ASSIGN(server->instance_, server->instance_of(*server->session_));
  server->identity_ = server->instance_[0];
  return server;
}

Result<std::vector<std::string>> Server::instance_of(database::Connection& session) const {
  TRY_ASSIGN(const database::Rows rows, session.query(fmt::format("SELECT @@global.{}, @@hostname, @@port",
                                                                  is_mariadb() ? "server_id" : "server_uuid"),
                                                      3));
  return rows.empty() ? std::vector<std::string>(3) : rows[0];
}

// Only the start of a task checks that the server has the history of the offset.
Result<std::unique_ptr<database::Connection>> Server::connect() const {
  TRY_ASSIGN(std::unique_ptr<database::Connection> session, log_in());
  TRY_ASSIGN(const std::vector<std::string> instance, instance_of(*session));
  if (instance != instance_)
    return connect::unavailable("database.hostname now points to a different server");
  TRY(session_->execute("DO 1"));  // fails if the server has been restarted
  return session;
}

Result<std::unique_ptr<database::Connection>> Server::log_in() const {
  TRY_ASSIGN(std::unique_ptr<database::Connection> session, database::Connection::open(address_, context_));
  for (const std::string& statement : initial_statements_) TRY(session->execute(statement));
  return session;
}

Result<std::string> Server::value(const std::string& sql) {
  TRY_ASSIGN(const database::Rows rows, session_->query(sql, 1));
  return rows.empty() ? std::string() : rows[0][0];
}

Result<std::vector<std::string>> Server::log_status() {
  TRY_ASSIGN(const database::Rows rows, session_->query(version_.log_status_statement(), 4));
  if (rows.empty())
    return Error(ErrorCode::invalid_config, "the server writes no binary log: start it with log_bin");
  return rows[0];
}

Result<Position> Server::end_of_log() {
  TRY_ASSIGN(const std::vector<std::string> status, log_status());
  return position_of(status[0], status[1]);
}

Result<std::vector<Position>> Server::files() {
  TRY_ASSIGN(const database::Rows rows, session_->query("SHOW BINARY LOGS", 2));
  std::vector<Position> ends;
  for (const auto& row : rows) ends.push_back(position_of(row[0], row[1]));
  return ends;
}

Result<std::optional<GtidSet>> Server::gtids_at(const Position& position) {
  if (!has_gtids_) return std::optional<GtidSet>();
  // The name can come from a user's offset.
  TRY_ASSIGN(const std::string text,
             value(is_mariadb() ? fmt::format("SELECT BINLOG_GTID_POS({}, {})", hex_literal(position.file),
                                              position.offset)
                                : "SELECT @@global.gtid_executed"));
  TRY_ASSIGN(GtidSet set, GtidSet::parse(text));
  return std::optional(std::move(set));
}

static constexpr std::string_view kCommittingCount = "Ongoing_anonymous_transaction_count";

// A transaction owns its GTID, also an anonymous one, from its write to the log until its commit in the engine.
Result<bool> Server::is_committing() {
  if (has_gtids_) {
    TRY_ASSIGN(const std::string owned, value("SELECT @@global.gtid_owned"));
    return !owned.empty();
  }
  TRY_ASSIGN(const int64_t committing, status_sum(kCommittingCount));
  return committing > 0;
}

Result<int64_t> Server::status_sum(std::string_view pattern) {
  TRY_ASSIGN(const database::Rows rows,
             session_->query(fmt::format("SHOW GLOBAL STATUS LIKE '{}'", pattern), 2));
  int64_t sum = 0;
  for (const auto& row : rows) sum += parse_integer(row[1], 0, INT64_MAX / 4).value_or(0);
  return sum;
}

Result<bool> Server::await_commits(int64_t limit_ms) {
  // These count a transaction when it enters the log. Commits end in the order of the log.
  constexpr std::string_view kLoggedCounts = "Binlog%cache_use";
  TRY_ASSIGN(const int64_t logged_before, status_sum(kLoggedCounts));
  for (int64_t waited_ms = 0; waited_ms < limit_ms; ++waited_ms) {
    TRY_ASSIGN(const bool is_busy, is_committing());
    if (!is_busy) return true;
    context_.sleep(1);
  }
  TRY_ASSIGN(const int64_t logged, status_sum(kLoggedCounts));
  TRY_ASSIGN(const int64_t committing, status_sum(kCommittingCount));
  return logged - logged_before >= committing;
}

Result<Position> begin_consistent_read(const Server& server, database::Connection& reader) {
  TRY(reader.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"));
  if (!server.is_mariadb()) return Position();
  TRY_ASSIGN(database::Rows rows, reader.query("SHOW STATUS LIKE 'binlog_snapshot_%'", 2));
  std::ranges::sort(rows);  // file, position
  if (rows.size() != 2 || rows[0][1].empty())
    return Error(ErrorCode::invalid_config, "the server writes no binary log: start it with log_bin");
  return position_of(rows[0][1], rows[1][1]);
}

}  // namespace millrace::connectors::cdc::mysql
