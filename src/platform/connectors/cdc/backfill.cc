#include "platform/connectors/cdc/backfill.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc {
namespace {

using serde::Json;

constexpr size_t kQueuedTablesMax = 20'000;
/// Of the JSON of the tables that signals have queued. They are in the offset, which must fit into one record.
constexpr size_t kSignalledBytesMax = 256 << 10;

/// Whether the table needs no further snapshot after this one.
bool is_whole(const TableRead& read) {
  return !read.is_signalled || read.filter.empty();
}

/// An offset has no nested values, so a list is the text of a JSON array.
Json list_in(const Json& offset, std::string_view key) {
  Result<Json> list = serde::parse_json(serde::string_member(offset, key).value_or("[]"));
  return list.ok() && list->is_array() ? std::move(*list) : Json::array();
}

std::set<std::string> names_in(const Json& offset, std::string_view key) {
  std::set<std::string> names;
  for (const Json& name : list_in(offset, key)) {
    if (name.is_string()) names.insert(name.get<std::string>());
  }
  return names;
}

std::map<std::string, std::string> texts_in(const Json& offset, std::string_view key) {
  std::map<std::string, std::string> texts;
  const Result<Json> object = serde::parse_json(serde::text_member(offset, key));
  if (!object.ok() || !object->is_object()) return texts;
  for (const auto& member : object->items()) texts[member.key()] = serde::text_member(*object, member.key());
  return texts;
}

Error bad_signal(std::string message) {
  return Error(ErrorCode::invalid_argument, std::move(message));
}

/// An entry of a signal: a table's name, whose parts may be quoted, or a regular expression.
struct Collection {
  static Result<Collection> read(const Json* entry) {
    if (entry == nullptr || !entry->is_string()) return bad_signal("a data collection must be a string");
    std::string text = entry->get<std::string>();
    std::erase(text, '"');
    Result<NamePatterns> patterns = NamePatterns::parse("data-collections", text);
    if (!patterns.ok()) return bad_signal(patterns.error().message);
    return Collection{std::move(text), std::move(*patterns)};
  }
  bool names(const std::string& table) const { return text == table || patterns.matches(table); }

  std::string text;
  NamePatterns patterns;
  std::string filter{};
};

}  // namespace

KnownTables KnownTables::load(const connect::SourceContext& context, const std::string& prefix) {
  KnownTables known{fmt::format(R"({{"server":{},"subject":"snapshots"}})", json_quoted(prefix))};
  if (const Result<Json> stored = serde::parse_json(context.offset(known.partition).value_or(""));
      stored.ok()) {
    if (stored->contains("complete")) known.complete = names_in(*stored, "complete");
    known.missed = names_in(*stored, "missed");
    known.stale = names_in(*stored, "stale");
    known.cleared = names_in(*stored, "cleared");
    known.topic_ends = texts_in(*stored, "topic_ends");
    known.topic_ids = texts_in(*stored, "topic_ids");
    known.treatments = texts_in(*stored, "treatments");
    known.gaps = std::min(serde::integer_member(*stored, "gaps").value_or(0), INT64_MAX / 2);
  }
  return known;
}

connect::SourceOffset KnownTables::to_offset() const {
  Json offset = Json::object();
  if (complete) offset["complete"] = serde::dump_json(*complete);
  if (!missed.empty()) offset["missed"] = serde::dump_json(missed);
  if (!stale.empty()) offset["stale"] = serde::dump_json(stale);
  if (!cleared.empty()) offset["cleared"] = serde::dump_json(cleared);
  if (gaps != 0) offset["gaps"] = gaps;
  if (!topic_ends.empty()) offset["topic_ends"] = serde::dump_json(topic_ends);
  if (!topic_ids.empty()) offset["topic_ids"] = serde::dump_json(topic_ids);
  if (!treatments.empty()) offset["treatments"] = serde::dump_json(treatments);
  return {partition, serde::dump_json(offset)};
}

Status KnownTables::amend_stored(connect::SourceContext& context, const std::string& prefix,
                                 const std::function<void(KnownTables&)>& edit) {
  KnownTables stored = load(context, prefix);
  edit(stored);
  return context.store({{stored.to_offset()}});
}

Backfill::Backfill(const service::Options& options, connect::SourceContext& context, ChangeLog& log,
                   Recorder& recorder, Survey& survey, const SnapshotScope& scope, KnownTables& known)
    : context_(context),
      log_(log),
      recorder_(recorder),
      survey_(survey),
      scope_(scope),
      known_(known),
      chunk_rows_(options.number("incremental.snapshot.chunk.size")),
      reads_new_tables_(options.text("snapshot.new.tables") != "off") {
  for (const std::string& channel : options.list("signal.enabled.channels")) {
    if (channel == "source") obeys_table_ = true;
    if (channel != "kafka") continue;
    signal_topic_ = options.is_set("signal.kafka.topic") ? options.text("signal.kafka.topic")
                                                         : recorder.prefix() + "-signal";
  }
}

void Backfill::load(const Json& offset) {
  const bool has_new_gap = serde::integer_member(offset, "snapshot_gaps").value_or(0) != known_.gaps;
  for (const Json& entry : list_in(offset, "snapshot_queue")) {
    std::optional<TableRead> read = TableRead::of_json(entry);
    if (!read || !recorder_.captures(read->name)) continue;
    if (has_new_gap && known_.missed.contains(read->name.text())) read->rewind();
    if (!read->is_signalled) read->filter = scope_.statement(read->name);
    queue_.push_back(std::move(*read));
  }
  is_paused_ = serde::boolean_member(offset, "snapshot_paused").value_or(false);
  signal_offset_ = std::max<int64_t>(0, serde::integer_member(offset, "signal_offset").value_or(0));
  for (const Json& entry : list_in(offset, "incremental_snapshot_collections"))
    inherited_.insert(serde::text_member(entry, "incremental_snapshot_collections_id"));
}

void Backfill::save(Json& offset) const {
  if (!queue_.empty()) {
    Json queue;
    // A restart finds the others again.
    for (const TableRead& read : queue_) {
      if (read.is_signalled || queue.empty()) queue.push_back(read.to_json());
    }
    if (known_.gaps != 0) offset["snapshot_gaps"] = known_.gaps;
    offset["snapshot_queue"] = serde::dump_json(queue);
  }
  if (is_paused_) offset["snapshot_paused"] = true;
  if (signal_offset_ > 0) offset["signal_offset"] = signal_offset_;
}

void Backfill::rewind(const TableName& table) {
  for (TableRead& read : queue_) {
    if (read.name.text() == table.text()) read.rewind();
  }
  if (queue_.empty() || queue_.front().name.text() != table.text()) return;
  wants_topic_ends_ = false;
  chunk_.reset();
}

void Backfill::note_lost_rows(const TableName& table) {
  for (TableRead& read : queue_) read.has_lost_rows |= read.name.text() == table.text();
}

Result<database::Connection*> Backfill::reader() {
  if (!reader_) {
    TRY_ASSIGN(reader_, log_.open_reader());
  }
  return reader_.get();
}

Result<CopiedRows> Backfill::decide_copied_rows(const TableName& table, bool is_first) {
  using enum Survey::EarlierRows;
  if (known_.cleared.contains(table.text())) return CopiedRows::none;
  TRY_ASSIGN(const Survey::EarlierRows rows, survey_.earlier_rows(table));
  if (rows == lasting || (rows == unknown && !is_first)) return CopiedRows::repeated;
  return rows == removable ? CopiedRows::truncated : CopiedRows::none;
}

Status Backfill::stop_before_repeats(std::span<const std::string> tables) {
  TRY(KnownTables::amend_stored(context_, recorder_.prefix(), [&](KnownTables& stored) {
    for (const std::string& table : tables) {
      stored.cleared.insert(table);
      stored.missed.insert(table);
      if (stored.complete) stored.complete->erase(table);
    }
  }));
  return Error(ErrorCode::invalid_config,
               fmt::format("a snapshot would repeat rows of {}, which has no key, and the transforms or "
                           "skipped.operations allow no truncation before it. When the sinks have caught up, "
                           "delete these rows from the copies, and run `millrace connect restart {}`",
                           fmt::join(tables, ", "), context_.connector()));
}

Status Backfill::forget_cleared(const TableName& table) {
  if (known_.cleared.erase(table.text()) == 0) return {};
  known_.has_changed = true;
  return KnownTables::amend_stored(context_, recorder_.prefix(),
                                   [&](KnownTables& stored) { stored.cleared.erase(table.text()); });
}

bool Backfill::is_in_snapshot(const Table& table) const {
  if (known_.cleared.contains(table.name) && known_.missed.contains(table.name)) return true;
  return overlap_ && !blocking_ && overlap_->is_exact && overlap_->table == table.name &&
         log_.reader_sees_change();
}

void Backfill::follow(const Table& table, const Change* change, bool is_recorded) {
  if (chunk_) chunk_->follow(table, change, is_recorded);
  if (overlap_) {
    overlap_->has_changed |= !blocking_ && is_recorded && table.name == overlap_->table;
  } else if (is_recorded && !queue_.empty() && queue_.front().copied == CopiedRows::none &&
             queue_.front().name.text() == table.name) {
    queue_.front().copied = CopiedRows::undecided;  // the topic has its first record now
  }
  if (!table.is_signal_table || !obeys_table_ || recorder_.is_replaying() || change == nullptr ||
      change->operation != Change::Operation::insert)
    return;
  const auto text = [&](size_t i) {
    const bool is_text = i < change->after.size() && change->after[i].kind() == serde::Kind::string;
    return is_text ? std::string(change->after[i].as_string()) : "";
  };
  signals_.push_back({text(1), text(2)});  // by position, as Debezium does
}

Status Backfill::mark_end() {
  TRY_ASSIGN(database::Connection* const connection, reader());
  has_marked_ = true;
  return log_.mark_end(*connection);
}

Status Backfill::poll_signal_topic() {
  constexpr int64_t kSignalPollMs = 500;
  const auto starts_snapshot = [](const Signal& signal) { return signal.type == "execute-snapshot"; };
  if (polled_.empty()) {
    if (std::abs(context_.wall_ms() - signals_ms_) < kSignalPollMs) return {};
    signals_ms_ = context_.wall_ms();
    polled_offset_ = signal_offset_;
    TRY_ASSIGN(const auto messages, context_.read_topic(signal_topic_, signal_offset_));
    for (const connect::SourceContext::Message& message : messages) {
      polled_offset_ = message.offset + 1;
      if (message.key != recorder_.prefix()) continue;
      const Result<Json> json = serde::parse_json(message.value);
      const Json* data = json.ok() ? serde::find_member(*json, "data") : nullptr;
      polled_.push_back({json.ok() ? serde::text_member(*json, "type") : "",
                         data != nullptr ? serde::dump_json(*data) : ""});
    }
    if (std::ranges::any_of(polled_, starts_snapshot)) TRY(mark_end());
  }
  if (std::ranges::any_of(polled_, starts_snapshot) && !log_.has_reached_mark()) return {};
  signal_offset_ = polled_offset_;
  signals_.insert(signals_.end(), polled_.begin(), polled_.end());
  polled_.clear();
  return {};
}

Status Backfill::receive_signals() {
  if (!signal_topic_.empty()) TRY(poll_signal_topic());
  for (const Signal& signal : std::exchange(signals_, {})) {
    const Status obeyed = obey(signal);
    if (obeyed.code() != ErrorCode::invalid_argument) TRY(obeyed);
    if (!obeyed.ok())
      context_.trace().warn("ignoring the signal '{}': {}", bounded_text(signal.type),
                            obeyed.error().message);
  }
  return {};
}

Status Backfill::obey(const Signal& signal) {
  if (signal.type.starts_with("snapshot-window-")) return {};  // Debezium's own marks
  if (signal.type == "pause-snapshot" || signal.type == "resume-snapshot") {
    is_paused_ = signal.type == "pause-snapshot" && !queue_.empty();
    return {};
  }
  const Result<Json> data = serde::parse_json(trim(signal.data).empty() ? "{}" : signal.data);
  if (!data.ok()) return bad_signal("its data is not valid JSON: " + data.error().message);
  if (signal.type == "execute-snapshot" || signal.type == "stop-snapshot")
    return obey_for_tables(signal.type == "execute-snapshot", *data);
  if (signal.type != "log")
    return bad_signal(
        "the types are execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot and log");
  context_.trace().info("signal: {}", bounded_text(serde::text_member(*data, "message")));
  return {};
}

Status Backfill::obey_for_tables(bool starts, const Json& data) {
  constexpr size_t kEntriesMax = 1000;
  const Json none = Json::array();
  const Json* entries = serde::find_member(data, "data-collections");
  const Json* conditions = serde::find_member(data, "additional-conditions");
  if (entries == nullptr) entries = &none;
  if (conditions == nullptr) conditions = &none;
  if (entries->size() + conditions->size() > kEntriesMax) return bad_signal("it has more than 1000 entries");
  std::vector<Collection> wanted, filtered;
  for (const Json& entry : *entries) {
    TRY_ASSIGN(Collection collection, Collection::read(&entry));
    wanted.push_back(std::move(collection));
  }
  for (const Json& condition : *conditions) {
    TRY_ASSIGN(Collection collection, Collection::read(serde::find_member(condition, "data-collection")));
    collection.filter = serde::text_member(condition, "filter");
    filtered.push_back(std::move(collection));
  }
  TRY_ASSIGN(std::vector<TableName> tables, log_.tables());
  recorder_.rules().sort(tables);

  const auto bytes_of = [](const TableRead& read) { return serde::dump_json(read.to_json()).size(); };
  size_t bytes = 0;
  for (const TableRead& read : queue_) bytes += read.is_signalled ? bytes_of(read) : 0;
  std::vector<TableRead> named;
  for (const TableName& table : tables) {
    const std::string name = table.text();
    const auto names_it = [&](const Collection& collection) { return collection.names(name); };
    if ((starts || !wanted.empty()) && std::ranges::none_of(wanted, names_it)) continue;
    TableRead& read = named.emplace_back(TableRead{.name = table, .is_signalled = true});
    if (!starts) continue;
    read.blocks = lower_case(serde::text_member(data, "type")) == "blocking";
    read.filter = serde::text_member(data, "additional-condition");
    for (const Collection& condition : filtered) {
      if (names_it(condition)) read.filter = condition.filter;
    }
    if (read.blocks && read.filter.empty()) read.filter = scope_.statement(table);  // as in Debezium
    bytes += bytes_of(read);
    if (bytes > kSignalledBytesMax)
      return bad_signal(
          "the names and filters of the tables that wait would exceed 256 KB; send it later, or in parts");
  }
  if (named.empty()) return bad_signal("its data-collections name no captured table");
  for (TableRead& read : named) {
    const std::string name = read.name.text();
    if (starts) {
      queue_.push_back(std::move(read));
    } else if (std::erase_if(queue_, [&](const TableRead& queued) { return queued.name.text() == name; }) >
               0) {
      chunk_.reset();
      is_paused_ = is_paused_ && !queue_.empty();
      if (known_.complete) known_.complete->insert(name);  // or it would be found again as a new table
      known_.missed.erase(name);
      known_.has_changed = true;
    }
  }
  return {};
}

bool Backfill::is_queued(const TableName& table) const {
  return std::ranges::any_of(queue_, [&](const TableRead& read) {
    return is_whole(read) && read.name.name == table.name && read.name.text() == table.text();
  });
}

Status Backfill::look_for_new_tables() {
  constexpr int64_t kListMs = 5'000;
  if (reads_all_again_) {
    if (!has_marked_) TRY(mark_end());
    if (!log_.has_reached_mark()) return {};
  }
  if (!candidates_.empty()) {
    if (!log_.has_reached_mark()) return {};
    for (const TableName& table : std::exchange(candidates_, {})) {
      const bool is_new = reads_all_again_ || !known_.complete->contains(table.text());
      if (is_new && !is_queued(table) && queue_.size() < kQueuedTablesMax)
        queue_.push_back({.name = table, .filter = scope_.statement(table), .blocks = reads_all_again_});
    }
    reads_all_again_ = false;
  }
  if (chunk_ || std::abs(context_.wall_ms() - listed_ms_) < kListMs) return {};
  listed_ms_ = context_.wall_ms();

  TRY_ASSIGN(std::vector<TableName> tables, log_.tables());
  TRY(recorder_.rules().check_topics(tables));
  const std::optional<std::string> entry = recorder_.rules().unmatched_table_entry(tables);
  missing_tables_ = tables.empty() ? "no table is captured"
                    : entry        ? fmt::format("no captured table matches '{}'", *entry)
                                   : "";
  std::set<std::string> complete, missed;
  std::map<std::string, std::string> topic_ends;
  for (const TableName& table : tables) {
    const std::string name = table.text();
    const auto is_its = [&](const std::string& id) { return id == name || id.ends_with("." + name); };
    const bool is_added = known_.complete && !known_.complete->contains(name);
    const bool is_missed = std::ranges::any_of(inherited_, is_its) || known_.missed.contains(name);
    if (is_missed) missed.insert(name);
    if (!is_missed && !(is_added && reads_new_tables_ && scope_.includes(table))) complete.insert(name);
    const bool is_due = !complete.contains(name) || (reads_all_again_ && scope_.includes(table));
    if (is_due && !is_queued(table)) candidates_.push_back(table);
    const auto ends = known_.topic_ends.find(name);
    if (ends == known_.topic_ends.end() || is_added || is_due) continue;
    if (!is_queued(table)) queue_.push_back({.name = table, .topic_ends = ends->second, .is_read = true});
    topic_ends.insert(*ends);
  }
  known_.has_changed = known_.has_changed || topic_ends != known_.topic_ends;
  known_.topic_ends = std::move(topic_ends);
  inherited_.clear();
  known_.has_changed = known_.has_changed || complete != known_.complete || missed != known_.missed;
  known_.complete = std::move(complete);
  known_.missed = std::move(missed);
  if (std::erase_if(known_.cleared, [&](const std::string& name) { return !known_.missed.contains(name); }) >
      0)
    known_.has_changed = true;
  if (candidates_.empty()) {
    reads_all_again_ = false;
    return {};
  }
  recorder_.rules().sort(candidates_);
  return mark_end();
}

Status Backfill::begin_batch() {
  if (std::exchange(wants_topic_ends_, false) && !queue_.empty()) {
    TableRead& first = queue_.front();
    if (survey_.is_keyless(first.name)) {
      TRY_ASSIGN(first.copied, decide_copied_rows(first.name, false));
      if (first.copied == CopiedRows::repeated) return stop_before_repeats({{first.name.text()}});
    } else {
      TRY_ASSIGN(first.topic_ends, survey_.topic_ends(first.name));
      first.has_lost_rows = false;
    }
  }
  if (queue_.empty() || !queue_.front().is_read) return {};
  TableRead& read = queue_.front();
  TRY_ASSIGN(const std::optional<int64_t> removed, survey_.remove_stale_keys(read.name, *read.topic_ends));
  if (removed > 0) {
    // A copy can take a deleted key for one that exists: 'a' for 'A', or 1 for 1.0. So the rows are sent once more.
    context_.trace().info("has deleted {} keys that {} no longer has", *removed, read.name.text());
    read.rewind();
    read.topic_ends.emplace();
    return {};
  }
  if (!removed) read.topic_ends.reset();
  finish_table();
  return {};
}

Status Backfill::step() {
  emitted_.reset();
  if (blocking_) return unless_filter_is_wrong(continue_blocking());
  TRY_ASSIGN(const bool has_passed, pass_overlap());
  if (!has_passed) return {};
  TRY(receive_signals());
  TRY(look_for_new_tables());
  if (chunk_ && chunk_->is_stale()) chunk_.reset();
  if (chunk_ && log_.has_reached_mark()) {
    ASSERT(!queue_.empty());
    TRY(chunk_->emit(log_, recorder_, queue_.front()));
    if (chunk_->ends_table()) end_reading();
    emitted_ = std::move(chunk_);
    return {};
  }
  if (!chunk_ && is_busy() && !queue_.front().is_read) return unless_filter_is_wrong(read_chunk());
  if (!is_busy()) reader_.reset();
  return {};
}

Status Backfill::unless_filter_is_wrong(Status read) {
  if (read.ok() || connect::is_transient(read.error()) || queue_.empty() || is_whole(queue_.front()))
    return read;
  context_.trace().warn("abandoning the snapshot of {} that a signal requested: {}",
                        queue_.front().name.text(), read.error().message);
  queue_.pop_front();
  chunk_.reset();
  blocking_.reset();
  reader_.reset();
  return {};
}

Status Backfill::read_chunk() {
  ASSERT(!queue_.empty() && !chunk_ && !blocking_);
  TableRead& read = queue_.front();
  TRY_ASSIGN(database::Connection* const connection, reader());
  TRY_ASSIGN(const bool has_begun, log_.begin_after_emitted(*connection));
  if (!has_begun) return {};
  const bool is_decided = read.copied != CopiedRows::undecided;
  bool is_exact = false;
  if (is_decided) {
    if (recorder_.in_transaction()) return connection->commit();
    TRY_ASSIGN(is_exact, log_.locate_reader(reader_, read.name));
  }
  TRY_ASSIGN(const std::unique_ptr<TableScan> scan, log_.scan(*connection, read.name));
  if (!scan) {
    queue_.pop_front();
    return connection->commit();
  }
  read.adapt(*scan);
  estimated_rows_ = scan->estimated_rows;
  // Only now has the stream passed all changes that precede the snapshot.
  wants_topic_ends_ = !read.topic_ends && read.cursor.empty() && read.filter.empty() &&
                      survey_.can_find_stale_keys(read.name);
  if (survey_.is_keyless(read.name)) {
    wants_topic_ends_ = !is_decided && is_whole(read);
    if (is_decided) read.cursor.clear();
  }
  if (wants_topic_ends_) return connection->commit();
  if (read.blocks || scan->cursor.empty() || scan->table->shape.key.empty()) {
    // With transaction.boundary=connector, nothing could be committed until the snapshot ends.
    if (recorder_.in_transaction()) return connection->commit();
    if (is_decided && survey_.is_keyless(read.name)) {
      TRY(forget_cleared(read.name));
      overlap_ = {.table = read.name.text(), .is_exact = is_exact, .began_ms = context_.wall_ms()};
    }
    std::vector<std::unique_ptr<database::Connection>> readers;
    readers.push_back(std::move(reader_));
    blocking_.emplace(log_, recorder_, std::move(readers), std::vector{read}, 0);
    return {};
  }
  TRY_ASSIGN(chunk_, Chunk::read(*connection, *scan, read, chunk_rows_));
  TRY(connection->commit());
  return log_.mark_end(*connection);
}

Status Backfill::continue_blocking() {
  ASSERT(!queue_.empty() && !chunk_ && blocking_);
  TRY(log_.keep_alive());
  TRY(blocking_->fill());
  if (overlap_ && !overlap_->is_exact && !std::exchange(overlap_->has_mark, true)) TRY(mark_end());
  if (blocking_->is_done()) {
    blocking_.reset();
    if (!overlap_) end_reading();
  } else {
    queue_.front() = blocking_->current();
  }
  return {};
}

Result<bool> Backfill::pass_overlap() {
  // PostgreSQL shows a commit with synchronous_commit=off before it has flushed it, and a mark is the flushed end.
  constexpr int64_t kFlushMs = 1'000;
  if (!overlap_) return true;
  if (overlap_->has_changed && !overlap_->is_exact)
    return Error(
        ErrorCode::invalid_config,
        fmt::format(
            "{} has no key and was changed when its snapshot began, so its copies may have a row "
            "twice. An exact snapshot needs InnoDB and, on MySQL, the privilege RELOAD. Provide these "
            "or a key, or pause the table's writers, and run `millrace connect restart {}`",
            overlap_->table, context_.connector()));
  if (!overlap_->has_mark) {
    if (std::abs(context_.wall_ms() - overlap_->began_ms) < kFlushMs) return false;
    TRY(mark_end());
    overlap_->has_mark = true;
  }
  if (!log_.has_reached_mark()) return false;
  overlap_.reset();
  // Unless rewind() has asked for another snapshot.
  if (queue_.front().copied != CopiedRows::undecided) end_reading();
  return true;
}

void Backfill::end_reading() {
  TableRead& read = queue_.front();
  read.is_read = read.topic_ends && !read.topic_ends->empty();
  if (!read.is_read) finish_table();
}

void Backfill::finish_table() {
  ASSERT(!queue_.empty());
  const TableRead read = std::move(queue_.front());
  queue_.pop_front();
  context_.trace().info("has finished the snapshot of {}", read.name.text());
  is_paused_ = is_paused_ && !queue_.empty();
  if (!is_whole(read)) return;
  if (known_.complete) known_.complete->insert(read.name.text());
  known_.missed.erase(read.name.text());
  known_.topic_ends.erase(read.name.text());
  if ((read.is_signalled || read.topic_ends) && !read.has_lost_rows) known_.stale.erase(read.name.text());
  known_.has_changed = true;
}

std::optional<int64_t> Backfill::rows_left() const {
  if (queue_.empty()) return std::nullopt;
  return std::max<int64_t>(0, estimated_rows_ - queue_.front().rows);
}

std::string Backfill::activity() const {
  if (queue_.empty()) return "";
  return fmt::format("{} snapshot of {}: {} rows done, about {} left, then {} more tables",
                     is_paused_  ? "paused"
                     : blocking_ ? "blocking"
                                 : "incremental",
                     queue_.front().name.text(), queue_.front().rows, *rows_left(), queue_.size() - 1);
}

}  // namespace millrace::connectors::cdc
