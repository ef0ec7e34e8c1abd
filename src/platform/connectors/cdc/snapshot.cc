#include "platform/connectors/cdc/snapshot.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"

namespace millrace::connectors::cdc {

Result<SnapshotScope> SnapshotScope::read(const service::Options& options) {
  constexpr std::string_view kListKey = "snapshot.include.collection.list";
  constexpr std::string_view kOverridesKey = "snapshot.select.statement.overrides";
  const std::string mode = options.text("snapshot.mode");
  SnapshotScope scope{.reads = mode.starts_with("initial") || mode == "always" || mode == "when_needed" ||
                               mode == "exported"};
  TRY_ASSIGN(scope.tables, NamePatterns::parse(kListKey, options.text(kListKey)));
  for (std::string table : options.list(kOverridesKey)) {
    const std::string key = fmt::format("{}.{}", kOverridesKey, table);
    const std::optional<std::string> statement = options.settings().find(key);
    if (!statement) return connect::wrong_setting(kOverridesKey, fmt::format("there is no key {}", key));
    std::erase(table, '"');
    scope.statements[table] = *statement;
  }
  return scope;
}

std::string SnapshotScope::statement(const TableName& table) const {
  const auto found = statements.find(table.text());
  return found == statements.end() ? "" : found->second;
}

std::optional<TableRead> TableRead::of_json(const serde::Json& json) {
  const auto text = [&](std::string_view key) { return serde::text_member(json, key); };
  TableRead read{
      .name = {text("catalog"), text("schema"), text("table")},
      .filter = text("filter"),
      .blocks = serde::boolean_member(json, "blocks").value_or(false),
      .is_signalled = serde::boolean_member(json, "signalled").value_or(false),
      .has_lost_rows = serde::boolean_member(json, "lost_rows").value_or(false),
      .order = text("order"),
      .rows = std::clamp<int64_t>(serde::integer_member(json, "rows").value_or(0), 0, INT64_MAX >> 16)};
  if (const serde::Json* cursor = serde::find_member(json, "after")) {
    for (const serde::Json& cell : *cursor) {
      if (!cell.is_string()) return std::nullopt;
      read.cursor.push_back(cell.get<std::string>());
    }
  }
  if (json.contains("topic_ends")) read.topic_ends = text("topic_ends");
  read.is_read = read.topic_ends && serde::boolean_member(json, "read").value_or(false);
  return read.name.name.empty() ? std::nullopt : std::optional(read);
}

serde::Json TableRead::to_json() const {
  serde::Json json;
  for (const auto& [key, text] : {std::pair{"catalog", &name.catalog},
                                  {"schema", &name.schema},
                                  {"table", &name.name},
                                  {"filter", &filter}}) {
    if (!text->empty()) json[key] = *text;
  }
  if (blocks) json["blocks"] = true;
  if (is_signalled) json["signalled"] = true;
  if (has_lost_rows) json["lost_rows"] = true;
  if (topic_ends) json["topic_ends"] = *topic_ends;
  if (is_read) json["read"] = true;
  if (!cursor.empty()) json.update({{"order", order}, {"after", cursor}, {"rows", rows}});
  return json;
}

void TableRead::rewind() {
  cursor.clear();
  rows = 0;
  topic_ends.reset();
  is_read = false;
  copied = CopiedRows::undecided;
}

void TableRead::adapt(TableScan& scan) {
  std::string_view select = trim(filter);
  const std::string verb = lower_case(select.substr(0, select.find_first_of(" \t\r\n*")));
  if (verb == "select" || verb == "with") {
    if (select.ends_with(';')) select.remove_suffix(1);
    scan.from = fmt::format("({}\n) AS selected", select);
    scan.cursor.clear();
  }
  const std::string present_order = fmt::format("{}; {}", scan.order, scan.key_types);
  if (order != present_order || cursor.size() != scan.cursor.size()) {
    cursor.clear();
    rows = 0;
  }
  order = present_order;
}

std::string TableRead::statement(const TableScan& scan, bool only_cursor,
                                 std::span<const std::string> upper) const {
  std::vector<std::string> selected = only_cursor ? std::vector<std::string>() : scan.columns;
  selected.insert(selected.end(), scan.cursor.begin(), scan.cursor.end());
  if (selected.empty()) selected.emplace_back("1");
  std::string sql = fmt::format("SELECT {} FROM {}", fmt::join(selected, ", "), scan.from);
  std::vector<std::string> conditions;
  if (!filter.empty() && !scan.from.ends_with(") AS selected")) conditions.push_back(filter + "\n");
  if (!cursor.empty()) conditions.push_back(scan.beyond(cursor, false));
  if (!upper.empty()) conditions.push_back(scan.beyond(upper, true));
  if (!conditions.empty()) sql += fmt::format(" WHERE ({})", fmt::join(conditions, ") AND ("));
  return scan.cursor.empty() ? sql : sql + " ORDER BY " + scan.order;
}

void TableRead::set_cursor(const TableScan& scan, std::span<const database::Cell> cells) {
  cursor.clear();
  for (const database::Cell& cell : cells.last(scan.cursor.size())) cursor.emplace_back(cell.value_or(""));
}

Result<std::span<Value>> decode_row(TableScan& scan, std::span<const database::Cell> cells, Arena& arena,
                                    size_t& bytes) {
  if (cells.size() < scan.columns.size() + scan.cursor.size())
    return Error(ErrorCode::invalid_config,
                 fmt::format("the snapshot of {} gets too few columns", scan.table->name));
  cells = cells.first(scan.columns.size());
  for (const database::Cell& cell : cells) bytes += cell ? cell->size() : 0;
  const std::span<Value> row = arena.values(scan.table->shape.columns.size());
  TRY(scan.decode(cells, row, arena));
  return row;
}

Status start_reading(database::Connection& reader, const TableRead& read, const std::string& statement) {
  const Status started = reader.start(statement);
  const bool has_gone = started.code() == ErrorCode::not_found && read.filter.empty();
  return has_gone ? connect::unavailable(started.error().message) : started;
}

Snapshot::Snapshot(ChangeLog& log, Recorder& recorder,
                   std::vector<std::unique_ptr<database::Connection>> readers, std::vector<TableRead> tables,
                   int64_t range_rows)
    : log_(log),
      recorder_(recorder),
      range_rows_(readers.size() > 1 ? range_rows : 0),
      idle_(std::move(readers)) {
  for (TableRead& read : tables) tables_.push_back({std::move(read)});
}

Status Snapshot::begin() {
  for (Planned& table : tables_) {
    TRY_ASSIGN(const std::unique_ptr<TableScan> scan, log_.scan(*idle_.front(), table.read.name));
    table.estimated_rows = scan ? scan->estimated_rows : 0;
    if (scan && table.read.copied == CopiedRows::truncated && scan->table->key_schema == nullptr)
      TRY(recorder_.truncate(*scan->table, log_.snapshot_source(table.read.name, false)));
  }
  has_begun_ = true;
  TRY(plan());
  return advance();
}

Status Snapshot::plan() {
  while (!idle_.empty() && next_table_ < tables_.size()) {
    database::Connection& reader = *idle_.back();
    if (!next_scan_) {
      TableRead& read = tables_[next_table_].read;
      TRY_ASSIGN(next_scan_, log_.scan(reader, read.name));
      if (!next_scan_) {
        ++next_table_;
        continue;
      }
      read.adapt(*next_scan_);
      next_range_ = read;
    }
    std::vector<std::string> upper;
    if (range_rows_ > 0 && !next_scan_->cursor.empty()) {
      TRY(start_reading(
          reader, next_range_,
          fmt::format("{} LIMIT 1 OFFSET {}", next_range_.statement(*next_scan_, true), range_rows_ - 1)));
      while (true) {
        TRY_ASSIGN(const bool has_row, reader.next());
        if (!has_row) break;
        for (const database::Cell& cell : reader.row()) upper.emplace_back(cell.value_or(""));
      }
    }
    TRY(start_reading(reader, next_range_, next_range_.statement(*next_scan_, false, upper)));
    ranges_.push_back({next_table_, next_scan_, std::move(idle_.back()), upper.empty()});
    idle_.pop_back();
    next_range_.cursor = std::move(upper);
    if (ranges_.back().ends_table) {
      next_scan_.reset();
      ++next_table_;
    }
  }
  return {};
}

Status Snapshot::advance() {
  while (!ranges_.empty()) {
    Range& range = ranges_.front();
    TRY_ASSIGN(const bool has_row, range.reader->next());
    if (has_row) break;
    if (range.ends_table) finished_.push_back(tables_[range.table].read.name);
    idle_.push_back(std::move(range.reader));
    ranges_.pop_front();
    TRY(plan());
  }
  return {};
}

Value Snapshot::source_for(size_t table, std::string_view phase) {
  return recorder_.source_value(log_.snapshot_source(tables_[table].read.name, false), phase);
}

Status Snapshot::fill() {
  if (!has_begun_) TRY(begin());
  Value source;  // of all rows in the middle of the current table
  for (bool is_full = false; !is_full && !ranges_.empty();) {
    const Range& range = ranges_.front();
    const size_t table = range.table;
    TableRead& read = tables_[table].read;
    size_t bytes = 0;
    TRY_ASSIGN(const Row row, decode_row(*range.scan, range.reader->row(), recorder_.arena(), bytes));
    if (source.is_null()) source = source_for(table, "true");
    TRY_ASSIGN(Value* const place, recorder_.read(*range.scan->table, row, source, bytes));
    // Debezium has no `first` if the first table is empty. Those without a key were only moved to the front.
    const bool is_first =
        rows_ == 0 && (table == 0 || tables_[table - 1].read.copied != CopiedRows::undecided);
    if (read.rows++ == 0) *place = source_for(table, is_first ? "first" : "first_in_data_collection");
    ++rows_;
    is_full = recorder_.is_full();
    if (is_full) read.set_cursor(*range.scan, range.reader->row());
    // Only the next row tells whether this one was the last.
    TRY(advance());
    if (!ranges_.empty() && ranges_.front().table == table) continue;
    if (ranges_.empty() || !is_first)
      *place = source_for(table, ranges_.empty() ? "last" : "last_in_data_collection");
    source = {};
  }
  return {};
}

Status Snapshot::give_way() {
  constexpr size_t kProbesMax = 200;
  if (ranges_.empty() || current().cursor.empty()) return {};  // the table would be read again from its start
  if (!probe_) {
    TRY_ASSIGN(probe_, log_.open_reader());
  }
  // Seeing other sessions' locks needs further rights. But a read queues behind waiting DDL, until its lock timeout.
  for (size_t i = 0; i < std::min(tables_.size(), kProbesMax); ++i) {
    const TableName& table = tables_[probed_++ % tables_.size()].read.name;
    const Status read = probe_->execute(fmt::format("SELECT 1 FROM {} LIMIT 0", probe_->quoted(table)));
    if (!read.ok() && connect::is_transient(read.error()))
      return connect::unavailable(
          fmt::format("the snapshot yields to DDL on {}: {}", table.text(), read.error().message));
  }
  return {};
}

int64_t Snapshot::rows_left() const {
  int64_t left = 0;
  for (size_t i = ranges_.empty() ? tables_.size() : ranges_.front().table; i < tables_.size(); ++i)
    left += std::clamp<int64_t>(tables_[i].estimated_rows - tables_[i].read.rows, 0, INT64_MAX >> 20);
  return left;
}

std::string Snapshot::activity() const {
  if (ranges_.empty()) return "beginning a snapshot";
  return fmt::format("snapshot of {} (table {} of {}): {} rows done, about {} left in all",
                     current().name.text(), ranges_.front().table + 1, tables_.size(), current().rows,
                     rows_left());
}

}  // namespace millrace::connectors::cdc
