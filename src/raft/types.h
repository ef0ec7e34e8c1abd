// The data types of the Raft core: entries, membership, snapshots, messages. The ledger library encodes them
// for the network and the disk.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"

namespace millrace::raft {

/// A node is identified by its broker id.
using NodeId = BrokerId;
inline constexpr NodeId kNobody = kNoBroker;

enum class EntryKind : uint8_t {
  payload = 0,     // data of the state machine
  no_op = 1,       // a new leader's first entry: earlier entries are committed with it
  membership = 2,  // an encoded VoterSet, in force as soon as it is in the log
};

struct Entry {
  LogIndex index;
  Term term;
  EntryKind kind = EntryKind::payload;
  Slice payload;
};

/// The nodes that vote and the nodes that only follow. Both lists are sorted, and no node is in both.
struct VoterSet {
  std::vector<NodeId> voters;
  std::vector<NodeId> learners;
  /// For each voter, the id of the directory with its Raft state, if known; sorted by node. A listed voter
  /// that now has another directory must not vote, because it has lost its earlier votes and entries.
  std::vector<std::pair<NodeId, Uuid>> directories{};

  const Uuid* directory_of(NodeId node) const;
  /// Whether a process that uses `directory` is the voter `node` (KIP-853). True for any voter if one of the
  /// two directory ids is not known.
  bool votes_with(NodeId node, const Uuid& directory) const;
  bool is_voter(NodeId node) const;
  bool is_only_voter(NodeId node) const { return voters.size() == 1 && voters.front() == node; }
  bool is_learner(NodeId node) const;
  bool contains(NodeId node) const { return is_voter(node) || is_learner(node); }
  size_t majority() const { return voters.size() / 2 + 1; }
  bool operator==(const VoterSet&) const = default;
};

/// Big-endian:
///   count of voters u32 | voters i32 each
///   count of learners u32 | learners i32 each
///   count of directories u32 | for each: node i32 | directory id 16 bytes     (absent if there are none)
Bytes encode_membership(const VoterSet& membership);
/// Errors: corrupt (wrong lengths, not sorted, a node twice, no voter, a directory of a node that is no
/// voter).
Result<VoterSet> decode_membership(ByteView bytes);

/// The state that must survive a crash, besides log and snapshot.
struct HardState {
  Term term{0};
  NodeId vote = kNobody;  // the candidate that this node voted for in `term`

  bool operator==(const HardState&) const = default;
};

/// The last entry that a snapshot contains, and the membership as of that entry.
struct SnapshotMeta {
  LogIndex index{0};
  Term term{0};
  VoterSet membership;

  bool operator==(const SnapshotMeta&) const = default;
};

struct Snapshot {
  SnapshotMeta meta;
  Slice data;
};

// --- messages ---

struct VoteRequest {
  // A pre-vote (thesis 9.6): only asks whether the vote would be granted. The message's term is then the
  // sender's term + 1.
  bool pre = false;
  // The leader has asked for this election (thesis 3.10).
  bool transfer = false;
  LogIndex last_index;
  Term last_term;
  /// The id of the receiver's Raft directory, according to the candidate's membership (KIP-853).
  Uuid voter_directory{};
};

struct VoteReply {
  bool pre = false;
  bool granted = false;
  Uuid candidate_directory{};  // Message::directory of the request
};

/// An AppendRequest without entries is a heartbeat.
struct AppendRequest {
  LogIndex prev_index;
  Term prev_term;
  LogIndex commit;
  std::vector<Entry> entries;
};

struct AppendReply {
  bool success = false;
  LogIndex prev_index;  // copied from the request
  LogIndex match;       // success: up to here the log is durable and agrees with the leader's
  LogIndex hint_index;  // failure: the newest entry that may match the leader's log
  Term hint_term;       // failure: the term of that entry
};

/// One chunk of a snapshot.
struct SnapshotRequest {
  SnapshotMeta meta;
  uint64_t offset = 0;
  uint64_t total = 0;
  Slice data;
};

/// Acknowledges the part that has arrived. An AppendReply acknowledges the whole snapshot.
struct SnapshotReply {
  LogIndex index;
  uint64_t next_offset = 0;
};

/// Asks the receiver to start an election at once (leadership transfer).
struct TimeoutNow {};

struct Message {
  NodeId from = kNobody;
  NodeId to = kNobody;
  Term term;
  std::variant<VoteRequest, VoteReply, AppendRequest, AppendReply, SnapshotRequest, SnapshotReply, TimeoutNow>
      body;
  /// The leader's monotonic clock when it sent the request. The reply returns the same value.
  int64_t asked_mono_ms = 0;
  /// The id of the sender's Raft directory; zero if the sender's release does not send it.
  Uuid directory{};
};

}  // namespace millrace::raft
