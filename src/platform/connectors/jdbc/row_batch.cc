#include "platform/connectors/jdbc/row_batch.h"

#include <bit>

namespace millrace::connectors::jdbc {

Status RowBatch::store() {
  Status stored = rows_.empty() ? Status() : store_rows(rows_);
  rows_.clear();
  return stored;
}

Status RowBatch::store_rows(Rows rows) {
  if (Status all = attempt(rows, Scope::transaction); all.code() != ErrorCode::invalid_record) return all;
  if (connection_.has_savepoints()) {
    // One transaction, so that a rejection that stops the task leaves nothing that would be inserted twice.
    TRY(connection_.begin());
    TRY(isolate(rows, Scope::savepoint));
    if (Status committed = commit(rows); committed.code() != ErrorCode::invalid_record) return committed;
    TRY(connection_.rollback());  // a deferred constraint, which only a commit checks
  }
  return isolate(rows, Scope::transaction);
}

/// After invalid_record, nothing of the rows remains.
Status RowBatch::attempt(Rows rows, Scope scope) {
  const bool is_whole = scope == Scope::transaction;
  TRY(is_whole ? connection_.begin() : connection_.execute("SAVEPOINT part"));
  if (is_whole) TRY(witnesses_.check_before(rows));
  Status status = write(rows);
  if (status.ok() && is_whole) status = commit(rows);
  if (!status.ok() && status.code() != ErrorCode::invalid_record) return status;
  if (!status.ok())
    TRY(is_whole ? connection_.rollback() : connection_.execute("ROLLBACK TO SAVEPOINT part"));
  if (!is_whole) TRY(connection_.execute("RELEASE SAVEPOINT part"));
  return status;
}

Status RowBatch::isolate(Rows rows, Scope scope) {
  ASSERT(!rows.empty());
  Status status = attempt(rows, scope);
  if (status.code() != ErrorCode::invalid_record) return status;
  if (rows.size() == 1) {
    Error why = std::move(status).error();
    const std::string& lacking = rows[0].layout->lacking_column;
    if (!lacking.empty() && why.message.contains(lacking))
      why.message += fmt::format(
          ". The record has no field {}; if the source has dropped or renamed that column, drop "
          "it from this table, or allow NULL in it",
          lacking);
    rows[0].kind = Change::Kind::none;
    return context_.reject(*rows[0].record, std::move(why));
  }
  TRY(isolate(rows.first(rows.size() / 2), scope));
  return isolate(rows.subspan(rows.size() / 2), scope);
}

Status RowBatch::commit(Rows rows) {
  for (const Row& row : rows) offsets_.add(*row.record);
  TRY(offsets_.commit());
  witnesses_.note_committed(rows);
  return {};
}

Status RowBatch::write(Rows rows) {
  while (!rows.empty()) {
    const Layout* layout = rows[0].layout;
    const auto end = std::ranges::find_if(rows, [&](const Row& row) { return row.layout != layout; });
    const Rows run = rows.first(static_cast<size_t>(end - rows.begin()));
    if (const Status status = write_run(run); !status.ok())
      return Error(status.code(), fmt::format("table {}: {}", layout->table.text(), status.error().message));
    rows = rows.subspan(run.size());
  }
  return {};
}

Status RowBatch::write_run(Rows rows) {
  ASSERT(!rows.empty() && rows.front().layout == rows.back().layout);
  const Layout& layout = *rows[0].layout;
  if (layout.fields.empty()) {  // only a truncate has none
    const bool is_wanted = std::ranges::count(rows, Change::Kind::truncate, &Row::kind) > 0;
    return is_wanted ? connection_.execute("DELETE FROM " + connection_.quoted(layout.table)) : Status();
  }
  const bool may_reorder = layout.rules.batching == Batching::by_key && !has_unusual_uuid(rows);
  while (!rows.empty()) {
    const auto is = [](Change::Kind kind) { return [kind](const Row& row) { return row.kind == kind; }; };
    const auto first_write = std::ranges::find_if(rows, is(Change::Kind::write));
    const auto end =
        may_reorder ? rows.end() : std::find_if(first_write, rows.end(), is(Change::Kind::remove));
    TRY(delete_then_write({rows.begin(), end}));
    rows = {end, rows.end()};
  }
  return {};
}

/// PostgreSQL accepts several spellings of one uuid.
bool RowBatch::has_unusual_uuid(Rows rows) {
  const Layout& layout = *rows[0].layout;
  for (size_t k = 0; k < layout.key_count; ++k) {
    const auto is_unusual = [k](const Row& row) {
      const std::string_view text = row.values[k].data;
      return text.size() != 36 || text.find_first_not_of("0123456789abcdef-") != text.npos;
    };
    if (layout.columns[k].type == database::SqlType::uuid && std::ranges::any_of(rows, is_unusual))
      return true;
  }
  return false;
}

Status RowBatch::delete_then_write(Rows rows) {
  ASSERT(!rows.empty());
  using database::Operation;
  const Layout& layout = *rows[0].layout;
  const Operation operation = layout.must_update ? Operation::update : operation_;
  const bool one_by_one = layout.rules.batching == Batching::one_by_one;
  if (one_by_one) {
    choose_all_changes(rows);
  } else {
    choose_last_changes(rows, operation == Operation::insert);
  }
  const std::span<const database::Column> columns = layout.columns;
  if (!deletes_.empty())
    TRY(connection_.write({Operation::remove, layout.table, columns.first(layout.key_count), layout.key_count,
                           deletes_, one_by_one}));
  if (writes_.empty() || (operation == Operation::update && columns.size() == layout.key_count)) return {};
  TRY_ASSIGN(const size_t found, connection_.write({operation, layout.table, columns, layout.key_count,
                                                    writes_, one_by_one, layout.rules.has_second_key}));
  if (layout.must_update && found < writes_.size())
    return Error(ErrorCode::invalid_record,
                 "the change event lacks an unchanged value that is required, and the row does not exist");
  return {};
}

void RowBatch::choose_all_changes(Rows rows) {
  writes_.clear();
  deletes_.clear();
  for (const Row& row : rows) {
    if (row.kind != Change::Kind::none)
      (row.kind == Change::Kind::remove ? deletes_ : writes_).push_back(row.values);
  }
}

/// Chooses the deletes and the writes that give the result of all rows in their order, if the deletes run first: a
/// write is left out if a later row deletes or replaces it.
void RowBatch::choose_last_changes(Rows rows, bool keeps_all_writes) {
  const size_t key_count = rows[0].layout->key_count;
  writes_.clear();
  deletes_.clear();
  keys_.assign(key_count == 0 ? 0 : std::bit_ceil(2 * rows.size()), {});
  for (size_t i = rows.size(); i-- > 0;) {
    const Row& row = rows[i];
    if (row.kind == Change::Kind::none) continue;
    if (key_count == 0) {
      writes_.push_back(row.values);
      continue;
    }
    size_t hash = 0;
    for (size_t k = 0; k < key_count; ++k)
      hash = hash * 31 + std::hash<std::string_view>()(row.values[k].data);
    const auto is_same = [](const database::Parameter& a, const database::Parameter& b) {
      return a.data == b.data;
    };
    Slot* slot = &keys_[hash & (keys_.size() - 1)];
    while (slot->key != nullptr && !std::equal(slot->key, slot->key + key_count, row.values, is_same))
      slot = &keys_[++hash & (keys_.size() - 1)];
    const bool is_last = std::exchange(slot->key, row.values) == nullptr;
    if (row.kind == Change::Kind::remove) {
      if (!std::exchange(slot->is_deleted, true)) deletes_.push_back(row.values);
    } else if (is_last || (keeps_all_writes && !slot->is_deleted)) {
      writes_.push_back(row.values);
    }
  }
  std::ranges::reverse(writes_);
  std::ranges::reverse(deletes_);
}

}  // namespace millrace::connectors::jdbc
