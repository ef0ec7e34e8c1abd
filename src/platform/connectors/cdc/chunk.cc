#include "platform/connectors/cdc/chunk.h"

#include "platform/serde/decimal.h"

namespace millrace::connectors::cdc {
namespace {

/// Of the rows that are read, and again of the values that replace theirs.
constexpr size_t kChunkBytesMax = 8 << 20;

size_t memory_of(Value value) {
  using enum serde::Kind;
  const serde::Kind kind = value.kind();
  size_t size = sizeof(Value) + (kind == string || kind == bytes ? value.as_bytes().size() : 0);
  if (kind == array || kind == map || kind == record) {
    for (const Value item : value.items()) size += memory_of(item);
  }
  return size;
}

void append_identity(Value value, std::string& out) {
  using enum serde::Kind;
  const serde::Kind kind = value.kind();
  if (kind == array || kind == map || kind == record) {
    for (const Value item : value.items()) append_identity(item, out);
  } else if (kind == string || kind == bytes) {
    out.append(std::to_string(value.as_bytes().size())).append(":").append(value.as_string());
  } else {
    out += kind == integer   ? std::to_string(value.as_integer())
           : kind == real    ? fmt::to_string(value.as_real())
           : kind == decimal ? serde::decimal_to_text(value)
           : kind == boolean ? fmt::to_string(value.as_boolean())
                             : "";
  }
  out += ',';
}

std::string identity_of(const TableShape& shape, Row row) {
  std::string out;
  for (const size_t i : shape.key) append_identity(row[i], out);
  return out;
}

/// Apart from nullability and the default, which the log and the catalog need not agree on.
bool is_same_column(const ColumnShape& a, const ColumnShape& b) {
  const Schema &first = a.schema->non_null(), &second = b.schema->non_null();
  return a.name == b.name && first.type == second.type && first.name == second.name &&
         first.scale == second.scale && first.element == second.element;
}

}  // namespace

Result<std::unique_ptr<Chunk>> Chunk::read(database::Connection& reader, TableScan& scan,
                                           const TableRead& read, int64_t rows_max) {
  ASSERT(!scan.cursor.empty() && !scan.table->shape.key.empty());
  auto chunk = std::make_unique<Chunk>();
  chunk->table_ = scan.table;
  chunk->after_ = read;
  TRY(start_reading(reader, read, fmt::format("{} LIMIT {}", read.statement(scan, false), rows_max)));
  size_t bytes = 0;
  for (int64_t count = 1;; ++count) {
    TRY_ASSIGN(const bool has_row, reader.next());
    if (!has_row) return chunk;
    if (count == rows_max || bytes >= kChunkBytesMax) chunk->ends_table_ = false;
    if (bytes >= kChunkBytesMax) continue;
    TRY_ASSIGN(const std::span<Value> row, decode_row(scan, reader.row(), chunk->arena_, bytes));
    chunk->table_ = scan.table;
    chunk->by_key_[identity_of(scan.table->shape, row)] = chunk->rows_.size();
    chunk->rows_.push_back({row});
    chunk->after_.set_cursor(scan, reader.row());
    ++chunk->after_.rows;
  }
}

Chunk::Held* Chunk::find(const Table& table, Row row) {
  const auto found = row.empty() ? by_key_.end() : by_key_.find(identity_of(table.shape, row));
  return found == by_key_.end() ? nullptr : &rows_[found->second];
}

void Chunk::follow(const Table& table, const Change* change, bool is_recorded) {
  if (table.name != table_->name) return;
  const TableShape &theirs = table.shape, &ours = table_->shape;
  const auto is_same = [&](size_t a, size_t b) { return is_same_column(theirs.columns[a], ours.columns[b]); };
  is_stale_ = is_stale_ || change == nullptr || !std::ranges::equal(theirs.key, ours.key, is_same);
  if (is_stale_) return;

  if (Held* const old = find(table, change->before)) old->is_wanted = false;
  Held* const held = find(table, change->after);
  if (held == nullptr) return;
  // A record with the whole row replaces that of the snapshot. Otherwise the snapshot's gets the new values.
  held->is_wanted = !is_recorded || !change->unavailable.empty();
  for (size_t from = 0; held->is_wanted && from < theirs.columns.size(); ++from) {
    if (std::ranges::count(change->unavailable, from) > 0) continue;
    size_t to = 0;
    while (to < ours.columns.size() && ours.columns[to].name != theirs.columns[from].name) ++to;
    if (to < ours.columns.size() && is_same(from, to)) {
      held->row[to] = arena_.clone(change->after[from]);
      followed_bytes_ += memory_of(held->row[to]);
      is_stale_ = is_stale_ || followed_bytes_ > kChunkBytesMax;
    } else {
      is_stale_ = true;
    }
  }
  // What a whole record has changed is not in `held`, so a later change with a placeholder must not revive it.
  if (!held->is_wanted) by_key_.erase(identity_of(theirs, change->after));
}

Status Chunk::emit(ChangeLog& log, Recorder& recorder, TableRead& read) const {
  const Value source = recorder.source_value(log.snapshot_source(read.name, true), "incremental");
  for (const Held& held : rows_) {
    if (held.is_wanted) TRY(recorder.read(*table_, held.row, source, 0));
  }
  read = after_;
  return {};
}

}  // namespace millrace::connectors::cdc
