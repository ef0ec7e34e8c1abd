#include "platform/connectors/cassandra/evidence.h"

#include <nlohmann/json.hpp>

#include "base/binary/crc32c.h"

namespace millrace::connectors::cassandra {
namespace {

constexpr std::string_view kMarksTable = "millrace_sink_marks";
constexpr int64_t kLocalQuorum = 6;
/// The nodes note one truncation at slightly different times, and by their own clocks.
constexpr int64_t kNodesDifferMs = 60'000;

int64_t big_endian_number(std::string_view bytes) {
  uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<uint8_t>(byte);
  return static_cast<int64_t>(number);
}

/// The 16 bytes, or nothing if there is no such table.
Result<std::string> table_id(Connection& connection, const std::string& keyspace, std::string_view name) {
  TRY_ASSIGN(
      const Rows rows,
      connection.query(
          fmt::format("SELECT id FROM system_schema.tables WHERE keyspace_name = {} AND table_name = {}",
                      in_quotes(keyspace, '\''), in_quotes(name, '\'')),
          1));
  return rows.empty() ? std::string() : rows[0][0];
}

/// 0 if this node knows of none. Its map has, after the id, a length (4 bytes), a place in the commit log (12) and the time.
Result<int64_t> truncation_ms(Connection& connection, const std::string& id) {
  constexpr size_t kTimePosition = 16 + 4 + 12, kTimeBytes = 8;
  const Result<Rows> rows = connection.query("SELECT truncated_at FROM system.local", 1);
  if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
  const std::string_view map = rows.ok() && !rows->empty() ? std::string_view((*rows)[0][0]) : "";
  const size_t at = map.find(id);
  if (at == std::string_view::npos || at + kTimePosition + kTimeBytes > map.size()) return int64_t{0};
  return big_endian_number(map.substr(at + kTimePosition, kTimeBytes));
}

/// False if the table of marks does not exist. Tables of one name that are created at once get different ids, so only
/// one task creates it.
Result<bool> provide_marks(Connection& connection, const std::string& keyspace,
                           const connect::Context& context) {
  TRY_ASSIGN(const std::string id, table_id(connection, keyspace, kMarksTable));
  if (!id.empty() || context.task() != 0) return !id.empty();
  const Result<Rows> created =
      connection.query(fmt::format("CREATE TABLE IF NOT EXISTS {}.{} (sink text PRIMARY KEY, mark bigint)",
                                   in_quotes(keyspace), kMarksTable),
                       0);
  if (created.code() == ErrorCode::permission_denied) return false;
  TRY(created);
  return true;
}

}  // namespace

Result<std::string> inspect_table(Connection& connection, const TableSettings& table,
                                  const connect::Context& context, const std::string& sink, bool was_written,
                                  serde::Json& evidence) {
  const auto had = [&](std::string_view key) { return serde::integer_member(evidence, key).value_or(0); };
  const auto loss = [&](std::string_view what) {
    return fmt::format("the table {}.{} {}", table.keyspace, table.name, what);
  };
  TRY_ASSIGN(const std::string id, table_id(connection, table.keyspace, table.name));
  const int64_t id_checksum = crc32c(as_bytes(id));
  if (!evidence.is_null() && id_checksum != had("id")) return loss("was dropped or recreated");
  TRY_ASSIGN(const int64_t truncated_ms, truncation_ms(connection, id));
  if (!evidence.is_null() && truncated_ms != had("truncated_ms") &&
      truncated_ms > had("seen_ms") - kNodesDifferMs)
    return loss("was truncated");

  TRY_ASSIGN(const bool has_marks, provide_marks(connection, table.keyspace, context));
  const std::string marks = fmt::format("{}.{}", in_quotes(table.keyspace), kMarksTable);
  const std::string key = in_quotes(sink + " " + table.name, '\'');
  TRY_ASSIGN(const Rows rows,
             has_marks ? connection.query(fmt::format("SELECT mark FROM {} WHERE sink = {}", marks, key), 1,
                                          kLocalQuorum)
                       : Result<Rows>(Rows()));
  int64_t mark = rows.empty() ? 0 : std::clamp<int64_t>(big_endian_number(rows[0][0]), 0, INT64_MAX / 2);
  if (mark < had("mark")) return loss("is in a keyspace that was restored");
  if (!was_written && !evidence.is_null()) return std::string();
  // As the write time, the highest mark of all tasks wins.
  if (has_marks)
    TRY(connection.query(fmt::format("INSERT INTO {0} (sink, mark) VALUES ({1}, {2}) USING TIMESTAMP {2}",
                                     marks, key, mark = std::max(mark + 1, 1000 * context.wall_ms())),
                         0, kLocalQuorum));
  evidence = {
      {"id", id_checksum}, {"truncated_ms", truncated_ms}, {"seen_ms", context.wall_ms()}, {"mark", mark}};
  return std::string();
}

}  // namespace millrace::connectors::cassandra
