// One partition: its log, its replication state (leader or follower), the requests that wait for it, and
// group commit, all behind one short lock. Any loop may call it. The classes behind it are not thread-safe.
//
// The lock is held from the duplicate check through the write. It is never held while waiting, nor while a
// waiter's callback runs. fdatasync runs on the disk's thread pool, outside the lock: one call covers
// everything appended before it began, and later appends wait for the next one.
//
// Under the lock, files are written to the page cache and renamed, as an append needs it, but no call waits
// for the disk: data loops and the control loop (Raft votes) take this lock. Operations that read files use a
// copy of the log (log::Log::copy) without the lock, and check afterwards that the log has not changed.
// Operations that truncate or close the log take it out of the partition while they run (lend_locked).
//
// The log may be at rest, that is, not open: it was never written, was closed cleanly before the last start,
// or is idle. The partition then holds the log's offsets (log/resting_log.h) and no file. A call that needs
// the log opens it first: wake() from a loop, open() where blocking is allowed. Opening takes a second lock
// (files_mutex_) that no loop takes.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/metrics.h"
#include "base/result.h"
#include "base/time.h"
#include "base/trace.h"
#include "base/uuid.h"
#include "io/clock.h"
#include "io/disk.h"
#include "log/log.h"
#include "partition/log_home.h"
#include "partition/offset_ranges.h"
#include "partition/partition_config.h"
#include "partition/standing.h"
#include "partition/waiters.h"
#include "replica/follower.h"
#include "replica/leader.h"

namespace millrace::partition {

struct PartitionName {
  std::string topic;
  PartitionId partition;
  std::string text() const { return topic + "-" + std::to_string(partition.v); }
};

/// How far a reader may read: to the high watermark, to the last stable offset, or (a replica) to the log end
/// offset.
enum class Isolation : uint8_t { read_uncommitted = 0, read_committed = 1, replica = 2 };

/// The offsets that a response reports, all read at the same moment.
struct Offsets {
  Offset log_start{0};
  Offset high_watermark{0};
  Offset last_stable{0};
  Offset log_end{0};
  /// False until the high watermark has reached the start of the current leader epoch: before that, records
  /// committed by earlier leaders may lie above it. ListOffsets(latest) then answers OFFSET_NOT_AVAILABLE.
  bool end_known = true;
};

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
  /// For Awaited::tenure. The number changes when this broker stops leading; the records may be truncated
  /// after that.
  uint64_t tenure = 0;
};

/// What a produce response waits for. The producer's timeout limits the wait for other replicas, not the wait
/// for this broker's disk: see stop_waiting_for_replicas().
struct Awaited {
  bool committed = true;
  bool flushed = false;  // synced on this broker, whatever the topic's durability
  uint64_t tenure = 0;   // Appended::tenure; 0: not checked
};

struct Fetched {
  Offsets offsets;
  std::vector<std::shared_ptr<const io::FileRegion>> regions;  // whole batches
  std::vector<log::AbortedTxn> aborted;  // read_committed: transactions whose records must not be seen
  size_t bytes = 0;
  /// More records follow that this reader may read. `closed_segment`: and the returned ones are in a closed
  /// segment.
  bool more = false;
  bool closed_segment = false;
  /// From fetch_cold(), instead of `regions`: the batches themselves, with verified checksums.
  Bytes verified;
  /// Some of the data is not in the page cache. Nothing was read: call fetch_cold() where blocking is
  /// allowed.
  bool cold = false;
};

/// The current leader epoch given in a Fetch, ListOffsets or OffsetForLeaderEpoch request; -1: not checked.
struct EpochCheck {
  LeaderEpoch current = kNoLeaderEpoch;
  /// A follower may answer, too (a consumer's fetch, KIP-392).
  bool from_follower = false;
};

/// The leader's answer to the fetch of this partition with the same `number` (FetchPosition).
struct ReplicaAnswer {
  uint64_t number = 0;
  LeaderEpoch leader_epoch;
  ErrorCode error = ErrorCode::none;
  std::optional<log::EpochEnd> diverging;
  ByteView records;
  Offset high_watermark{0};
  Offset log_start = kNoOffset;
};

/// The leader's view of one replica, for metrics and for choosing the replica that a consumer reads from.
struct ReplicaState {
  BrokerId id = kNoBroker;
  bool in_sync = false;
  Offset log_end = kNoOffset;  // none: no fetch in this leader epoch yet
  Offset durable_end = kNoOffset;
  int64_t behind_ms = 0;  // time since it was last caught up
};

class Partition final : public std::enable_shared_from_this<Partition> {
 public:
  struct Environment {
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    BrokerId self;
    Trace trace;
    /// Belongs to the data directory that holds the log, like `journal`, `shared_sync` and `sync`; see
    /// LogHome.
    std::shared_ptr<DirectoryState> directory_state;
    /// Called when a file operation has failed for good and the directory must be fenced. Outside the lock,
    /// on any thread.
    std::function<void(const std::string& directory, const Error&)> on_storage_failure;
    std::shared_ptr<CommitJournal> journal;
    std::shared_ptr<SharedSync> shared_sync;
    SyncMetrics sync;
    std::shared_ptr<const Standing> standing;  // null: no other broker could lead
    /// Set to true when a compacted log closes a segment. May be null.
    std::shared_ptr<std::atomic<bool>> closed_compacted;
  };
  struct Leadership {
    LeaderEpoch epoch;
    std::vector<BrokerId> isr;
    size_t replicas = 1;  // caps min.insync.replicas
    int32_t partition_epoch = 0;
    std::vector<replica::BrokerState> brokers{};  // of the replicas; empty: the ISR never changes
    int64_t lag_time_max_ms = 30'000;
  };
  enum class Role : uint8_t { none, leader, follower };

  Partition(Environment environment, PartitionName name, Uuid topic_id, std::string directory,
            std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
            Offset high_watermark = Offset(0));
  /// With its log at rest. If the log has files, they were closed cleanly.
  Partition(Environment environment, PartitionName name, Uuid topic_id, std::string directory,
            std::shared_ptr<const PartitionConfig> config, const log::RestingLog& rest,
            Offset high_watermark = Offset(0));
  ~Partition();

  const PartitionName& name() const { return name_; }
  const Uuid& topic_id() const { return topic_id_; }
  /// The data directory that holds the log; replace_log() changes it. Any thread.
  const std::string& directory() const { return home().path; }
  std::shared_ptr<const PartitionConfig> config() const;
  void configure(std::shared_ptr<const PartitionConfig> config, size_t replicas);
  /// Whether the metadata lists this broker's replica in the ISR: if so, it is not throttled. From any loop.
  void note_in_sync(bool in_sync) { in_sync_.store(in_sync, std::memory_order_relaxed); }
  bool noted_in_sync() const { return in_sync_.load(std::memory_order_relaxed); }

  /// Starts to lead the partition in `leadership.epoch`. The log is synced first, so that a restarted broker
  /// serves no records that a power failure could still take back. Blocks. not_leader_or_follower if a later
  /// epoch is known or the ISR does not contain this broker.
  Status lead(const Leadership& leadership);
  /// Applies new metadata of the epoch in which this broker already leads. False: it does not lead in that
  /// epoch; call lead().
  bool on_assignment(const Leadership& leadership);
  /// Follows `leader` (kNoBroker: there is no leader) in `epoch`. Waiting produce requests get
  /// request_timed_out, because their records may or may not survive. An older epoch is ignored. Does nothing
  /// while the log is at rest (needs_opening()): call open(true) first. From any loop.
  void follow(LeaderEpoch epoch, BrokerId leader);
  bool needs_opening() const { return resting_.load(std::memory_order_acquire); }
  /// Opens a log at rest; blocks. `for_role`: the partition is about to lead or to follow, so it need not
  /// serve yet. Errors: no_space, kafka_storage_error (the partition is then offline), or the reason why it
  /// does not serve.
  Status open(bool for_role = false);
  Role role() const;
  /// The log is at rest and could not be opened for the assigned role because the disk was full. The caller
  /// has to assign the role again.
  bool waits_for_room() const;
  /// This broker leads, but another one may have been elected: its lease has expired (no answer from the
  /// controller for a session) and at least one other member of the ISR does not fetch from it, so that
  /// nothing could be committed. append() and consumers' reads then fail with not_leader_or_follower, and
  /// tick() completes waiting produce requests with request_timed_out. The state ends by itself when the
  /// controller answers or the ISR fetches again.
  bool in_doubt(Now now) const;

  // --- the leader's side of replication ---
  /// Records a follower's fetch; to be called once for each request, before fetch() with Isolation::replica.
  /// `proposes`: tick() now has an ISR change for the controller. not_leader_or_follower while the log is at
  /// rest.
  replica::FetchOutcome on_replica_fetch(const replica::FollowerFetch& fetch, Now now, bool& proposes);
  /// Checks the followers' lag. Returns the ISR change that is to be proposed to the controller now, if any.
  std::optional<replica::IsrProposal> tick(Now now);
  void on_isr_answer(const replica::IsrAnswer& answer, Now now);
  /// Registers a replica's fetch. It is notified of appends and of every other change that its response would
  /// report.
  DataWatches::Id watch_as_replica(std::shared_ptr<DataWaiter> waiter, uint64_t tag);
  /// Empty while not leading.
  std::vector<ReplicaState> replica_states() const;
  /// The smallest log start offset in the ISR, as reported by the followers' fetches. Errors: the reason why
  /// this broker does not lead.
  Result<Offset> log_start_of_isr() const;

  // --- the follower's side ---
  /// Sets the fetcher of this partition. It is notified on its loop when there is a durable end that the
  /// leader has not received. A fetch in flight, perhaps by an earlier fetcher or to an earlier leader, is
  /// given up and sent again.
  void set_fetcher(std::shared_ptr<DataWaiter> fetcher, uint64_t tag);
  /// Starts a sync at the end of the tick if the log has records beyond its durable end. After a crash no
  /// append would start one, and without it this replica would stay out of the ISR. Records appended with
  /// acks=1 would otherwise wait for a timer. On `loop`.
  void sync_tail(io::Loop& loop);
  /// The position of the next fetch. Nothing if a fetch is in flight, the back-off is not over, there is no
  /// leader, or `asker` is not the current fetcher: a fetcher that still follows an earlier leader must not
  /// take the position from the current one.
  std::optional<replica::FetchPosition> next_fetch(Now now, const DataWaiter* asker);
  int64_t next_fetch_mono_ms() const;
  /// A durable end that the fetcher has to report at once, in a request beside the fetch in flight.
  std::optional<replica::FetchPosition> owed_durable_end(const DataWaiter* asker);
  enum class Followed : uint8_t {
    done,  // appended, or nothing to append
    // Call cut_log() where blocking is allowed before the next fetch:
    cut,         // the log must be truncated
    start_moved  // appended, and the new log start offset must be recorded
  };
  /// Checks the leader's answer and appends its records. `problem`: the error in the answer, or none.
  Followed on_replica_answer(const ReplicaAnswer& answer, io::Loop& loop, Now now, ErrorCode& problem);
  /// Truncates the log or records its new start, as the last answer requires. Does nothing if the role has
  /// changed meanwhile.
  void cut_log(Now now);
  /// Stops serving (deletion, shutdown). Waiting requests are completed; later calls fail with `why`.
  void stop(ErrorCode why);

  /// True if append() can be called at once, without opening files. If false, `then` is called on `loop` when
  /// it can, or with the error if the log could not be opened (nothing was appended). Callers of one loop
  /// continue in the order of their calls.
  bool wake(io::Loop& loop, std::function<void(const Status&)> then);
  /// Whether wake() would return true.
  bool awake_for(const io::Loop& loop) const;
  /// To be called by a leader before leadership moves to another broker or, with `for_others` false, before
  /// the log moves to another data directory. Callers of wake() then wait until release_appends(); append()
  /// without wake() still works. A follower whose log moves stops fetching until then. False: there is
  /// nothing to hold back.
  bool hold_appends(bool for_others = true);
  /// Lets the callers of wake() continue. Their appends are refused if another broker leads by now.
  void release_appends();
  /// Whether a produce request waits until its records are committed.
  bool commits_awaited() const;
  /// Whether reading at `from` has to open files first.
  bool must_wake_to_read(Offset from) const;

  /// Appends one validated batch and patches its header in place. Errors: not_enough_replicas (with
  /// `acks_all`: the ISR is too small), kafka_storage_error (the directory has failed or, for clients, is
  /// full), no_space (the batch did not fit), not_leader_or_follower (also while the log is at rest: call
  /// wake() first), request_timed_out (the batch may or may not survive).
  /// A sync starts at the end of the caller's tick if a request waits for it, otherwise within 10 ms.
  Result<Appended> append(MutableByteView batch, bool acks_all, io::Loop& loop, Now now,
                          Origin origin = Origin::client) {
    return append(std::span<const MutableByteView>(&batch, 1), acks_all, loop, now, origin);
  }
  /// The same for several consecutive batches in one write: all of them are appended, or none. After an error
  /// the caller may append them one by one, to find out which one is wrong.
  Result<Appended> append(std::span<const MutableByteView> batches, bool acks_all, io::Loop& loop, Now now,
                          Origin origin = Origin::client);
  /// Waits until everything below `committed_at` is committed (or until the conditions in `what` hold). True:
  /// that is already so, and there is no callback. False: `waiter` is called later on its loop.
  bool await_commit(Offset committed_at, std::shared_ptr<CommitWaiter> waiter, uint64_t tag,
                    Awaited what = {});
  /// To be called when the producer's timeout is over. True: the records are synced here; `waiter` is no
  /// longer called. False: `waiter` is called once they are synced here, with request_timed_out if the other
  /// replicas do not have them by then.
  bool stop_waiting_for_replicas(Offset committed_at, const CommitWaiter& waiter, uint64_t tag);

  /// Reads whole batches from `from`, if they are in the page cache (Fetched::cold if not); never blocks.
  /// Errors: kafka_storage_error (damage), offset_out_of_range, fenced_leader_epoch, unknown_leader_epoch,
  /// not_leader_or_follower. `offsets` is also set when an error is returned, if the partition serves.
  Result<Fetched> fetch(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                        EpochCheck check, Offsets& offsets);
  /// The same from the disk; blocks. The batches are read into memory and their checksums verified. Healthy
  /// batches before a damaged one are returned; a read that begins at the damaged one fails with
  /// kafka_storage_error, and its file and position are logged. The lock is not held while waiting for the
  /// disk.
  Result<Fetched> fetch_cold(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                             EpochCheck check, Offsets& offsets);
  /// Notifies `waiter` once when more records may be readable. rearm() asks for the next notice.
  DataWatches::Id watch(std::shared_ptr<DataWaiter> waiter, uint64_t tag);
  /// For ids of watch() and of watch_as_replica().
  void rearm(DataWatches::Id id);
  void unwatch(DataWatches::Id id);

  Result<Offsets> offsets(EpochCheck check = {}) const;
  /// The epoch in which this broker leads or follows; kNoLeaderEpoch before lead() or follow().
  LeaderEpoch leader_epoch() const;
  struct TimestampAnswer {
    Offset offset{-1};
    int64_t timestamp_ms = -1;
    LeaderEpoch epoch = kNoLeaderEpoch;
  };
  /// The first record below the visible end with a timestamp of at least `timestamp_ms`. Blocks, without the
  /// lock.
  Result<TimestampAnswer> offset_for_timestamp(int64_t timestamp_ms, Isolation isolation, EpochCheck check);
  /// The first committed record with the greatest timestamp; none if it is beyond the visible end. Blocks.
  Result<TimestampAnswer> offset_of_max_timestamp(Isolation isolation, EpochCheck check);
  /// The leader epoch that `offset` belongs to, for ListOffsets v4+ responses.
  LeaderEpoch epoch_of(Offset offset) const;
  using EpochEnd = log::EpochEnd;
  /// nullopt: the log is at rest and the answer is in its files. Call open() and try again.
  Result<std::optional<EpochEnd>> end_offset_for_epoch(LeaderEpoch epoch, EpochCheck check) const;
  struct ActiveProducer {
    ProducerId id;
    ProducerEpoch epoch;
    int32_t last_sequence = -1;
    int64_t last_timestamp_ms = -1;
    int32_t coordinator_epoch = -1;
    Offset txn_first_offset = kNoOffset;  // of the open transaction
  };
  /// The idempotent and transactional producers in the leader's producer state, ordered by id. May open the
  /// log.
  Result<std::vector<ActiveProducer>> producers();
  /// DeleteRecords: `before` -1 means the high watermark. Returns the new log start offset, which is durable.
  /// Blocks. Errors: offset_out_of_range, no_space, io_error, kafka_storage_error.
  Result<Offset> delete_records(Offset before);

  /// Removes the batch that contains `offset` and everything after it. Not allowed while leading. The lower
  /// durable end is synced to the commit file before anything is removed. Blocks. Errors: no_space, io_error
  /// (nothing was removed), kafka_storage_error.
  Status truncate_to(Offset offset, Now now);
  /// Removes all records; the empty log begins at `offset`. Otherwise like truncate_to().
  Status restart_at(Offset offset, Now now);

  /// Applies retention, expires producers, and closes a log that was not used since the last call (it is then
  /// at rest). Blocks. Called by the broker's housekeeping, on the disk's pool. `urgent`: disk space is
  /// needed now, so files are deleted without waiting for file.delete.delay.ms (a reader that has one open
  /// can still use it).
  void keep_house(Now now, bool urgent = false);
  /// Whether the directory has failed: the partition is offline whatever the metadata say. Any thread.
  bool offline() const { return home().state && home().state->failed(); }
  /// How much of the log waits for compaction. Blocks. Errors: the reason why the partition does not serve,
  /// and those of log::LogCompactor::compaction_need.
  Result<log::CompactionNeed> compaction_need(Now now);
  /// Prepares a compaction run for compact(). One run at a time; blocks. The lock is held while files are
  /// renamed, never while data is read or written. nullptr: there is nothing to compact.
  Result<std::unique_ptr<log::Compaction>> begin_compaction(const log::CompactionLimits& limits, Now now);
  /// Continues the run for about `bytes` of reading and writing. True: call it again. After an error the run
  /// is over, its files are removed and the log is unchanged. Errors: cancelled (truncated, closed or stopped
  /// meanwhile), corrupt (what and where), no_space, io_error, limit_exceeded, kafka_storage_error.
  Result<bool> compact(log::Compaction& run, uint64_t bytes, Now now);

  // --- another data directory; see log_copy.h ---
  /// Pauses compaction while the log is copied. Otherwise the copy could contain a record, but not the
  /// tombstone that deletes it.
  void pause_compaction(bool paused);
  /// The number of truncations so far. A copy of the log that was begun before the last one is invalid.
  uint64_t cuts() const;
  /// Replaces the log by `copy`, which was begun after `cuts` truncations. The old log's directory is renamed
  /// to `left`. False: the copy is incomplete, or the log is being synced or compacted. Blocks for two
  /// renames and their syncs. Appends meanwhile fail with not_enough_replicas: nothing is wrong, and nothing
  /// was written. Errors: cancelled (the partition does not serve), no_space, io_error, kafka_storage_error,
  /// corrupt.
  Result<bool> replace_log(log::Log& copy, const LogHome& to, uint64_t cuts, const std::string& left);

  /// For the background scrub; see log::Log.
  std::optional<log::ScrubTarget> scrub_target(Offset from);  // may open the log
  bool note_damage(log::DamagedRange range, const std::shared_ptr<const io::File>& file);
  Status rebuild_indexes_of(Offset base);
  size_t damaged_ranges() const;
  /// Whether any read has found damage in the log. Any thread, without a lock.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }
  /// Starts a sync of everything dirty, indexes included, so that the recovery point advances. It runs in the
  /// background lane, independently of group commit. The indexes are written in the calling thread, so this
  /// may block.
  void checkpoint(io::Loop& loop);
  /// Whether anything that a checkpoint records may have changed since the last call.
  bool take_changed();
  /// Syncs the log and closes it cleanly; it is then at rest. Blocks. Call stop() first.
  Status close();
  /// The offsets and sizes of a log at rest; nullopt: it is open, or was not closed cleanly.
  std::optional<log::RestingLog> resting() const;
  /// Renames the log's directory to `tombstone_directory` (same parent); the caller then deletes that
  /// directory. Blocks. Call stop() first.
  Status remove(const std::string& tombstone_directory);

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
    uint64_t isr_shrinks = 0;       // confirmed by the controller while this broker led
    uint64_t isr_expands = 0;
    int64_t replica_lag = 0;  // as a follower: the leader's high watermark minus the log end
  };
  Usage usage() const;

 private:
  struct Notices;  // callbacks to run once the lock is released
  struct Waking;   // callers that wait for the log to be opened, or for release_appends()
  // The work for cut_log(). Without truncate_to and reset_to, only the new log start offset is recorded.
  struct Cut {
    replica::Step step;
    LeaderEpoch epoch = kNoLeaderEpoch;  // valid only while following in this epoch
    Bytes records;                       // for step.append
  };
  Offset log_start_locked() const { return log_ ? log_->log_start_offset() : rest_->log_start; }
  Offset durable_end_locked() const { return log_ ? log_->durable_end() : rest_->log_end; }
  Offset log_end_locked() const { return log_ ? log_->log_end_offset() : rest_->log_end; }
  std::string log_directory() const;
  void woken(const Status& outcome);
  void drain_woken(io::Loop& loop);
  bool retention_due_locked(Now now) const;
  void lay_to_rest();
  /// Takes the log out of the partition for work that blocks. Until take_back_locked() the partition has only
  /// the log's offsets, as if it were at rest. The caller holds files_mutex_ until then.
  std::unique_ptr<log::Log> lend_locked();
  void take_back_locked(std::unique_ptr<log::Log> log);
  /// Closes a log that was taken out; it is then at rest. It is put back instead if it could not be closed,
  /// or if the next start has to open it.
  Status put_to_rest(std::unique_ptr<log::Log> log);
  void end_waking_locked();
  ErrorCode serving_locked(EpochCheck check) const;
  Offsets offsets_locked() const;
  log::CommitKey commit_key() const { return {topic_id_, name_.partition}; }
  void request_sync_locked(io::Loop& loop, bool somebody_waits);
  void set_sync_timer_locked(io::Loop& loop);
  std::optional<Offset> take_moved_start();
  void begin_sync(io::Loop& loop, log::SyncScope scope);
  struct Sync;
  void sync_alone(io::Loop& loop, const std::shared_ptr<Sync>& sync);
  bool sync_together_locked(io::Loop& loop, const std::shared_ptr<Sync>& sync);
  void end_sync(io::Loop& loop, const Sync& sync);
  void count_sync_locked();
  /// Whether records of this partition may be durable only in the data directory's journal (SharedSync).
  bool is_journaled() const;
  /// Syncs the records in this partition's own files. Blocks, without the lock.
  Status sync_own_files(Notices& notices);
  /// The same for `scope`. The caller holds files_mutex_.
  Status sync_held(log::SyncScope scope, Notices& notices);
  void note_durable_locked();
  bool anybody_waits_locked() const;

  // For a log that was taken out by lend_locked():
  /// Syncs everything, or at least the records if the disk is full.
  Status flush(log::Log& log) const;
  Status sync_records(log::Log& log) const;
  /// To be called before the log is truncated at `end`. Syncs the records that are durable only in the
  /// directory's journal, and lowers the recorded durable end to `end`. `new_start`: the log will be emptied
  /// and begin there.
  Status give_up_from(log::Log& log, Offset end, std::optional<Offset> new_start = std::nullopt) const;
  /// As truncate_to() and restart_at(). Sets `cut_at`: records at this offset and above are removed.
  Status truncate(log::Log& log, Offset offset, Now now, Offset& cut_at) const;
  Status restart(log::Log& log, Offset offset, Now now, Offset& cut_at) const;
  using CutWork = std::function<Status(log::Log& log, Offset& cut_at)>;
  /// Does the work and puts the log back into the partition.
  Status cut(std::unique_ptr<log::Log> log, const CutWork& work);
  Status cut_alone(const CutWork& work);

  using Search =
      std::function<Result<std::optional<log::TimestampOffset>>(log::Log& copy, const Offsets& offsets)>;
  Result<TimestampAnswer> search(EpochCheck check, const Search& find);
  Result<log::ReadResult> read_locked(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                                      EpochCheck check, log::ReadMode mode, Offsets& offsets);
  bool may_send_locked(const log::ReadResult& read);
  bool cached_locked(const log::ReadResult& read) const;
  void forget_neighbours_locked(const log::ReadResult& read);
  void mark_damaged();
  Error damaged_locked(const std::string& what);
  /// To be called after anything was read from the disk without verification: the read may also have loaded
  /// pages anew that were verified earlier.
  void forget_verified_locked();
  /// Takes over what a copy of the log has loaded. The copy has read from the disk, so this also calls
  /// forget_verified_locked().
  void take_over_locked(const log::Log& copy);
  void begin_leading_locked(const Leadership& leadership, Notices& notices);
  void take_waits_locked(Notices& notices);
  void on_ends_locked(Notices& notices);
  void on_mark_locked(Notices& notices);
  void end_tenure_locked(Notices& notices);
  bool in_doubt_locked(int64_t now_mono_ms) const;
  /// none while leading or following: only then do retention and compaction run.
  ErrorCode hosting_locked() const { return follower_ ? ErrorCode::none : stopped_; }
  replica::LocalLog local_log_locked() const;
  void on_follower_log_locked(Notices& notices);
  void note_isr_locked();
  Result<log::AppendResult> append_followed(log::Log& log, ByteView records, Now now) const;
  void note_roll_locked(const log::AppendResult& appended);
  Status usable() const { return home().state ? home().state->usable() : Status(); }
  void fail_locked(const Error& error, Notices& notices);
  Status retain(Now now, Notices& notices);
  Result<log::Compaction::State> compact_step(log::Compaction& run, uint64_t bytes, Now now);
  Status swap_in(const log::Compaction& run, Now now);
  Status exchange_files(const log::Compaction& run, Now now, Notices& notices);
  void tell(Notices notices);
  const LogHome& home() const { return *home_.load(std::memory_order_acquire); }
  void move_home(LogHome to);
  void exchange(std::unique_ptr<log::Log>& other, const LogHome& to);

  std::vector<std::unique_ptr<const LogHome>> homes_;  // all so far; threads may still use an older one
  std::atomic<const LogHome*> home_;                   // the current one
  const Environment env_;                              // without the members that were moved to homes_
  const PartitionName name_;
  const Uuid topic_id_;

  // Held while files are written by path, and while the log is opened, truncated, closed or renamed. Taken
  // before mutex_, and only where blocking is allowed.
  std::mutex files_mutex_;
  bool removed_ = false;

  mutable std::mutex mutex_;
  std::shared_ptr<const PartitionConfig> config_;
  std::unique_ptr<log::Log> log_;          // null while at rest (resting_) or taken out
  std::unique_ptr<log::RestingLog> rest_;  // its offsets and sizes while log_ is null
  int64_t last_written_ms_ = -1;           // time of the last write before the log was closed here
  std::atomic<bool> in_sync_ = false;
  std::atomic<bool> resting_ = false;
  std::atomic<bool> asleep_ = false;  // at rest, appends held, or a caller waits for the opening
  std::unique_ptr<Waking> waking_;
  std::optional<replica::Leader> leader_;
  std::optional<replica::Follower> follower_;  // never set together with leader_
  std::unique_ptr<Cut> cut_;                   // the work for cut_log()
  Offset known_mark_;                          // high watermark from the checkpoint or from an earlier role
  uint64_t tenure_ = 1;                        // incremented when this broker stops leading
  bool doubted_ = false;                       // in_doubt() was true at the last tick()
  std::shared_ptr<DataWaiter> fetcher_;
  uint64_t fetcher_tag_ = 0;
  bool fetcher_told_ = false;
  std::vector<BrokerId> told_isr_;  // the ISR when the counts below were last updated
  uint64_t isr_shrinks_ = 0;
  uint64_t isr_expands_ = 0;
  size_t replicas_ = 1;
  ErrorCode stopped_ = ErrorCode::not_leader_or_follower;  // none while serving
  CommitWaits commit_waits_;
  CommitWaits flush_waits_;         // until the records are synced
  CommitWaits flush_commit_waits_;  // until they are synced, then in commit_waits_
  CommitWaits late_waits_;          // timed out: until they are synced, then completed in any case
  DataWatches data_watches_;
  DataWatches replica_watches_{true};  // ids are odd, those of data_watches_ even
  // Group commit. Invariant: while records wait to be synced, a sync is scheduled, or one is running (another
  // follows if it is wanted), or a timer is set. A checkpoint may run at the same time and advance the
  // durable end, but it does not clear any of these.
  bool sync_scheduled_ = false;  // at the end of this tick
  bool sync_running_ = false;
  bool sync_counted_ = false;          // counted in home().shared_sync
  bool sync_wanted_ = false;           // requested since the running one was planned
  int64_t sync_timer_ms_ = INT64_MAX;  // delay of the shortest timer that is set; INT64_MAX: none
  bool checkpoint_running_ = false;
  bool out_of_journal_ = false;  // records are synced in the partition's own files only
  // Which records may be sent from the page cache without verification: those that this process wrote (from
  // own_from_ on), and those that it has read and verified (verified_). A read from the disk may also load
  // the data behind it (read-ahead), which must then be verified again.
  Offset own_from_;
  OffsetRanges verified_;
  size_t unverified_reads_ = 0;    // in progress; nothing is added to verified_ meanwhile
  std::set<std::string> damages_;  // damage that was already logged; at most kDamagesMax
  std::atomic<bool> damaged_ = false;
  uint64_t cuts_ = 0;
  bool compaction_paused_ = false;
  bool compacting_ = false;  // a compaction step is running
  bool fetch_held_ = false;  // as a follower, by hold_appends()
  bool exchanging_ = false;  // replace_log() is running: nothing is appended
  uint64_t batches_appended_ = 0;
  uint64_t batches_synced_ = 0;
  bool failure_told_ = false;
  bool used_ = true;     // appended to or read since the last keep_house()
  bool changed_ = true;  // since the last take_changed()
};

}  // namespace millrace::partition
