// The follower's side of one partition's replication. replica/follower.h decides what to fetch, append and
// truncate; this class applies that to the log. replica_fetcher.h sends the requests. Thread-safe;
// local_replica.h describes the locks.
#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "log/log.h"
#include "partition/waiters.h"
#include "replica/follower.h"

namespace millrace::partition {

class AppendGate;
class GroupCommit;
class LocalReplica;
class PartitionLog;

/// The leader's answer to the fetch of this partition with the same `number` (FetchPosition).
struct ReplicaAnswer {
  uint64_t number = 0;
  LeaderEpoch leader_epoch;
  ErrorCode error = ErrorCode::none;
  std::optional<log::EpochEnd> diverging;
  ByteView records;
  Offset high_watermark{0};
  Offset log_start = kNoOffset;
  log::CompactionHorizon horizon{};  // see replica::FetchAnswer
  uint64_t removals = 0;
  ByteView tiered_producers{};  // see LogLookup::tiered_producers()
};

/// What FollowerRole::on_replica_answer() has done.
enum class Followed : uint8_t {
  done,  // appended, or nothing to append
  // Call cut_log() where blocking is allowed before the next fetch:
  cut,         // the log must be truncated, or its compaction horizon stored
  start_moved  // appended, and the new log start offset must be recorded
};

class FollowerRole {
 public:
  FollowerRole(LocalReplica& local, PartitionLog& log, GroupCommit& commit, AppendGate& gate)
      : local_(local), log_(log), commit_(commit), gate_(gate) {}

  /// See Partition::follow().
  void follow(LeaderEpoch epoch, BrokerId leader);
  /// Records whether the metadata lists this broker's replica in the ISR. A replica in the ISR is not
  /// throttled. From any loop.
  void note_in_sync(bool in_sync) { in_sync_.store(in_sync, std::memory_order_release); }
  bool noted_in_sync() const { return in_sync_.load(std::memory_order_acquire); }

  /// Records meta::Partition::unclean_epoch. Call it before follow() and note_in_sync(). From any loop.
  void note_unclean_epoch(LeaderEpoch epoch) { unclean_epoch_.store(epoch, std::memory_order_relaxed); }
  LeaderEpoch unclean_epoch() const { return unclean_epoch_.load(std::memory_order_relaxed); }
  /// Whether this replica may have committed records that the partition lost in `unclean_epoch`.
  bool may_have_lost_records(LeaderEpoch unclean_epoch) const;
  /// The offsets of the log; nullopt if it has failed.
  std::optional<replica::LocalLog> local_log() const;
  /// The offset at which a leader epoch begins in the log; the log end if that is not known.
  Offset start_of(LeaderEpoch epoch) const;
  /// The leader epoch at `offset`, which may be the log end; kNoLeaderEpoch if that is not known.
  LeaderEpoch epoch_of(Offset offset) const;

  /// Sets the fetcher of this partition. The fetcher is notified on its loop when there is a new durable end
  /// (end of the synced records) to report to the leader. A fetch in flight, perhaps by an earlier fetcher or
  /// to an earlier leader, is given up and sent again. Fetchers run on different loops, so their calls can
  /// overtake each other: one with a lower `ticket` than an earlier call has no effect.
  void set_fetcher(std::shared_ptr<DataWaiter> fetcher, uint64_t tag, uint64_t ticket = 0);
  /// The position of the next fetch. Returns nullopt if a fetch is in flight, the back-off is not over, there
  /// is no leader, or `asker` is not the current fetcher. Checking `asker` stops the fetcher of an earlier
  /// leader from fetching this partition.
  std::optional<replica::FetchPosition> next_fetch(Now now, const DataWaiter* asker);
  /// When to call next_fetch() again; kNoDeadline: no timer is needed.
  int64_t next_fetch_mono_ms() const;
  /// Returns a position if the fetcher has to report a new durable end at once. The fetcher sends it in a
  /// separate request while the normal fetch is in flight.
  std::optional<replica::FetchPosition> owed_durable_end(const DataWaiter* asker);
  /// Checks the leader's answer and appends its records. Sets `problem` to the error in the answer, or to
  /// none.
  Followed on_replica_answer(const ReplicaAnswer& answer, io::Loop& loop, Now now, ErrorCode& problem);
  /// Truncates the log or records its new start, as the last answer requires. Does nothing if the role has
  /// changed meanwhile.
  void cut_log(Now now);
  /// Deletes the copy that was made before a rebuild, if the replica is in sync again. Blocks.
  void drop_outdated_copy();
  /// Cancels the truncation or log start change that waits for cut_log(). Called when this broker begins to
  /// lead.
  void cancel_cut_locked() { cut_.reset(); }

 private:
  // The work for cut_log(). Unless it changes_log(), only the new log start offset is recorded.
  struct Cut {
    replica::Step step;
    LeaderEpoch epoch = kNoLeaderEpoch;  // valid only while following in this epoch
    Bytes records;                       // for step.append
    Bytes producers;                     // the snapshot with which the empty log begins

    bool changes_log() const {
      return step.truncate_to || step.reset_to || step.horizon || !producers.empty();
    }
  };
  void begin_epoch_if_empty_locked();
  std::optional<Offset> take_moved_start();
  Status set_aside_before(const replica::Step& step, log::Log& log);
  void keep_outdated_copy(log::Log& log);
  std::string outdated_copy_path() const;
  std::optional<replica::FetchPosition> with_recorded_start(
      std::optional<replica::FetchPosition> position) const;
  Result<log::AppendResult> append_followed(log::Log& log, ByteView records, Now now) const;

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  AppendGate& gate_;
  std::unique_ptr<Cut> cut_;  // the work for cut_log()
  // These four are guarded by the partition's lock.
  uint64_t fetcher_ticket_ = 0;
  bool start_unrecorded_ = false;  // the log start offset has advanced only in memory
  bool asked_in_sync_ = false;     // at the last fetch; the leader may add this replica before it answers
  LeaderEpoch answered_in_ = kNoLeaderEpoch;  // the epoch of the last fetch that a leader has accepted
  std::atomic<bool> in_sync_ = false;
  std::atomic<LeaderEpoch> unclean_epoch_ = kNoLeaderEpoch;
  bool owes_set_aside_ = false;  // an attempt has failed; under LocalReplica::files_mutex()
};

}  // namespace millrace::partition
