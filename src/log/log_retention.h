// Removes records from the beginning of one log: by retention.ms, retention.bytes and DeleteRecords. A part
// of Log: the rules for locks in log.h apply.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "log/log_config.h"
#include "log/producers/producer_state.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogAppender;
class LogCompactor;
class LogDirectory;
class LogEpochs;
class ProducerHistory;
class SegmentList;

/// Which rules may delete segments. Segments below the log start are deleted in every case.
enum class RetentionScope : uint8_t {
  log_start,  // no other rule, as on a follower
  size,       // also retention.bytes
  all,        // also retention.bytes and retention.ms
};

/// The segments that retention may delete: by age, by size, or because they lie below the log start.
struct ExpiredSegments {
  Offset end = kNoOffset;  // the segments below this offset have expired
  uint64_t generation = 0;
  std::string reason;                      // "retention.ms", ...: for the trace line
  std::optional<ProducerState> producers;  // the state at `end`, unless a roll is going to write it
  bool replayed = false;                   // segments were read for it
  bool empty() const { return end == kNoOffset; }
};

/// What retention is going to delete: the records below `log_start`, and the segments below `end`.
struct Retention {
  Offset log_start = kNoOffset;
  Offset end = kNoOffset;  // a snapshot has the producers there; the log start can be segments further
  uint64_t generation = 0;
  std::string reason;  // "retention.ms", ...: for the trace line
  bool empty() const { return log_start == kNoOffset; }
};

struct DeletedSegments {
  std::vector<Offset> base_offsets;
  uint64_t bytes = 0;
  Offset log_start_offset;  // after the deletion
  std::string reason;       // "retention.ms", ...: for the trace line
  bool empty() const { return base_offsets.empty(); }
};

class LogRetention {
 public:
  LogRetention(const LogDirectory& files, const LogConfig& config, SegmentList& segments, LogEpochs& epochs,
               ProducerHistory& producers, LogAppender& appender, const LogCompactor& compactor)
      : files_(files),
        config_(config),
        segments_(segments),
        epochs_(epochs),
        producers_(producers),
        appender_(appender),
        compactor_(compactor) {}
  /// For Log::copy().
  void copy_from(const LogRetention& other) { written_before_ms_ = other.written_before_ms_; }

  /// Finds whole segments that retention may delete, including the active segment if it has expired. Only
  /// durable segments below the high watermark are found. Changes nothing, so it can run on a Log::copy().
  Result<ExpiredSegments> find_expired(Now now, Offset high_watermark,
                                       RetentionScope scope = RetentionScope::all);
  /// Reads `expired.producers` from their snapshot. If that is missing or damaged, the expired segments are replayed; if those
  /// are damaged too, no producer is remembered from them. Blocks, and can run on a Log::copy(). Errors: io_error.
  Status read_producers(ExpiredSegments& expired, Now now);
  /// Prepares the deletion of the `expired` segments, except those that have changed since find_expired().
  /// Rolls the active segment if it is one of them. The log start advances at once. Two steps must precede
  /// retire_below(). Record the new log start durably, because a log that begins after its recorded start
  /// counts as damaged. Also complete a sync planned after this call, because the snapshot at the new start
  /// will be the only source for the producer state of the deleted batches.
  Result<Retention> plan_retention(const ExpiredSegments& expired, Now now);
  /// All steps from find_expired() to plan_retention() in one call, where blocking is allowed.
  Result<Retention> plan_retention(Now now, Offset high_watermark);
  /// Takes at most `segments_max` of the planned segments out of the log. Their files are renamed now and
  /// removed later.
  Result<DeletedSegments> retire_below(const Retention& retention, Now now, size_t segments_max = SIZE_MAX);
  /// plan_retention() and retire_below() in one call, for owners that do not record log starts.
  Result<DeletedSegments> delete_old_segments(Now now, Offset high_watermark);
  /// DeleteRecords: advances the log start to `offset`. Does nothing if `offset` is below the current start.
  /// Errors: offset_out_of_range (beyond the log end).
  Status advance_log_start(Offset offset);

  /// Sets the wall time of the last append before the log was opened.
  void set_written_before(int64_t wall_ms) { written_before_ms_ = wall_ms; }
  /// Wall time of the last append. If that append was before the open and its time is unknown, returns the
  /// time of the open.
  int64_t last_written_ms() const;
  /// Wall time in ms of the last append to `segment`. Retention uses it for records without timestamps. If
  /// the segment had no append since the log was opened, returns the time given to set_written_before().
  int64_t written_by(const Segment& segment) const;

 private:
  const LogDirectory& files_;
  const LogConfig& config_;
  SegmentList& segments_;
  LogEpochs& epochs_;
  ProducerHistory& producers_;
  LogAppender& appender_;
  const LogCompactor& compactor_;
  int64_t written_before_ms_ = 0;  // time of the last append before the open; if unknown, of the open
};

}  // namespace millrace::log
