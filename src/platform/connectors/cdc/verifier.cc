#include "platform/connectors/cdc/verifier.h"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "platform/connectors/cdc/backfill.h"
#include "platform/connectors/cdc/record_format.h"
#include "platform/connectors/database/source_rows.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::cdc {
namespace {

class CaptureVerifier final : public connect::SourceVerifier {
 public:
  CaptureVerifier(const service::Options& options, connect::SourceContext& context)
      : context_(context),
        rows_(placeholder_forms(
            options.settings().text("unavailable.value.placeholder", kDefaultPlaceholder))) {}

  Status start(const Product& product, const service::Options& options) {
    TRY_ASSIGN(const SnapshotScope scope, SnapshotScope::read(options));
    TRY_ASSIGN(recorder_, Recorder::make(options, context_, product));
    const auto nothing = [](const TableName&) { return Status(); };
    recorder_->listener.on_change = [](const Table&, const Change*, bool) {};
    recorder_->listener.on_created = [](const TableName&) {};
    recorder_->listener.on_missed = recorder_->listener.on_joined = nothing;
    recorder_->listener.on_lost_rows = [](const TableName&, bool) { return Status(); };
    recorder_->types().losses() = {.are_tolerated = true, .counts_rounding = true};
    recorder_->use(first_batch_);
    TRY_ASSIGN(log_, product.open(options, context_, *recorder_));
    // A repair writes records, so it must not reveal what the task would not.
    TRY(survey_.emplace(context_, *log_, *recorder_).start());
    recorder_->listener.on_prepared = [this](const Table& table) { return survey_->note(table); };
    std::vector<std::unique_ptr<database::Connection>> readers(1);
    TRY_ASSIGN(readers[0], log_->open_reader());
    TRY(log_->start_at_end(readers));
    TRY_ASSIGN(const std::vector<TableName> tables, log_->tables());
    const bool skips_deletes = std::ranges::contains(options.list("skipped.operations"), "d");
    if (skips_deletes)
      notes.insert("skipped.operations leaves out deletes, so extra keys were not looked for.");
    std::vector<TableRead> reads;
    for (const TableName& table : tables) {
      TRY_ASSIGN(const std::unique_ptr<TableScan> scan, log_->scan(*readers[0], table));
      if (!scan) continue;
      const bool has_statement = !scope.statement(table).empty();
      if (scan->table->is_signal_table || has_statement || skips_deletes)
        topics_with_other_keys.insert(scan->table->topic);
      if (scan->table->is_signal_table) continue;
      if (scan->table->key_schema == nullptr) {
        leave_out(fmt::format("{} has no key, so it was not compared.", table.text()));
      } else if (has_statement) {
        leave_out(
            fmt::format("{} has its own statement for snapshots, so it was not compared.", table.text()));
      } else {
        topics_.insert(scan->table->topic);
        reads.push_back({.name = table});
      }
    }
    if (reads.empty()) return Error(ErrorCode::invalid_config, "no captured table has a key");
    snapshot_.emplace(*log_, *recorder_, std::move(readers), std::move(reads), 0);
    return {};
  }

  Result<bool> scan(connect::SourceBatch& batch) override {
    constexpr int64_t kGiveWayMs = 3'000;
    recorder_->use(batch);
    TRY(snapshot_->fill());
    TRY(survey_->guard().review());
    batch.lag = snapshot_->rows_left();
    if (std::abs(context_.wall_ms() - gave_way_ms_) >= kGiveWayMs) {
      gave_way_ms_ = context_.wall_ms();
      TRY(snapshot_->give_way());
    }
    if (!snapshot_->is_done()) return true;
    if (const int64_t lost = recorder_->types().losses().count; lost > 0)
      leave_out(fmt::format(
          "The records cannot hold {} values of the tables exactly; see "
          "event.converting.failure.handling.mode, time.precision.mode and decimal.handling.mode.",
          lost));
    snapshot_.reset();  // ends the transaction, which may hold up DDL
    TRY_ASSIGN(const auto reader, log_->open_reader());
    TRY(log_->mark_end(*reader));
    return false;
  }

  std::set<std::string> topics() const override { return topics_; }

  Result<std::string> awaited(const connect::SourceContext& stored) override {
    const std::string& prefix = recorder_->prefix();
    TRY_ASSIGN(const serde::Json offset,
               serde::parse_json(stored.offset(serde::dump_json({{"server", prefix}})).value_or("{}")));
    if (offset.empty() || is_in_first_snapshot(offset))
      return std::string("its first snapshot has not ended");
    const KnownTables known = KnownTables::load(stored, prefix);
    if (offset.contains("snapshot_queue") || !known.missed.empty() || !known.topic_ends.empty())
      return std::string("a table waits for its snapshot");
    if (offset.contains("truncated")) return std::string("it is deleting the keys of a truncated table");
    return std::string(log_->is_past_mark(offset) ? "" : "it has not read the database's log up to the scan");
  }

  Status describe(const connect::Record& record, const connect::VisitRow& visit) override {
    return rows_.describe(record, {}, visit);
  }

 private:
  connect::SourceContext& context_;
  SourceRows rows_;
  connect::SourceBatch first_batch_;  // for what the log emits before the scan
  std::unique_ptr<Recorder> recorder_;
  std::unique_ptr<ChangeLog> log_;
  std::optional<Survey> survey_;
  std::optional<Snapshot> snapshot_;
  std::set<std::string> topics_;
  int64_t gave_way_ms_ = context_.wall_ms();
};

}  // namespace

Result<std::unique_ptr<connect::SourceVerifier>> make_verifier(const Product& product,
                                                               service::OptionTable table,
                                                               const service::Options& options,
                                                               connect::SourceContext& context) {
  // With these settings no slot or publication is touched, and the server is not locked.
  service::Settings::Values values = RecordFormat(table, options, context).values();
  values[kVerifiedSnapshotMode] = options.text("snapshot.mode");
  values["snapshot.mode"] = "initial_only";
  if (service::find_option(table, "snapshot.locking.mode") != nullptr)
    values["snapshot.locking.mode"] = "none";
  const service::Settings settings(std::move(values));
  TRY_ASSIGN(const service::Options own, service::Options::read(table, settings));
  auto verifier = std::make_unique<CaptureVerifier>(own, context);
  TRY(verifier->start(product, own));
  return std::unique_ptr<connect::SourceVerifier>(std::move(verifier));
}

}  // namespace millrace::connectors::cdc
