// The steps of compaction that need the log: finding the segments that may be compacted, and swapping cleaned
// segments in. compaction.h describes a whole run. The caller checks cleanup.policy. A part of Log: the rules
// for locks in log.h apply.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "log/compaction/compaction.h"
#include "log/log_config.h"

namespace millrace::log {

class LogAppender;
class LogDirectory;
class LogSync;
class ProducerHistory;
class SegmentList;

/// How much of a compacted log is waiting for compaction.
struct CompactionNeed {
  uint64_t clean_bytes = 0;
  uint64_t dirty_bytes = 0;  // in closed segments that cannot change any more and are old enough
  bool overdue = false;      // the first dirty segment is older than max.compaction.lag.ms
  bool unsynced = false;     // the next closed segment must be synced before it can be compacted

  double dirty_ratio() const {
    const uint64_t all = clean_bytes + dirty_bytes;
    return all == 0 ? 0 : static_cast<double>(dirty_bytes) / static_cast<double>(all);
  }
};

class LogCompactor {
 public:
  LogCompactor(LogDirectory& files, const LogConfig& config, SegmentList& segments,
               ProducerHistory& producers, const LogSync& sync, LogAppender& appender)
      : files_(files),
        config_(config),
        segments_(segments),
        producers_(producers),
        sync_(sync),
        appender_(appender) {}
  /// For Log::copy().
  void copy_from(const LogCompactor& other);

  /// The log is compacted below this offset, and dirty from there on.
  Offset cleaned_end() const { return cleaned_end_; }
  void set_cleaned_end(Offset end);
  /// Call it after a truncation. Lowers cleaned_end() to the base of the active segment.
  void truncated();
  /// Also covers what other replicas removed before this log copied from them. A truncation does not lower it.
  const CompactionHorizon& horizon() const { return horizon_; }
  /// Call it after write_horizon().
  void set_horizon(const CompactionHorizon& horizon) { horizon_ = horizon; }

  /// Rolls the active segment if it is older than max.compaction.lag.ms. Errors: those of Log::roll().
  Status roll_overdue(Now now);
  /// Measures the clean and dirty parts. Changes nothing, so it can run on a Log::copy(). A copy has no
  /// producer state: pass the last stable offset as its `high_watermark`. Errors: io_error, corrupt.
  Result<CompactionNeed> compaction_need(Now now, Offset high_watermark);
  /// Plans to compact everything that may be compacted now. The plan has no source segments if nothing is
  /// dirty. Can run on a copy, like compaction_need().
  Result<CompactionPlan> plan_compaction(Now now, Offset high_watermark);
  /// Adds the known producers to a plan that was made on a copy. Errors: cancelled (the log was truncated).
  Status add_producers(CompactionPlan& plan) const;

  /// Renames the .cleaned segment to .swap. After a crash the next open completes the swap. The directory
  /// must be synced before finish_swap(). Errors (nothing changed): cancelled (the sources are gone, or
  /// another swap is in progress), closed, kafka_storage_error, io_error.
  Status begin_swap(const CleanedGroup& group);
  /// Replaces the source segments by the cleaned segment, and renames their files for later deletion.
  /// `synced`: the result of the directory sync. Errors: cancelled (the log was truncated meanwhile), closed,
  /// io_error (the log is then failed).
  Status finish_swap(const CleanedGroup& group, const Status& synced, Now now);
  /// Cancels a swap in progress. Called before a truncation, because after a crash the .swap file could bring
  /// back truncated records.
  Status cancel_swap();
  /// True if a swap in progress replaces records below `offset`. Their segments must not be deleted now.
  bool swaps_below(Offset offset) const { return swap_base_ != kNoOffset && swap_base_ < offset; }

 private:
  Result<Offset> cleanable_end(Now now, Offset high_watermark);
  std::optional<size_t> find_sources(const CleanedGroup& group) const;
  Status replace_sources(const CleanedGroup& group, size_t first, Now now);

  LogDirectory& files_;
  const LogConfig& config_;
  SegmentList& segments_;
  ProducerHistory& producers_;
  const LogSync& sync_;
  LogAppender& appender_;
  Offset cleaned_end_{0};
  CompactionHorizon horizon_;
  Offset swap_base_ = kNoOffset;  // base offset of the .swap file of a swap in progress
};

}  // namespace millrace::log
