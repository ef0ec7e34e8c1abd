// The follower's side of one partition's replication, as a state machine without I/O: which position to
// fetch, and what to do with the answer. It has no locks, connections or clock; Partition carries out each
// Step and then reports the new state of the log with on_local().
//
// The log is truncated only where it differs from the leader's according to the leader epochs (KIP-101, -279,
// -320), never to the high watermark. One answer may not be enough: after several missed epochs each round
// goes back one more epoch (KAFKA-7164), and the leader checks the epoch of the last record again in every
// fetch.
//
// Equal epochs do not prove that two compacted logs give the same values. The log is emptied and rebuilt
//   - if it ends below a tombstone or marker that the leader has removed, or
//   - if it ends below its own CompactionHorizon::compacted_end, because another leader may never send the
//     records that replace the missing ones.
// A copy that began empty passes through both states. It continues as long as the leader epoch is the same and
// the leader removes nothing more (Leader::removable_end).
#pragma once

#include <cstdint>
#include <optional>

#include "base/error.h"
#include "base/ids.h"
#include "base/time.h"
#include "log/compaction/compaction_horizon.h"
#include "log/epoch_cache.h"
#include "replica/leader.h"

namespace millrace::replica {

/// The offsets of the follower's log.
struct LocalLog {
  Ends ends;
  Offset log_start{0};
  LeaderEpoch last_epoch = kNoLeaderEpoch;  // of the last record; none: the log is empty
  log::CompactionHorizon horizon{};
  bool blank = false;  // it has no batch and no open transaction, not even below the log start

  /// True while a copy of a compacted log lacks records that its leader had already compacted.
  bool incomplete() const { return ends.log_end < horizon.compacted_end; }
};

struct FetchPosition {
  uint64_t number = 0;
  LeaderEpoch leader_epoch;
  Offset fetch_offset{0};
  Offset durable_end{0};
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;
  Offset log_start{0};
};

/// The range of an answer's records: whole batches, already checked (CRC, lengths).
struct FetchedRange {
  Offset base_offset{0};
  Offset next_offset{0};
  LeaderEpoch first_epoch;  // partition leader epochs of the first and the last batch
  LeaderEpoch last_epoch;
  Offset last_gap_end{0};  // all offsets from here on have a record; 0: all since `base_offset` have one
};

struct FetchAnswer {
  /// `number` and `leader_epoch` are copied from the FetchPosition that next_fetch() returned.
  uint64_t number = 0;
  LeaderEpoch leader_epoch;
  ErrorCode error = ErrorCode::none;  // also network errors
  std::optional<log::EpochEnd> diverging;
  std::optional<FetchedRange> records;
  Offset high_watermark{0};
  Offset log_start = kNoOffset;  // none: not in the answer
  /// The state of the leader's log when the records were read. `removals` changes whenever the leader removes
  /// tombstones or markers; it can be compared only within a leader epoch.
  log::CompactionHorizon horizon{};
  uint64_t removals = 0;
  /// Set by the caller: the local log ends before an unclean election, and its replica was not in the ISR.
  bool may_differ = false;
};

/// The work that an answer requires, in this order. Call on_local() afterwards.
struct Step {
  /// Call Log::truncate_to. The removed records were never committed, unless lost_committed is set.
  std::optional<Offset> truncate_to;
  /// Call Log::truncate_fully_and_start_at. Before that, the caller stores this offset on disk as the log
  /// start, the recovery point and the durable end (the end of the synced records). Otherwise, after a crash
  /// in between, the recorded offsets would claim records that the log no longer has.
  std::optional<Offset> reset_to;
  /// Store this as the horizon of the log. Together with reset_to it means that the log is rebuilt.
  std::optional<log::CompactionHorizon> horizon;
  /// Append the answer's records, after reset_to if that is set.
  bool append = false;
  /// Call LogRetention::advance_log_start.
  std::optional<Offset> advance_log_start;
  /// True if this step removes committed records, after an unclean election or because the leader lost its
  /// log. The caller must log this.
  bool lost_committed = false;
  /// The error from the leader, or corrupt_message if the answer contradicts itself or the local log.
  ErrorCode problem = ErrorCode::none;
};

struct FollowerSettings {
  int64_t backoff_min_ms = 20;
  int64_t backoff_max_ms = 1'000;  // replica.fetch.backoff.ms
};

class Follower {
 public:
  /// `high_watermark`: from the checkpoint, or from this replica's earlier role.
  Follower(LocalLog local, Offset high_watermark, FollowerSettings settings = {});

  /// Sets the leader and its epoch. kNoBroker: there is no leader. Returns false and does nothing if both are
  /// unchanged or `epoch` is older than the current one.
  bool on_leader(LeaderEpoch epoch, BrokerId leader, Now now);
  /// The log has changed: a Step was carried out, or a sync has finished. True if the high watermark
  /// advanced.
  bool on_local(const LocalLog& local);

  /// The next position to fetch. Returns nullopt if there is no leader, a fetch is in flight, or the back-off
  /// is not over.
  std::optional<FetchPosition> next_fetch(Now now);
  /// The time for the next call of next_fetch(); kNoDeadline if there is no leader or a fetch is in flight.
  int64_t next_deadline_mono_ms() const;
  /// Processes the answer or the error of the fetch that next_fetch() returned. Late and repeated answers are
  /// ignored. `in_sync`: the metadata list this replica in the ISR, so a rebuild has to wait.
  Step on_answer(const FetchAnswer& answer, const log::EpochCache& epochs, Now now, bool in_sync = false);
  /// Gives up the fetch in flight: next_fetch() returns the position again.
  void give_up_fetch() { fetching_ = false; }
  /// Call it if the Step from on_answer() failed with a disk error. The fetch is repeated after a back-off.
  void on_failed_step(Now now);

  /// Whether there is a durable end (the end of the synced records) that no fetch has reported yet.
  bool durable_end_untold() const { return fetching_ && told_durable_end_ < local_.ends.durable_end; }
  /// Returns the position of the fetch in flight with the new durable end, to be sent in a separate request.
  /// The answer to that request is ignored.
  std::optional<FetchPosition> tell_durable_end();

  Offset high_watermark() const { return high_watermark_; }
  /// The leader's high watermark in its last answer of this leader epoch. May lie above this log's end.
  Offset leader_high_watermark() const { return leader_high_watermark_; }
  LeaderEpoch epoch() const { return epoch_; }
  BrokerId leader() const { return leader_; }
  const LocalLog& local() const { return local_; }

 private:
  Step back_off(Step step, ErrorCode problem, Now now);
  Step on_diverging(const FetchAnswer& answer, const log::EpochCache& epochs, Now now);
  Step on_out_of_range(const FetchAnswer& answer, Now now);
  Step on_records(const FetchAnswer& answer, Now now);
  bool incomplete() const { return local_.incomplete(); }
  /// An incomplete log reports nothing as durable, which keeps it out of the ISR.
  Offset reported_durable_end() const { return incomplete() ? Offset(0) : local_.ends.durable_end; }
  bool must_rebuild(const FetchAnswer& answer) const;
  Step rebuild(const FetchAnswer& answer, bool in_sync, Now now);
  void learn(const FetchAnswer& answer, Step& step, Offset end);

  LocalLog local_;
  Offset high_watermark_;
  Offset leader_high_watermark_{0};  // in this leader epoch
  FollowerSettings settings_;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  BrokerId leader_ = kNoBroker;
  std::optional<uint64_t> removals_;  // in the last accepted answer with records of this leader epoch
  bool began_blank_ = false;          // when `removals_` got its first value, or since
  bool fetching_ = false;
  uint64_t fetches_ = 0;  // FetchPosition::number of the last fetch
  Offset asked_offset_ = kNoOffset;
  Offset told_durable_end_ = kNoOffset;
  int64_t fetch_at_ms_ = 0;
  int64_t backoff_ms_ = 0;
};

}  // namespace millrace::replica
