#include "platform/connectors/cdc/postgres/relation.h"

#include <fmt/ranges.h>

#include <numeric>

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
    relation->has_deferrable_key_ |= column.is_deferrable;
    relation->logs_old_key_ &=
        message.identity == 'f' || relation->is_partitioned_ || message.columns[column.cell].is_identity;
  }
  if (relation->is_partitioned_) TRY(relation->decoder_.check_identity(topic));
  // The name may be back before the next comparison with the catalog.
  if (relation->decoder_.has_renamed_column() && relation->decoder_.table()->key_schema != nullptr)
    TRY(environment.events.joined(name));
  // The server describes a table again in the middle of a transaction, too.
  relation->writing_xid_ = transaction.xid;
  relation->has_untracked_keys_ = true;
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
  for (size_t i = 0; i < after.size(); ++i) {
    if (const TupleCell* cell = new_cell(message, i)) {
      TRY_ASSIGN(after[i], decoder_.decode(i, text_of(*cell), xid, arena));
      continue;
    }
    const RowDecoder::Column& column = decoder_.columns()[i];
    after[i] = column.placeholder.is_null() ? column.absent : column.placeholder;
    unavailable_.push_back(i);
  }
  if (!unavailable_.empty() && !is_replay) TRY(read_again(message, xid, after, bytes));
  Events& events = environment_.events;
  if (!logs_old_key_ && operation != insert) {
    if (!is_replay) TRY(note_unknown_key(xid));
    if (operation == remove) return {};
    before = {};
  }
  if (has_deferrable_key_) {
    TRY_ASSIGN(const Row other, other_holder(message, xid, is_replay));
    if (!other.empty()) {
      if (operation == update)
        TRY(events.change({insert, *decoder_.table(), {}, after, unavailable_}, source, bytes));
      return events.change({update, *decoder_.table(), {}, other}, source, bytes);
    }
  }
  return events.change({operation, *decoder_.table(), before, after, unavailable_, message.is_before_whole},
                       source, bytes);
}

Status Relation::note_unknown_key(uint32_t xid) {
  const std::string& skipped = environment_.settings.skipped_operations;
  if ((skipped.contains('u') && skipped.contains('d')) || std::exchange(missed_xid_, xid) == xid) return {};
  if (!has_full_identity_now_) {
    TRY(environment_.publication.load());
    TRY(decoder_.check_identity(topic_table_));
    has_full_identity_now_ = true;
  }
  return environment_.events.lost_rows(decoder_.name());
}

Status Relation::read_as_whole(uint32_t xid, const Error& why) {
  if (std::exchange(missed_xid_, xid) == xid) return {};
  environment_.warn_once(fmt::format("{} needs a snapshot, because one of its rows cannot be read: {}",
                                     decoder_.name().text(), why.message));
  return environment_.events.missed(decoder_.name());
}

Result<std::optional<Relation::Cells>> Relation::look_up(std::span<const size_t> columns,
                                                         std::span<const size_t> key,
                                                         const std::function<const TupleCell*(size_t)>& tuple,
                                                         uint32_t xid) {
  database::Connection& session = environment_.catalog.session();
  const CatalogTable* table = environment_.publication.find(oid_);
  std::vector<std::string> selected, conditions;
  for (const size_t i : columns) selected.push_back(session.quoted(decoder_.columns()[i].name));
  for (const size_t i : key) {
    const TupleCell* cell = tuple(i);
    if (cell == nullptr || cell->state != TupleCell::State::text) return std::optional(Cells());
    conditions.push_back(fmt::format("{} = {}", session.quoted(decoder_.columns()[i].name),
                                     database::postgres_literal(cell->text)));
  }
  if (table == nullptr || conditions.empty()) return std::optional(Cells());
  if (visible_xid_ != xid) TRY(await_visible(environment_, xid));
  visible_xid_ = xid;
  TRY_ASSIGN(const std::string filter, environment_.publication.row_filter(session, oid_));
  if (!filter.empty()) conditions.push_back(fmt::format("({})", filter));
  const Status read = session.start(fmt::format(
      "SELECT {} FROM {}{} WHERE {} LIMIT 1", fmt::join(selected, ", "), table->is_partitioned ? "" : "ONLY ",
      session.quoted(table->name), fmt::join(conditions, " AND ")));
  if (!read.ok()) {
    if (connect::is_transient(read.error())) return read.error();
    // The log has the names and types that the columns had at the time of the change, and later DDL may have replaced them.
    TRY(read_as_whole(xid, read.error()));
    return std::optional<Cells>();
  }
  Cells cells;
  while (true) {
    TRY_ASSIGN(const bool has_row, session.next());
    if (!has_row) return std::optional(std::move(cells));
    cells.assign(session.row().begin(), session.row().end());
  }
}

/// Takes the unavailable values from the row as it is now. If they have changed since, that change is still to come. So
/// is the delete or the key change of a row that is not found.
Status Relation::read_again(const Message& message, uint32_t xid, std::span<Value> row, size_t& bytes) {
  TRY_ASSIGN(const std::optional<Cells> cells,
             look_up(unavailable_, decoder_.key(), [&](size_t i) { return new_cell(message, i); }, xid));
  for (size_t i = cells ? cells->size() : 0; i-- > 0;) {
    // NULL shows that a later change has replaced the value.
    const size_t column = unavailable_[i];
    const std::optional<std::string>& cell = (*cells)[i];
    const Result<Value> value = cell ? decoder_.decode_cell(column, *cell, environment_.events.arena())
                                     : decoder_.columns()[column].absent;
    if (!value.ok()) return read_as_whole(xid, value.error());
    row[column] = *value;
    bytes += cell ? cell->size() : 0;
    unavailable_.pop_back();
  }
  return {};
}

/// Within a transaction, two rows can have one deferrable key: `SET id = id + 1` moves row 1 to 2 before it moves the
/// old row 2 away. The log does not tell the two apart, so the table decides. If the row that it has now is a later
/// one, it only arrives early.
Result<Row> Relation::other_holder(const Message& message, uint32_t xid, bool is_replay) {
  constexpr size_t kTrackedKeysMax = 1'000'000;
  if (std::exchange(writing_xid_, xid) != xid) {
    written_keys_ = {};
    has_untracked_keys_ = false;
  }
  const std::vector<size_t> key = decoder_.table()->key_columns;
  const auto old_cell = [&](size_t i) { return &message.before[decoder_.columns()[i].cell]; };
  const auto text_of_key = [&](const auto& cell_of) {
    std::string text;
    for (const size_t i : key) {
      const TupleCell* cell = cell_of(i);
      (text += cell != nullptr ? text_of(*cell).value_or("") : "") += '\0';
    }
    return text;
  };
  const std::string old_key = message.has_before ? text_of_key(old_cell) : "";
  const bool may_be_shared = has_untracked_keys_ || written_keys_.contains(std::hash<std::string>()(old_key));
  if (message.kind != Message::Kind::remove) {
    const std::string new_key = text_of_key([&](size_t i) { return new_cell(message, i); });
    has_untracked_keys_ |= written_keys_.size() == kTrackedKeysMax;
    if (!has_untracked_keys_) written_keys_.insert(std::hash<std::string>()(new_key));
    if (new_key == old_key) return Row();
  }
  if (!message.has_before || !may_be_shared || is_replay) return Row();

  std::vector<size_t> columns(decoder_.columns().size());
  std::ranges::iota(columns, size_t{0});
  TRY_ASSIGN(const std::optional<Cells> cells, look_up(columns, key, old_cell, xid));
  Arena& arena = environment_.events.arena();
  const std::span<Value> row = arena.values(cells ? cells->size() : 0);
  for (size_t i = 0; i < row.size(); ++i) {
    const Result<Value> value = decoder_.decode_cell(i, (*cells)[i], arena);
    if (!value.ok()) {
      TRY(read_as_whole(xid, value.error()));
      return Row();
    }
    row[i] = *value;
  }
  return Row(row);
}

}  // namespace millrace::connectors::cdc::postgres
