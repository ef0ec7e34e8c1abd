// MySQL and MariaDB through the non-blocking calls of libmariadb.
#include <mariadb/mysql.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <functional>

#include "base/strings/text.h"
#include "io/posix_clock.h"
#include "io/shared_library.h"
#include "platform/connectors/database/drivers.h"

namespace millrace::connectors::database {
namespace {

struct Libmariadb {
  io::SharedLibrary library{"libmariadb.so.3", "libmariadb3"};
  MILLRACE_IMPORT(mysql_, init);
  MILLRACE_IMPORT(mysql_, options);
  MILLRACE_IMPORT(mysql_, close);
  MILLRACE_IMPORT(mysql_, real_connect_start);
  MILLRACE_IMPORT(mysql_, real_connect_cont);
  MILLRACE_IMPORT(mysql_, real_query_start);
  MILLRACE_IMPORT(mysql_, real_query_cont);
  MILLRACE_IMPORT(mysql_, use_result);
  MILLRACE_IMPORT(mysql_, fetch_row_start);
  MILLRACE_IMPORT(mysql_, fetch_row_cont);
  MILLRACE_IMPORT(mysql_, fetch_lengths);
  MILLRACE_IMPORT(mysql_, fetch_fields);
  MILLRACE_IMPORT(mysql_, free_result);
  MILLRACE_IMPORT(mysql_, field_count);
  MILLRACE_IMPORT(mysql_, affected_rows);
  MILLRACE_IMPORT(mysql_, more_results);
  MILLRACE_IMPORT(mysql_, get_socket);
  MILLRACE_IMPORT(mysql_, get_ssl_cipher);
  MILLRACE_IMPORT(mysql_, sqlstate);
  MILLRACE_IMPORT(mysql_, error);
  // errno is a macro.
  decltype(&::mysql_errno) error_number =
      reinterpret_cast<decltype(&::mysql_errno)>(library.find("mysql_errno"));
};

Column mysql_column(const MYSQL_FIELD& field) {
  using enum SqlType;
  constexpr unsigned kBinaryCharset = 63;
  const bool is_unsigned = (field.flags & UNSIGNED_FLAG) != 0;
  Column column{.name = field.name, .type = field.charsetnr == kBinaryCharset ? binary : text};
  switch (field.type) {
    case MYSQL_TYPE_TINY:
      column.type = is_unsigned ? int16 : int8;
      break;
    case MYSQL_TYPE_SHORT:
      column.type = is_unsigned ? int32 : int16;
      break;
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
      column.type = is_unsigned ? int64 : int32;
      break;
    case MYSQL_TYPE_LONGLONG:
      column.type = int64;
      break;
    case MYSQL_TYPE_YEAR:
      column.type = int16;
      break;
    case MYSQL_TYPE_BIT:
      column.type = field.length == 1 ? int8 : binary;
      break;
    case MYSQL_TYPE_FLOAT:
      column.type = float32;
      break;
    case MYSQL_TYPE_DOUBLE:
      column.type = float64;
      break;
    case MYSQL_TYPE_DATE:
      column.type = date;
      break;
    case MYSQL_TYPE_TIME:
      column.type = time;
      break;
    case MYSQL_TYPE_DATETIME:
    case MYSQL_TYPE_TIMESTAMP:
      column.type = timestamp;
      column.in_session_zone = field.type == MYSQL_TYPE_TIMESTAMP;
      break;
    case MYSQL_TYPE_JSON:
      column.type = json;
      break;
    case MYSQL_TYPE_NEWDECIMAL:  // the length includes the point and the sign
      column.type = decimal;
      column.scale = static_cast<int16_t>(field.decimals);
      column.precision =
          static_cast<int32_t>(field.length) - (field.decimals > 0 ? 1 : 0) - (is_unsigned ? 0 : 1);
      break;
    default:
      break;
  }
  if (column.type == time || column.type == timestamp || column.type == float32 || column.type == float64)
    column.scale = static_cast<int16_t>(field.decimals);
  return column;
}

/// The session has no NO_BACKSLASH_ESCAPES. If it had, a text would be wrong but could still not end the literal.
void append_mysql_literal(const Parameter& value, std::string& out) {
  if (value.kind == Parameter::Kind::null) {
    out += "NULL";
  } else if (value.kind == Parameter::Kind::number) {
    out += value.data;
  } else {
    out += value.kind == Parameter::Kind::binary ? "_binary'" : "'";
    for (const char c : value.data) {
      if (c == '\'' || c == '\\') out += c;
      out += c;
    }
    out += '\'';
  }
}

std::string mysql_literal(std::string_view text) {
  std::string out;
  append_mysql_literal({parse_integer(text) ? Parameter::Kind::number : Parameter::Kind::text, text}, out);
  return out;
}

class Mysql final : public Connection {
 public:
  Mysql(const Address& address, const connect::Context& context)
      : context_(context), timeout_ms_(address.connect_timeout_ms) {
    quote_ = '`';
  }
  ~Mysql() override {
    if (connection_ == nullptr) return;
    if (result_ != nullptr) {
      break_connection();  // or the rest of the result would be read
      my_.free_result(result_);
    }
    my_.close(connection_);
  }

  Status log_in(const Address& address, const Host& host) {
    if (Status loaded = my_.library.status(); !loaded.ok())
      return Error(ErrorCode::invalid_config, loaded.error().message);
    connection_ = my_.init(nullptr);
    if (connection_ == nullptr) return connect::unavailable("out of memory");
    TRY(set_options(address, host));
    MYSQL* connected = nullptr;
    TRY(complete(my_.real_connect_start(&connected, connection_, host.name.c_str(), address.user.c_str(),
                                        address.password.c_str(),
                                        address.database.empty() ? nullptr : address.database.c_str(),
                                        host.port, nullptr, CLIENT_FOUND_ROWS),
                 [&](int events) {
                   limit_blocking();
                   return my_.real_connect_cont(&connected, connection_, events);
                 }));
    if (connected == nullptr) return last_error();
    if (tls_mode_for(address, host) >= TlsMode::require && my_.get_ssl_cipher(connection_) == nullptr)
      return Error(ErrorCode::permission_denied, "TLS is required, and the server does not offer it");
    detect_dead_peer(my_.get_socket(connection_));
    limit_blocking();

    // The server gives up a result that is not read for net_write_timeout, as happens while a task is paused.
    std::string variables = "SET SESSION net_write_timeout = 3600, autocommit = 1";
    for (const auto& [name, value] : address.variables)
      variables += fmt::format(", {} = {}", name, mysql_literal(value));
    TRY(execute(variables));
    // Without a strict mode, values that do not fit are cut in silence. The key 0 would get a new number each time.
    TRY(
        execute("SET NAMES utf8mb4, sql_mode = CONCAT(REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', ''), "
                "',STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO')"));
    TRY(execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
    TRY_ASSIGN(const Rows limit, query("SELECT @@max_allowed_packet", 1));
    if (!limit.empty())
      packet_bytes_max_ = parse_integer<size_t>(limit[0][0], 1024).value_or(packet_bytes_max_);
    TRY_ASSIGN(const Rows exact,
               query("SHOW COLLATION WHERE Collation IN ('utf8mb4_nopad_bin', 'utf8mb4_0900_bin')", 1));
    if (!exact.empty()) key_collation_ = exact[0][0];
    timeout_ms_ = address.socket_timeout_ms;
    return {};
  }

  Status start(const std::string& sql) override {
    int failed = 0;
    TRY(complete(my_.real_query_start(&failed, connection_, sql.data(), sql.size()),
                 [&](int events) { return my_.real_query_cont(&failed, connection_, events); }));
    if (failed != 0) return last_error();
    columns_.clear();
    if (my_.field_count(connection_) == 0) return {};
    result_ = my_.use_result(connection_);
    if (result_ == nullptr) return last_error();
    for (const MYSQL_FIELD& field : std::span(my_.fetch_fields(result_), my_.field_count(connection_)))
      columns_.push_back(mysql_column(field));
    row_.resize(columns_.size());
    return {};
  }

  Result<bool> next() override {
    if (result_ == nullptr) return false;
    MYSQL_ROW cells = nullptr;
    TRY(complete(my_.fetch_row_start(&cells, result_),
                 [&](int events) { return my_.fetch_row_cont(&cells, result_, events); }));
    if (cells == nullptr) {
      const Status end = my_.error_number(connection_) == 0 ? Status() : last_error();
      my_.free_result(std::exchange(result_, nullptr));
      TRY(end);
      if (my_.more_results(connection_) != 0)
        return Error(ErrorCode::invalid_config, "the query has several results");
      return false;
    }
    const unsigned long* sizes = my_.fetch_lengths(result_);
    for (size_t i = 0; i < row_.size(); ++i) {
      row_[i] = cells[i] == nullptr ? Cell() : std::string_view(cells[i], sizes[i]);
      // BIT(1) is sent as a byte.
      if (columns_[i].type == SqlType::int8 && row_[i] && sizes[i] == 1 && (cells[i][0] & ~1) == 0)
        row_[i] = cells[i][0] == 0 ? "0" : "1";
    }
    return true;
  }

  /// Many rows in each statement, except for updates.
  Result<size_t> write(const Write& write) override {
    if (write.operation == Operation::update) return update(write);
    if (write.one_by_one && write.rows.size() > 1) return write_each(write);
    if (write.operation == Operation::upsert && write.has_second_key) return insert_or_update(write);
    const bool removes = write.operation == Operation::remove;
    const std::string head = removes ? fmt::format("DELETE FROM {} WHERE ", quoted(write.table))
                                     : fmt::format("INSERT INTO {} ({}) VALUES ", quoted(write.table),
                                                   joined(write.columns, "{0}"));
    std::vector<std::string> before_value;
    const std::string separator = removes ? " AND " : ",";
    for (const Column& column : write.columns) {
      before_value.push_back(before_value.empty() ? "(" : separator);
      if (removes) before_value.back() += quoted(column.name) + " = ";
    }
    std::string tail;
    if (write.operation == Operation::upsert) {
      tail = " ON DUPLICATE KEY UPDATE " +
             joined(write.columns.subspan(first_assigned(write)), "{0} = VALUES({0})");
    }
    // The optimizer has a limit for the ranges of one statement, and scans the table beyond it.
    const size_t rows_max = removes ? 200 : SIZE_MAX;
    for (size_t next = 0; next < write.rows.size();) {
      std::string sql = head;
      for (size_t count = 0;
           next < write.rows.size() && count < rows_max && (count == 0 || sql.size() < kStatementBytes);
           ++count, ++next) {
        if (count > 0) sql += removes ? " OR " : ",";
        for (size_t i = 0; i < write.columns.size(); ++i)
          append_mysql_literal(write.rows[next][i], sql += before_value[i]);
        sql += ')';
      }
      TRY(execute_with_values(sql += tail));
    }
    return write.rows.size();
  }

  Result<std::vector<ListedTable>> tables() override {
    TRY_ASSIGN(const Rows rows,
               query("SELECT table_schema, table_name, table_type FROM information_schema.tables WHERE "
                     "table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')",
                     3));
    std::vector<ListedTable> listed;
    for (const auto& r : rows)
      listed.push_back({{.catalog = r[0], .name = r[1]},
                        r[2] == "BASE TABLE" || r[2] == "SYSTEM VERSIONED" ? "TABLE" : r[2]});
    return listed;
  }

  Result<std::vector<Column>> describe(const TableName& table) override {
    const Result<Rows> rows =
        query("SHOW COLUMNS FROM " + quoted(table), 6);  // name, type, null, key, default, extra
    if (rows.code() == ErrorCode::not_found) return std::vector<Column>();
    TRY(rows);
    std::vector<Column> described;
    for (const auto& r : *rows) described.push_back({.name = r[0]});
    TRY(execute(fmt::format("SELECT {} FROM {} LIMIT 0", joined(described, "{0}"), quoted(table))));
    for (size_t i = 0; i < std::min(described.size(), columns_.size()); ++i) {
      const auto& r = (*rows)[i];
      described[i] = columns_[i];
      described[i].native_type = r[1].substr(0, r[1].find('('));
      if (r[1].starts_with("float(") || r[1].starts_with("double("))
        described[i].rounds_like = SqlType::decimal;
      for (const char* type : {"bit(", "set(", "inet", "binary(", "float(", "double("})
        described[i].rewrites_values |= r[1].starts_with(type);
      described[i].is_padded = r[1].starts_with("char(");
      described[i].nullable = r[2] == "YES";
      described[i].auto_increment = r[5].contains("auto_increment");
      described[i].has_default = !r[4].empty() || described[i].auto_increment;
    }
    return described;
  }

  /// The server shows triggers only to a user who has the privilege TRIGGER.
  Result<TableConstraints> constraints(const TableName& table, std::span<const Column> key) override {
    const std::string schema = table.catalog.empty() ? "DATABASE()" : mysql_literal(table.catalog);
    TRY_ASSIGN(const Rows found, query(fmt::format(R"(
        SELECT 'trigger' FROM information_schema.triggers WHERE event_object_schema = {0} AND event_object_table = {1}
        UNION SELECT 'foreign' FROM information_schema.table_constraints
          WHERE table_schema = {0} AND table_name = {1} AND constraint_type = 'FOREIGN KEY')",
                                                   schema, mysql_literal(table.name)),
                                       1));
    TableConstraints out{
        .has_foreign_keys = std::ranges::contains(found, std::vector<std::string>{"foreign"}),
        .has_triggers = std::ranges::contains(found, std::vector<std::string>{"trigger"})};
    // Table, not unique, index, position in it, column, order, cardinality, length of the prefix.
    TRY_ASSIGN(const Rows indexes, query("SHOW INDEX FROM " + quoted(table), 8));
    std::map<std::string, std::vector<std::string>> keys;
    for (const auto& r : indexes) {
      if (r[1] == "0") keys[r[2]].push_back(r[7].empty() ? r[4] : "");
    }
    for (auto& [index, columns] : keys) {
      if (std::ranges::contains(columns, "")) columns.clear();
      out.unique_keys.push_back(std::move(columns));
    }
    TRY_ASSIGN(const Rows columns,
               query("SHOW FULL COLUMNS FROM " + quoted(table), 3));  // name, type, collation
    for (const auto& r : columns) {
      const Column* column = find_column(key, r[0]);
      const bool is_exact_text =
          r[1].starts_with("varchar") && (r[2].ends_with("nopad_bin") || r[2].ends_with("0900_bin"));
      if (column != nullptr &&
          (column->type <= SqlType::int64 || r[1].starts_with("varbinary") || is_exact_text))
        out.exact_columns.push_back(r[0]);
      if (column == nullptr || column->type != SqlType::text) continue;
      const std::string& collation = r[2];  // empty for MariaDB's UUID and INET6
      if (collation.empty() || collation.ends_with("_ci")) out.caseless_columns.push_back(r[0]);
      if (!collation.contains("_nopad_") && !collation.contains("_0900_")) out.padded_columns.push_back(r[0]);
    }
    return out;
  }

  /// MySQL keeps the counter in information_schema for a day, so it is taken from the definition.
  Result<TableHistory> history(const TableName& table, const std::string& column) override {
    TRY_ASSIGN(const std::vector<Column> columns, describe(table));
    const Column* counted = find_column(columns, column);
    if (counted == nullptr || !counted->auto_increment) return TableHistory();
    TRY_ASSIGN(const Rows rows, query("SHOW CREATE TABLE " + quoted(table), 2));
    std::string_view options = rows.empty() ? "" : std::string_view(rows[0][1]);
    const size_t start = options.find("\n) ENGINE=");
    if (start == options.npos) return TableHistory();
    options.remove_prefix(start);
    take_until(options, '=');
    take_until(options, ' ');
    if (!take_prefix(options, "AUTO_INCREMENT=")) return TableHistory{.last_number = 0};
    const std::optional<int64_t> next = parse_integer(take_until(options, ' '), 1);
    return TableHistory{.last_number = next ? std::optional(*next - 1) : std::nullopt};
  }

  Result<int64_t> start_time() override {
    TRY_ASSIGN(const Rows uptime, query("SHOW GLOBAL STATUS LIKE 'Uptime'", 2));
    TRY_ASSIGN(const DatabaseClock now, clock());
    return uptime.empty() ? 0 : now.unix_ms / 1000 - parse_integer<uint32_t>(uptime[0][1]).value_or(0);
  }

  Result<DatabaseClock> clock() override {
    TRY_ASSIGN(const Rows rows,
               query("SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000, "
                     "LEAST(TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), NOW()), "
                     "TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), FROM_UNIXTIME(UNIX_TIMESTAMP() + 3600)) - 3600)",
                     2));
    if (rows.empty()) return last_error();
    return DatabaseClock{parse_integer(rows[0][0]).value_or(0), parse_integer(rows[0][1]).value_or(0)};
  }

  /// NOW() is the start of a statement, which may wait for a lock before its transaction has changed a row. So
  /// statements are listed, too, and first: one that ends in between is then found as a transaction.
  Result<std::vector<OpenTransaction>> open_transactions() override {
    TRY_ASSIGN(const Rows replica, query("SELECT 1 FROM DUAL WHERE @@read_only", 1));
    if (!replica.empty()) return Error(ErrorCode::permission_denied, "the server is a read-only replica");
    TRY_ASSIGN(const Rows statements, query(R"(
        SELECT id, TIMESTAMPDIFF(SECOND, '1970-01-01', UTC_TIMESTAMP()) - time - 1 FROM information_schema.processlist
        WHERE command IN ('Query', 'Execute', 'Bulk_execute') AND id <> CONNECTION_ID()
          AND COALESCE(info, '') NOT REGEXP '^[[:space:](]*(SELECT|SHOW|select|show)')",
                                            2));
    std::vector<OpenTransaction> open;
    for (const auto& r : statements)
      open.push_back({"", "a statement of connection " + r[0],
                      parse_integer<int64_t>(r[1], 0, INT64_MAX / 1000).value_or(0) * 1000});

    // innodb_trx is a cache that is refreshed only if it has not been read for 100 ms, by any client. It is current
    // if it shows this very statement. See tests/findings/mariadb-innodb-trx-stays-stale.sh.
    for (int attempt = 1; attempt <= 8 && !context_.stopping(); ++attempt) {
      const int64_t mark = io::PosixClock().mono_ns();
      TRY(execute("START TRANSACTION WITH CONSISTENT SNAPSHOT"));
      const Result<Rows> rows =
          query(fmt::format("SELECT /*{0}*/ trx_id, trx_mysql_thread_id, trx_mysql_thread_id = "
                            "CONNECTION_ID() AND trx_query LIKE '%{0}%', "
                            "trx_rows_modified FROM information_schema.innodb_trx",
                            mark),
                4);
      TRY(rows.ok() || !connect::is_transient(rows.error()) ? rollback() : Status());
      if (rows.code() == ErrorCode::permission_denied)
        return Error(ErrorCode::permission_denied, "the database user lacks the privilege PROCESS");
      TRY(rows);
      if (std::ranges::any_of(*rows, [](const auto& r) { return r[2] == "1"; })) {
        for (const auto& r : *rows) {
          if (r[3] != "0")
            open.push_back(
                {.id = r[0], .description = "the transaction of connection " + r[1], .is_successor = true});
        }
        return open;
      }
      // The random pause doubles, or a few dozen tasks would keep the cache stale for each other.
      for (int64_t ms = 110 + mark / 1000 % (50 << attempt); ms > 0 && !context_.stopping(); ms -= 100)
        ::poll(nullptr, 0, static_cast<int>(std::min<int64_t>(ms, 100)));
    }
    return Error(ErrorCode::timed_out,
                 "information_schema.innodb_trx is not current, because other clients read it all the time");
  }

  void* handle() override { return connection_; }

  /// A date with a zero month or day counts only if no column has a real one. NULLIF() would make MySQL compare texts.
  std::string first_timestamp(std::vector<std::string> columns) const override {
    if (columns.size() == 1) return columns[0];  // so that its index is used
    std::vector<std::string> real;
    for (const std::string& column : columns)
      real.push_back(fmt::format("IF(MONTH({0}) AND DAY({0}), {0}, NULL)", column));
    columns.insert(columns.begin(), real.begin(), real.end());
    return Connection::first_timestamp(std::move(columns));
  }
  std::string_view invalid_timestamp() const override { return "0"; }

  std::string type_name(const Column& column, bool is_key) const override {
    using enum SqlType;
    constexpr const char* kNumbers[] = {"TINYINT(1)", "TINYINT", "SMALLINT", "INT",
                                        "BIGINT",     "FLOAT",   "DOUBLE"};
    if (column.type <= float64 && !column.is_array) return kNumbers[static_cast<size_t>(column.type)];
    switch (column.is_array ? json : column.type) {
      case decimal:
        return fmt::format("DECIMAL(65,{})", std::clamp<int>(column.scale, 0, 30));
      case binary:
        return is_key ? "VARBINARY(1024)" : "LONGBLOB";
      case date:
        return "DATE";
      case time:
        return fmt::format("TIME({})", column.scale);
      case timestamp:
      case zoned_timestamp:
        return fmt::format("DATETIME({})", column.scale);
      case interval:
        return "BIGINT";
      default:
        break;
    }
    // With the usual collation, the keys "a" and "A" would be one row; with utf8mb4_bin, "a" and "a " would.
    if (is_key) return "VARCHAR(256) CHARACTER SET utf8mb4 COLLATE " + quoted(key_collation_);
    return column.is_array || column.type == json ? "JSON" : "LONGTEXT CHARACTER SET utf8mb4";
  }

 private:
  static constexpr size_t kStatementBytes = 512 << 10;

  Status set_options(const Address& address, const Host& host) {
    const unsigned tcp = MYSQL_PROTOCOL_TCP, off = 0;
    const my_bool on = 1;
    const size_t stack_bytes = 1 << 20;
    int failed = 0;
    const auto set = [&](mysql_option option, const void* value) {
      failed |= my_.options(connection_, option, value);
    };
    set(MYSQL_OPT_NONBLOCK, &stack_bytes);
    set(MYSQL_OPT_PROTOCOL, &tcp);
    set(MYSQL_SET_CHARSET_NAME, "utf8mb4");
    // The server decides which file it asks for and which plug-in is loaded, and it may be anybody's.
    set(MYSQL_OPT_LOCAL_INFILE, &off);
    set(MARIADB_OPT_RESTRICTED_AUTH,
        "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519");
    if (address.tls != TlsMode::disable) {
      set(MYSQL_OPT_SSL_ENFORCE, &on);
      if (!address.certificate_file.empty()) set(MYSQL_OPT_SSL_CERT, address.certificate_file.c_str());
      if (!address.key_file.empty()) set(MYSQL_OPT_SSL_KEY, address.key_file.c_str());
      set(MARIADB_OPT_TLS_PASSPHRASE, address.key_password.c_str());
    }
    const my_bool verifies = tls_mode_for(address, host) >= TlsMode::verify_ca ? 1 : 0;
    set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
    if (verifies != 0)
      set(MYSQL_OPT_SSL_CA, address.ca_file.empty() ? kSystemAuthorities : address.ca_file.c_str());
    return failed == 0 ? Status()
                       : Error(ErrorCode::invalid_config, "libmariadb is too old: version 3.3 is needed");
  }

  /// With TLS, the library's non-blocking calls block in the socket (tests/findings/libmariadb-tls-blocks.sh). With a
  /// timeout there, they return to complete().
  void limit_blocking() {
    const timeval limit{.tv_sec = 0, .tv_usec = kStopCheckMs * 1000L};
    for (const int name : {SO_RCVTIMEO, SO_SNDTIMEO})
      ::setsockopt(my_.get_socket(connection_), SOL_SOCKET, name, &limit, sizeof(limit));
  }

  void break_connection() { ::shutdown(my_.get_socket(connection_), SHUT_RDWR); }

  /// Continues a call of the library until it returns. It cannot be abandoned, so it is made to fail instead.
  Status complete(int awaited, const std::function<int(int)>& resume) {
    Status status;
    while (awaited != 0) {
      const int events =
          ((awaited & MYSQL_WAIT_READ) != 0 ? POLLIN : 0) | ((awaited & MYSQL_WAIT_WRITE) != 0 ? POLLOUT : 0);
      if (status.ok()) {
        const Result<int> ready = wait_for_socket(my_.get_socket(connection_), events, timeout_ms_, context_);
        if (!ready.ok()) status = ready.error();
      }
      if (!status.ok()) break_connection();
      awaited = resume(status.ok() ? awaited & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE) : MYSQL_WAIT_TIMEOUT);
    }
    return status;
  }

  /// Many errors have the general SQLSTATE HY000 or 42000, so their numbers decide.
  Error last_error() const {
    const unsigned number = my_.error_number(connection_);
    const auto is = [&](std::initializer_list<unsigned> numbers) {
      return std::ranges::contains(numbers, number);
    };
    std::string message = fmt::format("{} (error {})", my_.error(connection_), number);
    // The library's own errors; a full disk, too many connections, a lock's timeout, read-only, a changed table.
    if (number / 1000 == 2 || is({1021, 1114, 1203, 1205, 1226, 1290, 1412, 1836, 4031}))
      return connect::unavailable(std::move(message));
    // A value is cut, missing, not valid, or refused by a constraint or by the partitioning.
    if (is({1118, 1265, 1300, 1364, 1366, 1526, 3819}))
      return Error(ErrorCode::invalid_record, std::move(message));
    if (is({1044, 1142, 1143, 1227})) return Error(ErrorCode::permission_denied, std::move(message));
    return error_of_state(my_.sqlstate(connection_), my_.error(connection_));
  }

  Status execute_with_values(const std::string& sql) {
    // The server would close the connection, and the record would be tried for ever.
    if (sql.size() + 16 > packet_bytes_max_)
      return Error(ErrorCode::invalid_record, "the row is larger than the server's max_allowed_packet");
    return execute(sql);
  }

  /// ON DUPLICATE KEY UPDATE would overwrite the row with which this one collides in any unique key. The insert comes
  /// first, because an update of a missing row locks a gap, and tasks would deadlock.
  Result<size_t> insert_or_update(const Write& write) {
    constexpr unsigned kDuplicateEntry = 1062;
    ASSERT(write.rows.size() == 1);
    Result<size_t> inserted =
        this->write({Operation::insert, write.table, write.columns, write.key_count, write.rows});
    if (inserted.ok() || my_.error_number(connection_) != kDuplicateEntry) return inserted;
    TRY_ASSIGN(const size_t found, update(write));
    return found > 0 ? found : inserted;
  }

  /// A table that has only a key assigns the key, because a statement must assign something.
  static size_t first_assigned(const Write& write) {
    return write.key_count < write.columns.size() ? write.key_count : 0;
  }

  Result<size_t> update(const Write& write) {
    size_t found = 0;
    for (const Parameter* row : write.rows) {
      std::string sql = "UPDATE " + quoted(write.table);
      const auto add = [&](std::string_view before, size_t i) {
        append_mysql_literal(row[i], sql.append(before).append(quoted(write.columns[i].name)).append(" = "));
      };
      const size_t first_changed = first_assigned(write);
      for (size_t i = first_changed; i < write.columns.size(); ++i)
        add(i == first_changed ? " SET " : ", ", i);
      for (size_t i = 0; i < write.key_count; ++i) add(i == 0 ? " WHERE " : " AND ", i);
      TRY(execute_with_values(sql));
      found += my_.affected_rows(connection_);
    }
    return found;
  }

  Libmariadb my_;
  const connect::Context& context_;
  int64_t timeout_ms_;
  size_t packet_bytes_max_ = 4 << 20;
  std::string key_collation_ = "utf8mb4_bin";
  MYSQL* connection_ = nullptr;
  MYSQL_RES* result_ = nullptr;
};

}  // namespace

Opened open_mysql(const Address& address, const Host& host, const connect::Context& context) {
  auto connection = std::make_unique<Mysql>(address, context);
  TRY(with_tls_hint(address, host, connection->log_in(address, host)));
  return Opened(std::move(connection));
}

}  // namespace millrace::connectors::database
