// A Raft leader's view of the other nodes: which entries each one has, and what is sent to it next. Entries
// are pipelined (thesis 10.2). Snapshots are sent one chunk at a time; an unanswered chunk is repeated with
// the heartbeat. Owned by Raft, and empty unless the node leads. Times are monotonic milliseconds.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raft/entry_log.h"
#include "raft/options.h"

namespace millrace::raft {

/// The replication progress of one follower, for DescribeQuorum.
struct PeerStatus {
  NodeId node = kNobody;
  LogIndex match;
  int64_t last_heard_mono_ms = 0;
  bool votes = false;                    // see Followers::votes
  int64_t answered_mono_ms = INT64_MIN;  // when the newest message that it has answered was sent
};

/// The leader's values that go into its messages.
struct LeaderState {
  Term term;
  LogIndex commit;
  int64_t now_ms = 0;
};

class Followers {
 public:
  /// All arguments must outlive this object. `snapshot` is this node's newest snapshot; messages are added to
  /// `outbox`.
  Followers(const Options& options, const EntryLog& log, const std::shared_ptr<const Snapshot>& snapshot,
            std::vector<Message>& outbox)
      : options_(options), log_(log), snapshot_(snapshot), outbox_(outbox) {}

  /// Adds and removes followers, so that they are the other nodes of the log's membership.
  void refresh(int64_t now_ms);
  void clear() { progress_.clear(); }
  /// Forgets which entries `node` has, and searches again for the last entry that matches the leader's log.
  /// A snapshot that is being sent is finished first. Does nothing if `node` is not a follower.
  void restart(NodeId node, const LeaderState& leader);

  /// Sends new entries and the commit index, as far as flow control allows.
  void send_to(NodeId node, const LeaderState& leader) { replicate(node, progress_.at(node), false, leader); }
  void send_to_all(const LeaderState& leader);
  void send_due_heartbeats(const LeaderState& leader);
  /// When the next heartbeat is due; kNoDeadline if there are no followers.
  int64_t next_heartbeat_ms() const;

  /// True: the follower has acknowledged entries. The caller then advances the commit index and sends more.
  bool on_append_reply(const Message& m, const AppendReply& reply, const LeaderState& leader);
  void on_snapshot_reply(const Message& m, const SnapshotReply& reply, const LeaderState& leader);

  /// The last entry that `node` is known to hold durably; nullopt if `node` is not a follower.
  std::optional<LogIndex> match_of(NodeId node) const;
  /// Whether `node` is a follower and a voter, and its last answer did not come from another directory. The
  /// majorities below count only such nodes, and the leader.
  bool votes(NodeId node) const;
  /// False if the last answer of the follower `node` came from another directory than `directory`.
  bool answers_with(NodeId node, const Uuid& directory) const;
  /// The last entry that a majority of the voters holds durably. `own`: the leader's last durable entry.
  LogIndex majority_match(LogIndex own) const;
  /// The latest time T such that a majority has answered a message sent at T or later. INT64_MAX if there is
  /// no other voter.
  int64_t majority_answered_ms() const;
  /// Whether a majority has answered within the last election timeout.
  bool is_majority_active(int64_t now_ms) const;
  std::vector<PeerStatus> statuses() const;

 private:
  enum class Flow : uint8_t { probe, replicate, snapshot };
  struct Progress {
    Uuid directory;  // of the last answer; all other fields describe that directory
    Flow flow = Flow::probe;
    LogIndex match{0};
    LogIndex next{1};
    std::deque<LogIndex> inflight;  // last index of each unanswered message
    bool probing = false;           // a probe is unanswered
    LogIndex commit_sent{0};
    int64_t last_heard_ms = 0;
    int64_t answered_ms = INT64_MIN;  // send time (own clock) of the newest message it has answered
    int64_t next_beat_ms = 0;
    std::shared_ptr<const Snapshot> snapshot;  // the one being sent
    uint64_t snapshot_offset = 0;
  };

  /// The progress of a follower whose log is not known.
  Progress unknown(int64_t heard_ms, int64_t now_ms) const;
  void replicate(NodeId to, Progress& p, bool beat, const LeaderState& leader);
  void begin_snapshot(NodeId to, Progress& p, const LeaderState& leader);
  void send_chunk(NodeId to, Progress& p, const LeaderState& leader);
  void send(NodeId to, decltype(Message::body) body, const LeaderState& leader);
  Progress* answered(const Message& m, int64_t now_ms);

  const Options& options_;
  const EntryLog& log_;
  const std::shared_ptr<const Snapshot>& snapshot_;
  std::vector<Message>& outbox_;
  std::map<NodeId, Progress> progress_;
};

}  // namespace millrace::raft
