#include "platform/connectors/database/connection.h"

#include <fmt/ranges.h>

#include "base/strings/text.h"
#include "platform/connectors/database/drivers.h"

namespace millrace::connectors::database {

const Column* find_column(std::span<const Column> columns, std::string_view name) {
  auto found = std::ranges::find(columns, name, &Column::name);
  if (found == columns.end())
    found = std::ranges::find(columns, lower_case(name), [](const Column& c) { return lower_case(c.name); });
  return found == columns.end() ? nullptr : &*found;
}

std::string TableName::text() const {
  return (catalog.empty() ? "" : catalog + ".") + (schema.empty() ? "" : schema + ".") + name;
}

Opened Connection::open(const Address& address, const connect::Context& context) {
  if (address.product == Product::sqlite) return open_sqlite(address, context);
  if (address.product == Product::odbc) return open_odbc(address, context);
  std::string failures;
  for (const Host& host : address.hosts) {
    Opened opened =
        (address.product == Product::postgresql ? open_postgres : open_mysql)(address, host, context);
    if (opened.ok() || !connect::is_transient(opened.error())) return opened;
    failures += fmt::format("{}{}:{}: {}", failures.empty() ? "" : "; ", host.name, host.port,
                            opened.error().message);
  }
  return connect::unavailable("cannot connect to the database at " + failures);
}

Result<Rows> Connection::query(const std::string& sql, size_t width) {
  TRY(start(sql));
  return remaining_rows(width);
}

Result<Rows> Connection::remaining_rows(size_t width) {
  constexpr size_t kRowsMax = 1'000'000;
  Rows rows;
  while (true) {
    TRY_ASSIGN(const bool has_row, next());
    if (!has_row) return rows;
    if (row_.size() < width || rows.size() == kRowsMax)
      return Error(ErrorCode::invalid_config,
                   "the database has answered with too few columns or too many rows");
    std::vector<std::string>& copy = rows.emplace_back();
    for (const Cell& cell : row_) copy.emplace_back(cell.value_or(""));
  }
}

Status Connection::execute(const std::string& sql) {
  TRY(query(sql, 0));
  return {};
}

std::string Connection::quoted(std::string_view identifier) const {
  std::string out(1, quote_);
  for (const char c : identifier) out.append(c == quote_ ? 2 : 1, c == '\0' ? ' ' : c);
  return out + quote_;
}

std::string Connection::quoted(const TableName& table) const {
  return (table.catalog.empty() ? "" : quoted(table.catalog) + ".") +
         (table.schema.empty() ? "" : quoted(table.schema) + ".") + quoted(table.name);
}

std::string Connection::first_timestamp(std::vector<std::string> columns) const {
  return columns.size() == 1 ? columns[0] : fmt::format("COALESCE({})", fmt::join(columns, ", "));
}

std::string Connection::timestamp_literal(serde::Time time, bool is_zoned) const {
  std::string out = "'";
  serde::append_timestamp(time, is_zoned ? "+00:00" : "", out);
  return out + "'";
}

std::string Connection::joined(std::span<const Column> columns, std::string_view pattern,
                               std::string_view separator, size_t first) const {
  std::string out;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (i > 0) out += separator;
    out += fmt::format(fmt::runtime(pattern), quoted(columns[i].name), first + i, columns[i].native_type);
  }
  return out;
}

std::string Connection::row_statement(const Write& write, Operation operation) const {
  const std::string table = quoted(write.table);
  const std::string key = joined(write.columns.first(write.key_count), "{0} = ?", " AND ");
  if (operation == Operation::remove) return fmt::format("DELETE FROM {} WHERE {}", table, key);
  if (operation == Operation::update)
    return fmt::format("UPDATE {} SET {} WHERE {}", table,
                       joined(write.columns.subspan(write.key_count), "{0} = ?"), key);
  return fmt::format("INSERT INTO {} ({}) VALUES ({})", table, joined(write.columns, "{0}"),
                     joined(write.columns, "?"));
}

std::string Connection::merge_statement(const Write& write, std::string_view pattern) const {
  const std::string changes = joined(write.columns.subspan(write.key_count), "{0} = ?");
  return fmt::format(fmt::runtime(pattern), quoted(write.table),
                     joined(write.columns.first(write.key_count), "{0} = ?", " AND "),
                     fmt::format("{}WHEN NOT MATCHED THEN INSERT ({}) VALUES ({})",
                                 changes.empty() ? "" : "WHEN MATCHED THEN UPDATE SET " + changes + " ",
                                 joined(write.columns, "{0}"), joined(write.columns, "?")));
}

std::string Connection::values_statement(const Write& write, size_t count) const {
  // The parameters are texts. Without a cast, Snowflake would compare a long key as a number of 18 digits.
  std::string rows = "SELECT ";
  for (size_t i = 1; const Column& column : write.columns) {
    rows += column.type == SqlType::json ? fmt::format("PARSE_JSON(column{})", i)
                                         : fmt::format("CAST(column{} AS {})", i, type_name(column, false));
    // They are named by position, because an update can have a column both in its key and among its values.
    rows += fmt::format(" AS c{}{}", i - 1, i < write.columns.size() ? ", " : " FROM (VALUES ");
    ++i;
  }
  const std::string markers = joined(write.columns, "?");
  for (size_t i = 1; i <= count; ++i) rows += fmt::format("({}){}", markers, i < count ? ", " : ") AS v");

  const std::string table = quoted(write.table), names = joined(write.columns, "{0}");
  if (write.operation == Operation::insert) return fmt::format("INSERT INTO {} ({}) {}", table, names, rows);
  std::string sql = fmt::format("MERGE INTO {} AS t USING ({}) AS s ON {}", table, rows,
                                joined(write.columns.first(write.key_count), "t.{0} = s.c{1}", " AND "));
  if (write.operation == Operation::remove) return sql + " WHEN MATCHED THEN DELETE";
  if (write.columns.size() > write.key_count)
    sql += " WHEN MATCHED THEN UPDATE SET " +
           joined(write.columns.subspan(write.key_count), "{0} = s.c{1}", ", ", write.key_count);
  if (write.operation == Operation::upsert)
    sql +=
        fmt::format(" WHEN NOT MATCHED THEN INSERT ({}) VALUES ({})", names, joined(write.columns, "s.c{1}"));
  return sql;
}

Result<size_t> Connection::write_each(const Write& write) {
  Write single = write;
  size_t found = 0;
  for (size_t i = 0; i < write.rows.size(); ++i) {
    single.rows = write.rows.subspan(i, 1);
    TRY_ASSIGN(const size_t count, this->write(single));
    found += count;
  }
  return found;
}

std::string Connection::on_conflict(const Write& write) const {
  if (write.operation != Operation::upsert) return "";
  const std::string changes = joined(write.columns.subspan(write.key_count), "{0} = EXCLUDED.{0}");
  return fmt::format(" ON CONFLICT ({}) DO {}", joined(write.columns.first(write.key_count), "{0}"),
                     changes.empty() ? "NOTHING" : "UPDATE SET " + changes);
}

}  // namespace millrace::connectors::database
