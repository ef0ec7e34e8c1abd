#include "platform/connectors/cassandra/table.h"

#include "platform/connect/converters/datum.h"

namespace millrace::connectors::cassandra {
namespace {

using connect::converters::bad_record;
using Part = Selector::Part;

constexpr size_t kTiesMax = 50'000;

bool is_column(std::string_view target) {
  return target != kTtl && target != kWriteTime;
}

/// Rounded up, because 0 means no expiry.
Result<int64_t> ttl_seconds(int64_t ttl, int64_t unit_ns) {
  if (ttl < 0) return bad_record("the time to live is negative");
  TRY_ASSIGN(const int64_t seconds, in_unit(-ttl, unit_ns, serde::kSecondNanos));
  return -seconds;
}

}  // namespace

Status Table::prepare(Connection& connection) {
  TRY(read_columns(connection));
  const std::string table = in_quotes(settings_.keyspace) + "." + in_quotes(settings_.name);
  TRY_ASSIGN(insert_,
             connection.prepare(settings_.query.empty() ? insert_statement(table) : settings_.query));
  TRY(check_markers());
  if (!settings_.deletes || !maps_all_columns_) return {};
  std::string condition;
  for (const std::string& column : primary_key_) {
    if (settings_.mapping.at(column).part == Part::now) return {};
    condition += fmt::format("{}{} = ?", condition.empty() ? "" : " AND ", in_quotes(column));
  }
  TRY_ASSIGN(delete_, connection.prepare(fmt::format("DELETE FROM {} WHERE {}", table, condition)));
  return {};
}

Status Table::read_columns(Connection& connection) {
  TRY_ASSIGN(
      const Rows rows,
      connection.query(fmt::format("SELECT column_name, kind, type FROM system_schema.columns WHERE "
                                   "keyspace_name = {} AND table_name = {}",
                                   in_quotes(settings_.keyspace, '\''), in_quotes(settings_.name, '\'')),
                       3));
  const std::string key = settings_.prefix + "mapping";
  if (rows.empty()) return connect::wrong_setting(key, "there is no such table; names are case-sensitive");
  for (const std::vector<std::string>& row : rows) {
    const bool is_key = row[1] == "partition_key" || row[1] == "clustering";
    if (row[2] == "counter")
      return connect::wrong_setting(key, "counters are not supported: a repeated record would count twice");
    if (is_key) primary_key_.insert(row[0]);
    if (settings_.mapping.contains(row[0])) continue;
    if (is_key && settings_.query.empty())
      return connect::wrong_setting(key, fmt::format("the column {} of the primary key is missing", row[0]));
    maps_all_columns_ = false;
  }
  return {};
}

std::string Table::insert_statement(const std::string& table) const {
  std::string columns, values;
  for (const auto& [column, selector] : settings_.mapping) {
    if (!is_column(column)) continue;
    values.append(columns.empty() ? "" : ", ").append(selector.part == Part::now ? "now()" : "?");
    columns.append(columns.empty() ? "" : ", ").append(in_quotes(column));
  }
  const bool expires = settings_.ttl >= 0 || settings_.mapping.contains(kTtl);
  return fmt::format("INSERT INTO {} ({}) VALUES ({}){}", table, columns, values,
                     expires ? " USING TTL :" + in_quotes(kTtl) : "");
}

Status Table::check_markers() const {
  const std::string key = settings_.prefix + "mapping";
  for (const Column& marker : insert_.markers) {
    if (!can_encode(marker))
      return connect::wrong_setting(key, fmt::format("the type of {} is not supported", marker.name));
    if (marker.name != kTtl && !settings_.mapping.contains(marker.name))
      return connect::wrong_setting(key, fmt::format("the marker {} of the query is missing", marker.name));
  }
  for (const auto& [target, selector] : settings_.mapping) {
    if (selector.part != Part::now && target != kWriteTime &&
        std::ranges::count(insert_.markers, target, &Column::name) == 0)
      return connect::wrong_setting(key, "the query has no marker " + target);
  }
  return {};
}

Result<Write> Table::write_of(const connect::Record& record) {
  if (record.value.value.is_null() && !delete_) {
    if (!settings_.deletes) return Write();
    return bad_record(
        "the tombstone cannot delete a row of {}, because the mapping lacks a column or has now() in the key",
        settings_.name);
  }
  encoder_.reset();
  TRY(select_cells(record));
  Write write{.statement = is_deletion(record) ? &*delete_ : &insert_, .consistency = settings_.consistency};
  std::string row_key;  // both statements have the columns in the order of their names
  for (const Column& marker : write.statement->markers) {
    const size_t start = write.values.size();
    if (const Status bound = bind(marker, write.values); !bound.ok())
      return bad_record("column {} of {}: {}", marker.name, settings_.name, bound.error().message);
    if (primary_key_.contains(marker.name)) row_key.append(write.values, start);
  }
  TRY_ASSIGN(write.time_us, write_time(record, std::move(row_key)));
  return write;
}

Status Table::select_cells(const connect::Record& record) {
  connect::Datum objects[] = {record.key, record.value};
  size_t fields = 0, absent = 0;
  for (const auto& [target, selector] : settings_.mapping) {
    std::optional<connect::Datum>& cell = cells_[target] = std::nullopt;
    if (selector.part == Part::now) continue;
    if (selector.part == Part::header) {
      for (const connect::Header& header : record.headers) {
        if (header.name == selector.field) cell = header.datum;
      }
      continue;
    }
    const bool is_key = selector.part == Part::key;
    cell = is_key ? record.key : record.value;
    if (selector.field.empty() || cell->value.is_null()) continue;
    connect::Datum& object = objects[is_key ? 0 : 1];
    TRY_ASSIGN(object, encoder_.structured(object));
    cell = connect::member_of(object, selector.field);
    // Only JSON without a schema may leave fields out.
    if (!cell && object.value.kind() != serde::Kind::map)
      return bad_record("the {} has no field '{}'", is_key ? "key" : "value", selector.field);
    fields += is_key ? 0 : 1;
    absent += is_key || cell ? 0U : 1U;
  }
  return fields > 0 && absent == fields ? bad_record("the value has none of the fields of the mapping")
                                        : Status();
}

bool Table::is_deletion(const connect::Record& record) const {
  if (!delete_) return false;
  if (record.value.value.is_null()) return true;
  bool has_null = false;
  for (const auto& [target, cell] : cells_) {
    if (!is_column(target) || primary_key_.contains(target)) continue;
    if (!cell || !cell->value.is_null()) return false;
    has_null = true;
  }
  return has_null;
}

Status Table::bind(const Column& marker, std::string& out) {
  const auto found = cells_.find(marker.name);
  const bool is_present = found != cells_.end() && found->second;
  connect::Datum cell = is_present ? *found->second : connect::Datum();
  if (marker.name == kTtl) {
    TRY_ASSIGN(const serde::Value ttl, cell.value.is_null() ? serde::Value::integer(settings_.ttl)
                                                            : encoder_.scalar(serde::Type::int64, cell));
    if (ttl.as_integer() != -1) {
      TRY_ASSIGN(const int64_t seconds, ttl_seconds(ttl.as_integer(), settings_.ttl_unit_ns));
      return encoder_.put(marker, {nullptr, serde::Value::integer(seconds)}, out);
    }
  } else if (cell.value.is_null() && primary_key_.contains(marker.name)) {
    return bad_record("it is a part of the primary key, and has no value");
  } else if (!cell.value.is_null() || (is_present && !settings_.null_to_unset)) {
    return encoder_.put(marker, cell, out);
  }
  put_number(kUnset, 4, out);
  return {};
}

/// Of two writes with the same time Cassandra keeps the greater value, not the later one. So a write whose time is coarse
/// gets the row's next free microsecond in that tick. A tick is the field's unit, and at least a millisecond.
Result<std::optional<int64_t>> Table::write_time(const connect::Record& record, std::string row_key) {
  const auto found = cells_.find(kWriteTime);
  if (found == cells_.end()) return std::optional<int64_t>();
  // A tombstone has no fields. With the worker's clock, it would also delete the later rows of a backlog.
  const bool has_field = found->second && !found->second->value.is_null();
  if (!has_field && record.timestamp_ms.value_or(-1) < 0) return std::optional<int64_t>();
  serde::Value count = serde::Value::integer(record.timestamp_ms.value_or(0));
  if (has_field) {
    TRY_ASSIGN(count, encoder_.scalar(serde::Type::int64, *found->second));
    time_unit_ns_ = unit_ns_of(found->second->schema).value_or(settings_.write_time_unit_ns);
  }
  TRY_ASSIGN(const int64_t time_us, in_unit(count.as_integer(), has_field ? time_unit_ns_ : 1'000'000, 1000));
  if (time_us < 0 || time_us > INT64_MAX / 2)
    return bad_record("the write time {} is out of range", count.as_integer());

  const int64_t tick_us = std::max<int64_t>(time_unit_ns_ / 1000, 1000),
                start_us = time_us - time_us % tick_us;
  if (ties_.size() >= kTiesMax) older_ties_ = std::exchange(ties_, {});
  put_number(start_us, 8, row_key);
  const size_t hash = std::hash<std::string>()(row_key);
  ties_.insert(older_ties_.extract(hash));
  int64_t& free_us = ties_[hash];
  const int64_t within_us =
      has_field && time_unit_ns_ <= 1000 ? time_us - start_us : std::min(free_us, tick_us - 1);
  free_us = std::max(free_us, within_us + 1);
  return std::optional(start_us + within_us);
}

}  // namespace millrace::connectors::cassandra
