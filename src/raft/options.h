// The settings of one Raft node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "raft/types.h"

namespace millrace::raft {

struct Options {
  NodeId self = kNobody;
  /// The random seed for election timeouts; must be different on every node.
  uint64_t seed = 0;
  int64_t election_timeout_ms = 1000;  // the minimum; each timeout is random, up to twice that
  /// A candidate that has not won stands again after the timeout and a random backoff. Absent: as
  /// election_timeout_ms.
  std::optional<int64_t> campaign_timeout_ms{};
  std::optional<int64_t> campaign_backoff_ms_max{};
  int64_t heartbeat_ms = 250;
  size_t append_bytes_max = 1 << 20;        // entries in one message (one entry may be larger)
  size_t inflight_max = 16;                 // unanswered messages with entries, per follower
  size_t uncommitted_bytes_max = 64 << 20;  // beyond this, proposals are refused
  size_t snapshot_chunk_bytes = 1 << 20;
  uint64_t snapshot_bytes_max = uint64_t{2} << 30;  // a larger snapshot from a leader is refused
  // Entries kept in the log although a snapshot covers them, for followers that lag a little.
  int64_t trailing_entries = 1000;
  int64_t promotable_lag = 100;  // entries a learner may lack when it becomes a voter
  /// The id of the directory with this node's Raft state. If the membership has another id for this node, the
  /// node has lost its earlier state and does not vote.
  Uuid directory;
  /// False: this voter has lost its Raft state. It follows, but does not stand for election or grant
  /// votes: it may have lost entries and votes that other nodes rely on. Used only while the membership names
  /// no directory for this node.
  bool may_vote = true;
};

}  // namespace millrace::raft
