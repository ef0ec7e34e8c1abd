// Any other database through unixODBC: with its Dialect if there is one, else with standard SQL. Texts are UTF-8.
#include <sql.h>
#include <sqlext.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "base/strings/text.h"
#include "io/shared_library.h"
#include "platform/connectors/database/dialect.h"
#include "platform/connectors/database/drivers.h"
#include "platform/connectors/database/postgres.h"

namespace millrace::connectors::database {
namespace {

struct Libodbc {
  io::SharedLibrary library{"libodbc.so.2", "libodbc2"};
  MILLRACE_IMPORT(SQL, AllocHandle);
  MILLRACE_IMPORT(SQL, FreeHandle);
  MILLRACE_IMPORT(SQL, SetEnvAttr);
  MILLRACE_IMPORT(SQL, SetConnectAttr);
  MILLRACE_IMPORT(SQL, GetConnectAttr);
  MILLRACE_IMPORT(SQL, SetStmtAttr);
  MILLRACE_IMPORT(SQL, Connect);
  MILLRACE_IMPORT(SQL, Disconnect);
  MILLRACE_IMPORT(SQL, GetInfo);
  MILLRACE_IMPORT(SQL, GetTypeInfo);
  MILLRACE_IMPORT(SQL, GetDiagRec);
  MILLRACE_IMPORT(SQL, EndTran);
  MILLRACE_IMPORT(SQL, ExecDirect);
  MILLRACE_IMPORT(SQL, Prepare);
  MILLRACE_IMPORT(SQL, BindParameter);
  MILLRACE_IMPORT(SQL, Execute);
  MILLRACE_IMPORT(SQL, RowCount);
  MILLRACE_IMPORT(SQL, MoreResults);
  MILLRACE_IMPORT(SQL, NumResultCols);
  MILLRACE_IMPORT(SQL, DescribeCol);
  MILLRACE_IMPORT(SQL, ColAttribute);
  MILLRACE_IMPORT(SQL, Fetch);
  MILLRACE_IMPORT(SQL, GetData);
  MILLRACE_IMPORT(SQL, FreeStmt);
  MILLRACE_IMPORT(SQL, Cancel);
  MILLRACE_IMPORT(SQL, Tables);
  MILLRACE_IMPORT(SQL, Columns);
};

/// For a type of ours, the first entry that the database has is created.
constexpr std::pair<SQLSMALLINT, SqlType> kOdbcTypes[] = {
    {SQL_BIT, SqlType::boolean},          {SQL_SMALLINT, SqlType::int16},
    {SQL_TINYINT, SqlType::int16},        {SQL_INTEGER, SqlType::int32},
    {SQL_BIGINT, SqlType::int64},         {SQL_REAL, SqlType::float32},
    {SQL_DOUBLE, SqlType::float64},       {SQL_FLOAT, SqlType::float64},
    {SQL_DECIMAL, SqlType::decimal},      {SQL_NUMERIC, SqlType::decimal},
    {SQL_WLONGVARCHAR, SqlType::text},    {SQL_LONGVARCHAR, SqlType::text},
    {SQL_WVARCHAR, SqlType::text},        {SQL_VARCHAR, SqlType::text},
    {SQL_WCHAR, SqlType::text},           {SQL_CHAR, SqlType::text},
    {SQL_LONGVARBINARY, SqlType::binary}, {SQL_VARBINARY, SqlType::binary},
    {SQL_BINARY, SqlType::binary},        {SQL_TYPE_DATE, SqlType::date},
    {SQL_TYPE_TIME, SqlType::time},       {SQL_TYPE_TIMESTAMP, SqlType::timestamp}};

/// The API has no const, and changes no argument that is an input.
SQLCHAR* odbc_text(const std::string& text) {
  return reinterpret_cast<SQLCHAR*>(const_cast<char*>(text.c_str()));
}

SQLPOINTER odbc_number(uintptr_t number) {
  return reinterpret_cast<SQLPOINTER>(number);  // NOLINT(performance-no-int-to-ptr)
}

class Odbc final : public Connection {
 public:
  explicit Odbc(const connect::Context& context) : context_(context) {}
  ~Odbc() override {
    canceller_ = {};
    if (statement_ != nullptr) odbc_.FreeHandle(SQL_HANDLE_STMT, statement_);
    if (connection_ != nullptr) {
      odbc_.EndTran(SQL_HANDLE_DBC, connection_, SQL_ROLLBACK);
      odbc_.Disconnect(connection_);
      odbc_.FreeHandle(SQL_HANDLE_DBC, connection_);
    }
    if (environment_ != nullptr) odbc_.FreeHandle(SQL_HANDLE_ENV, environment_);
  }

  Status log_in(const Address& address) {
    if (Status loaded = odbc_.library.status(); !loaded.ok())
      return Error(ErrorCode::invalid_config, loaded.error().message);
    if (!SQL_SUCCEEDED(odbc_.AllocHandle(SQL_HANDLE_ENV, nullptr, &environment_)) ||
        !SQL_SUCCEEDED(odbc_.SetEnvAttr(environment_, SQL_ATTR_ODBC_VERSION, odbc_number(SQL_OV_ODBC3), 0)) ||
        !SQL_SUCCEEDED(odbc_.AllocHandle(SQL_HANDLE_DBC, environment_, &connection_)))
      return Error(ErrorCode::invalid_config, "unixODBC cannot be initialized");
    const auto seconds = [](int64_t ms) { return odbc_number(static_cast<uintptr_t>(ms / 1000)); };
    odbc_.SetConnectAttr(connection_, SQL_ATTR_LOGIN_TIMEOUT, seconds(address.connect_timeout_ms), 0);
    const auto or_null = [](const std::string& text) { return text.empty() ? nullptr : odbc_text(text); };
    TRY(check_connection(odbc_.Connect(connection_, odbc_text(address.database), SQL_NTS,
                                       or_null(address.user), SQL_NTS, or_null(address.password), SQL_NTS)));
    TRY(check_connection(odbc_.AllocHandle(SQL_HANDLE_STMT, connection_, &statement_)));
    if (address.socket_timeout_ms > 0)
      odbc_.SetStmtAttr(statement_, SQL_ATTR_QUERY_TIMEOUT, seconds(address.socket_timeout_ms), 0);
    canceller_ = std::jthread([this](const std::stop_token& done) { cancel_when_stopping(done); });

    char quote[8] = {};
    odbc_.GetInfo(connection_, SQL_IDENTIFIER_QUOTE_CHAR, quote, sizeof(quote), nullptr);
    if (quote[0] > ' ') quote_ = quote[0];
    odbc_.GetInfo(connection_, SQL_IDENTIFIER_CASE, &identifier_case_, sizeof(identifier_case_), nullptr);
    TRY_ASSIGN(type_info_, catalog_rows(odbc_.GetTypeInfo(fresh_statement(), SQL_ALL_TYPES), 6));
    char product[64] = {};
    odbc_.GetInfo(connection_, SQL_DBMS_NAME, product, sizeof(product), nullptr);
    is_mysql_ = std::ranges::contains(split_list("MariaDB,MySQL"), std::string_view(product));
    is_postgres_ = std::string_view(product) == "PostgreSQL";
    dialect_ = Dialect::of_product(product);
    return dialect_ != nullptr ? prepare_session(address.time_zone) : Status();
  }

  Status start(const std::string& sql) override {
    TRY(check(odbc_.ExecDirect(fresh_statement(), odbc_text(sql), SQL_NTS)));
    return read_columns();
  }

  Result<bool> next() override {
    if (columns_.empty()) return false;
    const SQLRETURN fetched = odbc_.Fetch(statement_);
    TRY(check(fetched));
    if (fetched == SQL_NO_DATA) {
      fresh_statement();  // ends the read, which may hold locks
      return false;
    }
    for (size_t i = 0; i < row_.size(); ++i) TRY(read_cell(i));
    return true;
  }

  Status begin() override { return set_autocommit(SQL_AUTOCOMMIT_OFF); }
  Status commit() override { return end_transaction(SQL_COMMIT); }
  Status rollback() override { return end_transaction(SQL_ROLLBACK); }
  bool has_savepoints() const override { return false; }

  Result<size_t> write(const Write& write) override {
    if (dialect_ != nullptr && dialect_->merge.empty()) return write_together(write);
    if (write.operation != Operation::upsert || dialect_ != nullptr)
      return write_rows(write, write.operation);
    if (write.rows.size() > 1) return write_each(write);
    // The count of an UPDATE would not do: some drivers count only the rows that have changed.
    const std::span<const Column> key = write.columns.first(write.key_count);
    TRY(prepare(
        fmt::format("SELECT 1 FROM {} WHERE {}", quoted(write.table), joined(key, "{0} = ?", " AND "))));
    TRY(run(write, Operation::remove, key.size(), write.rows.front()));
    const SQLRETURN fetched = odbc_.Fetch(statement_);
    TRY(check(fetched));
    odbc_.FreeStmt(statement_, SQL_CLOSE);
    if (fetched == SQL_NO_DATA) return write_rows(write, Operation::insert);
    return key.size() < write.columns.size() ? write_rows(write, Operation::update) : 1;
  }

  /// Snowflake has no triggers, and enforces no keys.
  Result<TableConstraints> constraints(const TableName&, std::span<const Column> key) override {
    if (!is(Dialect::Kind::snowflake)) return TableConstraints();
    std::vector<std::string> names;
    for (const Column& column : key) names.push_back(column.name);
    return TableConstraints{
        .unique_keys = {names}, .has_foreign_keys = false, .has_triggers = false, .exact_columns = names};
  }

  Result<std::vector<ListedTable>> tables() override {
    TRY_ASSIGN(
        const Rows rows,
        catalog_rows(odbc_.Tables(fresh_statement(), nullptr, 0, nullptr, 0, nullptr, 0, nullptr, 0), 4));
    std::vector<ListedTable> listed;
    for (const auto& r : rows) {
      if (dialect_ != nullptr && std::ranges::contains(split_list(dialect_->system_schemas), r[1])) continue;
      if (is_mysql_ && std::ranges::contains(split_list("mysql,performance_schema,sys"), r[0])) continue;
      if (!r[2].starts_with("sqlite_")) listed.push_back({{r[0], r[1], r[2]}, r[3]});
    }
    return listed;
  }

  Result<std::vector<Column>> describe(const TableName& table) override {
    // Drivers disagree about the SQLSTATE of a missing table, so the catalog is asked first. It takes patterns.
    const auto or_null = [](const std::string& text) { return text.empty() ? nullptr : odbc_text(text); };
    TRY_ASSIGN(Rows rows, catalog_rows(odbc_.Columns(fresh_statement(), or_null(table.catalog), SQL_NTS,
                                                     or_null(table.schema), SQL_NTS, odbc_text(table.name),
                                                     SQL_NTS, nullptr, 0),
                                       13));
    std::erase_if(rows, [&](const auto& r) { return lower_case(r[2]) != lower_case(table.name); });
    if (rows.empty()) return std::vector<Column>();
    const Status selected = execute(fmt::format("SELECT * FROM {} WHERE 1 = 0", quoted(table)));
    if (selected.code() == ErrorCode::not_found) return std::vector<Column>();  // it is in another schema
    TRY(selected);
    std::vector<Column> described = columns_;
    for (Column& column : described) {
      const auto r = std::ranges::find(rows, column.name, [](const auto& cells) { return cells[3]; });
      column.nullable = !column.auto_increment && (r == rows.end() || (*r)[10] != "0");
      column.has_default = column.auto_increment || (r != rows.end() && !(*r)[12].empty());
      // PostgreSQL's driver reports these digits for a NUMERIC that has no limit.
      if (column.precision == 28 && column.scale == 6 && r != rows.end() && (*r)[5] == "numeric" &&
          !is(Dialect::Kind::sql_server))
        column.precision = 0;
      // Snowflake's driver gives these the code of a text.
      if (r != rows.end() && is(Dialect::Kind::snowflake) &&
          std::ranges::contains(split_list("VARIANT,OBJECT,STRUCT,ARRAY"), upper_case((*r)[5])))
        column.type = SqlType::json;
      if (r != rows.end() && is(Dialect::Kind::sql_server)) {
        if ((*r)[5] == "datetime") column.step = TimeStep::three_hundredth;
        if ((*r)[5] == "smalldatetime") column.step = TimeStep::minute;
      }
    }
    if (is_mysql_) TRY(add_mysql_limits(table, described));
    if (is_postgres_) TRY(add_postgres_limits(table, described));
    return described;
  }

  /// Without a dialect the offset is not known, so the local time stands for Unix time.
  Result<DatabaseClock> clock() override {
    if (dialect_ != nullptr) return clock_with_offset();
    for (const char* from : {"", " FROM DUAL", " FROM SYSIBM.SYSDUMMY1"}) {
      const Result<Rows> rows = query(fmt::format("SELECT CURRENT_TIMESTAMP{}", from), 1);
      if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
      if (const auto now = rows.ok() && !rows->empty() ? serde::parse_timestamp((*rows)[0][0]) : std::nullopt)
        return DatabaseClock{now->time.count(1000).value_or(0), 0};
    }
    return Error(ErrorCode::invalid_config, "the database does not answer SELECT CURRENT_TIMESTAMP");
  }

  std::string folded(std::string_view identifier) const override {
    if (identifier_case_ == SQL_IC_UPPER) return upper_case(identifier);
    return identifier_case_ == SQL_IC_LOWER ? lower_case(identifier) : std::string(identifier);
  }

  /// The driver's name for the nearest type (SQLGetTypeInfo).
  std::string type_name(const Column& column, bool is_key) const override {
    if (dialect_ != nullptr) return dialect_->type_name(column, is_key);
    using enum SqlType;
    SqlType wanted = column.type;
    if (column.is_array || wanted == json || wanted == uuid || wanted == other) wanted = text;
    if (wanted == int8 || (wanted == boolean && driver_name(SQL_BIT).empty())) wanted = int16;
    if (wanted == float32) wanted = float64;
    if (wanted == interval) wanted = int64;
    if (wanted == zoned_timestamp) wanted = timestamp;
    if (is_mysql_ && wanted == boolean) return "BOOLEAN";  // its BIT would take the text "1" as a byte
    if (wanted == text && is_key) return "VARCHAR(256)";
    for (const auto& [code, type] : kOdbcTypes) {
      const std::string name = type == wanted ? driver_name(code) : "";
      if (name.empty()) continue;
      if (is_mysql_ && (wanted == time || wanted == timestamp)) return name + "(6)";  // or it cuts fractions
      if (wanted != decimal) return name;
      return fmt::format("{}({},{})", name, column.precision > 0 ? column.precision : 38,
                         std::clamp<int>(column.scale, 0, 30));
    }
    return wanted == int64 ? "DECIMAL(19)" : "VARCHAR(4000)";
  }

  std::string timestamp_literal(serde::Time time, bool is_zoned) const override {
    if (dialect_ != nullptr) return dialect_->timestamp_literal(time, is_zoned);
    return fmt::format("{{ts {}}}", Connection::timestamp_literal(time, false));
  }

 private:
  static constexpr size_t kCellBytesMax = 128 << 20;
  /// Of a statement with many rows. Snowflake allows 16,384 rows in VALUES.
  static constexpr size_t kMarkersMax = 10'000;

  bool is(Dialect::Kind kind) const { return dialect_ != nullptr && dialect_->kind == kind; }

  Status prepare_session(const std::string& time_zone) {
    for (std::string_view rest = dialect_->session; !rest.empty();)
      TRY(execute(fmt::format(fmt::runtime(take_until(rest, ';')), time_zone)));
    TRY_ASSIGN(const Rows rows, query(std::string(dialect_->euro_query), 1));
    if (!rows.empty() && rows[0][0] == "€") return {};
    return Error(
        ErrorCode::invalid_config,
        fmt::format("the ODBC driver does not use UTF-8, and would change texts: {}", dialect_->utf8_advice));
  }

  Result<DatabaseClock> clock_with_offset() {
    TRY_ASSIGN(const Rows rows, query(std::string(dialect_->clock_query), 2));
    const auto utc = rows.empty() ? std::nullopt : serde::parse_timestamp(rows[0][0]);
    const auto local = rows.empty() ? std::nullopt : serde::parse_timestamp(rows[0][1]);
    if (!utc || !local)
      return Error(ErrorCode::invalid_config, "the database did not return its current time");
    // The clock may have been read twice.
    const std::chrono::seconds offset(local->time.seconds - utc->time.seconds);
    return DatabaseClock{utc->time.count(1000).value_or(0),
                         std::chrono::round<std::chrono::minutes>(offset).count() * 60};
  }

  /// SQLCancel is the one call that another thread may make.
  void cancel_when_stopping(const std::stop_token& done) {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    while (!never.wait_for(lock, done, std::chrono::milliseconds(kStopCheckMs),
                           [&] { return done.stop_requested(); })) {
      if (context_.stopping()) odbc_.Cancel(statement_);
    }
  }

  Status check(SQLRETURN code) { return check(code, SQL_HANDLE_STMT, statement_); }
  Status check_connection(SQLRETURN code) { return check(code, SQL_HANDLE_DBC, connection_); }
  Status check(SQLRETURN code, SQLSMALLINT type, SQLHANDLE handle) {
    if (context_.stopping()) return connect::unavailable("the task is stopping");
    if (SQL_SUCCEEDED(code) || code == SQL_NO_DATA) return {};
    std::string state(6, '\0'), message(1000, '\0');
    SQLINTEGER native = 0;
    SQLSMALLINT size = 0;
    odbc_.GetDiagRec(type, handle, 1, odbc_text(state), &native, odbc_text(message), 1000, &size);
    SQLUINTEGER dead = SQL_CD_FALSE;
    if (statement_ != nullptr) odbc_.GetConnectAttr(connection_, SQL_ATTR_CONNECTION_DEAD, &dead, 0, nullptr);
    // SQLite's driver has one state for everything; 19 is SQLITE_CONSTRAINT and 5 is SQLITE_BUSY.
    if (message.starts_with("[SQLite]") && (native == 19 || native == 5))
      state = native == 19 ? "23000" : "HYT00";
    // MariaDB's driver has that state for a server that is unreachable.
    if (message.contains("[ma-") && (native == 2002 || native == 2003 || native == 2013)) state = "08001";
    if (state.starts_with("IM002"))
      message = "the worker's odbc.ini has no section with the name after jdbc:odbc:";
    // A login that has failed has not named its product.
    const Dialect* dialect = dialect_ != nullptr                ? dialect_
                             : message.contains("[Oracle]")     ? Dialect::of_scheme("oracle")
                             : message.contains("[SQL Server]") ? Dialect::of_scheme("sqlserver")
                                                                : nullptr;
    if (dialect != nullptr) state = dialect->state_of(state, native);
    return error_of_state(dead == SQL_CD_TRUE ? "08S01" : state.c_str(), message.c_str());
  }

  SQLHSTMT fresh_statement() {
    odbc_.FreeStmt(statement_, SQL_CLOSE);
    odbc_.FreeStmt(statement_, SQL_RESET_PARAMS);
    return statement_;
  }

  // ODBC does not show all that these two products round.
  Status add_mysql_limits(const TableName& table, std::span<Column> described) {
    TRY_ASSIGN(const Rows rows, query("SHOW COLUMNS FROM " + quoted(table), 2));
    for (const auto& r : rows) {
      const auto column = std::ranges::find(described, r[0], &Column::name);
      if (column == described.end()) continue;
      std::string_view type = r[1];
      if (type.starts_with("year")) column->native_type = "year";
      if (!type.starts_with("float(") && !type.starts_with("double(")) continue;
      take_until(type, ',');
      column->rounds_like = SqlType::decimal;
      column->scale = parse_integer<int16_t>(take_until(type, ')')).value_or(0);
    }
    return {};
  }

  Status add_postgres_limits(const TableName& table, std::span<Column> described) {
    TRY_ASSIGN(const Rows rows,
               query("SELECT attname, atttypid, atttypmod FROM pg_attribute WHERE attrelid = " +
                         postgres_literal(quoted(table)) + "::regclass",
                     3));
    for (const auto& r : rows) {
      const auto column = std::ranges::find(described, r[0], &Column::name);
      if (column == described.end()) continue;
      const Column native = postgres_column(r[0], parse_integer<uint32_t>(r[1]).value_or(0),
                                            parse_integer<int>(r[2]).value_or(-1));
      if (native.type == SqlType::interval) column->rounds_like = native.type;
      if (native.type != SqlType::interval && native.precision == 0) continue;
      column->precision = native.precision;
      column->scale = native.scale;
      column->step = native.step;
    }
    return {};
  }

  Status read_columns() {
    SQLSMALLINT count = 0;
    TRY(check(odbc_.NumResultCols(statement_, &count)));
    columns_.clear();
    for (SQLUSMALLINT number = 1; number <= count; ++number) {
      std::string name(512, '\0');
      SQLSMALLINT name_size = 0, code = 0, scale = 0, nullable = 0;
      SQLULEN size = 0;
      SQLLEN counts = 0, is_unsigned = 0;
      TRY(check(odbc_.DescribeCol(statement_, number, odbc_text(name), 512, &name_size, &code, &size, &scale,
                                  &nullable)));
      odbc_.ColAttribute(statement_, number, SQL_DESC_AUTO_UNIQUE_VALUE, nullptr, 0, nullptr, &counts);
      odbc_.ColAttribute(statement_, number, SQL_DESC_UNSIGNED, nullptr, 0, nullptr, &is_unsigned);
      Column column{.name = name.c_str(),
                    .scale = scale,
                    .auto_increment = counts != 0,
                    .native_type = std::to_string(code)};
      for (const auto& [known, type] : kOdbcTypes) {
        if (known == code) column.type = type;
      }
      if (is_unsigned != 0 && (code == SQL_SMALLINT || code == SQL_INTEGER)) column.type = SqlType::int64;
      if (column.type == SqlType::decimal && size <= 1000) column.precision = static_cast<int32_t>(size);
      if (dialect_ != nullptr) dialect_->refine(code, column);
      columns_.push_back(std::move(column));
    }
    row_.resize(columns_.size());
    cells_.resize(columns_.size());
    return {};
  }

  /// A long value comes in parts. Each part of a text ends with a zero byte.
  Status read_cell(size_t i) {
    const bool is_binary = columns_[i].type == SqlType::binary;
    char part[8192];
    const SQLLEN room = SQLLEN{sizeof(part)} - (is_binary ? 0 : 1);
    cells_[i].clear();
    row_[i].reset();
    for (bool has_more = true; has_more;) {
      SQLLEN left = 0;
      const SQLRETURN code = odbc_.GetData(statement_, static_cast<SQLUSMALLINT>(i + 1),
                                           is_binary ? SQL_C_BINARY : SQL_C_CHAR, part, sizeof(part), &left);
      TRY(check(code));
      if (code == SQL_NO_DATA) break;
      if (left == SQL_NULL_DATA) return {};
      if (cells_[i].size() > kCellBytesMax)
        return Error(ErrorCode::invalid_config, "a value is larger than 128 MiB");
      has_more = left < 0 || left > room;
      cells_[i].append(part, static_cast<size_t>(has_more ? room : left));
    }
    row_[i] = cells_[i];
    return {};
  }

  /// The result of a catalog function that has returned `code`.
  Result<Rows> catalog_rows(SQLRETURN code, size_t width) {
    TRY(check(code));
    TRY(read_columns());
    return remaining_rows(width);
  }

  /// Not one that counts by itself, or that needs a length. MariaDB's driver says of all numbers that they count.
  std::string driver_name(SQLSMALLINT code) const {
    for (const auto& r : type_info_) {
      const bool needs_length = r[5].contains("length");
      if (r[1] == std::to_string(code) && !needs_length && (is_mysql_ || r.size() < 12 || r[11] != "1") &&
          r[0] != "lo")
        return r[0];
    }
    return "";
  }

  Status set_autocommit(uintptr_t mode) {
    return check_connection(odbc_.SetConnectAttr(connection_, SQL_ATTR_AUTOCOMMIT, odbc_number(mode), 0));
  }

  Status end_transaction(SQLSMALLINT how) {
    fresh_statement();
    TRY(check_connection(odbc_.EndTran(SQL_HANDLE_DBC, connection_, how)));
    return set_autocommit(SQL_AUTOCOMMIT_ON);
  }

  Status prepare(const std::string& sql) {
    return check(odbc_.Prepare(fresh_statement(), odbc_text(sql), SQL_NTS));
  }

  /// Drivers convert a text to other types by their own rules, and cut what does not fit. The database is stricter.
  SQLSMALLINT parameter_type(const Column& column, size_t bytes) const {
    if (const auto own = dialect_ != nullptr ? dialect_->parameter_type(column, bytes) : std::nullopt)
      return *own;
    // The text of a date would be read by the session's language.
    using enum SqlType;
    if (!std::ranges::contains(std::array{binary, text, timestamp, date}, column.type)) return SQL_VARCHAR;
    return parse_integer<SQLSMALLINT>(column.native_type).value_or(SQL_VARCHAR);
  }

  /// `sizes_` has room for all markers, because the driver keeps the address.
  Status bind(size_t marker, const Column& column, const Parameter& value) {
    const std::string_view data =
        dialect_ != nullptr ? dialect_->parameter_text(column, value.data) : value.data;
    sizes_[marker] = value.kind == Parameter::Kind::null ? SQL_NULL_DATA : static_cast<SQLLEN>(data.size());
    return check(odbc_.BindParameter(statement_, static_cast<SQLUSMALLINT>(marker + 1), SQL_PARAM_INPUT,
                                     column.type == SqlType::binary ? SQL_C_BINARY : SQL_C_CHAR,
                                     parameter_type(column, data.size()), std::max<size_t>(data.size(), 1),
                                     column.scale, const_cast<char*>(data.empty() ? "" : data.data()),
                                     static_cast<SQLLEN>(data.size()), &sizes_[marker]));
  }

  Status run(const Write& write, Operation operation, size_t markers, const Parameter* row) {
    sizes_.resize(markers);
    for (size_t marker = 0; marker < markers; ++marker) {
      const size_t i = column_of_marker(write, operation, marker);
      TRY(bind(marker, write.columns[i], row[i]));
    }
    return check(odbc_.Execute(statement_));
  }

  /// Negative if unknown.
  Result<SQLLEN> changed_rows() {
    while (true) {
      SQLLEN count = 0;
      odbc_.RowCount(statement_, &count);
      if (dialect_ == nullptr || !dialect_->sends_trigger_results) return count;
      const SQLRETURN more = odbc_.MoreResults(statement_);
      TRY(check(more));
      if (more == SQL_NO_DATA) return count;
    }
  }

  Result<size_t> write_rows(const Write& write, Operation operation) {
    size_t found = 0;
    const bool merges = operation == Operation::upsert;
    TRY(prepare(merges ? merge_statement(write, dialect_->merge) : row_statement(write, operation)));
    for (const Parameter* row : write.rows) {
      TRY(run(write, operation, write.columns.size() * (merges ? 2 : 1), row));
      TRY_ASSIGN(const SQLLEN count, changed_rows());
      found += count == 0 ? 0 : 1;
    }
    return found;
  }

  Result<size_t> write_together(const Write& write) {
    const size_t width = write.columns.size();
    size_t found = 0;
    for (std::span<const Parameter* const> rest = write.rows; !rest.empty();) {
      const size_t count = std::min(rest.size(), std::max<size_t>(kMarkersMax / width, 1));
      TRY(prepare(values_statement(write, count)));
      sizes_.resize(count * width);
      for (size_t i = 0; i < sizes_.size(); ++i)
        TRY(bind(i, write.columns[i % width], rest[i / width][i % width]));
      TRY(check(odbc_.Execute(statement_)));
      TRY_ASSIGN(const SQLLEN changed, changed_rows());
      found += changed < 0 ? count : static_cast<size_t>(changed);
      rest = rest.subspan(count);
    }
    return found;
  }

  Libodbc odbc_;
  const Dialect* dialect_ = nullptr;
  bool is_mysql_ = false;
  bool is_postgres_ = false;
  const connect::Context& context_;
  SQLHENV environment_ = nullptr;
  SQLHDBC connection_ = nullptr;
  SQLHSTMT statement_ = nullptr;
  SQLUSMALLINT identifier_case_ = SQL_IC_MIXED;
  Rows type_info_;
  std::vector<std::string> cells_;
  std::vector<SQLLEN> sizes_;  // of the bound parameters
  std::jthread canceller_;
};

}  // namespace

Opened open_odbc(const Address& address, const connect::Context& context) {
  auto connection = std::make_unique<Odbc>(context);
  TRY(connection->log_in(address));
  return Opened(std::move(connection));
}

}  // namespace millrace::connectors::database
