// The steps that the verifications of sources and of sinks share. verification.h describes the method.
#pragma once

#include "platform/connect/task/pipeline.h"
#include "platform/connect/task/topic_reading.h"
#include "platform/connect/verify/verification.h"

namespace millrace::connect {

using TableAndKey = std::pair<std::string, std::string>;

/// Of the records that a repair writes at once.
inline constexpr size_t kRepairBatchBytesMax = 4 << 20;

class VerifyRun {
 public:
  VerifyRun(const WorkerParts& worker, const ConnectorConfig& config, blocking::Session& session,
            const VerifyOptions& options, TaskSignals& signals,
            const std::function<Status(const VerifyProgress&)>& report);
  virtual ~VerifyRun() = default;

  Result<VerifyResult> run();

 protected:
  virtual Status compare(Comparison& comparison) = 0;
  /// Sends the keys of `to_repair_` again.
  virtual Status repair() = 0;
  virtual bool can_repair(const Difference& difference) const = 0;
  /// A record that the connector would skip gives no row.
  virtual Status describe(const client::TopicPartition& where, const client::FetchedRecord& record,
                          const VisitRow& visit) = 0;

  void begin(std::string phase, int64_t total = 0);

  /// Counts rows, and keeps the rate.
  Status advance(int64_t rows);

  /// Polls `obstacle` until it is empty.
  Status await(const std::function<Result<std::string>()>& obstacle);

  /// Topics that do not exist have no partitions.
  Result<TopicOffsets> bounds_of(const std::optional<std::vector<std::string>>& topics, int64_t which,
                                 bool with_open_transactions = false);

  /// Visits the records from `next` up to `ends`, and moves `next` there.
  Status read(TopicOffsets& next, const TopicOffsets& ends, const VisitRecord& visit);

  /// Adds the records up to `ends`. Those from `settled` on are recent.
  Status add_records(Comparison& comparison, const TopicOffsets& ends, const TopicOffsets& settled);

  /// Reads the topics to their ends. Compaction may meanwhile remove a record for the sake of a newer one, so the
  /// newer ones are read, too.
  Status add_remaining_records(Comparison& comparison, const TopicOffsets& settled);

  /// Visits the latest records of the keys in `to_repair_` that `is_wanted`, and their Difference::earlier.
  Status read_latest_records(bool (*is_wanted)(const Difference&), const VisitRecord& visit);

  static TableAndKey key_of(const ComparableRow& row) { return {std::string(row.table), row.key}; }

  /// Removes from `to_repair_` the keys that have got a record since they were compared, because the pipeline itself
  /// is sending a newer version of them. `written` has the checksums of the records that a repair has just written.
  Status spare_changed_keys(std::map<TableAndKey, uint32_t> written = {});

  Status unless_invalid(const Status& status);
  void take_notes(Verifier& verifier);
  /// For a sink: its topics are the original, so nothing is known of the rows that they have lost.
  Status note_expired_topics(Comparison& comparison);

  const ConnectorConfig& config_;
  blocking::Session& session_;
  const VerifyOptions& options_;
  Status failure_;
  TaskContext context_;
  Pipeline pipeline_;
  serde::Arena arena_;
  bool reads_committed_ = true;
  std::vector<std::string> topics_;
  TopicOffsets next_;             // how far the topics have been read
  TopicOffsets compared_starts_;  // of a source's topics, before they were read
  VerifyProgress progress_;
  VerifyResult result_;
  std::map<TableAndKey, Difference> to_repair_;

 private:
  Status collect_differences(Comparison& comparison);

  const std::function<Status(const VerifyProgress&)>& report_;
  std::map<client::TopicPartition, int32_t> numbers_;  // for RecordPlace::partition
  std::map<std::string, std::set<std::string, std::less<>>> tables_of_topics_;
  /// Keys whose repair was written after a newer change. Further changes are no excuse if they differ.
  std::set<TableAndKey> overtaken_;
  std::map<std::string, std::set<std::string>> respelt_columns_;  // see Verifier
  int64_t began_ms_ = 0;
  int64_t reported_ms_ = 0;
  bool is_cut_short_ = false;
  bool has_invalid_records_ = false;
};

/// The two halves of verify(), with its parameters and errors.
Result<VerifyResult> verify_source(const WorkerParts& worker, const ConnectorConfig& config,
                                   blocking::Session& session, const VerifyOptions& options,
                                   TaskSignals& signals,
                                   const std::function<Status(const VerifyProgress&)>& report);
Result<VerifyResult> verify_sink(const WorkerParts& worker, const ConnectorConfig& config,
                                 blocking::Session& session, const VerifyOptions& options,
                                 TaskSignals& signals,
                                 const std::function<Status(const VerifyProgress&)>& report);

}  // namespace millrace::connect
