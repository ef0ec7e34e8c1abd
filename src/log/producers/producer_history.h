// The producer state of one log and its snapshot files. The state at an earlier offset, and a damaged
// transaction index, are restored from a snapshot and a replay of the batches after it. A part of Log: the
// rules for locks in log.h apply.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "log/log_config.h"
#include "log/producers/producer_state.h"
#include "log/recovery.h"
#include "log/segment/segment.h"

namespace millrace::log {

class LogDirectory;
class SegmentList;

/// Applies one batch of the log to `state`. Returns the transaction that the batch aborted, if any.
std::optional<AbortedTxn> apply_batch(ProducerState& state, const BatchHeader& header, ByteView batch,
                                      int64_t mono_ms);

class ProducerHistory {
 public:
  ProducerHistory(LogDirectory& files, const LogConfig& config, SegmentList& segments)
      : files_(files), config_(config), segments_(segments) {}
  /// For Log::copy(). The copy gets the list of snapshots, but not the state.
  void copy_from(const ProducerHistory& other) { snapshots_ = other.snapshots_; }

  /// The state at the log end.
  ProducerState& state() { return state_; }
  const ProducerState& state() const { return state_; }
  /// The last stable offset for this high watermark: read_committed consumers read up to it.
  Offset last_stable_offset(Offset high_watermark) const;
  /// Removes producers that were not seen for producer.id.expiration.ms, measured by the monotonic clock.
  size_t expire_producers(Now now);

  // --- snapshots ---
  /// Records that a snapshot file exists.
  void note_snapshot(Offset at);
  const std::vector<Offset>& snapshots() const { return snapshots_; }
  bool has_snapshot_at(Offset at) const;
  bool has_snapshot_at_end() const;
  /// The state in the snapshot at `at`; nullopt if that is missing, damaged or cannot be read. Blocks.
  std::optional<ProducerState> load_snapshot(Offset at, int64_t mono_ms) const;
  /// Writes (without sync) the snapshot at the log end, and removes the snapshots that it makes unnecessary.
  Status write_snapshot();
  /// Writes (without sync) `state` as the snapshot at offset `at`. Errors (no file is left): no_space,
  /// io_error.
  Status write_snapshot_of(const ProducerState& state, Offset at);
  /// Removes the snapshots in [from, below).
  void remove_snapshots(Offset from, Offset below);
  /// After an unclean stop: removes torn snapshots, and adds the first and the last one to the next sync. Blocks.
  Status sync_snapshots();

  // --- replay; these calls block ---
  /// Restores state() after an open or a truncation. `stats` may be null. Errors: io_error, corrupt.
  Status rebuild(Offset snapshot_max, int64_t mono_ms, RecoveryStats* stats);
  /// The producer state at offset `at`, replayed from the batches below it. Can run on a copy of the log.
  Result<ProducerState> producers_at(Offset at, int64_t mono_ms);
  /// For recovery: the producer state at the `end` of the segments with these base offsets, which are not loaded.
  /// Errors: corrupt, io_error.
  Result<ProducerState> producers_of_unloaded(std::span<const Offset> bases, Offset end,
                                              Offset recovery_point, int64_t mono_ms);
  /// Writes the snapshot at offset `at` durably. Errors: no_space, io_error.
  Status replace_snapshot(const ProducerState& state, Offset at);
  /// The transaction index of the segment with this number; rebuilt if it is damaged.
  Result<TxnIndex*> txn_index_of(size_t segment);
  /// Rebuilds that index from the batches, in memory.
  Result<TxnIndex*> rebuild_txn_index(size_t segment);

 private:
  std::string snapshot_path(Offset at) const;
  Result<Bytes> read_snapshot(Offset at) const;
  Offset load_newest_snapshot(ProducerState& state, Offset from, Offset to, int64_t mono_ms) const;
  Status replay_file(ProducerState& state, Offset base, Offset from, Offset end, int64_t mono_ms);
  void recall_in_flight(Offset end, int64_t mono_ms);
  Status replay(ProducerState& state, Offset from, Offset to, int64_t mono_ms,
                const std::function<Status(Segment&, const AbortedTxn&)>& on_aborted, RecoveryStats* stats);

  LogDirectory& files_;
  const LogConfig& config_;
  SegmentList& segments_;
  ProducerState state_{config_.producer_ids_max};
  std::vector<Offset> snapshots_;  // offsets of the existing snapshot files, ascending
};

}  // namespace millrace::log
