// SQLite. Its statements run in this process, so they are kept from opening any other file.
#include <poll.h>
#include <sqlite3.h>

#include "base/strings/text.h"
#include "io/shared_library.h"
#include "platform/connectors/database/drivers.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::database {
namespace {

struct Libsqlite {
  io::SharedLibrary library{"libsqlite3.so.0", "libsqlite3-0"};
  MILLRACE_IMPORT(sqlite3_, open_v2);
  MILLRACE_IMPORT(sqlite3_, close_v2);
  MILLRACE_IMPORT(sqlite3_, db_config);
  MILLRACE_IMPORT(sqlite3_, limit);
  MILLRACE_IMPORT(sqlite3_, file_control);
  MILLRACE_IMPORT(sqlite3_, set_authorizer);
  MILLRACE_IMPORT(sqlite3_, busy_handler);
  MILLRACE_IMPORT(sqlite3_, progress_handler);
  MILLRACE_IMPORT(sqlite3_, errmsg);
  MILLRACE_IMPORT(sqlite3_, errcode);
  MILLRACE_IMPORT(sqlite3_, get_autocommit);
  MILLRACE_IMPORT(sqlite3_, prepare_v2);
  MILLRACE_IMPORT(sqlite3_, step);
  MILLRACE_IMPORT(sqlite3_, reset);
  MILLRACE_IMPORT(sqlite3_, finalize);
  MILLRACE_IMPORT(sqlite3_, changes);
  MILLRACE_IMPORT(sqlite3_, bind_null);
  MILLRACE_IMPORT(sqlite3_, bind_int64);
  MILLRACE_IMPORT(sqlite3_, bind_double);
  MILLRACE_IMPORT(sqlite3_, bind_text64);
  MILLRACE_IMPORT(sqlite3_, bind_blob64);
  MILLRACE_IMPORT(sqlite3_, column_count);
  MILLRACE_IMPORT(sqlite3_, column_name);
  MILLRACE_IMPORT(sqlite3_, column_decltype);
  MILLRACE_IMPORT(sqlite3_, column_type);
  MILLRACE_IMPORT(sqlite3_, column_double);
  MILLRACE_IMPORT(sqlite3_, column_blob);
  MILLRACE_IMPORT(sqlite3_, column_bytes);
};

/// A declared type is any text. Beyond SQLite's rules for affinity, the usual names of dates and decimals count.
Column sqlite_column(std::string name, std::string_view declared) {
  using enum SqlType;
  constexpr std::pair<std::string_view, SqlType> kWords[] = {
      {"INT", int64},    {"CHAR", text},          {"CLOB", text},           {"TEXT", text},
      {"BLOB", binary},  {"REAL", float64},       {"FLOA", float64},        {"DOUB", float64},
      {"BOOL", boolean}, {"DATETIME", timestamp}, {"TIMESTAMP", timestamp}, {"DATE", date},
      {"TIME", time},    {"DECIMAL", decimal},    {"NUMERIC", decimal}};
  const std::string upper = upper_case(declared);
  const auto* word = std::ranges::find_if(kWords, [&](const auto& w) { return upper.contains(w.first); });
  Column column{.name = std::move(name), .type = word == std::end(kWords) ? other : word->second};
  column.has_affinity = !declared.empty() && column.type != text && column.type != binary;
  if (column.type == time || column.type == timestamp) column.scale = 9;  // they are stored as text
  if (column.type != decimal) return column;
  take_until(declared, '(');
  declared = take_until(declared, ')');
  column.precision = parse_integer<int32_t>(trim(take_until(declared, ',')), 1, 1000).value_or(0);
  column.scale = parse_integer<int16_t>(trim(declared), 0, 1000).value_or(0);
  if (column.precision == 0) column.type = float64;
  return column;
}

/// SQLite's own text has only 15 digits. A decimal loses no more than the noise of a sum such as 0.1 + 0.2.
std::string text_of_real(double real, const Column& column) {
  std::string text = fmt::format("{}", real);
  for (int digits = 16; digits >= 15 && column.type == SqlType::decimal; --digits) {
    if (serde::significant_digits(text).places > column.scale) text = fmt::format("{:.{}g}", real, digits);
  }
  return text;
}

class Sqlite final : public Connection {
 public:
  explicit Sqlite(const connect::Context& context) : context_(context) {}
  ~Sqlite() override {
    if (database_ == nullptr) return;
    lite_.finalize(statement_);
    lite_.close_v2(database_);
  }

  Status open_file(const Address& address) {
    if (Status loaded = lite_.library.status(); !loaded.ok())
      return Error(ErrorCode::invalid_config, loaded.error().message);
    const std::string path =
        address.database.starts_with('/') ? address.database : "./" + address.database;  // no URI
    const int mode = address.only_reads ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
    if (lite_.open_v2(path.c_str(), &database_, mode | SQLITE_OPEN_NOMUTEX, nullptr) != SQLITE_OK)
      return connect::unavailable(fmt::format("{}: {}", path, lite_.errmsg(database_)));
    lite_.db_config(database_, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
    for (const int feature : {SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, SQLITE_DBCONFIG_ENABLE_FTS3_TOKENIZER,
                              SQLITE_DBCONFIG_TRUSTED_SCHEMA})
      lite_.db_config(database_, feature, 0, nullptr);
    lite_.limit(database_, SQLITE_LIMIT_LENGTH, 128 << 20);
    lite_.set_authorizer(database_, authorize, nullptr);
    lite_.progress_handler(
        database_, 10'000, [](void* self) -> int { return static_cast<Sqlite*>(self)->context_.stopping(); },
        this);
    lite_.busy_handler(database_, wait_for_lock, this);
    return execute("SELECT count(*) FROM sqlite_master");
  }

  Status start(const std::string& sql) override {
    TRY(prepare(sql));
    TRY_ASSIGN(has_row_, step());
    is_first_ = true;
    columns_.clear();
    for (int i = 0; i < lite_.column_count(statement_); ++i) {
      const char* name = lite_.column_name(statement_, i);
      const char* declared = lite_.column_decltype(statement_, i);
      if (declared == nullptr) {  // an expression has the type of its first value
        const int stored = has_row_ ? lite_.column_type(statement_, i) : SQLITE_NULL;
        declared = stored == SQLITE_INTEGER ? "INT"
                   : stored == SQLITE_FLOAT ? "REAL"
                   : stored == SQLITE_BLOB  ? "BLOB"
                                            : "";
      }
      columns_.push_back(sqlite_column(name == nullptr ? "" : name, declared));
    }
    row_.resize(columns_.size());
    reals_.resize(columns_.size());
    return {};
  }

  Result<bool> next() override {
    if (!std::exchange(is_first_, false)) {
      TRY_ASSIGN(has_row_, step());
    }
    for (size_t i = 0; has_row_ && i < row_.size(); ++i) {
      const int index = static_cast<int>(i);
      const int stored = lite_.column_type(statement_, index);
      if (stored == SQLITE_NULL) {
        row_[i].reset();
      } else if (stored == SQLITE_FLOAT) {
        row_[i] = reals_[i] = text_of_real(lite_.column_double(statement_, index), columns_[i]);
      } else {
        const auto* data = static_cast<const char*>(lite_.column_blob(statement_, index));
        row_[i].emplace(data == nullptr ? "" : data,
                        static_cast<size_t>(lite_.column_bytes(statement_, index)));
      }
    }
    return has_row_;
  }

  Status begin() override { return execute("BEGIN IMMEDIATE"); }
  Status rollback() override { return lite_.get_autocommit(database_) != 0 ? Status() : execute("ROLLBACK"); }

  Result<size_t> write(const Write& write) override {
    TRY(prepare(row_statement(write, write.operation) + on_conflict(write)));
    size_t found = 0;
    for (const Parameter* row : write.rows) {
      for (size_t marker = 0; marker < write.columns.size(); ++marker) {
        const Parameter& value = row[column_of_marker(write, write.operation, marker)];
        if (bind(static_cast<int>(marker) + 1, value) != SQLITE_OK) return last_error();
      }
      TRY(step());
      found += static_cast<size_t>(lite_.changes(database_));
      lite_.reset(statement_);
    }
    return found;
  }

  Result<std::vector<ListedTable>> tables() override {
    TRY_ASSIGN(const Rows rows, query("SELECT name, upper(type) FROM sqlite_master "
                                      "WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'",
                                      2));
    std::vector<ListedTable> listed;
    for (const auto& r : rows) listed.push_back({{.name = r[0]}, r[1]});
    return listed;
  }

  Result<std::vector<Column>> describe(const TableName& table) override {
    // The pragma alone does not notice that another connection has changed the schema.
    TRY(execute("SELECT 1 FROM sqlite_master LIMIT 0"));
    // Position, name, type, NOT NULL, default, position in the key.
    TRY_ASSIGN(const Rows rows, query(fmt::format("PRAGMA table_xinfo({})", quoted(table.name)), 6));
    const auto key_count = std::ranges::count_if(rows, [](const auto& r) { return r[5] != "0"; });
    std::vector<Column> described;
    for (const auto& r : rows) {
      Column& column = described.emplace_back(sqlite_column(r[1], r[2]));
      column.auto_increment = key_count == 1 && r[5] != "0" && upper_case(r[2]) == "INTEGER";  // the rowid
      column.nullable = r[3] == "0" && !column.auto_increment;
      column.has_default = !r[4].empty() || column.auto_increment;
    }
    return described;
  }

  Result<DatabaseClock> clock() override { return DatabaseClock{context_.wall_ms(), 0}; }

  /// There is one writer at a time, and its commit changes data_version. Numbers are committed in their order.
  Result<std::vector<OpenTransaction>> open_transactions() override {
    TRY_ASSIGN(const Rows version, query("PRAGMA data_version", 1));
    TRY_ASSIGN(const bool is_open, has_writer());
    if (!is_open) return std::vector<OpenTransaction>();
    return std::vector<OpenTransaction>{
        {.id = version.at(0)[0], .description = "the transaction of a writer", .writes = false}};
  }

  std::string type_name(const Column& column, bool) const override {
    using enum SqlType;
    if (column.is_array) return "TEXT";
    if (column.type == boolean) return "BOOLEAN";
    if (column.type <= int64 || column.type == interval) return "INTEGER";
    if (column.type <= float64) return "REAL";
    // SQLite stores a decimal as a double, which keeps 15 digits.
    if (column.type == decimal && column.precision > 0 && column.precision <= 15 && column.scale >= 0)
      return fmt::format("DECIMAL({},{})", column.precision, column.scale);
    if (column.type == timestamp || column.type == zoned_timestamp) return "TIMESTAMP";
    return column.type == binary ? "BLOB"
           : column.type == date ? "DATE"
           : column.type == time ? "TIME"
                                 : "TEXT";
  }

  /// A time is stored as one of several texts, or as milliseconds, which is what the Java driver writes. A small
  /// integer is probably Unix seconds, and would lie in 1970, where no row is held back until its second is over.
  std::string first_timestamp(std::vector<std::string> columns) const override {
    return fmt::format(
        "coalesce(strftime('%Y-%m-%d %H:%M:%f', CASE WHEN typeof({0}) <> 'integer' THEN {0} "
        "WHEN {0} NOT BETWEEN 1 AND {1} THEN julianday({0} / 1000.0, 'unixepoch') END), "
        "CASE WHEN {0} NOTNULL THEN '' END)",
        Connection::first_timestamp(std::move(columns)), kUnixSecondsMax);
  }
  std::string_view invalid_timestamp() const override { return "''"; }
  std::string timestamp_literal(serde::Time time, bool) const override {
    return fmt::format("strftime('%Y-%m-%d %H:%M:%f', {})", Connection::timestamp_literal(time, false));
  }

 private:
  /// Looks at the lock through SQLite's own descriptor: closing another one would release the locks of this process.
  Result<bool> has_writer() {
    TRY_ASSIGN(const Rows mode, query("PRAGMA journal_mode", 1));
    sqlite3_file* file = nullptr;
    if (lite_.file_control(database_, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&file)) !=
        SQLITE_OK)
      return last_error();
    if (mode.at(0)[0] != "wal") {
      int reserved = 0;
      return file->pMethods->xCheckReservedLock(file, &reserved) != SQLITE_OK || reserved != 0;
    }
    constexpr int kWriteLock = 0;  // of the WAL's index
    if (file->pMethods->xShmLock(file, kWriteLock, 1, SQLITE_SHM_LOCK | SQLITE_SHM_SHARED) != SQLITE_OK)
      return true;
    file->pMethods->xShmLock(file, kWriteLock, 1, SQLITE_SHM_UNLOCK | SQLITE_SHM_SHARED);
    return false;
  }

  /// VACUUM INTO attaches its file, too. Some pragmas name folders or change the whole process.
  static int authorize(void*, int action, const char* name, const char* value, const char*, const char*) {
    if (action != SQLITE_PRAGMA) return action == SQLITE_ATTACH ? SQLITE_DENY : SQLITE_OK;
    // Full-text tables use data_version and page_size.
    const std::string pragma = lower_case(name);
    if (pragma == "journal_mode" && value == nullptr) return SQLITE_OK;
    return pragma == "table_xinfo" || pragma == "data_version" || pragma == "page_size" ? SQLITE_OK
                                                                                        : SQLITE_DENY;
  }

  static int wait_for_lock(void* self, int attempts) {
    constexpr int kStepMs = 10, kWaitMs = 10'000;
    ::poll(nullptr, 0, kStepMs);
    return attempts < kWaitMs / kStepMs && !static_cast<Sqlite*>(self)->context_.stopping();
  }

  Status prepare(const std::string& sql) {
    lite_.finalize(std::exchange(statement_, nullptr));
    const char* rest = nullptr;
    if (lite_.prepare_v2(database_, sql.c_str(), -1, &statement_, &rest) != SQLITE_OK) return last_error();
    if (statement_ == nullptr || !trim(rest).empty())
      return Error(ErrorCode::invalid_config, "expected one statement");
    return {};
  }

  Result<bool> step() {
    const int code = lite_.step(statement_);
    if (code == SQLITE_ROW || code == SQLITE_DONE) return code == SQLITE_ROW;
    return last_error();
  }

  int bind(int index, const Parameter& value) {
    const char* data = value.data.empty() ? "" : value.data.data();  // a null pointer would be NULL
    if (value.kind == Parameter::Kind::null) return lite_.bind_null(statement_, index);
    if (value.kind == Parameter::Kind::binary)
      return lite_.bind_blob64(statement_, index, data, value.data.size(), nullptr);
    if (value.kind == Parameter::Kind::number) {
      if (const auto integer = parse_integer(value.data))
        return lite_.bind_int64(statement_, index, *integer);
      // SQLite's own conversion is not always the nearest double. A column without a type keeps a long number as text.
      const std::optional<double> real = parse_real(value.data);
      if (real && !serde::real_loses_digits<double>(value.data, serde::Printed::in_any_length))
        return lite_.bind_double(statement_, index, *real);
    }
    return lite_.bind_text64(statement_, index, data, value.data.size(), nullptr, SQLITE_UTF8);
  }

  Error last_error() const {
    std::string message = lite_.errmsg(database_);
    switch (lite_.errcode(database_)) {
      case SQLITE_BUSY:
      case SQLITE_LOCKED:
      case SQLITE_INTERRUPT:
      case SQLITE_IOERR:
      case SQLITE_FULL:
      case SQLITE_CANTOPEN:
        return connect::unavailable(std::move(message));
      case SQLITE_CONSTRAINT:
      case SQLITE_MISMATCH:
      case SQLITE_TOOBIG:
        return Error(ErrorCode::invalid_record, std::move(message));
      case SQLITE_AUTH:
        return Error(ErrorCode::permission_denied, "ATTACH, VACUUM and PRAGMA are not allowed");
      default:
        break;
    }
    const bool is_missing = message.starts_with("no such table") || message.starts_with("no such column") ||
                            message.contains("has no column named");
    return Error(is_missing ? ErrorCode::not_found : ErrorCode::invalid_config, std::move(message));
  }

  Libsqlite lite_;
  const connect::Context& context_;
  sqlite3* database_ = nullptr;
  sqlite3_stmt* statement_ = nullptr;
  bool has_row_ = false;
  bool is_first_ = false;  // next() has not yet returned the row that start() has read
  std::vector<std::string> reals_;
};

}  // namespace

Opened open_sqlite(const Address& address, const connect::Context& context) {
  auto connection = std::make_unique<Sqlite>(context);
  TRY(connection->open_file(address));
  return Opened(std::move(connection));
}

}  // namespace millrace::connectors::database
