// The task of a connector for change data capture: the first snapshot, then the stream.
//
// The position of the log is stored before the first row is read. A snapshot that is interrupted goes on at its last key
// and sees the tables as they are then. The stream still starts at the stored position, so it repeats changes that
// such rows already show, and ends with the right state. No delete is lost, as it would be with a new position.
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <ranges>

#include "base/strings/text.h"
#include "platform/connectors/cdc/backfill.h"
#include "platform/connectors/cdc/verifier.h"

namespace millrace::connectors::cdc {
namespace {

class CaptureTask final : public connect::SourceTask {
 public:
  static Result<std::unique_ptr<connect::SourceTask>> make(const Product& product,
                                                           const service::Options& options,
                                                           connect::SourceContext& context) {
    std::unique_ptr<CaptureTask> task(new CaptureTask(options, context));
    TRY_ASSIGN(task->scope_, SnapshotScope::read(options));
    TRY_ASSIGN(task->recorder_, Recorder::make(options, context, product));
    task->listen();
    TRY_ASSIGN(task->log_, product.open(options, context, *task->recorder_));
    task->backfill_.emplace(options, context, *task->log_, *task->recorder_, task->scope_, task->known_);
    return std::unique_ptr<connect::SourceTask>(std::move(task));
  }

  Status poll(connect::SourceBatch& batch) override {
    recorder_->use(batch);
    const Status filled = fill(batch);
    if (filled.code() != ErrorCode::offset_out_of_range || mode_ != "when_needed") return filled;
    context_.trace().warn("taking a new snapshot, which cannot show what was deleted meanwhile: {}",
                          filled.error().message);
    if (known_.complete) known_.stale.insert(known_.complete->begin(), known_.complete->end());
    known_.stale.insert(known_.missed.begin(), known_.missed.end());
    KnownTables stored = KnownTables::load(context_, recorder_->prefix());
    stored.stale = known_.stale;
    TRY(context_.store({{stored.to_offset()}}));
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
  CaptureTask(const service::Options& options, connect::SourceContext& context)
      : context_(context),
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
        .on_change = [this](const Table& table, const Change* change,
                            bool is_recorded) { backfill_->follow(table, change, is_recorded); },
        .on_created = [this](const TableName& table) { note_complete(table); },
        .on_missed = [this](const TableName& table) { return note_missed(table); },
        .on_joined =
            [this](const TableName& table) { return scope_.includes(table) ? note_missed(table) : Status(); },
        .on_lost_rows = [this](const TableName& table) { return note_lost_rows(table); }};
  }

  Status note_lost_rows(const TableName& table) {
    constexpr size_t kStaleTablesMax = 5'000;  // they must fit into one record
    if (backfill_) backfill_->note_lost_rows(table);
    if (known_.stale.contains(table.text())) return {};
    context_.trace().warn("rows may have left {} without a record", table.text());
    if (known_.stale.size() >= kStaleTablesMax) return {};
    known_.stale.insert(table.text());
    known_.has_changed = true;
    KnownTables stored = KnownTables::load(context_, recorder_->prefix());
    stored.stale.insert(table.text());
    return context_.store({{stored.to_offset()}});
  }

  Status note_missed(const TableName& table) {
    if (!reads_new_tables_) {
      context_.trace().warn(
          "the records of {} may differ from its rows. With snapshot.new.tables=off, it is "
          "read only after the signal execute-snapshot",
          table.text());
      return {};
    }
    // `known_` may have tables whose last rows are not acknowledged yet.
    KnownTables stored = KnownTables::load(context_, recorder_->prefix());
    stored.gaps = ++known_.gaps;
    for (KnownTables* known : {&stored, &known_}) {
      if (known->complete) known->complete->erase(table.text());
      known->missed.insert(table.text());
    }
    known_.has_changed = true;
    if (backfill_) backfill_->rewind(table);
    return context_.store({{stored.to_offset()}});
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
    if (recorder_->rules().has_contested_topic()) {
      TRY_ASSIGN(const std::vector<TableName> tables, log_->tables());
      TRY(recorder_->rules().check_topics(tables));
    }

    const int64_t now_ms = context_.wall_ms();
    const bool reports =
        std::abs(now_ms - reported_ms_) >= kReportMs || was_snapshot != snapshot_.has_value();
    // Without records, an offset is worth a write only now and then.
    if (!batch.records.empty() || reports) add_offsets(batch);
    batch.ends_transaction = !recorder_->in_transaction();
    if (std::abs(now_ms - backlog_ms_) >= kBacklogMs && (snapshot_ || mode_ != "initial_only")) {
      backlog_ms_ = now_ms;
      if (snapshot_) TRY(snapshot_->give_way());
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
    if (stored && !is_in_first_snapshot(offset)) {
      backfill_->load(offset);
      if (mode_ == "always") backfill_->read_all_again();
      return {};
    }

    context_.set_activity("beginning a snapshot");
    std::vector<std::unique_ptr<database::Connection>> readers(scope_.reads ? reader_count_ : 0);
    for (auto& reader : readers) {
      TRY_ASSIGN(reader, log_->open_reader());
      // A transaction keeps its locks, so DDL cannot change the order of a key between two statements of the snapshot.
      if (stored) TRY(reader->begin());
    }
    if (!stored) {
      known_ = {.partition = known_.partition, .complete = std::set<std::string>(), .stale = known_.stale};
      TRY(context_.store({{known_.to_offset()}}));
      TRY(log_->start_at_end(readers));
      TRY(context_.store({{{partition_, serde::dump_json(snapshot_offset())}}}));
    }
    if (!known_.complete) known_.complete.emplace();
    if (!offset.contains("snapshot_at")) TRY(log_->announce_snapshot());
    TRY_ASSIGN(std::vector<TableRead> tables, unread_tables(offset));
    if (!tables.empty())
      snapshot_.emplace(*log_, *recorder_, std::move(readers), std::move(tables), range_rows_);
    return {};
  }

  /// The table at which `offset` was interrupted comes first.
  Result<std::vector<TableRead>> unread_tables(const serde::Json& offset) {
    const Result<serde::Json> at = serde::parse_json(serde::text_member(offset, "snapshot_at"));
    const std::optional<TableRead> interrupted = at.ok() ? TableRead::of_json(*at) : std::nullopt;
    TRY_ASSIGN(std::vector<TableName> tables, log_->tables());
    TRY(recorder_->rules().check_topics(tables));
    recorder_->rules().sort(tables);
    std::vector<TableRead> unread;
    for (const TableName& table : tables) {
      const std::string name = table.text();
      if (!scope_.includes(table)) note_complete(table);
      if (known_.complete->contains(name)) continue;
      unread.push_back({.name = table, .filter = scope_.statement(table)});
      if (!interrupted || interrupted->name.text() != name || !unread.back().filter.empty()) continue;
      unread.back() = *interrupted;
      unread.back().filter.clear();
      std::rotate(unread.begin(), unread.end() - 1, unread.end());
    }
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
    if (!backfill_->blocks()) TRY(log_->read(backfill_->is_busy() ? kBusyWaitMs : kIdleWaitMs));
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
    if (std::string text = serde::dump_json(offset); text != offset_) {
      offset_ = std::move(text);
      batch.offsets.push_back({partition_, offset_});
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
    if (!recorder_->caveat().empty())
      words += (caveat.empty() ? ", but " : "; ") + recorder_->caveat();
    else if (caveat.empty() && backfill_->finds_no_table())
      words +=
          ", but no table is captured: check table.include.list (SCHEMA.TABLE) and the user's right SELECT";
    const std::string besides = backfill_->activity();
    if (!besides.empty()) words = backfill_->blocks() ? besides : words + "; " + besides;
    return known_.stale.empty() ? words : words + "; " + stale_warning();
  }

  std::string stale_warning() const {
    constexpr size_t kNamedMax = 5;
    const size_t count = known_.stale.size();
    return fmt::format(
        "rows may have been removed from {}{} without a record, so the topic and its copies may still have "
        "them: `millrace connect verify {} --repair` deletes them, and the signal execute-snapshot then "
        "ends this warning",
        fmt::join(known_.stale | std::views::take(kNamedMax), ", "),
        count > kNamedMax ? fmt::format(" and {} more tables", count - kNamedMax) : "", context_.connector());
  }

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
  std::unique_ptr<Recorder> recorder_;
  std::unique_ptr<ChangeLog> log_;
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
              [product = std::make_shared<Product>(product)](const service::Options& options,
                                                             connect::SourceContext& context) {
                return CaptureTask::make(*product, options, context);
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
