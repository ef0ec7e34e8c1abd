#include "platform/connectors/jdbc/source_columns.h"

#include <fmt/ranges.h>

#include "base/binary/crc32c.h"

namespace millrace::connectors::jdbc {

Result<std::vector<database::Column>> SourceColumns::find_retired(std::string_view topic,
                                                                  const database::TableName& table,
                                                                  std::span<const database::Column> present,
                                                                  std::span<const database::Column> absent) {
  constexpr size_t kKnownMax = 200'000;
  if (is_known_.size() > kKnownMax) is_known_.clear();
  const std::string prefix = fmt::format("column/{:08x}{:08x}{:08x}", crc32c(as_bytes(connector_)),
                                         crc32c(as_bytes(topic)), crc32c(as_bytes(table.text())));
  const auto id_of = [&](const database::Column& column) {
    return fmt::format("{}{:08x}", prefix, crc32c(as_bytes(column.name)));
  };
  std::vector<std::string> ids;
  for (const std::span<const database::Column> columns : {present, absent}) {
    for (const database::Column& column : columns) {
      if (std::string id = id_of(column); !is_known_.contains(id)) ids.push_back(std::move(id));
    }
  }
  TRY(load(ids));

  ids.clear();
  for (const database::Column& column : present) {
    if (std::string id = id_of(column); !std::exchange(is_known_[id], true)) ids.push_back(std::move(id));
  }
  const Status stored = store(ids, database::Operation::upsert);
  // Another task has inserted the same row. No record is at fault.
  if (stored.code() == ErrorCode::invalid_record) return connect::unavailable(stored.error().message);
  TRY(stored);

  std::vector<database::Column> retired;
  std::ranges::copy_if(absent, std::back_inserter(retired),
                       [&](const database::Column& column) { return is_known_[id_of(column)]; });
  return retired;
}

Status SourceColumns::claim_table(std::string_view topic, const database::TableName& table,
                                  std::string_view naming) {
  const std::string taken = fmt::format("table/{:08x}{:08x}{:08x}", crc32c(as_bytes(connector_)),
                                        crc32c(as_bytes(naming)), crc32c(as_bytes(table.text())));
  const std::string ids[] = {taken, fmt::format("{}{:08x}", taken, crc32c(as_bytes(topic)))};
  const std::string& own = ids[1];
  if (only_reads_ || is_known_.contains(own)) return {};
  TRY(load(ids));
  if (is_known_.contains(own)) return {};
  // The database rejects the insert if another topic has the table, also one of a task that is just a little faster.
  const Status stored =
      is_known_.contains(taken) ? Status(ErrorCode::invalid_record) : store(ids, database::Operation::insert);
  if (stored.code() != ErrorCode::invalid_record) {
    if (stored.ok()) is_known_[taken] = is_known_[own] = true;
    return stored;
  }
  if (!is_known_.contains(taken)) return connect::unavailable(stored.error().message);
  return Error(
      ErrorCode::invalid_config,
      fmt::format(
          "topic {} would fill the table {}, which has the rows of another topic, so rows with equal "
          "keys would replace each other. Put ${{topic}}, ${{source.schema}} or ${{source.db}} into the "
          "name of the table. To merge the topics on purpose, give them one name with RegexRouter, and "
          "use ${{topic}}. If the other topic is no longer read, run: DELETE FROM {} WHERE id LIKE '{}%'",
          topic, table.text(), store_.text(), taken));
}

Status SourceColumns::load(std::span<const std::string> ids) {
  constexpr size_t kListMax = 500;  // Oracle allows 1,000
  if (ids.empty() || store_.name.empty()) return {};
  if (store_columns_.empty()) {
    TRY_ASSIGN(const std::vector<database::Column> found, connection_.describe(store_));
    for (const char* name : {"id", "task_token", "next_offset", "last_checksum"}) {
      if (const database::Column* column = find_column(found, name)) store_columns_.push_back(*column);
    }
    if (store_columns_.empty()) return {};  // no task has created the table yet
  }
  while (!ids.empty()) {
    const std::span<const std::string> some = ids.first(std::min(ids.size(), kListMax));
    TRY_ASSIGN(const database::Rows rows,
               connection_.query(fmt::format("SELECT {0} FROM {1} WHERE {0} IN ('{2}')",
                                             connection_.quoted(store_columns_[0].name),
                                             connection_.quoted(store_), fmt::join(some, "', '")),
                                 1));
    for (const std::vector<std::string>& row : rows) is_known_[row[0]] = true;
    ids = ids.subspan(some.size());
  }
  return {};
}

Status SourceColumns::store(std::span<const std::string> ids, database::Operation operation) {
  using Kind = database::Parameter::Kind;
  using Row = std::array<database::Parameter, 4>;
  if (ids.empty() || only_reads_ || store_columns_.size() != Row().size()) return {};
  std::vector<Row> values;
  for (const std::string& id : ids)
    values.push_back({{{Kind::text, id}, {Kind::text, "-"}, {Kind::number, "0"}, {Kind::number, "0"}}});
  std::vector<const database::Parameter*> rows;
  for (const Row& row : values) rows.push_back(row.data());
  TRY(connection_.begin());
  TRY(connection_.write({operation, store_, store_columns_, 1, rows}));
  return connection_.commit();
}

}  // namespace millrace::connectors::jdbc
