#include "platform/connectors/cdc/mysql/validation.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/dump.h"

namespace millrace::connectors::cdc::mysql {
namespace {

class Validation {
 public:
  Validation(Server& server, const Events& events) : server_(server), events_(events) {}

  Status run() {
    TRY_ASSIGN(const std::string user, server_.value("SELECT CURRENT_USER()"));
    const size_t at = std::min(user.rfind('@'), user.size());
    account_ = session().quoted(user.substr(0, at)) + "@" +
               session().quoted(user.substr(std::min(at + 1, user.size())));
    TRY_ASSIGN(const bool has_log, check_variables());
    TRY(check_tables());
    if (server_.is_mariadb()) TRY(check_versioning());
    if (has_log) TRY(check_log());
    return result();
  }

  Status run_for_logging(const std::vector<TableName>& tables) {
    TRY(check_variables());
    problems_.clear();  // the stream notices these itself
    for (const TableName& table : tables) databases_.insert(table.catalog);
    TRY_ASSIGN(const std::vector<std::string> status, server_.log_status());
    check_filters(split_list(status[2]), split_list(status[3]));
    check_replica();
    return result();
  }

 private:
  Status result() const {
    if (problems_.empty()) return {};
    return Error(
        ErrorCode::invalid_config,
        fmt::format("the server is not ready for change data capture.\n{}", fmt::join(problems_, "\n")));
  }

  database::Connection& session() { return server_.session(); }

  /// Returns whether the server writes a binary log.
  Result<bool> check_variables() {
    TRY_ASSIGN(const database::Rows rows,
               session().query("SHOW GLOBAL VARIABLES WHERE Variable_name LIKE 'binlog%' OR Variable_name IN "
                               "('log_bin', 'server_id', 'log_slave_updates', 'log_replica_updates')",
                               2));
    for (const auto& row : rows) variables_[row[0]] = row[1];
    const auto need = [&](const std::string& name, std::string_view value) {
      if (variables_.contains(name) && variables_[name] != value)
        problems_.push_back(
            fmt::format("{0} is {1}. Run SET {3} {0} = '{2}';{4} and let the applications reconnect.", name,
                        variables_[name], value, server_.is_mariadb() ? "GLOBAL" : "PERSIST",
                        server_.is_mariadb() ? " put it into the option file, too," : ""));
    };
    if (variables_["log_bin"] != "ON")
      problems_.emplace_back("log_bin is OFF. Put log_bin into the option file and restart the server.");
    if (variables_["server_id"] == "0") need("server_id", "1");
    need("binlog_format", "ROW");
    need("binlog_row_image", "FULL");
    return variables_["log_bin"] == "ON";
  }

  /// The server does not list the tables for which the user has no right at all.
  Status check_tables() {
    constexpr size_t kCheckedMax = 200;
    TRY_ASSIGN(const std::vector<database::ListedTable> tables, session().tables());
    if (tables.empty()) TRY(check_any_select());
    size_t checked = 0;
    for (const auto& [name, type] : tables) {
      if (type != "TABLE" || !events_.captures(name)) continue;
      databases_.insert(name.catalog);
      if (++checked > kCheckedMax) continue;
      const Status read = session().execute(fmt::format("SELECT * FROM {} LIMIT 0", session().quoted(name)));
      if (read.code() == ErrorCode::permission_denied)
        grant("SELECT", session().quoted(name), "read " + name.text());
      else if (read.code() != ErrorCode::not_found)
        TRY(read);
    }
    return {};
  }

  Status check_versioning() {
    TRY_ASSIGN(
        const database::Rows tables,
        session().query("SELECT table_schema, table_name FROM information_schema.tables WHERE table_type = "
                        "'SYSTEM VERSIONED'",
                        2));
    for (const auto& table : tables) {
      const TableName name{.catalog = table[0], .name = table[1]};
      if (!events_.captures(name)) continue;
      TRY_ASSIGN(const database::Rows ends,
                 session().query(
                     fmt::format("SELECT 1 FROM information_schema.columns WHERE table_schema = _utf8mb4 {} "
                                 "AND table_name = _utf8mb4 {} AND generation_expression = 'ROW END' AND "
                                 "data_type = 'bigint'",
                                 hex_literal(name.catalog), hex_literal(name.name)),
                     1));
      if (!ends.empty()) problems_.push_back(versioned_by_transaction(name.text()).message);
    }
    return {};
  }

  Status check_any_select() {
    TRY_ASSIGN(const database::Rows grants, session().query("SHOW GRANTS", 1));
    const auto may_give_it = [](const std::vector<std::string>& row) {
      const bool is_role = !row[0].contains(" ON ");
      return is_role || row[0].starts_with("GRANT SELECT") || row[0].starts_with("GRANT ALL");
    };
    if (std::ranges::none_of(grants, may_give_it)) grant("SELECT", "*.*", "read any table");
    return {};
  }

  Status check_log() {
    const Result<std::vector<std::string>> status = server_.log_status();
    if (status.code() == ErrorCode::permission_denied) {
      grant("REPLICATION CLIENT", "*.*", "list the binary log");
    } else {
      TRY(status);
      check_filters(split_list((*status)[2]), split_list((*status)[3]));
      check_replica();
    }
    // The server checks the right before it looks for the file.
    TRY_ASSIGN(const std::unique_ptr<Dump> dump, Dump::open(server_, {.start = {"none", kFirstPosition}}));
    if (dump->await().code() == ErrorCode::permission_denied)
      grant("REPLICATION SLAVE", "*.*", "read the binary log");
    return {};
  }

  void check_filters(const std::vector<std::string_view>& only,
                     const std::vector<std::string_view>& ignored) {
    for (const std::string& database : databases_) {
      if (only.empty() ? std::ranges::contains(ignored, database) : !std::ranges::contains(only, database))
        problems_.push_back(
            fmt::format("The server does not log the database {}. Change binlog-{}-db in the option file "
                        "and restart it, or exclude the database.",
                        database, only.empty() ? "ignore" : "do"));
    }
  }

  void check_replica() {
    if (variables_["log_slave_updates"] != "OFF" && variables_["log_replica_updates"] != "OFF") return;
    // MariaDB wants a further right for this, which the connector does not need otherwise.
    const Result<database::Rows> sources = session().query("SHOW REPLICA STATUS", 1);
    if (sources.ok() && !sources->empty())
      problems_.emplace_back(
          "The server is a replica and does not log what it replicates. Put log_slave_updates into the "
          "option file and restart it.");
  }

  void grant(std::string_view right, std::string_view object, std::string_view action) {
    problems_.push_back(
        fmt::format("The user may not {}. Run GRANT {} ON {} TO {};", action, right, object, account_));
  }

  Server& server_;
  const Events& events_;
  std::string account_;
  std::map<std::string, std::string> variables_;
  std::set<std::string> databases_;  // with captured tables
  std::vector<std::string> problems_;
};

}  // namespace

Status validate_logging(Server& server, const Events& events, const std::vector<TableName>& tables) {
  return Validation(server, events).run_for_logging(tables);
}

Status validate_server(const service::Options& options, connect::Context& context, const Events& events) {
  TRY_ASSIGN(const std::unique_ptr<Server> server, Server::open(options, context));
  return Validation(*server, events).run();
}

}  // namespace millrace::connectors::cdc::mysql
