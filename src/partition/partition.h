// One partition on this broker: the entry point for requests, and the produce path. Any thread may call it.
// It must be owned by a shared_ptr.
//
// It consists of parts with one subject each, all guarded by one lock that is held only briefly. PartitionLog
// holds the log; partition_log.h explains which values of the log start offset and the durable end (the end
// of the synced records) are authoritative. LocalReplica holds the locks, the role and the waiting requests;
// its header has the rules for locking. The other parts build on these two. A part uses only the parts that
// its constructor takes, and never calls Partition.
//
// The log may be at rest, that is, not open. A call that needs the log opens it first: gate().wake() from a
// loop, open() where blocking is allowed.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/monitoring/metrics.h"
#include "partition/held_log.h"
#include "partition/local_replica.h"
#include "partition/log_exchange.h"
#include "partition/log_lookup.h"
#include "partition/log_rest.h"
#include "partition/log_restore.h"
#include "partition/partition_compaction.h"
#include "partition/partition_log.h"
#include "partition/partition_retention.h"
#include "partition/partition_scrub.h"
#include "partition/replication/follower_role.h"
#include "partition/replication/leader_role.h"
#include "partition/replication/log_truncation.h"
#include "partition/verified_reads.h"
#include "partition/write/append_gate.h"
#include "partition/write/group_commit.h"
#include "partition/write/mirror_appender.h"

namespace millrace::partition {

struct Appended {
  Offset base_offset{0};
  Offset last_offset{0};
  int64_t log_append_time_ms = -1;
  Offset log_start_offset{0};
  bool duplicate = false;
  /// The records are already below the high watermark: acks=all can be answered at once.
  bool committed = false;
  /// flush.messages was reached: the reply waits until the records are synced (Awaited::flushed).
  bool flush = false;
  /// Pass this number to await_commit() as Awaited::leadership_id. The number changes when this broker stops
  /// leading; the records may be truncated after that.
  uint64_t leadership_id = 0;
  /// The producer should pause this long, so that the disk has time for the syncs of other topics.
  int64_t throttle_ms = 0;
};

class Partition final : public std::enable_shared_from_this<Partition> {
 public:
  using Environment = PartitionEnvironment;
  using Leadership = partition::Leadership;
  enum class Role : uint8_t { none, leader, follower };

  Partition(Environment environment, PartitionName name, Uuid topic_id, LogHome home,
            std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
            Offset high_watermark = Offset(0));
  /// Creates a partition whose log is at rest (not open). Any files of the log must have been closed cleanly.
  Partition(Environment environment, PartitionName name, Uuid topic_id, LogHome home,
            std::shared_ptr<const PartitionConfig> config, const log::RestingLog& rest,
            Offset high_watermark = Offset(0));

  const PartitionName& name() const { return log_.name(); }
  const Uuid& topic_id() const { return log_.topic_id(); }
  /// The data directory that holds the log; LogExchange changes it.
  const std::string& directory() const { return log_.home().path; }
  std::shared_ptr<const PartitionConfig> config() const;
  void configure(std::shared_ptr<const PartitionConfig> config, size_t replicas);
  /// How often configure() has taken uploaded records back, as when tiering is switched off. Other objects may then get their offsets.
  uint32_t tier_resets() const;

  // --- the parts; valid as long as the partition, in any role ---
  LeaderRole& as_leader() { return leading_; }
  const LeaderRole& as_leader() const { return leading_; }
  FollowerRole& as_follower() { return following_; }
  GroupCommit& group_commit() { return commit_; }
  AppendGate& gate() { return gate_; }
  PartitionCompaction& compaction() { return compaction_; }
  PartitionRetention retention() { return {local_, log_, commit_, rest_}; }
  PartitionScrub scrub() { return {local_, log_, rest_}; }
  LogLookup lookup() { return {local_, log_, rest_}; }
  LogTruncation truncation() { return {local_, log_}; }
  HeldLog held() { return {local_, log_}; }
  LogRestore restore() { return {local_, log_}; }
  MirrorAppender mirror() { return {local_, log_, commit_}; }
  LogExchange log_exchange() { return {local_, log_, commit_, rest_, compaction_}; }

  // --- role ---
  /// Starts to lead the partition in `leadership.epoch`. The log is synced first, so that a restarted broker
  /// serves no records that a power failure could still destroy. Blocks. Fails with not_leader_or_follower if
  /// a later epoch is known or the ISR does not contain this broker.
  Status lead(const Leadership& leadership) { return leading_.lead(leadership); }
  /// Follows `leader` (kNoBroker: there is no leader) in `epoch`. Waiting produce requests get
  /// request_timed_out, because their records may or may not survive. An older epoch is ignored. Does nothing
  /// while the log is at rest (needs_opening()): call open(true) first. From any loop.
  void follow(LeaderEpoch epoch, BrokerId leader) { following_.follow(epoch, leader); }
  /// Stops serving (deletion, shutdown). Waiting requests are completed; later calls fail with `why`.
  void stop(ErrorCode why);
  Role role() const;
  /// The epoch in which this broker leads or follows; kNoLeaderEpoch before lead() or follow().
  LeaderEpoch leader_epoch() const;
  /// True if the log is at rest and could not be opened for the assigned role because the disk was full. The
  /// caller has to assign the role again.
  bool waits_for_room() const;
  /// True if this broker leads, but another one may have been elected. That is the case if the controller has
  /// not answered for a session timeout, and at least one other ISR member has stopped fetching from this
  /// broker. Nothing can be committed in this state. append() and consumers' reads then fail with
  /// not_leader_or_follower, and LeaderRole::tick() completes waiting produce requests with
  /// request_timed_out. The state ends by itself when the controller answers or the ISR fetches again.
  bool in_doubt(Now now) const;

  // --- produce ---
  /// Appends one validated batch and patches its header in place. Errors: not_enough_replicas (with
  /// `acks_all`: the ISR is too small), kafka_storage_error (the directory has failed or, for clients, is
  /// full), no_space (the batch did not fit), not_leader_or_follower (also while the log is at rest: call
  /// gate().wake() first), request_timed_out (the batch may or may not survive). A sync starts at the end of
  /// the current iteration of `loop` if a request waits for the sync, otherwise within 10 ms.
  Result<Appended> append(MutableByteView batch, bool acks_all, io::Loop& loop, Now now,
                          Origin origin = Origin::client) {
    return append(std::span<const MutableByteView>(&batch, 1), acks_all, loop, now, origin);
  }
  /// Like the overload above, for several consecutive batches in one write: all of them are appended, or
  /// none. After an error the caller may append them one by one, to find out which one is wrong.
  Result<Appended> append(std::span<const MutableByteView> batches, bool acks_all, io::Loop& loop, Now now,
                          Origin origin = Origin::client) {
    return append_checked(batches, nullptr, acks_all, loop, now, origin);
  }
  /// Appends the marker that ends a transaction, with acks=all. Errors: those of append() and of
  /// log::TxnGuard::check_marker().
  Result<Appended> append_marker(const log::TxnMarker& marker, io::Loop& loop, Now now);
  /// Waits until everything below `committed_at` is committed (or until the conditions in `what` hold). Never
  /// blocks. Returns true, without a callback, if there is nothing to wait for. Otherwise `waiter` is called
  /// later on its loop.
  bool await_commit(Offset committed_at, std::shared_ptr<CommitWaiter> waiter, uint64_t tag,
                    Awaited what = {});
  /// To be called when the producer's timeout is over. Returns true if the records need no further sync on
  /// this broker; `waiter` is then not called. Otherwise `waiter` is called after that sync, with
  /// request_timed_out if the other replicas do not have the records by then.
  bool stop_waiting_for_replicas(Offset committed_at, const CommitWaiter& waiter, uint64_t tag);

  // --- fetch ---
  /// Reads whole batches from `from`, if they are in the page cache (Fetched::cold if not); never blocks.
  /// Errors: kafka_storage_error (damage), offset_out_of_range, offset_moved_to_tiered_storage, fenced_leader_epoch, unknown_leader_epoch,
  /// not_leader_or_follower. `offsets` is also set when an error is returned, if the partition serves.
  Result<Fetched> fetch(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                        EpochCheck check, Offsets& offsets) {
    return reads_.fetch(from, bytes_max, at_least_one, isolation, check, offsets);
  }
  /// Like fetch(), but reads from the disk and blocks. The batches are read into memory and their checksums
  /// verified. Healthy batches before a damaged one are returned; a read that begins at the damaged one fails
  /// with kafka_storage_error, and its file and position are logged. The lock is not held while waiting for
  /// the disk.
  Result<Fetched> fetch_cold(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                             EpochCheck check, Offsets& offsets) {
    return reads_.fetch_cold(from, bytes_max, at_least_one, isolation, check, offsets);
  }
  /// Notifies `waiter` once when more records may be readable. rearm() asks for the next notice.
  DataWatches::Id watch(std::shared_ptr<DataWaiter> waiter, uint64_t tag);
  /// These two accept ids from watch() and from LeaderRole::watch_as_replica().
  void rearm(DataWatches::Id id);
  void unwatch(DataWatches::Id id);
  Result<Offsets> offsets(EpochCheck check = {}) const;

  // --- the log's files ---
  bool needs_opening() const { return log_.at_rest(); }
  /// Opens a log at rest; blocks. Pass `for_role` before lead() or follow(): the log is then opened even if
  /// the partition has no role yet. Errors: no_space, kafka_storage_error (the partition is then offline), or
  /// the reason why it does not serve.
  Status open(bool for_role = false) { return rest_.open(for_role); }
  /// Optional, between stop() and close(): writes what close() will sync. False if there is nothing. Blocks.
  bool prepare_close() { return rest_.prepare_close(); }
  /// Syncs the log and closes it cleanly; it is then at rest. Blocks. Call stop() first.
  Status close();
  /// The offsets and sizes of a log at rest; nullopt: it is open, or was not closed cleanly.
  std::optional<log::RestingLog> resting() const;
  /// Renames the log's directory to `tombstone_directory` (same parent); the caller then deletes that
  /// directory. Blocks. Call stop() first.
  Status remove(const std::string& tombstone_directory);
  /// Applies retention, expires producers, and closes a log that was not used since the last call (it is then
  /// at rest). Blocks. Called by the broker's housekeeping, on the disk's pool. `urgent`: disk space is
  /// needed now, so files are deleted without waiting for file.delete.delay.ms (a reader that has one open
  /// can still use it), and a hold (held_log.h) ends.
  /// Expired records that are also in the object store stay, and the result is their end; kNoOffset if there are none. Call it
  /// again with that `confirmed_end` when the store is known to have them. Such a call leaves the log open.
  Offset keep_house(Now now, bool urgent = false, log::RetentionScope scope = log::RetentionScope::all,
                    Offset confirmed_end = kNoOffset);
  /// Whether the directory has failed: the partition is offline whatever the metadata say. Any thread.
  bool offline() const { return log_.offline(); }
  /// Whether damage was found in the log, and has not been deleted since. Any thread.
  bool damaged() const;

  struct Usage {
    uint64_t bytes = 0;
    size_t segments = 0;
    Offsets offsets;
    Offset recovery_point{0};
    Offset durable_end{0};
    size_t commit_waits = 0;
    size_t data_watches = 0;
    Offset cleaned_end{0};  // compacted up to here
    size_t damages = 0;     // damaged places found in the files
    Role role = Role::none;
    bool under_replicated = false;  // leading, and the ISR is smaller than the assignment
    bool under_min_isr = false;     // leading, and the ISR is too small for acks=all
    bool at_min_isr = false;        // leading, and the ISR is just large enough for acks=all
    int64_t replica_lag = 0;        // as a follower: the leader's high watermark minus the log end
  };
  Usage usage() const;
  /// Request handlers add to these counters, and each export of the metrics resets them.
  struct Traffic {
    Counter produced_bytes;
    Counter produced_records;
    Counter fetched_bytes;  // by consumers
  };
  Traffic& traffic() { return traffic_; }

 private:
  Partition(Environment&& environment, PartitionName name, Uuid topic_id, LogHome home,
            std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
            const log::RestingLog& rest, Offset high_watermark);
  /// `marker`: not null if the only batch is this marker.
  Result<Appended> append_checked(std::span<const MutableByteView> batches, const log::TxnMarker* marker,
                                  bool acks_all, io::Loop& loop, Now now, Origin origin);

  PartitionLog log_;
  LocalReplica local_;
  GroupCommit commit_{local_, log_};
  LogRest rest_{local_, log_, commit_};
  AppendGate gate_{local_, log_, rest_};
  VerifiedReads reads_{local_, log_, rest_};
  FollowerRole following_{local_, log_, commit_, gate_};
  LeaderRole leading_{local_, log_, commit_, rest_, following_};
  PartitionCompaction compaction_{local_, log_, commit_};
  Traffic traffic_;
};

}  // namespace millrace::partition
