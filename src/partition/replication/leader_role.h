// The leader's side of one partition's replication. replica/leader.h decides about the ISR and the high
// watermark; this class passes it the metadata, the followers' fetches and the controller's answers.
// Thread-safe; local_replica.h describes the locks. Only lead() blocks.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/result.h"
#include "partition/waiters.h"
#include "replica/leader.h"

namespace millrace::partition {

class FollowerRole;
class GroupCommit;
class LocalReplica;
class LogRest;
class PartitionLog;
struct Leadership;
struct Notices;

/// The leader's view of one replica, for metrics and for choosing the replica that a consumer reads from.
struct ReplicaState {
  BrokerId id = kNoBroker;
  bool in_sync = false;
  bool joining = false;        // proposed for the ISR; the controller has not answered
  Offset log_end = kNoOffset;  // none: no fetch in this leader epoch yet
  Offset durable_end = kNoOffset;
  int64_t behind_ms = 0;  // time since it was last caught up
};

class LeaderRole {
 public:
  LeaderRole(LocalReplica& local, PartitionLog& log, GroupCommit& commit, LogRest& rest,
             FollowerRole& following)
      : local_(local), log_(log), commit_(commit), rest_(rest), following_(following) {}

  /// See Partition::lead().
  Status lead(const Leadership& leadership);
  /// Applies new metadata of the epoch in which this broker already leads. Returns false if the broker does
  /// not lead in that epoch; call lead() then.
  bool on_assignment(const Leadership& leadership);
  /// Records a follower's fetch; to be called once for each request, before Partition::fetch() with
  /// Isolation::replica. Sets `proposes` if the next tick() will return an ISR change for the controller.
  /// Fails with not_leader_or_follower while the log is not open.
  replica::FetchOutcome on_replica_fetch(const replica::FollowerFetch& fetch, Now now, bool& proposes);
  /// Checks the followers' lag. Returns the ISR change that is to be proposed to the controller now, if any.
  std::optional<replica::IsrProposal> tick(Now now);
  /// Applies the controller's answer to a proposal of tick().
  void on_isr_answer(const replica::IsrAnswer& answer, Now now);
  /// Registers a replica's fetch. `waiter` is notified of appends and of every other change that its response
  /// would report.
  DataWatches::Id watch_as_replica(std::shared_ptr<DataWaiter> waiter, uint64_t tag);
  /// Whether a produce request waits until its records are committed.
  bool commits_awaited() const;
  /// Empty while not leading.
  std::vector<ReplicaState> replica_states() const;
  /// The smallest log start offset in the ISR, as reported by the followers' fetches. Errors: the reason why
  /// this broker does not lead.
  Result<Offset> log_start_of_isr() const;
  /// See replica::Leader::proposed_isr_size(). The controller may apply such a proposal even after this broker's death.
  std::optional<size_t> proposed_isr_size() const;
  /// Whether lead() has failed in the present epoch, because the disk has no room to set the records aside. The caller has
  /// to try again.
  bool lacks_room() const;

 private:
  bool lacks_room_locked() const;
  bool continues_tier(const Leadership& leadership) const;
  Status restart_after_tier(const Leadership& leadership, Notices& notices);
  Status settle_incomplete_log(const Leadership& leadership, Notices& notices);
  void note_isr_locked();

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
  LogRest& rest_;
  FollowerRole& following_;
  LeaderEpoch no_room_in_ = kNoLeaderEpoch;  // see lacks_room()
  bool doubted_ = false;                     // Partition::in_doubt() was true at the last tick()
  std::vector<BrokerId> told_isr_;           // the ISR when the counts below were last updated
};

}  // namespace millrace::partition
