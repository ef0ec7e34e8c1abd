#include "platform/connectors/cdc/postgres/relation.h"

#include <fmt/ranges.h>

#include "platform/connectors/cdc/table.h"

namespace millrace::connectors::cdc::postgres {
namespace {

std::optional<std::string_view> text_of(const TupleCell& cell) {
  return cell.state == TupleCell::State::text ? std::optional(cell.text) : std::nullopt;
}

}  // namespace

Status await_visible(Environment& environment, uint32_t xid) {
  constexpr int64_t kPauseMsMax = 4096;
  for (int64_t pause_ms = 1; pause_ms <= kPauseMsMax; pause_ms *= 2) {
    TRY_ASSIGN(const Visibility visibility, Visibility::of(environment.catalog.session()));
    if (visibility.sees(xid)) return {};
    environment.context.sleep(pause_ms);
  }
  return connect::unavailable(
      fmt::format("transaction {} is logged but not visible. Does it wait for a synchronous standby?", xid));
}

Result<std::unique_ptr<Relation>> Relation::make(Environment& environment, const RelationMessage& message,
                                                 const Position::Mark& transaction) {
  Publication& publication = environment.publication;
  TableName name{.schema = message.schema, .name = message.name};
  const auto is_listed = [&] {
    const CatalogTable* table = publication.find(message.oid);
    return table != nullptr && table->name.schema == name.schema && table->name.name == name.name;
  };
  // A table that is not captured may have been attached to one that is, and a partition may have been detached.
  const bool is_foreign = publication.topic_table(message.oid) == 0 && !environment.events.captures(name);
  const bool is_ignored = is_foreign && !publication.has_captured_partitioned_table() && is_listed();
  if (!is_ignored && !publication.is_later_than(transaction.xid)) {
    TRY(await_visible(environment, transaction.xid));
    if (publication.topic_table(message.oid) != message.oid || !is_listed()) TRY(publication.load());
  }

  // A table that has been renamed or dropped since goes by the name that it had. One that had another name only for a
  // while keeps its topic.
  const CatalogTable* today = publication.find(message.oid);
  Oid topic = publication.topic_table(message.oid);
  if (topic != 0 &&
      (topic != message.oid || environment.followed.is_behind(today->name, topic, transaction.lsn)))
    name = publication.find(topic)->name;
  else if (!is_listed())
    topic = environment.events.captures(name) ? message.oid : 0;
  TRY(environment.followed.note_route(message.oid, topic != 0 ? &name : nullptr, transaction.lsn));
  if (topic == 0) {
    if (today == nullptr && publication.has_captured_partitioned_table())
      environment.warn_once(
          fmt::format("skipping the changes of the dropped table {}, which may have been a partition of a "
                      "captured table",
                      name.text()));
    return std::unique_ptr<Relation>();
  }

  if (topic != message.oid && !today->is_partitioned)
    TRY(environment.followed.note_partition(topic, message.oid, today->attached_xid));

  std::unique_ptr<Relation> relation(new Relation(environment, message));
  relation->topic_table_ = topic;
  relation->is_partitioned_ = today != nullptr && today->is_partitioned;
  TRY(relation->decoder_.prepare_stream(message, name, relation->topic_table_));
  for (const size_t i : relation->decoder_.table()->key_columns) {
    const RowDecoder::Column& column = relation->decoder_.columns()[i];
    if (message.identity != 'f' && !relation->is_partitioned_ && !message.columns[column.cell].is_identity)
      environment.warn_once(
          fmt::format("the log lacks the old values of {}.{}, which is in the records' key, so deletes and "
                      "changes of the key will "
                      "leave stale rows. Set REPLICA IDENTITY FULL",
                      name.text(), column.name));
  }
  return relation;
}

Result<Row> Relation::decode_before(const Message& message, uint32_t xid) {
  Arena& arena = environment_.events.arena();
  // The old tuple of a partitioned table has what the partition's own identity has logged.
  const bool is_whole = message.is_before_whole && !is_partitioned_;
  const std::span<Value> row = arena.values(decoder_.columns().size());
  for (size_t i = 0; i < row.size(); ++i) {
    const RowDecoder::Column& column = decoder_.columns()[i];
    const TupleCell& cell = message.before[column.cell];
    if (cell.state == TupleCell::State::text || (is_whole && cell.state == TupleCell::State::null)) {
      TRY_ASSIGN(row[i], decoder_.decode(i, text_of(cell), xid, arena));
    } else {
      row[i] = column.absent;
    }
  }
  return Row(row);
}

const TupleCell* Relation::new_cell(const Message& message, size_t column) const {
  const size_t cell = decoder_.columns()[column].cell;
  if (message.after[cell].state != TupleCell::State::unchanged) return &message.after[cell];
  return message.has_before && message.before[cell].state == TupleCell::State::text ? &message.before[cell]
                                                                                    : nullptr;
}

Status Relation::emit(const Message& message, uint32_t xid, const Source& source, size_t bytes,
                      bool is_replay) {
  using enum Change::Operation;
  const Change::Operation operation = message.kind == Message::Kind::insert   ? insert
                                      : message.kind == Message::Kind::update ? update
                                                                              : remove;
  if ((message.has_before && message.before.size() != width_) ||
      (operation != remove && message.after.size() != width_))
    return Error(ErrorCode::invalid_record,
                 fmt::format("a change of {} has a different number of columns than the table",
                             decoder_.name().text()));
  Arena& arena = environment_.events.arena();
  Row before;
  if (message.has_before) {
    TRY_ASSIGN(before, decode_before(message, xid));
  }
  const std::span<Value> after = arena.values(operation == remove ? 0 : decoder_.columns().size());
  unavailable_.clear();
  bool lacks_placeholder = false;
  for (size_t i = 0; i < after.size(); ++i) {
    if (const TupleCell* cell = new_cell(message, i)) {
      TRY_ASSIGN(after[i], decoder_.decode(i, text_of(*cell), xid, arena));
      continue;
    }
    const RowDecoder::Column& column = decoder_.columns()[i];
    after[i] = column.placeholder.is_null() ? column.absent : column.placeholder;
    lacks_placeholder |= column.placeholder.is_null();
    unavailable_.push_back(i);
  }
  // A copy has no earlier row under a new key from which it could keep the value.
  const auto has_changed = [&](size_t i) { return !before.empty() && before[i] != after[i]; };
  if (!unavailable_.empty() && !is_replay &&
      (lacks_placeholder || operation == insert || std::ranges::any_of(decoder_.key(), has_changed)))
    TRY(read_again(message, xid, after));
  return environment_.events.change({operation, *decoder_.table(), before, after, unavailable_}, source,
                                    bytes);
}

/// Takes the unavailable values from the row as it is now. If they have changed since, that change is still to come. So
/// is the delete or the key change of a row that is not found.
Status Relation::read_again(const Message& message, uint32_t xid, std::span<Value> row) {
  database::Connection& session = environment_.catalog.session();
  const CatalogTable* table = environment_.publication.find(oid_);
  std::vector<std::string> selected, conditions;
  for (const size_t i : unavailable_) selected.push_back(session.quoted(decoder_.columns()[i].name));
  for (const size_t i : decoder_.key()) {
    const TupleCell* cell = new_cell(message, i);
    if (cell == nullptr) return {};
    conditions.push_back(fmt::format("{} = {}", session.quoted(decoder_.columns()[i].name),
                                     database::postgres_literal(cell->text)));
  }
  if (table == nullptr || conditions.empty()) return {};
  TRY(await_visible(environment_, xid));
  Status read = session.start(fmt::format("SELECT {} FROM {}{} WHERE {} LIMIT 1", fmt::join(selected, ", "),
                                          table->is_partitioned ? "" : "ONLY ", session.quoted(table->name),
                                          fmt::join(conditions, " AND ")));
  if (!read.ok() && connect::is_transient(read.error())) return read;
  std::vector<std::optional<std::string>> cells;
  while (read.ok()) {
    TRY_ASSIGN(const bool has_row, session.next());
    if (!has_row) break;
    cells.assign(session.row().begin(), session.row().end());
  }
  for (size_t i = cells.size(); read.ok() && i-- > 0;) {
    // NULL shows that a later change has replaced the value.
    const size_t column = unavailable_[i];
    const Result<Value> value = cells[i]
                                    ? decoder_.decode_cell(column, *cells[i], environment_.events.arena())
                                    : decoder_.columns()[column].absent;
    if (!value.ok()) read = value.error();
    if (!value.ok()) break;
    row[column] = *value;
    unavailable_.pop_back();
  }
  if (read.ok() || std::exchange(missed_xid_, xid) == xid) return {};
  // The log has the names and types that the columns had at the time of the change, and later DDL may have replaced them.
  environment_.warn_once(
      fmt::format("{} needs a snapshot, because an unchanged large value cannot be read: {}",
                  table->name.text(), read.error().message));
  return environment_.events.missed(decoder_.name());
}

}  // namespace millrace::connectors::cdc::postgres
