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
  TRY(store(ids));

  std::vector<database::Column> retired;
  std::ranges::copy_if(absent, std::back_inserter(retired),
                       [&](const database::Column& column) { return is_known_[id_of(column)]; });
  return retired;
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

Status SourceColumns::store(std::span<const std::string> ids) {
  using Kind = database::Parameter::Kind;
  using Row = std::array<database::Parameter, 4>;
  if (ids.empty() || only_reads_ || store_columns_.size() != Row().size()) return {};
  std::vector<Row> values;
  for (const std::string& id : ids)
    values.push_back({{{Kind::text, id}, {Kind::text, "-"}, {Kind::number, "0"}, {Kind::number, "0"}}});
  std::vector<const database::Parameter*> rows;
  for (const Row& row : values) rows.push_back(row.data());
  TRY(connection_.begin());
  const Result<size_t> written =
      connection_.write({database::Operation::upsert, store_, store_columns_, 1, rows});
  // Another task has inserted the same row. No record is at fault.
  if (written.code() == ErrorCode::invalid_record) return connect::unavailable(written.error().message);
  TRY(written);
  return connection_.commit();
}

}  // namespace millrace::connectors::jdbc
