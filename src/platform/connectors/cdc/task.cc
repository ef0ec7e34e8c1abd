// The task of a connector for change data capture: the first snapshot, then the stream.
//
// The position of the log is stored before the first row is read. A snapshot that is interrupted goes on at its last key
// and sees the tables as they are then. The stream still starts at the stored position, so it repeats changes that
// such rows already show, and ends with the right state. No delete is lost, as it would be with a new position.
//
// A table without a key would keep the repeated rows. Such tables are read first, and until they are complete, an
// interrupted snapshot begins again at a new position, with a truncation of each.
//
// A truncation ends its batch, and is stored with that batch's offset. The next batch begins with its tombstones.
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <ranges>

#include "base/strings/text.h"
#include "platform/connectors/cdc/backfill.h"
#include "platform/connectors/cdc/record_format.h"
#include "platform/connectors/cdc/verifier.h"

namespace millrace::connectors::cdc {
namespace {

class CaptureTask final : public connect::SourceTask {
 public:
  static Result<std::unique_ptr<connect::SourceTask>> make(const Product& product, service::OptionTable table,
                                                           const service::Options& given,
                                                           connect::SourceContext& context) {
    RecordFormat format(table, given, context);
    const service::Settings settings(format.values());
    TRY_ASSIGN(const service::Options options, service::Options::read(table, settings));
    std::unique_ptr<CaptureTask> task(new CaptureTask(product, options, std::move(format), context));
    TRY_ASSIGN(task->scope_, SnapshotScope::read(options));
    TRY_ASSIGN(task->recorder_, Recorder::make(options, context, product));
    task->listen();
    TRY_ASSIGN(task->log_, product.open(options, context, *task->recorder_));
    task->survey_.emplace(context, *task->log_, *task->recorder_);
    task->backfill_.emplace(options, context, *task->log_, *task->recorder_, *task->survey_, task->scope_,
                            task->known_);
    return std::unique_ptr<connect::SourceTask>(std::move(task));
  }

  Status poll(connect::SourceBatch& batch) override {
    recorder_->use(batch);
    const Status filled = fill(batch);
    if (filled.code() != ErrorCode::offset_out_of_range || mode_ != "when_needed") return filled;
    context_.trace().warn("taking a new snapshot: {}", filled.error().message);
    if (known_.complete) known_.stale.insert(known_.complete->begin(), known_.complete->end());
    known_.stale.insert(known_.missed.begin(), known_.missed.end());
    TRY(KnownTables::amend_stored(context_, recorder_->prefix(),
                                  [&](KnownTables& stored) { stored.stale = known_.stale; }));
    TRY(context_.store({{{partition_, ""}}}));
    TRY(context_.store({{{std::string(connect::kRefusalPartition), ""}}}));
    return connect::unavailable(filled.error().message);
  }

  Status committed(std::span<const connect::SourceOffset> offsets) override {
    for (const connect::SourceOffset& stored : offsets) {
      if (stored.partition != partition_) continue;
      TRY_ASSIGN(const serde::Json offset, serde::parse_json(stored.offset));
      if (!is_in_first_snapshot(offset)) TRY(log_->stored(offset));
    }
    return {};
  }

 private:
  CaptureTask(const Product& product, const service::Options& options, RecordFormat format,
              connect::SourceContext& context)
      : product_(product),
        format_(std::move(format)),
        context_(context),
        mode_(options.text("snapshot.mode")),
        partition_(serde::dump_json({{"server", options.text("topic.prefix")}})),
        heartbeat_interval_ms_(options.number("heartbeat.interval.ms")),
        heartbeat_query_(options.text("heartbeat.action.query")),
        reader_count_(static_cast<size_t>(options.number("snapshot.max.threads"))),
        range_rows_(options.number("snapshot.range.rows")),
        reads_new_tables_(options.text("snapshot.new.tables") != "off"),
        known_(KnownTables::load(context, options.text("topic.prefix"))) {}

  void listen() {
    recorder_->listener = {
        .on_change =
            [this](const Table& table, const Change* change, bool is_recorded) {
              backfill_->follow(table, change, is_recorded);
              if (is_recorded && table.key_schema == nullptr && log_->may_repeat_first_snapshot())
                repeated_.try_emplace(table.name, table.shape.name);
            },
        .is_in_snapshot = [this](const Table& table) { return backfill_->is_in_snapshot(table); },
        .on_keyless_truncation = [this](const TableName& table) { return survey_->check_truncation(table); },
        .on_created = [this](const TableName& table) { note_complete(table); },
        .on_missed = [this](const TableName& table) { return note_missed(table); },
        .on_joined =
            [this](const TableName& table) { return scope_.includes(table) ? note_missed(table) : Status(); },
        .on_lost_rows = [this](const TableName& table, bool recurs) -> Status {
          if (!recurs && !known_.stale.contains(table.text())) unreported_losses_.push_back(table);
          TRY(note_lost_rows(table));
          return !recurs && can_mend(table) ? note_missed(table) : Status();
        },
        .on_prepared = [this](const Table& table) { return survey_->note(table); },
        .on_renamed = [this](const auto&... names) { return survey_->guard().note_rename(names...); }};
  }

  /// Whether the settings let a snapshot make the table's topic right.
  bool can_mend(const TableName& table) const {
    return reads_new_tables_ && scope_.includes(table) && scope_.statement(table).empty() && survey_ &&
           survey_->can_find_stale_keys(table);
  }

  Status note_lost_rows(const TableName& table) {
    constexpr size_t kStaleTablesMax = 5'000;  // they must fit into one record
    if (backfill_) backfill_->note_lost_rows(table);
    if (known_.stale.contains(table.text())) return {};
    context_.trace().warn("rows may have left {} without a record", table.text());
    if (known_.stale.size() >= kStaleTablesMax) return {};
    known_.stale.insert(table.text());
    known_.has_changed = true;
    return KnownTables::amend_stored(context_, recorder_->prefix(),
                                     [&](KnownTables& stored) { stored.stale.insert(table.text()); });
  }

  /// Stops the task once for each table whose lost rows no snapshot can delete. KnownTables::stale has the table by then.
  Status report_losses() {
    std::vector<std::string> names;
    for (const TableName& table : std::exchange(unreported_losses_, {})) {
      if (survey_->hides_keys(table) && !recorder_->skips('d')) names.push_back(table.text());
    }
    if (names.empty()) return {};
    return Error(
        ErrorCode::invalid_config,
        fmt::format(
            "rows may have left {} or changed without a record, and the connector cannot correct its copies, "
            "because the table has no key or a transform routes its rows by their content. Refill the "
            "copies, and run `millrace connect restart {}` to continue",
            fmt::join(names, ", "), context_.connector()));
  }

  Status note_missed(const TableName& table) {
    if (!reads_new_tables_) {
      context_.trace().warn(
          "the records of {} may differ from its rows. With snapshot.new.tables=off, it is "
          "read only after the signal execute-snapshot",
          table.text());
      return {};
    }
    const auto miss = [&, gaps = known_.gaps + 1](KnownTables& known) {
      known.gaps = gaps;
      if (known.complete) known.complete->erase(table.text());
      known.missed.insert(table.text());
      known.topic_ends.erase(table.text());
    };
    miss(known_);
    known_.has_changed = true;
    if (backfill_) backfill_->rewind(table);
    return KnownTables::amend_stored(context_, recorder_->prefix(), miss);
  }

  void note_complete(const TableName& table) {
    if (known_.complete && known_.complete->insert(table.text()).second) known_.has_changed = true;
  }

  Status fill(connect::SourceBatch& batch) {
    constexpr int64_t kReportMs = 1'000;
    constexpr int64_t kBacklogMs = 3'000;
    const bool was_snapshot = snapshot_.has_value();
    if (!has_started_) {
      TRY(start());
      has_started_ = true;
    } else if (snapshot_) {
      TRY(continue_snapshot());
    } else if (mode_ == "initial_only") {
      context_.sleep(kReportMs);
    } else {
      TRY(stream());
    }
    TRY(report_losses());
    TRY(survey_->guard().review());
    for (const TableName& table : survey_->take_expired()) {
      if (!snapshot_ && can_mend(table)) TRY(note_missed(table));
    }
    if (recorder_->rules().has_contested_topic()) {
      TRY_ASSIGN(const std::vector<TableName> tables, log_->tables());
      TRY(recorder_->rules().check_topics(tables));
    }

    const int64_t now_ms = context_.wall_ms();
    const bool reports =
        std::abs(now_ms - reported_ms_) >= kReportMs || was_snapshot != snapshot_.has_value();
    if (was_snapshot && !snapshot_) backlog_ms_ = 0;  // the snapshot has created topics
    // Without records, an offset is worth a write only now and then.
    if (!batch.records.empty() || reports || !recorder_->truncations().empty()) add_offsets(batch);
    batch.ends_transaction = !recorder_->in_transaction();
    if (std::abs(now_ms - backlog_ms_) >= kBacklogMs && (snapshot_ || mode_ != "initial_only")) {
      backlog_ms_ = now_ms;
      TRY(snapshot_ ? snapshot_->give_way() : refill_replaced_topics(false));
      TRY_ASSIGN(backlog_, log_->backlog());
      batch.delay_ms = backlog_.delay_ms;
      batch.unread_bytes = backlog_.unread_bytes;
      batch.retained_bytes = backlog_.retained_bytes;
    }
    if (reports) {
      reported_ms_ = now_ms;
      batch.lag = snapshot_ ? snapshot_->rows_left() : backfill_->rows_left().value_or(-1);
      context_.set_activity(activity());
    }
    return {};
  }

  Status start() {
    if (context_.offset(connect::kRefusalPartition))
      return Error(ErrorCode::offset_out_of_range, "an earlier task has found that the offset is not valid");
    const std::optional<std::string> stored = context_.offset(partition_);
    TRY_ASSIGN(const serde::Json offset, serde::parse_json(stored.value_or("{}")));
    if (stored) TRY(log_->start_at(offset));
    TRY_ASSIGN(const std::vector<TableName> captured, survey_->start());
    if (!stored) TRY(recorder_->rules().check_topics(captured));
    TRY(format_.confirm(context_, product_, recorder_->rules(), captured));
    if (stored && !is_in_first_snapshot(offset)) backfill_->load(offset);
    for (const TableName& table : captured) {
      if (stored && survey_->is_treated_differently(table, known_.treatments)) TRY(recorder_->joined(table));
    }
    if (stored && !is_in_first_snapshot(offset)) {
      load_truncations(offset);
      TRY(refill_replaced_topics(true));
      for (const TableName& table : captured) {
        const bool is_left = known_.stale.contains(table.text()) && !is_being_mended(table.text());
        if (is_left && can_mend(table)) TRY(note_missed(table));
      }
      if (mode_ == "always") backfill_->read_all_again();
      return {};
    }

    if (stored) TRY(abandon_if_keyless(captured));
    context_.set_activity("beginning a snapshot");
    std::vector<std::unique_ptr<database::Connection>> readers(scope_.reads ? reader_count_ : 0);
    for (auto& reader : readers) {
      TRY_ASSIGN(reader, log_->open_reader());
      // A transaction keeps its locks, so DDL cannot change the order of a key between two statements of the snapshot.
      if (stored) TRY(reader->begin());
    }
    if (!stored) {
      known_ = {.partition = known_.partition,
                .complete = std::set<std::string>(),
                .stale = known_.stale,
                .cleared = known_.cleared};
      (void)survey_->take_expired();  // this snapshot fills their topics
      for (const TableName& table : captured) {
        if (mode_ == "initial_only" || !can_mend(table)) continue;
        TRY_ASSIGN(std::string ends, survey_->topic_ends(table));
        if (ends.empty())
          known_.stale.erase(table.text());
        else
          known_.topic_ends[table.text()] = std::move(ends);
      }
      TRY(context_.store({{known_.to_offset()}}));
      TRY(log_->start_at_end(readers));
      TRY(context_.store({{{partition_, serde::dump_json(snapshot_offset())}}}));
    }
    if (!known_.complete) known_.complete.emplace();
    TRY_ASSIGN(std::vector<TableRead> tables, unread_tables(offset));
    if (!offset.contains("snapshot_at")) TRY(log_->announce_snapshot());
    if (!tables.empty())
      snapshot_.emplace(*log_, *recorder_, std::move(readers), std::move(tables), range_rows_);
    return {};
  }

  /// For a first snapshot that was interrupted. Fails if it cannot continue; the next task then finds no position.
  Status abandon_if_keyless(std::span<const TableName> captured) {
    std::vector<std::string> unread, repeated, stale;
    std::vector<TableName> keyless;
    for (const TableName& table : captured) {
      const bool is_complete = known_.complete && known_.complete->contains(table.text());
      if (!scope_.includes(table)) continue;
      if (!survey_->is_keyless(table)) {
        if (is_complete) stale.push_back(table.text());  // the new position skips its deletes
        continue;
      }
      if (!is_complete) unread.push_back(table.text());
      keyless.push_back(table);
    }
    if (unread.empty()) return {};
    for (const TableName& table : keyless) {
      TRY_ASSIGN(const CopiedRows copied, backfill_->decide_copied_rows(table, false));
      if (copied == CopiedRows::repeated) repeated.push_back(table.text());
    }
    TRY(KnownTables::amend_stored(context_, recorder_->prefix(),
                                  [&](KnownTables& stored) { stored.stale.insert_range(stale); }));
    TRY(context_.store({{{partition_, ""}}}));
    if (repeated.empty())
      return connect::unavailable(
          fmt::format("the snapshot begins again, because {} has no key", unread.front()));
    return backfill_->stop_before_repeats(repeated);
  }

  Status refill_replaced_topics(bool is_start) {
    std::map<std::string, std::string> ids = known_.topic_ids;
    TRY_ASSIGN(const std::vector<TableName> replaced, survey_->find_replaced_topics(ids, is_start));
    for (const TableName& table : replaced) {
      if (can_mend(table)) TRY(note_missed(table));
    }
    known_.has_changed = known_.has_changed || ids != known_.topic_ids;
    known_.topic_ids = std::move(ids);
    return {};
  }

  void load_truncations(const serde::Json& offset) {
    const Result<serde::Json> tables = serde::parse_json(serde::text_member(offset, "truncated"));
    if (!tables.ok() || !tables->is_array() || recorder_->skips('t')) return;
    for (const serde::Json& entry : *tables) {
      if (const std::optional<TableRead> table = TableRead::of_json(entry);
          table && recorder_->captures(table->name))
        recorder_->truncations().push_back({table->name});
    }
  }

  /// The table at which `offset` was interrupted comes first.
  Result<std::vector<TableRead>> unread_tables(const serde::Json& offset) {
    const Result<serde::Json> at = serde::parse_json(serde::text_member(offset, "snapshot_at"));
    const std::optional<TableRead> interrupted = at.ok() ? TableRead::of_json(*at) : std::nullopt;
    TRY_ASSIGN(std::vector<TableName> tables, log_->tables());
    TRY(recorder_->rules().check_topics(tables));
    recorder_->rules().sort(tables);
    std::vector<TableRead> unread;
    std::vector<std::string> repeated;
    for (const TableName& table : tables) {
      const std::string name = table.text();
      if (!scope_.includes(table)) note_complete(table);
      if (known_.complete->contains(name)) continue;
      unread.push_back({.name = table, .filter = scope_.statement(table)});
      if (survey_->is_keyless(table)) {
        TRY_ASSIGN(unread.back().copied, backfill_->decide_copied_rows(table, true));
        if (unread.back().copied == CopiedRows::repeated) repeated.push_back(name);
        continue;
      }
      if (!interrupted || interrupted->name.text() != name || !unread.back().filter.empty()) continue;
      unread.back() = *interrupted;
      unread.back().filter.clear();
      std::rotate(unread.begin(), unread.end() - 1, unread.end());
    }
    if (!repeated.empty()) TRY(backfill_->stop_before_repeats(repeated));
    for (const TableRead& read : unread) TRY(backfill_->forget_cleared(read.name));
    std::ranges::stable_partition(unread,
                                  [](const TableRead& read) { return read.copied != CopiedRows::undecided; });
    if (!unread.empty())
      snapshot_at_ = offset.contains("snapshot_at") ? unread.front().to_json() : serde::Json::object();
    return unread;
  }

  Status continue_snapshot() {
    TRY(snapshot_->fill());
    for (const TableName& table : snapshot_->take_finished()) note_complete(table);
    if (!snapshot_->is_done()) {
      snapshot_at_ = snapshot_->current().to_json();
      return {};
    }
    snapshot_.reset();
    context_.trace().info("has finished its snapshot");
    return {};
  }

  Status stream() {
    constexpr int64_t kIdleWaitMs = 200;
    constexpr int64_t kBusyWaitMs = 2;
    TRY(survey_->carry_out_truncations());
    TRY(backfill_->begin_batch());
    if (!backfill_->blocks()) TRY(log_->read(backfill_->is_busy() ? kBusyWaitMs : kIdleWaitMs));
    // A second snapshot replaces the rows that the copies may now have twice.
    for (const auto& [name, table] : std::exchange(repeated_, {})) {
      if (survey_->is_keyless(table) && !known_.missed.contains(name)) TRY(recorder_->joined(table));
    }
    if (!recorder_->truncations().empty()) return {};
    TRY(backfill_->step());
    if (heartbeat_interval_ms_ == 0 || std::abs(context_.wall_ms() - heartbeat_ms_) < heartbeat_interval_ms_)
      return {};
    heartbeat_ms_ = context_.wall_ms();
    recorder_->heartbeat();
    if (heartbeat_query_.empty()) return {};
    if (!heartbeat_session_) {
      TRY_ASSIGN(heartbeat_session_, log_->open_reader());
    }
    const Status ran = heartbeat_session_->execute(heartbeat_query_);
    return ran.ok() ? ran : Error(ran.code(), "heartbeat.action.query: " + ran.error().message);
  }

  serde::Json snapshot_offset() const {
    serde::Json offset = log_->offset(true);
    offset["snapshot"] = "INITIAL";
    offset["snapshot_completed"] = false;
    return offset;
  }

  void add_offsets(connect::SourceBatch& batch) {
    serde::Json offset = snapshot_ ? snapshot_offset() : log_->offset(false);
    if (snapshot_) offset["snapshot_at"] = serde::dump_json(snapshot_at_);
    backfill_->save(offset);
    serde::Json truncated;
    for (const Recorder::Truncation& truncation : recorder_->truncations())
      truncated.push_back(TableRead{.name = truncation.table}.to_json());
    if (!truncated.empty()) offset["truncated"] = serde::dump_json(truncated);
    if (std::string text = serde::dump_json(offset); text != offset_) {
      offset_ = std::move(text);
      batch.offsets.push_back({partition_, offset_});
    }
    if (survey_->take_treatments_noted() && known_.treatments != survey_->treatments()) {
      known_.treatments = survey_->treatments();
      known_.has_changed = true;
    }
    if (std::exchange(known_.has_changed, false)) batch.offsets.push_back(known_.to_offset());
  }

  std::string activity() const {
    if (snapshot_) return snapshot_->activity();
    if (mode_ == "initial_only")
      return "the snapshot is complete, and snapshot.mode=initial_only streams nothing";
    std::string words = "streaming changes";
    if (backlog_.delay_ms >= 1000) words += fmt::format(", {} s behind", *backlog_.delay_ms / 1000);
    const std::string caveat = log_->caveat();
    if (!caveat.empty()) words += ", but " + caveat;
    if (caveat.empty() && !backfill_->missing_tables().empty())
      words += fmt::format(", but {}: check table.include.list (SCHEMA.TABLE) and the user's right SELECT",
                           backfill_->missing_tables());
    const std::string besides = backfill_->activity();
    if (!besides.empty()) words = backfill_->blocks() ? besides : words + "; " + besides;
    if (const int64_t lost = recorder_->types().losses().count; lost > 0)
      words += fmt::format("; {} values were replaced, because their fields cannot hold them", lost);
    return words + stale_warning();
  }

  bool is_being_mended(const std::string& table) const {
    return known_.missed.contains(table) || known_.topic_ends.contains(table);
  }

  std::string stale_warning() const {
    constexpr size_t kNamedMax = 5;
    std::vector<std::string> stale;
    std::ranges::copy_if(known_.stale, std::back_inserter(stale),
                         [&](const std::string& table) { return !is_being_mended(table); });
    const size_t count = stale.size();
    if (count == 0) return "";
    return fmt::format(
        "; rows may have been removed from {}{} without a record, so the topic and its copies may still have "
        "them: the signal execute-snapshot ends this warning, and deletes them unless `millrace connect "
        "verify {}` still finds them",
        fmt::join(stale | std::views::take(kNamedMax), ", "),
        count > kNamedMax ? fmt::format(" and {} more tables", count - kNamedMax) : "", context_.connector());
  }

  const Product& product_;
  const RecordFormat format_;
  connect::SourceContext& context_;
  const std::string mode_;
  const std::string partition_;
  const int64_t heartbeat_interval_ms_;
  const std::string heartbeat_query_;
  const size_t reader_count_;
  const int64_t range_rows_;
  const bool reads_new_tables_;
  SnapshotScope scope_;
  KnownTables known_;
  std::vector<TableName> unreported_losses_;
  std::map<std::string, TableName>
      repeated_;  // the latest read may have repeated rows of their first snapshot
  std::unique_ptr<Recorder> recorder_;
  std::unique_ptr<ChangeLog> log_;
  std::optional<Survey> survey_;
  std::optional<Backfill> backfill_;
  std::optional<Snapshot> snapshot_;
  std::unique_ptr<database::Connection> heartbeat_session_;
  serde::Json snapshot_at_;  // where a restart would continue the snapshot
  std::string offset_;       // the latest that a batch had
  ChangeLog::Backlog backlog_;
  int64_t heartbeat_ms_ = 0;
  int64_t reported_ms_ = 0;
  int64_t backlog_ms_ = 0;
  bool has_started_ = false;
};

Status check_shared_options(const service::Options& options, connect::Context& context,
                            const Product& product) {
  TRY(Recorder::make(options, context, product));
  TRY(SnapshotScope::read(options));
  for (const std::string& channel : options.list("signal.enabled.channels")) {
    if (channel != "source" && channel != "kafka")
      return connect::wrong_setting("signal.enabled.channels", "the channels are source and kafka");
  }
  return {};
}

}  // namespace

/// Debezium has written `true` before version 3, and marks the last row's offset as completed.
bool is_in_first_snapshot(const serde::Json& offset) {
  const auto is_true = [&](std::string_view key) {
    return serde::boolean_member(offset, key).value_or(false);
  };
  return (is_true("snapshot") || serde::string_member(offset, "snapshot") == "INITIAL") &&
         !is_true("snapshot_completed") && !is_true("last_snapshot_record");
}

std::vector<std::string> initial_statements_of(const service::Options& options) {
  const std::string all = options.text("database.initial.statements");
  std::vector<std::string> statements(1);
  for (std::string_view text = all; !text.empty();) {
    statements.back() += take_until(text, ';');
    if (take_prefix(text, ";"))
      statements.back() += ';';
    else
      statements.emplace_back();
  }
  std::erase_if(statements, [](const std::string& statement) { return trim(statement).empty(); });
  return statements;
}

connect::ConnectorPlugin make_connector(connect::PluginInfo info, const Product& product) {
  const service::OptionTable table = info.options;
  return {.info = std::move(info),
          .make_source =
              [product = std::make_shared<Product>(product), table](const service::Options& options,
                                                                    connect::SourceContext& context) {
                return CaptureTask::make(*product, table, options, context);
              },
          .check = [product](const service::Options& options, connect::Context& context) -> Status {
            TRY(check_shared_options(options, context, product));
            return product.check(options, context);
          },
          .test_connection = [product](const service::Options& options, connect::Context& context) -> Status {
            TRY_ASSIGN(const std::unique_ptr<Recorder> recorder, Recorder::make(options, context, product));
            return product.test_connection(options, context, *recorder);
          },
          .tasks_max = [](const service::Options&) { return 1; },
          .supports_exactly_once = [](const service::Options&) { return true; },
          .recovers_from_refusal =
              [](const service::Options& options) { return options.text("snapshot.mode") == "when_needed"; },
          .needs_fencing = [](const service::Options&) { return true; },
          .make_source_verifier =
              [product = std::make_shared<Product>(product), table](const service::Options& options,
                                                                    connect::SourceContext& context) {
                return make_verifier(*product, table, options, context);
              }};
}

}  // namespace millrace::connectors::cdc
