// The leader's side of one partition's replication, as a state machine without I/O: the replicas' offsets,
// the high watermark and the ISR. It has no locks, log or clock; Partition calls it under its lock.
//
// Every replica has two ends: the log end offset and the durable end (below it everything is fsynced; with
// durability=replicated the durable end is the log end). The high watermark is the smallest durable end in
// the maximal ISR, leader included, and never decreases. The maximal ISR is the ISR that the controller has
// confirmed plus the replicas that an unanswered proposal adds; a replica that a proposal removes counts
// until the controller has answered. While the confirmed ISR has fewer members than the effective
// min.insync.replicas, the high watermark does not advance (KIP-966).
//
// A proposal (an ISR change sent to the controller) may have been applied although no answer arrived. So the
// leader keeps the proposal until an answer rejects it, or until an answer or metadata with a later partition
// epoch confirms it. Until then the proposal is sent again. The caller must send the proposals of one leader
// epoch in order.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time.h"
#include "log/epoch_cache.h"

namespace millrace::replica {

inline constexpr BrokerEpoch kNoBrokerEpoch{-1};

struct Ends {
  Offset log_end{0};
  Offset durable_end{0};
  bool operator==(const Ends&) const = default;
};

/// The state of one replica's broker in the metadata image.
struct BrokerState {
  BrokerId id = kNoBroker;
  BrokerEpoch epoch = kNoBrokerEpoch;  // of its registration
  bool may_join = true;                // neither fenced nor shutting down
  bool is_eligible = false;            // an eligible leader outside the ISR (KIP-966)
};

/// The metadata of the partition that this broker leads.
struct Assignment {
  int32_t partition_epoch = 0;
  std::vector<BrokerState> replicas;  // the leader included
  std::vector<BrokerId> isr;
};

struct LeaderSettings {
  size_t min_insync = 1;  // already capped by the replication factor
  int64_t lag_time_max_ms = 30'000;
};

/// The replication fields of a follower's fetch. A `durable_end` above `fetch_offset` is lowered to
/// `fetch_offset`.
struct FollowerFetch {
  BrokerId follower = kNoBroker;
  BrokerEpoch broker_epoch = kNoBrokerEpoch;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // the follower's current leader epoch
  Offset fetch_offset{0};                     // the follower's log end offset
  Offset durable_end{0};
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;  // of its last record; none: an empty log
  Offset log_start{0};                              // the follower's log start; DeleteRecords waits for it
};

struct FetchOutcome {
  /// fenced_leader_epoch, unknown_leader_epoch (also if the follower is not a known replica),
  /// stale_broker_epoch, invalid_request, offset_out_of_range.
  ErrorCode error = ErrorCode::none;
  /// Set if the logs differ: the answer has no records, and the follower truncates its log and fetches again.
  std::optional<log::EpochEnd> diverging;
  /// If true, waiting producers, consumers and followers must be notified.
  bool high_watermark_advanced = false;

  bool accepted() const { return error == ErrorCode::none && !diverging; }
};

struct IsrMember {
  BrokerId id = kNoBroker;
  BrokerEpoch epoch = kNoBrokerEpoch;  // epoch in its last fetch; none: no fetch in this leader epoch
  bool operator==(const IsrMember&) const = default;
};

/// An ISR change for the controller. The answer has the same `number`.
struct IsrProposal {
  uint64_t number = 0;
  LeaderEpoch leader_epoch;
  int32_t partition_epoch = 0;
  std::vector<IsrMember> isr;  // ascending
};

/// The controller's answer to a proposal, or an error if no answer arrived.
struct IsrAnswer {
  uint64_t number = 0;
  ErrorCode error = ErrorCode::none;
  LeaderEpoch leader_epoch;  // this and the next two are set only if `error` is none
  int32_t partition_epoch = 0;
  std::vector<BrokerId> isr;
};

class Leader {
 public:
  /// The leader epoch begins at the local log end. The ISR contains `self`. `high_watermark`: known from this
  /// replica's time as a follower or from the checkpoint. Records above it count as committed only after the
  /// ISR of this leader epoch has them.
  Leader(BrokerId self, LeaderEpoch epoch, const Assignment& assignment, LeaderSettings settings, Ends local,
         Offset high_watermark, Now now);
  /// For a partition whose ISR never changes.
  Leader(BrokerId self, LeaderEpoch epoch, const std::vector<BrokerId>& isr, size_t min_insync, Ends local,
         Offset high_watermark);

  /// The local log has grown or was synced. Call it before followers can read the new records. True if the
  /// high watermark advanced.
  bool on_local(Ends ends);
  /// The configured minimum changed (already capped by the replication factor). True if the high watermark
  /// advanced.
  bool set_min_insync(size_t min_insync);
  void set_lag_time_max_ms(int64_t ms) { settings_.lag_time_max_ms = ms; }

  /// Processes a follower's fetch: checks the epochs and whether the two logs agree (`epochs`: the leader
  /// epochs of this log), then records the follower's offsets. It may cause a proposal: a follower joins the
  /// ISR when it has synced all committed records and its log start is at least the leader's `log_start`. A
  /// follower with a lower log start could become leader and serve deleted records.
  FetchOutcome on_fetch(const FollowerFetch& fetch, Offset log_start, const log::EpochCache& epochs, Now now);
  /// Proposes to remove members that have not caught up for replica.lag.time.max.ms, and sends an unanswered
  /// proposal again when it is due. True if the high watermark advanced (because it no longer waits for a
  /// slow follower). `log_start`: the current log start offset.
  bool tick(Now now, Offset log_start = Offset(0));
  /// The latest time for the next tick().
  int64_t next_deadline_mono_ms() const;

  /// The proposal to send to the controller now. The caller must report the answer, or request_timed_out if
  /// there was none, with on_answer().
  std::optional<IsrProposal> take_proposal();
  /// Applies the controller's answer to a proposal. True if the high watermark advanced.
  bool on_answer(const IsrAnswer& answer, Now now);
  /// Applies new metadata within the same leader epoch. An assignment with an older partition epoch is
  /// ignored. With the current partition epoch, only the brokers' states are updated. True if the high
  /// watermark advanced.
  bool on_assignment(const Assignment& assignment, Now now);

  /// Whether acks=all may be accepted now.
  bool enough_in_sync() const { return isr_.size() >= settings_.min_insync; }
  bool just_enough_in_sync() const { return isr_.size() == settings_.min_insync; }
  /// Whether the high watermark has reached the start of this leader epoch. Before that, records committed by
  /// earlier leaders may lie above it: ListOffsets(latest) answers OFFSET_NOT_AVAILABLE, and nothing that
  /// depends on the last stable offset is served.
  bool knows_committed_end() const { return high_watermark_ >= epoch_start_; }
  Offset high_watermark() const { return high_watermark_; }
  Offset epoch_start() const { return epoch_start_; }
  LeaderEpoch epoch() const { return epoch_; }
  int32_t partition_epoch() const { return partition_epoch_; }
  Ends local() const { return local_; }
  /// The ISR that the controller has confirmed, in ascending order.
  std::vector<BrokerId> isr() const { return {isr_.begin(), isr_.end()}; }
  /// The confirmed ISR and the replicas that an unanswered proposal adds.
  std::vector<BrokerId> maximal_isr() const;
  /// The smallest log start offset in the maximal ISR. `local` is the leader's; the followers' come from
  /// their fetches in this leader epoch. Returns 0 until all these followers have fetched. Also returns 0
  /// while the ISR is below min.insync.replicas, because a replica outside the ISR could then become leader.
  Offset log_start_of_isr(Offset local) const;
  /// Compaction may remove tombstones and markers below this offset without forcing a running follower to
  /// rebuild its log. It is 0 while one of them copies the records below `removed_end`, where some are already
  /// removed. Followers whose broker is fenced hold nothing back.
  Offset removable_end(Offset removed_end) const;
  /// The other replicas: assigned, or in the ISR.
  std::vector<BrokerId> known_replicas() const;
  bool proposal_pending() const { return pending_.has_value(); }
  /// The size of the ISR if an unanswered proposal is applied; nullopt without one.
  std::optional<size_t> proposed_isr_size() const {
    return pending_ ? std::optional(pending_->isr.size()) : std::nullopt;
  }
  /// nullopt if the replica has not fetched in this leader epoch.
  std::optional<Ends> ends_of(BrokerId id) const;
  std::optional<int64_t> last_caught_up_mono_ms(BrokerId id) const;

 private:
  struct Follower {
    BrokerState broker;
    BrokerEpoch fetched_as = kNoBrokerEpoch;
    std::optional<Ends> ends;
    Offset log_start{0};
    std::optional<int64_t> last_fetch_ms;
    Offset leader_end_at_last_fetch{0};  // the leader's durable end
    std::optional<int64_t> last_caught_up_ms;
    /// The last tick() at which it had all records. A fetch session does not report idle partitions, so
    /// last_caught_up_ms can be old although the follower was never behind.
    std::optional<int64_t> last_at_end_ms;
  };
  struct Pending {
    IsrProposal proposal;
    std::set<BrokerId> isr;
    bool to_send = true;
    int64_t send_again_ms = kNoDeadline;
  };

  void adopt(const std::vector<BrokerState>& replicas);
  void confirm(int32_t partition_epoch, const std::vector<BrokerId>& isr);
  void propose(std::set<BrokerId> isr);
  bool in_maximal_isr(BrokerId id) const;
  bool may_join(const Follower& f) const;
  bool has_committed(const Follower& f) const;
  bool caught_up(const Follower& f) const;
  static void note_fetch(Follower& f, Ends ends, Ends leader, int64_t now_ms);
  bool advance();

  BrokerId self_;
  LeaderEpoch epoch_;
  BrokerEpoch self_epoch_ = kNoBrokerEpoch;
  LeaderSettings settings_;
  Ends local_;
  Offset epoch_start_;
  Offset high_watermark_;
  int32_t partition_epoch_ = 0;
  std::set<BrokerId> isr_;
  std::map<BrokerId, Follower> followers_;  // assigned or in the ISR, without self
  std::optional<Pending> pending_;
  uint64_t proposals_ = 0;
  int64_t now_ms_ = 0;  // the latest time passed in
  int64_t last_tick_ms_ = 0;
  int64_t propose_after_ms_ = 0;  // no new proposal before this time, after a refused one
};

}  // namespace millrace::replica
