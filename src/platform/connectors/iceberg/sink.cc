// The task of the Iceberg sink: routes records to tables, and decides when they are committed.
//
// A commit happens only before the records of a put() are looked at. The dead letters of all earlier records are then
// stored, so a task that skips those records after a kill loses none.
#include <ranges>

#include "base/strings/text.h"
#include "platform/connectors/batch_sink.h"
#include "platform/connectors/iceberg/iceberg.h"
#include "platform/connectors/iceberg/options.h"
#include "platform/connectors/iceberg/router.h"
#include "platform/connectors/iceberg/table_writer.h"
#include "platform/connectors/iceberg/verifier.h"

namespace millrace::connectors::iceberg {
namespace {

constexpr size_t kTablesMax = 1000;
/// A task may always hold so much for files, and as much for rounds. Otherwise it would store each record alone while
/// other tasks exhaust the budget.
constexpr size_t kOwnMemoryBytes = 1 << 20;
constexpr size_t kRecordsPerMemoryCheck = 256;

class Sink final : public connect::SinkTask {
 public:
  Sink(Settings settings, connect::SinkContext& context)
      : settings_(std::move(settings)), context_(context), environment_{settings_, context} {}

  Status start() { return environment_.catalog.connect(); }

  Status put(std::span<const connect::Record> records) override {
    TRY(failure_);
    TRY(commit_due());
    if (records.empty()) TRY(check_while_idle());
    const int64_t now_ms = context_.wall_ms();
    for (size_t i = 0; i < records.size(); ++i) {
      const Status written = write(records[i], now_ms);
      if (!written)
        TRY(written.code() == ErrorCode::invalid_record ? context_.reject(records[i], written.error())
                                                        : written);
      if (i % kRecordsPerMemoryCheck == 0) TRY(keep_budget());
    }
    TRY(keep_budget());
    int64_t pending = 0;
    for (const auto& [name, table] : tables_) pending += table.pending_records();
    context_.set_activity(
        fmt::format("{} {} for the next commit", pending, pending == 1 ? "record waits" : "records wait"));
    return {};
  }

  std::optional<int64_t> first_pending(const client::TopicPartition& where) const override {
    std::optional<int64_t> first;
    for (const auto& [name, table] : tables_) {
      if (const std::optional<int64_t> own = table.first_pending(where))
        first = std::min(*own, first.value_or(*own));
    }
    return first;
  }

  /// A task that is stopping cannot send requests. The next one reads its records again.
  Status flush() override {
    for (auto& [name, table] : tables_) {
      if (failure_ && !context_.stopping()) failure_ = table.commit();
    }
    return failure_;
  }

  void close(const client::Partitions& lost) override {
    for (const client::TopicPartition& where : lost) {
      if (first_pending(where))
        failure_ =
            connect::unavailable("the task has lost a partition whose records share files with others");
      for (auto& [name, table] : tables_) table.forget(where);
    }
  }

 private:
  Status write(const connect::Record& record, int64_t now_ms) {
    if (record.value.value.is_null() && !settings_.upserts)
      return unwanted_tombstone(", or set iceberg.tables.upsert-mode-enabled=true");
    TRY_ASSIGN(const std::optional<Change> asked, change_of(record, settings_));
    if (!asked) return {};
    const Change& change = *asked;
    const std::span<const std::string_view> names = router_.tables_of(record, change);
    Status refusal;
    for (const std::string_view name : names) {
      TRY_ASSIGN(TableWriter* const table, writer_of(name));
      if (Status written = table->write(record.origin, change, now_ms); !written) {
        if (written.code() != ErrorCode::invalid_record) return written;
        refusal = std::move(written);
      }
    }
    if (!names.empty()) return refusal;
    return context_.skip(record, Error(ErrorCode::invalid_record, "the record matches no table"));
  }

  Result<TableWriter*> writer_of(std::string_view wanted) {
    if (const auto known = tables_.find(wanted); known != tables_.end()) return &known->second;
    const std::string name(wanted);
    if (!is_table_name(name))
      return Error(ErrorCode::invalid_record, fmt::format("'{}' is not NAMESPACE.TABLE", bounded_text(name)));
    if (settings_.tables.empty()) {
      const Status found = Table(name, environment_).refresh();
      TRY(found.code() == ErrorCode::invalid_config ? Error(ErrorCode::invalid_record, found.error().message)
                                                    : found);
    }
    if (tables_.size() == kTablesMax)
      return Error(ErrorCode::limit_exceeded,
                   fmt::format("a task writes to at most {} tables; use several connectors", kTablesMax));
    return &tables_.try_emplace(name, name, environment_, context_).first->second;
  }

  Status commit_due() {
    const bool is_full = std::exchange(must_commit_, false);
    for (auto& [name, table] : tables_) {
      const int64_t age_ms = context_.wall_ms() - table.began_ms();
      if (is_full || age_ms >= settings_.interval_ms || age_ms < 0) TRY(table.commit());
    }
    // Tables whose names come from records come and go.
    if (tables_.size() > kTablesMax / 2)
      std::erase_if(tables_, [](const auto& entry) { return entry.second.pending_records() == 0; });
    return {};
  }

  Status check_while_idle() {
    constexpr int64_t kIdleCheckMs = 60'000;
    if (!settings_.upserts || !context_.checks_target() ||
        std::abs(context_.wall_ms() - checked_ms_) < kIdleCheckMs)
      return {};
    checked_ms_ = context_.wall_ms();
    std::set<std::string> names(std::from_range, settings_.tables | std::views::filter(is_table_name));
    names.insert_range(std::views::keys(tables_));
    for (const std::string& name : names) {
      Table table(name, environment_);
      // A commit reports the other problems.
      if (!table.refresh() || !table.exists()) continue;
      if (Status kept = check_not_emptied(table); kept.code() == ErrorCode::invalid_config) return kept;
    }
    return {};
  }

  Status keep_budget() {
    while (true) {
      size_t files = 0, rounds = 0;
      TableWriter* largest = nullptr;
      for (auto& [name, table] : tables_) {
        files += table.file_bytes();
        rounds += table.round_bytes();
        if (largest == nullptr || table.file_bytes() > largest->file_bytes()) largest = &table;
      }
      lease_ = context_.memory().take(files + rounds);
      if (!context_.memory().exhausted()) return {};
      must_commit_ = must_commit_ || rounds > std::max(files, kOwnMemoryBytes);
      if (files <= kOwnMemoryBytes) return {};
      TRY(largest->shrink());
    }
  }

  const Settings settings_;
  connect::SinkContext& context_;
  Environment environment_;
  std::map<std::string, TableWriter, std::less<>> tables_;
  Router router_{settings_};
  service::Budget::Lease lease_;
  int64_t checked_ms_ = 0;
  bool must_commit_ = false;
  Status failure_;  // for the next put()
};

Status test_connection(const service::Options& options, connect::Context& context) {
  constexpr int64_t kTimeoutMs = 10'000;
  TRY_ASSIGN(Settings settings, Settings::of(options, context));
  settings.catalog.http.timeout_ms = kTimeoutMs;
  Environment environment{settings, context};
  TRY(environment.catalog.connect());
  for (const std::string& name : settings.tables) {
    Table table(name, environment);
    if (!is_table_name(name)) continue;
    TRY(table.refresh());
    if (table.exists()) TRY(FileRules::of(settings.write_properties, table.metadata().properties));
    TRY(table.probe_storage());
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<connect::SinkTask>> make_task(Settings settings, connect::SinkContext& context) {
  auto sink = std::make_unique<Sink>(std::move(settings), context);
  TRY(sink->start());
  return std::unique_ptr<connect::SinkTask>(std::move(sink));
}

}  // namespace millrace::connectors::iceberg

millrace::connect::ConnectorPlugin millrace::connectors::iceberg_sink() {
  return {
      .info = {.class_name = "org.apache.iceberg.connect.IcebergSinkConnector",
               .other_names = {"io.tabular.iceberg.connect.IcebergSinkConnector"},
               .summary =
                   "Writes records into Iceberg tables, or keeps the current rows of a change stream there.",
               .options = iceberg::kOptions,
               .ignored = iceberg::kIgnored,
               .guarantee = "exactly once",
               .tried = "tried against Iceberg's REST catalog 1.12.0, SeaweedFS 4.18 and MinIO 2025-01-20",
               .example = "topics=orders\n"
                          "iceberg.catalog.uri=http://localhost:8181\n"
                          "iceberg.tables=shop.orders\n"
                          "iceberg.tables.auto-create-enabled=true\n"
                          "iceberg.tables.evolve-schema-enabled=true\n"
                          "iceberg.control.commit.interval-ms=10000\n"},
      .make_sink = [](const service::Options& options,
                      connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
        TRY_ASSIGN(iceberg::Settings settings, iceberg::Settings::of(options, context));
        return iceberg::make_task(std::move(settings), context);
      },
      .check = [](const service::Options& options, connect::Context& context) -> Status {
        TRY(iceberg::Settings::of(options, context));
        return {};
      },
      .test_connection = iceberg::test_connection,
      .keeps_rows_by_key =
          [](const service::Options& options) {
            return options.flag("iceberg.tables.upsert-mode-enabled") ||
                   !options.text("iceberg.tables.cdc-field").empty();
          },
      .make_sink_verifier = [](const service::Options& options, connect::SinkContext& context)
          -> Result<std::unique_ptr<connect::SinkVerifier>> {
        TRY_ASSIGN(iceberg::Settings settings, iceberg::Settings::of(options, context));
        return iceberg::make_verifier(std::move(settings), context);
      }};
}
