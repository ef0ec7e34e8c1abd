#include "platform/connectors/jdbc/table_reader.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::jdbc {
namespace {

constexpr size_t kBatchBytes = 1 << 20;
/// A session reads its clock a moment before its transaction can be seen.
constexpr int64_t kHorizonMarginMs = 100;

std::string partition_of(const std::string& full_name) {
  return fmt::format(R"({{"protocol":"1","table":{}}})", json_quoted(full_name));
}

std::string place_of(const Position& position) {
  return fmt::format("{}:{}:", position.number.value_or(0),
                     position.time ? position.time->count(1000).value_or(0) : 0);
}

}  // namespace

Result<Position> Position::parse(std::string_view json) {
  const Result<serde::Json> object = serde::parse_json(json);
  const auto is_known = [](const auto& member) {
    if (member.key() == "table_id" || member.key() == "last_rows" || member.key() == "counts")
      return member.value().is_string();
    return member.value().is_number_integer() &&
           (member.key() == "incrementing" || member.key() == "timestamp" ||
            member.key() == "timestamp_nanos" || member.key() == "server_start" ||
            member.key() == "replaced_up_to" || member.key() == "exact_times");
  };
  bool is_valid = object.ok() && object->is_object();
  if (is_valid) {
    for (const auto& member : object->items()) is_valid = is_valid && is_known(member);
  }
  if (!is_valid)
    return Error(
        ErrorCode::invalid_config,
        "an offset may have only the integers incrementing, timestamp, timestamp_nanos, server_start, "
        "exact_times and replaced_up_to, and the texts table_id, last_rows and counts");
  Position position{
      .number = serde::integer_member(*object, "incrementing"),
      .table_id = serde::text_member(*object, "table_id"),
      .last_rows = LastRows::parse(serde::text_member(*object, "last_rows")),
      .server_start = std::max<int64_t>(0, serde::integer_member(*object, "server_start").value_or(0)),
      .replaced_up_to = serde::integer_member(*object, "replaced_up_to"),
      .exact_times = serde::integer_member(*object, "exact_times") == 1};
  // They are left over if a user has moved the offset.
  if (position.last_rows.newest() != position.number) position.last_rows = {};
  if (const std::optional<int64_t> ms = serde::integer_member(*object, "timestamp")) {
    position.time = serde::Time::of(*ms, 1000);
    position.time->nanos = serde::integer_member(*object, "timestamp_nanos").value_or(position.time->nanos);
    if (position.time->nanos < 0 || position.time->nanos >= serde::kSecondNanos)
      return Error(ErrorCode::invalid_config,
                   "timestamp_nanos is the fraction of the second, from 0 to 999999999");
  }
  const std::string counts = serde::text_member(*object, "counts");
  if (std::string_view rest = counts;
      take_prefix(rest, place_of(position))) {  // unless a user has moved the offset
    const auto next = [&](int64_t least) {
      return parse_integer(take_until(rest, ':'), least, INT64_MAX / 2);
    };
    const auto start = next(INT64_MIN / 2), recent = next(0), all = next(0);
    if (start && recent && all) position.counts = {*start, *recent, *all};
  }
  return position;
}

std::string Position::json() const {
  std::string members = number ? fmt::format(R"("incrementing":{})", *number) : "";
  if (time) {
    members += fmt::format(R"({}"timestamp":{},"timestamp_nanos":{})", number ? "," : "",
                           time->count(1000).value_or(0), time->nanos);
  }
  if (!members.empty() && !table_id.empty()) members += R"(,"table_id":)" + json_quoted(table_id);
  if (number && last_rows.newest()) {
    members += fmt::format(R"(,"last_rows":"{}")", last_rows.text());
    if (server_start != 0) members += fmt::format(R"(,"server_start":{})", server_start);
  }
  if (!members.empty() && counts)
    members += fmt::format(R"(,"counts":"{}{}:{}:{}")", place_of(*this), counts->recent_start, counts->recent,
                           counts->all);
  if (!members.empty() && exact_times) members += R"(,"exact_times":1)";
  return "{" + members + "}";
}

Status TableReader::prepare() {
  const bool is_query = table_.name.empty();
  topic_ = settings_.topic_prefix + table_.name;
  partition_ = is_query ? R"({"query":"query"})" : partition_of(table_.text());
  source_ = is_query ? "(" + settings_.query + "\n)"
                     : connection_.quoted(table_);  // a query may end with a comment
  source_ += " q";
  if (!settings_.by_number && !settings_.by_time) return {};

  if (is_query) TRY(connection_.execute(fmt::format("SELECT * FROM {} WHERE 1 = 0", source_)));
  TRY_ASSIGN(const std::vector<database::Column> columns,
             is_query ? connection_.columns() : connection_.describe(table_));
  if (columns.empty()) return Error(ErrorCode::not_found, title() + " does not exist");
  if (settings_.by_number) {
    TRY_ASSIGN(number_column_, find_number_column(columns));
  }
  if (settings_.by_time) {
    TRY_ASSIGN(time_expression_, find_time_expression(columns));
    TRY(connection_.execute(fmt::format("SELECT {} FROM {} WHERE 1 = 0", time_expression_, source_)));
    const database::Column time =
        connection_.columns().empty() ? database::Column() : connection_.columns()[0];
    is_zoned_ = time.type == database::SqlType::zoned_timestamp;
    const database::Product product = settings_.login.address.product;
    has_own_zone_ =
        product == database::Product::sqlite ||
        (product == database::Product::mysql && settings_.login.zone_is_set && !time.in_session_zone);
  }
  return {};
}

Result<database::Column> TableReader::named_column(std::span<const database::Column> columns,
                                                   std::string_view key, std::string_view name) const {
  const database::Column* column = find_column(columns, name);
  if (column == nullptr)
    column = find_column(columns, name.substr(name.rfind('.') + 1));  // "o.id" of a query
  if (column == nullptr)
    return connect::wrong_setting(key, fmt::format("{} has no column {}", title(), name));
  return *column;
}

Result<std::string> TableReader::find_number_column(std::span<const database::Column> columns) {
  constexpr std::string_view kKey = "incrementing.column.name";
  std::vector<std::string> names = settings_.columns_of(settings_.number_columns, table_);
  const auto filled = std::ranges::find_if(columns, &database::Column::auto_increment);
  if (names.empty() && filled != columns.end()) names.push_back(filled->name);
  if (names.size() != 1)
    return connect::wrong_setting(kKey, fmt::format("one column of {} must be named", title()));
  TRY_ASSIGN(const database::Column column, named_column(columns, kKey, names[0]));
  using enum database::SqlType;
  if (!(column.type >= int8 && column.type <= int64) && !(column.type == decimal && column.scale == 0) &&
      column.type != other)
    return connect::wrong_setting(kKey,
                                  fmt::format("the column {} of {} is not an integer", column.name, title()));
  if (column.nullable && settings_.validate_non_null && !table_.name.empty())
    return connect::wrong_setting("validate.non.null",
                                  fmt::format("the column {} of {} allows NULL, and such rows would "
                                              "never be read; make it NOT NULL, or set this to false",
                                              column.name, title()));
  number_name_ = column.name;
  return "q." + connection_.quoted(column.name);
}

Result<std::string> TableReader::find_time_expression(std::span<const database::Column> columns) const {
  constexpr std::string_view kKey = "timestamp.column.name";
  const std::vector<std::string> names = settings_.columns_of(settings_.time_columns, table_);
  if (names.empty())
    return connect::wrong_setting(kKey, fmt::format("a column of {} must be named", title()));
  std::vector<std::string> times;
  bool nullable = true;
  for (const std::string& name : names) {
    TRY_ASSIGN(const database::Column column, named_column(columns, kKey, name));
    if (column.type != database::SqlType::timestamp && column.type != database::SqlType::zoned_timestamp &&
        settings_.login.address.product != database::Product::sqlite)
      return connect::wrong_setting(
          kKey, fmt::format("the column {} of {} is not a timestamp", column.name, title()));
    nullable = nullable && column.nullable;
    times.push_back("q." + connection_.quoted(column.name));
  }
  if (nullable && settings_.validate_non_null && !table_.name.empty())
    return connect::wrong_setting("validate.non.null",
                                  fmt::format("the timestamp of {} can be NULL, and such rows would "
                                              "never be read; make it NOT NULL, or set this to false",
                                              title()));
  return connection_.first_timestamp(std::move(times));
}

Status TableReader::restore(const connect::SourceContext& context) {
  position_.exact_times = settings_.timestamp_granularity == "exact";
  if (!settings_.by_number && !settings_.by_time) return {};
  std::optional<std::string> stored = context.offset(partition_);
  if (!table_.name.empty()) {
    // Newer Java drivers of PostgreSQL name the database, too; the oldest connectors named only the table.
    if (!stored)
      stored = context.offset(partition_of(settings_.login.address.database + "." + table_.text()));
    if (!stored) stored = context.offset(fmt::format(R"({{"table":{}}})", json_quoted(table_.name)));
  }
  TRY_ASSIGN(position_, Position::parse(stored.value_or("{}")));
  position_.exact_times = settings_.timestamp_granularity == "exact" &&
                          (position_.exact_times || !stored || settings_.has_granularity);
  if (!position_.number) position_.number = settings_.initial_number;
  if (!position_.time && settings_.initial_ms.value_or(-1) >= 0)
    position_.time = serde::Time::of(*settings_.initial_ms, 1000);
  if (position_.time && !is_zoned_) position_.time = settings_.login.zone.to_local(*position_.time);
  return {};
}

Status TableReader::check_history() {
  if (!settings_.by_number && !settings_.by_time) return {};
  const auto refusal = [](const std::string& why) {
    return Error(ErrorCode::offset_out_of_range, why +
                                                     ". Reset the offsets to read all rows again, or set one "
                                                     "without table_id that fits the present table");
  };
  std::optional<int64_t> end;
  const bool counts = !settings_.by_time && position_.number && position_.number != settings_.initial_number;
  if (counts) {
    TRY_ASSIGN(const database::Rows rows,
               connection_.query(fmt::format("SELECT MAX({}) FROM {}", number_column_, source_), 1));
    end = parse_integer(rows.empty() ? "" : rows[0][0]).value_or(INT64_MIN);
  }
  const bool is_behind = counts && end < position_.number;
  // Deleted rows also leave the end below the position. But then it cannot grow.
  if (const auto before = std::exchange(table_end_, is_behind ? end : std::nullopt);
      before && is_behind && end > before)
    return refusal(
        fmt::format("a new row has the number {}, but all up to {} count as read", *end, *position_.number));
  if (table_.name.empty()) return {};

  TRY_ASSIGN(const database::TableHistory history,
             connection_.history(table_, is_behind ? number_name_ : ""));
  // A counter below the table's own rows does not generate their numbers.
  if (is_behind && history.last_number && history.last_number < position_.number &&
      history.last_number >= end)
    return refusal(fmt::format("its counter is at {}, below the offset {}; it was emptied or restored",
                               *history.last_number, *position_.number));
  if (history.identity.empty()) return {};
  const bool has_read = position_.number != settings_.initial_number || position_.time;
  if (has_read && !position_.table_id.empty() && position_.table_id != history.identity)
    return refusal("the offset belongs to an earlier table of this name, or to another server");
  position_.table_id = history.identity;
  return {};
}

Status TableReader::check_last_rows(int64_t server_start, connect::SourceBatch& batch) {
  const bool has_restarted =
      position_.server_start != 0 && std::abs(server_start - position_.server_start) > 1;
  if (has_restarted || position_.server_start == 0) position_.server_start = server_start;
  LastRows& earlier = position_.last_rows;
  const auto replaced = [](int64_t number) {
    return Error(
        ErrorCode::offset_out_of_range,
        fmt::format(
            "other rows now have the numbers that were read last, or stand between them, as after a refill, "
            "a restore or with a sequence that has a CACHE. So rows up to number {} may be missing from the "
            "topic. Reset the offsets to read all rows again. If rows were only updated, remove last_rows "
            "and replaced_up_to from the offset",
            number));
  };
  if (position_.replaced_up_to) return replaced(*position_.replaced_up_to);
  if (settings_.by_time || !earlier.newest()) return {};
  TRY(connection_.start(
      fmt::format("SELECT q.*, {0} AS millrace_number FROM {1} WHERE {0} >= {2} AND {0} <= {3} ORDER BY {0}",
                  number_column_, source_, *earlier.oldest(), *earlier.newest())));
  const RowHasher hasher(connection_.columns(), number_name_);
  LastRows present;
  while (true) {
    TRY_ASSIGN(const bool has_row, connection_.next());
    if (!has_row) break;
    const std::span<const database::Cell> row = connection_.row();
    if (const auto number = parse_integer(row.back().value_or(""))) present.add(*number, hasher.hash(row));
  }
  if (earlier.are_replaced_by(present, has_restarted)) return replaced(*earlier.newest());
  // The counters of the other products do not go back while they run, so there such a row was updated.
  const bool reuses_numbers = settings_.login.address.product == database::Product::sqlite;
  if (const std::optional<int64_t> after = reuses_numbers ? earlier.drop_replaced(present) : std::nullopt)
    position_.number = after;
  else
    earlier.update(present);
  add_offset(batch);
  return {};
}

std::optional<int64_t> TableReader::recent_start() const {
  constexpr int64_t kRecentSeconds = 3600, kRecentNumbers = 100'000;
  if (settings_.by_time)
    return position_.time ? std::optional(position_.time->seconds - kRecentSeconds) : std::nullopt;
  if (!position_.number || position_.number == settings_.initial_number) return std::nullopt;
  return std::max(*position_.number, INT64_MIN + kRecentNumbers + 1) - kRecentNumbers;
}

Result<int64_t> TableReader::count_rows(std::optional<int64_t> start) {
  std::string sql;
  if (settings_.by_time) {
    const std::string last = connection_.timestamp_literal(*position_.time, is_zoned_);
    sql = fmt::format("{} <= {}", time_expression_, last);
    if (start)
      sql += fmt::format(" AND {} > {}", time_expression_,
                         connection_.timestamp_literal({*start, 0}, is_zoned_));
    if (settings_.by_number && position_.number)
      sql += fmt::format(" AND ({} < {} OR {} <= {})", time_expression_, last, number_column_,
                         *position_.number);
  } else {
    sql = fmt::format("{} <= {}", number_column_, *position_.number);
    if (start) sql += fmt::format(" AND {} > {}", number_column_, *start);
  }
  TRY_ASSIGN(const database::Rows rows,
             connection_.query(fmt::format("SELECT COUNT(*) FROM {} WHERE {}", source_, sql), 1));
  return rows.empty() ? 0 : parse_integer(rows[0][0], 0).value_or(0);
}

Error TableReader::late_row(std::optional<int64_t> start) const {
  Position from{.exact_times = position_.exact_times};
  if (start && settings_.by_time) from.time = serde::Time{*start, 0};
  if (start && !settings_.by_time) from.number = start;
  return Error(
      ErrorCode::offset_out_of_range,
      fmt::format(
          "a row has appeared before the offset, where no poll would read it. {}, or use change data "
          "capture. Then {}",
          settings_.by_time ? "If the application sets the times, raise timestamp.delay.interval.ms"
                            : "Let the database give out the numbers, from a sequence without CACHE",
          start ? fmt::format("set the offset to {}, which also repeats the rows after it", offset_of(from))
                : "reset the offsets, which repeats all rows"));
}

Status TableReader::check_late_rows(connect::SourceBatch& batch) {
  constexpr int64_t kCountedRowsMax = 10'000'000;
  const std::optional<int64_t> start = recent_start();
  if (!start) return {};
  const std::optional<Position::Counts> earlier = position_.counts;
  // The new range is counted first, so that a row which arrives between the statements is in a count that is compared.
  Position::Counts present{.recent_start = *start};
  TRY_ASSIGN(present.recent, count_rows(start));
  if (earlier) {
    TRY_ASSIGN(const int64_t rows,
               earlier->recent_start == *start ? present.recent : count_rows(earlier->recent_start));
    if (rows > earlier->recent) return late_row(earlier->recent_start);
  }
  TRY_ASSIGN(present.all,
             earlier && earlier->all > kCountedRowsMax ? earlier->all : count_rows(std::nullopt));
  if (earlier && present.all > earlier->all) {
    // It may have come after the first count, and then fewer rows have to be repeated.
    TRY_ASSIGN(const int64_t rows, count_rows(start));
    return late_row(rows > present.recent ? start : std::nullopt);
  }
  position_.counts = present;
  add_offset(batch);
  return {};
}

Result<std::vector<std::string>> TableReader::key_columns() {
  if (!number_name_.empty()) return std::vector{number_name_};
  if (table_.name.empty()) return std::vector<std::string>();
  TRY_ASSIGN(const database::TableConstraints constraints, connection_.constraints(table_, {}));
  TRY_ASSIGN(const std::vector<database::Column> columns, connection_.describe(table_));
  const auto is_required = [&](const std::string& name) {
    const database::Column* column = find_column(columns, name);
    return column != nullptr && !column->nullable;
  };
  for (const std::vector<std::string>& key : constraints.unique_keys) {
    if (!key.empty() && std::ranges::all_of(key, is_required)) return key;
  }
  return std::vector<std::string>();
}

Status TableReader::mark() {
  if (!settings_.by_number || settings_.by_time) return {};
  const std::string after =
      position_.number ? fmt::format(" WHERE {} > {}", number_column_, *position_.number) : "";
  TRY_ASSIGN(const database::Rows rows,
             connection_.query(fmt::format("SELECT MIN({0}), MAX({0}), COUNT({0}) FROM {1}{2}",
                                           number_column_, source_, after),
                               3));
  lag_ = rows.empty() ? 0 : parse_integer(rows[0][2], 0).value_or(0);
  highest_.reset();
  if (lag_ == 0) return {};
  const std::optional<int64_t> lowest = parse_integer(rows[0][0]);
  highest_ = parse_integer(rows[0][1]);
  if (!lowest || !highest_)
    return Error(ErrorCode::invalid_record, "a value of the incrementing column is not a 64-bit integer");
  const int64_t expected = position_.number.value_or(0);  // a sequence begins with 1
  has_gaps_ = *lowest <= expected || *highest_ - lag_ != expected;
  return {};
}

std::string TableReader::number_condition(int64_t now_ms, int64_t horizon_ms) {
  if (pending_ && horizon_ms >= pending_->time_ms) complete_ = std::exchange(pending_, std::nullopt)->number;
  if (!highest_ || !has_gaps_ || horizon_ms >= now_ms) {
    complete_ = highest_;
    pending_.reset();
  } else if (!pending_ && complete_ < highest_) {
    pending_ = Mark{*highest_, now_ms};
  }
  if (!complete_ || complete_ <= position_.number) return "";
  const std::string after =
      position_.number ? fmt::format(" AND {} > {}", number_column_, *position_.number) : "";
  return fmt::format("{0} <= {1}{2} ORDER BY {0}", number_column_, *complete_, after);
}

serde::Time TableReader::column_time(int64_t unix_ms, const database::DatabaseClock& clock) const {
  const serde::Time utc = serde::Time::of(unix_ms, 1000);
  // If the clocks go back within an hour, new rows will get the times of that hour once more.
  if (has_own_zone_) {
    constexpr int64_t kHourSeconds = 3600;
    const serde::Zone& zone = settings_.login.zone;
    const serde::Time later = zone.to_local({utc.seconds + kHourSeconds, utc.nanos});
    return std::min(zone.to_local(utc), serde::Time{later.seconds - kHourSeconds, later.nanos});
  }
  return {utc.seconds + (is_zoned_ ? 0 : clock.offset_seconds), utc.nanos};
}

std::string TableReader::time_condition(const database::DatabaseClock& clock, int64_t horizon_ms) {
  if (!position_.time && settings_.initial_ms == -1) position_.time = column_time(clock.unix_ms, clock);
  // A whole second, because a column may cut the fraction off the time of a row that is still to come.
  const int64_t end_ms =
      std::max<int64_t>(std::min(horizon_ms - kHorizonMarginMs, clock.unix_ms - settings_.delay_ms), 0);
  if (end_ms == 0) return "";
  const serde::Time end{column_time(end_ms, clock).seconds, 0};
  std::string sql = fmt::format("{} < {}", time_expression_, connection_.timestamp_literal(end, is_zoned_));
  if (position_.time) {
    const std::string last = connection_.timestamp_literal(*position_.time, is_zoned_);
    sql += fmt::format(" AND {} {} {}", time_expression_, settings_.by_number ? ">=" : ">", last);
    if (settings_.by_number && position_.number)
      sql +=
          fmt::format(" AND ({} > {} OR {} > {})", time_expression_, last, number_column_, *position_.number);
  }
  // A row without a valid time comes first and stops the task. Otherwise it would never be read.
  if (const std::string_view invalid = connection_.invalid_timestamp(); !invalid.empty())
    sql += fmt::format(" OR {} = {}", time_expression_, invalid);
  return fmt::format("{} ORDER BY {}{}", sql, time_expression_,
                     settings_.by_number ? ", " + number_column_ : "");
}

Result<std::string> TableReader::select_floats(std::span<const database::Column> described) {
  floats_.clear();
  if (settings_.login.address.product != database::Product::mysql) return std::string();
  if (table_.name.empty()) {
    const Result<database::Rows> probed =
        connection_.query(fmt::format("SELECT * FROM {} LIMIT 0", source_), 0);
    if (!probed.ok() && connect::is_transient(probed.error())) return probed.error();
    if (probed.ok()) described = connection_.columns();  // otherwise the statement can only run by itself
  }
  std::string sql;
  for (const database::Column& column : described) {
    if (column.type != database::SqlType::float32) continue;
    floats_.push_back(column.name);
    sql += fmt::format(", q.{} + 0e0", connection_.quoted(column.name));
  }
  return sql;
}

Result<bool> TableReader::start(const database::DatabaseClock& clock, int64_t horizon_ms,
                                connect::Schemas& schemas) {
  std::string condition;
  if (settings_.by_number || settings_.by_time) {
    condition =
        settings_.by_time ? time_condition(clock, horizon_ms) : number_condition(clock.unix_ms, horizon_ms);
    if (condition.empty()) return false;
    condition.insert(0, " WHERE ");
  }
  std::vector<database::Column> described;
  if (!table_.name.empty()) {
    TRY_ASSIGN(described, connection_.describe(table_));
  }
  // The position is last, after the columns of the record.
  TRY_ASSIGN(std::string more, select_floats(described));
  if (settings_.by_number) more += ", " + number_column_ + " AS millrace_number";
  if (settings_.by_time) more += ", " + time_expression_ + " AS millrace_time";
  const std::string sql = !more.empty() ? fmt::format("SELECT q.*{} FROM {}{}", more, source_, condition)
                          : table_.name.empty() ? settings_.query
                                                : "SELECT * FROM " + source_;
  TRY(connection_.start(sql + "\n" + settings_.query_suffix));
  std::vector<database::Column> columns = connection_.columns();
  const size_t added = floats_.size() + size_t{settings_.by_number} + size_t{settings_.by_time};
  if (columns.size() <= added) return connect::wrong_setting("query", "the statement returns no columns");
  first_double_ = columns.size() - added;
  hasher_ = RowHasher(std::span(columns).first(std::min(first_double_ + 1, columns.size())), number_name_);
  columns.resize(first_double_);
  float_indexes_.clear();
  for (const std::string& name : floats_)
    float_indexes_.push_back(
        static_cast<size_t>(std::ranges::find(columns, name, &database::Column::name) - columns.begin()));
  std::set<std::string_view> names;
  for (database::Column& column : columns) {
    if (!names.insert(column.name).second)
      return connect::wrong_setting("query",
                                    fmt::format("two columns are named {}; rename one with AS", column.name));
    if (const database::Column* declared = find_column(described, column.name))
      column.nullable = declared->nullable;
  }
  decoder_.emplace(table_.name, std::move(columns), settings_, position_.exact_times, schemas);
  return true;
}

Result<bool> TableReader::read(connect::SourceBatch& batch) {
  bool has_row = true;
  for (size_t bytes = 0; bytes < kBatchBytes; --lag_) {
    TRY_ASSIGN(has_row, connection_.next());
    if (!has_row) break;
    const std::span<const database::Cell> row = connection_.row();
    if (!float_indexes_.empty()) cells_.assign(row.begin(), row.end());
    for (size_t next = first_double_; const size_t index : float_indexes_) cells_[index] = row[next++];
    TRY_ASSIGN(const connect::Datum value,
               decoder_->decode(float_indexes_.empty() ? row : std::span<const database::Cell>(cells_),
                                batch.arena));
    TRY(advance(row));
    if (position_.counts) ++position_.counts->recent, ++position_.counts->all;
    if (settings_.by_number && !settings_.by_time)
      position_.last_rows.add(*position_.number, hasher_.hash(row));
    batch.records.push_back({.topic = topic_, .value = value});
    bytes += sizeof(connect::Record);
    for (const database::Cell& cell : row) bytes += sizeof(serde::Value) + (cell ? cell->size() : 0);
  }
  if (!has_row && open_time_) position_.time = std::exchange(open_time_, std::nullopt);
  add_offset(batch);
  return has_row;
}

std::string TableReader::offset_of(Position position) const {
  if (position.time && !is_zoned_) position.time = settings_.login.zone.to_utc(*position.time);
  return position.json();
}

void TableReader::add_offset(connect::SourceBatch& batch) {
  if (std::string offset = offset_of(position_); offset != stored_offset_) {
    stored_offset_ = offset;
    std::erase_if(batch.offsets,
                  [&](const connect::SourceOffset& added) { return added.partition == partition_; });
    batch.offsets.push_back({partition_, std::move(offset)});
  }
}

Status TableReader::advance(std::span<const database::Cell> row) {
  if (settings_.by_time) {
    const std::optional<serde::ParsedTime> parsed = serde::parse_timestamp(row.back().value_or(""));
    if (!parsed)
      return Error(ErrorCode::invalid_record,
                   "a value of the timestamp column is not a valid time; correct it, or use a query that "
                   "converts or omits it. For MySQL's zero date, you can name a second timestamp column. "
                   "SQLite needs ISO 8601 text or Unix milliseconds, not seconds");
    row = row.first(row.size() - 1);
    if (settings_.by_number) {
      position_.time = parsed->time;
    } else if (open_time_ != parsed->time) {
      if (open_time_) position_.time = open_time_;
      open_time_ = parsed->time;
    }
  }
  if (settings_.by_number) {
    position_.number = parse_integer(row.back().value_or(""));
    if (!position_.number)
      return Error(ErrorCode::invalid_record, "a value of the incrementing column is not a 64-bit integer");
  }
  return {};
}

}  // namespace millrace::connectors::jdbc
