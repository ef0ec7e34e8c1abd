// The state of a cluster, as the commands that operate it need it: its brokers, where replicas are and where
// they are being moved, and the metadata quorum.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "client/admin/moves/placement_plan.h"
#include "client/session.h"
#include "client/topic_partition.h"

namespace millrace::client {

struct BrokerState {
  io::Endpoint endpoint;
  std::optional<std::string> rack;
  bool alive = true;  // false: registered and fenced
};

struct OngoingMove {
  std::vector<int32_t> replicas;  // old and new ones, until the move is finished
  std::vector<int32_t> adding;
  std::vector<int32_t> removing;

  /// The replicas after the move.
  std::vector<int32_t> target() const;
};

using OngoingMoves = std::map<TopicPartition, OngoingMove>;

struct ClusterState {
  std::map<int32_t, BrokerState> brokers;
  ClusterView view;
  OngoingMoves moves;

  /// The placement of all replicas. A partition that is being moved is listed with its target replicas.
  Layout layout() const;
  int64_t living() const;
};

struct QuorumReplica {
  int32_t node = -1;
  Uuid directory;
  int64_t end = 0;
  int64_t heard_ms = -1;  // time of its last fetch from the leader, Unix ms; -1: never
};

struct QuorumState {
  int32_t leader = -1;
  int32_t epoch = 0;
  int64_t committed = 0;
  std::vector<QuorumReplica> voters;
  std::vector<QuorumReplica> observers;

  int64_t end() const;  // log end offset of the leader
  /// Time since the replica's last fetch, by the leader's clock; nullopt: it never fetched.
  std::optional<int64_t> silent_ms(const QuorumReplica& r) const;
  const QuorumReplica* voter(int32_t node) const;
  const QuorumReplica* observer(int32_t node) const;
};

/// Reads the cluster's state, with only the topics in `names` (nullopt: all topics).
Result<ClusterState> read_cluster(Session& session,
                                  std::optional<std::vector<std::string>> names = std::nullopt);
Result<std::map<int32_t, BrokerState>> read_brokers(Session& session);
/// Only the controller answers these two. They wait for it for `timeout_ms`, if that is less than the session's timeout.
Result<OngoingMoves> read_moves(Session& session, int64_t timeout_ms = INT64_MAX);
Result<QuorumState> read_quorum(Session& session, int64_t timeout_ms = INT64_MAX);

/// Whether the error is temporary, as during a change of controller, so that a retry may soon succeed.
bool is_transient(ErrorCode code);

/// Calls `f`, which returns a Result. Retries after temporary errors (is_transient()) until `deadline_mono_ms`.
template <class F>
auto with_retries(Session& session, int64_t deadline_mono_ms, F f) -> decltype(f()) {
  constexpr int64_t kAgainMs = 200;
  while (true) {
    auto result = f();
    if (result.ok() || !is_transient(result.code()) || session.mono_ms() >= deadline_mono_ms) return result;
    if (Status paused = session.pause(kAgainMs); !paused.ok()) return std::move(paused).error();
  }
}

}  // namespace millrace::client
