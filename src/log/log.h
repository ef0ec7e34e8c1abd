// The log of one partition: segments in a directory with Kafka's layout, leader epochs and producer state.
// One partition object owns the log, and the lock of that object serialises every call. The io::File objects
// that the log hands out (read regions, sync plans) are used outside that lock. The log has no threads and no
// clock, and gets the high watermark as a parameter.
//
// The log consists of parts, one class for each subject. A part uses only the parts that are declared before
// it at the end of this file. Log itself has the operations that change all parts (open, copy, truncate,
// close) and the most frequent calls.
//
// The bytes of a failed write are truncated before anything else is appended. If that truncation or a sync
// fails, the log is marked as failed: reads still work, everything else is refused with kafka_storage_error.
//
// Only some calls are allowed under a lock that an event loop may wait for. These are append, plan_sync, roll
// and retire (renaming files for later deletion), which only write to the page cache and change file names,
// and read_records() with cached_only. (If the disk is far behind, an append waits for it, in the page cache
// or in the tail buffer.) Every other call that touches files may wait for the disk. The owner makes such a
// call on a copy() without the lock, or keeps other callers away from the log meanwhile.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "log/compaction/log_compactor.h"
#include "log/log_appender.h"
#include "log/log_config.h"
#include "log/log_damage.h"
#include "log/log_directory.h"
#include "log/log_epochs.h"
#include "log/log_reader.h"
#include "log/log_retention.h"
#include "log/log_sync.h"
#include "log/open_params.h"
#include "log/producers/producer_history.h"
#include "log/recovery.h"
#include "log/resting_log.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

struct SegmentInfo {
  Offset base_offset;
  Offset next_offset;
  uint64_t bytes = 0;
  bool active = false;
};

class Log {
 public:
  /// Loads the log and, if needed, recovers it. Opening the same files twice gives the same log. Errors:
  /// corrupt (names file and position: damage that is not a torn tail, or missing segments), not_found,
  /// io_error, no_space.
  static Result<std::unique_ptr<Log>> open(io::Disk& disk, OpenParams params, Trace trace,
                                           RecoveryStats* stats = nullptr);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  void configure(const LogConfig& config);
  bool failed() const { return files_.failed(); }
  bool closed() const { return files_.closed(); }

  // --- the parts ---
  LogDirectory& files() { return files_; }
  SegmentList& segment_list() { return segments_; }
  ProducerHistory& producer_history() { return producers_; }
  LogSync& sync() { return sync_; }
  const LogSync& sync() const { return sync_; }
  const LogAppender& appender() const { return appender_; }
  SegmentWriter& writer() { return appender_.writer(); }
  LogCompactor& compactor() { return compactor_; }
  LogRetention& retention() { return retention_; }
  LogDamage& damage() { return damage_; }
  LogReader& reader() { return reader_; }

  // --- reading without the owner's lock ---
  /// A read-only copy of the log as it is now. It shares files and indexes, so segments that are deleted or
  /// compacted later can still be read through it. It has no producer state and no leader epochs, and refuses
  /// writes (failed() is true).
  std::unique_ptr<Log> copy() const;
  /// Takes over the indexes that a copy has loaded or rebuilt, unless the log was truncated meanwhile.
  void take_over(const Log& copy);
  /// A log and its copies have the same Version until the log is truncated.
  struct Version {
    std::shared_ptr<const void> log;
    uint64_t generation = 0;
    bool operator==(const Version&) const = default;
  };
  Version version() const { return {epochs_.on_disk(), segments_.generation()}; }

  // --- append ---
  /// Appends one or more whole, validated batches: the caller has checked CRC, counts and timestamps. Checks
  /// the producers, sets offsets and `epoch` in the batches, and writes once. Errors (nothing is appended):
  /// invalid_producer_epoch, out_of_order_sequence_number, invalid_txn_state, duplicate_sequence_number (a
  /// duplicate among several batches), record_list_too_large (more bytes than segment.bytes),
  /// corrupt_message, no_space (also while LogSync::cut_unsynced()), io_error, kafka_storage_error (failed
  /// log).
  Result<AppendResult> append_as_leader(MutableByteView batches, LeaderEpoch epoch, Now now) {
    return append_as_leader(std::span<const MutableByteView>(&batches, 1), epoch, now);
  }
  /// Like the overload above, for batches in separate buffers: one write, all or nothing.
  Result<AppendResult> append_as_leader(std::span<const MutableByteView> pieces, LeaderEpoch epoch, Now now) {
    return appender_.append_as_leader(pieces, epoch, now);
  }
  /// Appends batches exactly as they are in the leader's log: offsets and epochs stay. The first offset must
  /// be the log end, or beyond it if the leader's log is compacted. Errors: offset_out_of_range, and those of
  /// append_as_leader() except the producer errors.
  Result<AppendResult> append_as_follower(ByteView batches, Now now) {
    return appender_.append_as_follower(batches, now);
  }
  /// Starts a new segment, unless the active one is empty.
  Status roll(Now now) { return appender_.roll(now); }

  // --- offsets and sizes (log_sync.h explains durable end and recovery point) ---
  Offset log_start_offset() const { return segments_.log_start_offset(); }
  Offset log_end_offset() const { return segments_.log_end_offset(); }
  Offset durable_end() const { return sync_.durable_end(); }
  Offset recovery_point() const { return sync_.recovery_point(); }
  uint64_t size_bytes() const { return segments_.size_bytes(); }
  std::vector<SegmentInfo> segments() const;
  SegmentInfo active_segment() const {
    const Segment& s = segments_.active();
    return {s.base_offset(), s.next_offset(), s.size_bytes(), true};
  }
  size_t segment_count() const { return segments_.size(); }

  // --- leader epochs ---
  /// Begins a new leader epoch at the log end. Idempotent. With `lazily`, the epoch is written to disk only
  /// after its first append, because an epoch without records need not be recorded.
  void begin_epoch(LeaderEpoch epoch, bool lazily = false) { epochs_.begin(epoch, log_end_offset(), lazily); }
  EpochEnd end_offset_for_epoch(LeaderEpoch requested) const;
  const EpochCache& epochs() const { return epochs_.cache(); }

  // --- producers ---
  TxnGuard& txn_guard() { return appender_.txn_guard(); }
  const ProducerState& producers() const { return producers_.state(); }
  /// The last stable offset for this high watermark: read_committed consumers read up to it.
  Offset last_stable_offset(Offset high_watermark) const {
    return producers_.last_stable_offset(high_watermark);
  }
  void on_high_watermark(Offset high_watermark) { producers_.state().on_high_watermark(high_watermark); }

  // --- truncation ---
  /// Cuts off the batch that holds `offset` and everything after it; log_end_offset() is the new end. Before
  /// the next append the caller makes the lowered recovery_point() and durable_end() durable (in the
  /// checkpoint file and in the file of commit_file.h). The cut itself is on disk when the call returns.
  /// Errors: io_error (the log is then failed).
  Status truncate_to(Offset offset, Now now);
  /// Deletes everything: the log is then empty and begins at `offset`. Before this call the caller records
  /// `offset` as log start, recovery point and durable end.
  Status truncate_fully_and_start_at(Offset offset, Now now);

  // --- end of life ---
  /// Closes the log. With `clean`, first writes and syncs indexes, epochs and a producer snapshot, so that
  /// the next open scans nothing, and removes the files that were renamed for deletion. No sync may be
  /// running.
  Status close(bool clean);
  /// Writes (without sync) what a clean close would write. The next sync with SyncScope::everything makes
  /// these files durable.
  Status prepare_close();
  /// Does all writes of close(true), but no sync. Nothing may be appended afterwards. Errors as close().
  Status write_for_close();
  /// Returns the offsets and sizes that the owner keeps in memory after a clean close. Errors: io_error,
  /// corrupt (an index).
  Result<RestingLog> at_rest();
  /// Like at_rest(), but reads no file, so oldest_timestamp is not set.
  RestingLog outline() const;
  /// Topic deletion: renames the directory to `new_directory` (same parent) and closes the log. The caller
  /// removes the directory later.
  Status rename_for_removal(const std::string& new_directory);

 private:
  Log(io::Disk& disk, std::string directory, const LogConfig& config, Trace trace,
      LogEpochs::VersionOnDisk epochs_on_disk);
  /// Updates all parts after the segments were cut.
  void truncated(Offset log_start, Offset log_end);

  LogConfig config_;
  LogDirectory files_;
  SegmentList segments_{files_, config_};
  LogEpochs epochs_;
  ProducerHistory producers_{files_, config_, segments_};
  LogSync sync_{files_, segments_, epochs_};
  LogAppender appender_{files_, config_, segments_, epochs_, producers_, sync_};
  LogCompactor compactor_{files_, config_, segments_, producers_, sync_, appender_};
  LogRetention retention_{files_, config_, segments_, epochs_, producers_, appender_, compactor_};
  LogDamage damage_{files_, segments_};
  LogReader reader_{files_, config_, segments_, producers_, compactor_, damage_};
};

}  // namespace millrace::log
