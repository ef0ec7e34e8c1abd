// The Raft consensus of one node (Ongaro's thesis), as a state machine without I/O, threads or clock. The
// owner passes in messages, the time and finished writes, and gets back what to persist, what to send and
// what is committed. Random numbers come from a seed.
//
// The owner's loop:
//
//   raft.step(message, now) / raft.tick(now) / raft.propose(...)     as often as needed
//   Output out = raft.take_output();
//   send out.send; apply out.snapshot, out.committed; then process out.leadership
//   if (out.ticket != 0) write out.hard_state, out.snapshot, out.entries durably, then
//   raft.persisted(out.ticket, now) and take_output() again
//
// A ticket is the number of a write. The loop may continue while writes run, but they must finish in ticket
// order. Messages that depend on a write (votes, vote requests, acknowledgements) are held back until
// persisted() reports its ticket. Replication to followers is not held back: it overlaps the leader's own
// write (thesis 10.2.1), which counts towards the majority only after persisted().
//
// Beyond the basic algorithm: pre-vote (9.6), check-quorum (6.2), no votes while the leader is active
// (4.2.3), leadership transfer (3.10), learners, one membership change at a time (4.1, and only after the
// leader has committed an entry of its own term), snapshots in chunks (5), conflict hints by term (5.3 of the
// paper), and several messages in flight to each follower. Committed entries are handed out only when they
// are durable on this node, too.
//
// A voter is a node id together with the id of its directory (KIP-853). A process with a voter's node id and
// another directory gets the log, but neither its votes nor its acknowledgements count.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/time.h"
#include "raft/election_timer.h"
#include "raft/entry_log.h"
#include "raft/followers.h"
#include "raft/options.h"
#include "raft/output.h"
#include "raft/types.h"
#include "raft/write_tracker.h"

namespace millrace::raft {

enum class Role : uint8_t { follower, pre_candidate, candidate, leader };

/// The state that the store held at start.
struct Restored {
  HardState hard_state;
  std::optional<Snapshot> snapshot;
  std::vector<Entry> entries;  // consecutive; may include entries that the snapshot covers
  VoterSet initial;            // used if neither the snapshot nor the entries contain a membership
};

enum class ChangeKind : uint8_t { add_learner, promote_learner, remove };

class Raft {
 public:
  /// Errors: corrupt (entries are not consecutive, or a membership does not decode).
  static Result<std::unique_ptr<Raft>> open(Options options, Restored restored, Now now);
  Raft(const Raft&) = delete;
  Raft& operator=(const Raft&) = delete;

  void step(Message message, Now now);
  void tick(Now now);
  /// When tick(), which handles timeouts and heartbeats, must be called next.
  int64_t next_deadline_mono_ms() const;

  /// Appends one entry per payload and returns the index of the first. Errors: not_controller (this node does
  /// not lead, or is transferring leadership), limit_exceeded (too many bytes are uncommitted).
  Result<LogIndex> propose(std::span<const Slice> payloads, Now now);
  /// Proposes a membership change. Errors: not_controller; invalid_argument (the node is unknown, is the last
  /// voter, or is too far behind); concurrent_transactions (another change, or the leader's first entry, is
  /// not committed yet: try again). `directory`: the id of the directory that holds a promoted learner's Raft
  /// state; if zero, no id is recorded.
  Result<LogIndex> change_membership(ChangeKind kind, NodeId node, Now now, const Uuid& directory = {});
  /// Call when `node` has rejoined and may have lost its log. The leader probes the node's log again.
  void restart_peer(NodeId node);
  /// From now on this node follows with the id `directory`, and does not vote until a membership names that id.
  void replace_directory(const Uuid& directory);
  /// False if this node has lost its Raft state and so must not vote (see Options::directory and may_vote).
  bool may_vote() const;
  /// Transfers leadership to the voter `to`. The attempt ends after an election timeout. Errors:
  /// not_controller, invalid_argument.
  Status transfer_leadership(NodeId to, Now now);

  /// Reports that the process of `node` has ended: its machine refuses connections. If `node` was the leader,
  /// the voters start elections one after the other, well before the election timeout. They still use
  /// pre-votes, so a false report changes nothing while a majority receives the leader's messages.
  void node_gone(NodeId node, Now now);
  /// Reports that everything up to `ticket` is durable.
  void persisted(uint64_t ticket, Now now);
  /// The metadata for a snapshot of the state after entry `index`, which take_output() must have returned as
  /// committed. Returns nullopt if a newer snapshot has been installed or taken meanwhile: a snapshot at
  /// `index` is then not needed.
  std::optional<SnapshotMeta> snapshot_meta(LogIndex index) const;
  /// Reports that `snapshot` is durable: entries that it covers may be dropped, and it may be sent to
  /// followers.
  void snapshot_taken(Snapshot snapshot);

  /// Pass `may_persist` = false while a write is running: changes to persist are then kept for a later call.
  Output take_output(bool may_persist = true);

  Role role() const { return role_; }
  bool leads() const { return role_ == Role::leader; }
  Term term() const { return hard_.term; }
  NodeId vote() const { return hard_.vote; }
  NodeId leader() const { return leader_; }
  LogIndex commit_index() const { return commit_; }
  LogIndex delivered_index() const { return delivered_; }
  const EntryLog& log() const { return log_; }
  const VoterSet& membership() const { return log_.membership(); }
  /// The followers' states; empty unless this node leads.
  std::vector<PeerStatus> peers() const { return followers_.statuses(); }
  /// The time until which this node was certainly still the leader: a majority has answered a message sent at
  /// that time or later. INT64_MAX: there is no other voter. INT64_MIN: this node does not lead.
  int64_t led_until_mono_ms() const;
  /// Whether a snapshot from the leader has arrived in part.
  bool is_taking_snapshot() const { return incoming_.has_value(); }

 private:
  struct Incoming {
    SnapshotMeta meta;
    uint64_t total = 0;
    Bytes data;
  };

  Raft(Options options, HardState hard, EntryLog log, std::shared_ptr<const Snapshot> snapshot, Now now);

  // raft.cc
  void see(Now now) { now_ms_ = std::max(now_ms_, now.mono_ms); }
  bool is_voter() const { return membership().is_voter(options_.self); }
  bool may_stand() const { return is_voter() && may_vote(); }
  void become_follower(Term term, NodeId leader);
  void send(NodeId to, Term term, decltype(Message::body) body, bool after_writes);
  void append_entry(EntryKind kind, Slice payload);
  void deliver(Output& out);
  void note_leadership(Output& out);

  // election.cc
  void campaign(bool pre, bool transfer);
  void count_votes();
  void become_leader();
  bool hears_leader() const;
  bool may_vote_for(const VoteRequest& request) const;
  void on_vote_request(const Message& m, const VoteRequest& request);
  void on_vote_reply(const Message& m, const VoteReply& reply);

  // replication.cc
  LeaderState leader_state() const { return {hard_.term, commit_, now_ms_}; }
  void replicate_all();
  void advance_commit();
  void on_append_request(const Message& m, AppendRequest& request);
  void on_append_reply(const Message& m, const AppendReply& reply);
  void continue_transfer();

  // snapshot.cc
  void on_snapshot_request(const Message& m, SnapshotRequest& request);
  void install(Snapshot snapshot);

  Options options_;
  int64_t now_ms_;
  int64_t asked_ms_ = 0;  // send time of the message being answered

  HardState hard_;
  EntryLog log_;
  std::shared_ptr<const Snapshot> snapshot_;  // the newest; set whenever the log was compacted

  Role role_ = Role::follower;
  NodeId leader_ = kNobody;
  LogIndex commit_{0};
  LogIndex delivered_{0};
  ElectionTimer election_timer_;
  int64_t leader_heard_ms_;

  // For candidates:
  std::set<NodeId> votes_;
  uint64_t vote_written_by_ = 0;  // this node's own vote counts once this ticket is reported

  // For the leader:
  LogIndex first_of_term_{0};
  size_t uncommitted_bytes_ = 0;
  NodeId transfer_to_ = kNobody;
  int64_t transfer_deadline_ms_ = 0;
  bool transfer_sent_ = false;

  std::optional<Incoming> incoming_;

  WriteTracker writes_;
  std::vector<Message> outbox_;
  Followers followers_;
  Leadership told_;
};

}  // namespace millrace::raft
