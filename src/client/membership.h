// Membership in a classic group of any protocol type, such as "consumer", "sr" or "connect": joins, sends
// heartbeats, and joins again when the group changes. Metadata and assignments are opaque bytes here.
#pragma once

#include "client/offsets.h"

namespace millrace::wire {
struct JoinGroupResponse;
struct SyncGroupResponse;
}  // namespace millrace::wire

namespace millrace::client {

struct MembershipOptions {
  std::string group;
  std::optional<std::string> instance_id{};  // static membership (KIP-345)
  int32_t session_timeout_ms = 10'000;
  int32_t rebalance_timeout_ms = 60'000;
  int64_t heartbeat_interval_ms = 3'000;
  int64_t give_up_ms = 60'000;  // how long to retry if the coordinator does not answer
  /// For a group without members. Millrace limits group.initial.rebalance.delay.ms to the rebalance timeout, so
  /// the member joins with a tiny timeout, then again with the real one. Its offers must differ in each join.
  bool skip_initial_delay = false;
};

struct JoinedMember {
  std::string member_id;
  std::optional<std::string> instance_id;
  Bytes metadata;
};

/// The outcome of a rebalance for one member.
struct Generation {
  int32_t id = -1;
  std::string member_id;
  std::string protocol;
  Bytes assignment;
};

/// The functions run on the client's loop and must not block. `done` and `ready` must be called there, too.
struct GroupProtocol {
  using Offers = std::vector<std::pair<std::string, Bytes>>;  // protocol names with metadata, preferred first
  using Assignments = std::map<std::string, Bytes>;           // by member id

  std::string type;
  /// Called for every join.
  std::function<Offers()> offers;
  /// Called on the group's leader. After a retriable error the member joins again.
  std::function<void(const std::string& protocol, const std::vector<JoinedMember>&, Done<Assignments> done)>
      assign;
  std::function<void(const Generation&)> on_assigned;
  /// A rebalance has begun. Heartbeats continue, and the member joins when `ready` is called.
  std::function<void(std::function<void()> ready)> on_rebalance;
  /// The last assignment is void: the member was removed, or cannot reach the coordinator. This is noticed
  /// late, so it is no substitute for fencing. The member joins when `ready` is called.
  std::function<void(std::function<void()> ready)> on_lost;
  /// The member has stopped because of this error and does not retry.
  std::function<void(Error)> on_failed;
  /// Optional: the coordinator has accepted a heartbeat. `rebalancing`: the member is about to join again.
  std::function<void(bool rebalancing)> on_heartbeat{};
};

class Membership {
 public:
  /// A JoinGroup occupies a connection, so use a client for one membership only.
  Membership(Client& client, MembershipOptions options, GroupProtocol protocol);
  ~Membership();

  void start() { join(); }
  /// Joins again, after the running rebalance if there is one. The group rebalances if this member leads or its offers have changed.
  void rejoin();
  /// Stops the member. A dynamic member leaves the group; a static member stays until its session expires.
  void leave(std::function<void()> done);
  GroupIdentity identity() const;
  bool stable() const { return state_ == State::stable; }
  bool leads() const { return leads_; }

 private:
  enum class State : uint8_t { out, joining, stable, giving_up, stopped };

  void join();
  void joined(Result<wire::JoinGroupResponse> response);
  void sync(const GroupProtocol::Assignments& assignments);
  void synced(Result<wire::SyncGroupResponse> response);
  bool beating() const { return state_ == State::stable || state_ == State::giving_up; }
  void arm_heartbeat();
  void beat();
  /// Reports the loss of the assignment, if there is one, then calls `then`.
  void lost(ErrorCode why, std::function<void()> then);
  /// Joins again after a pause. Fails if the error is final, or the coordinator has not answered for give_up_ms.
  void join_later(Error why);
  void failed(Error why);

  Client& client_;
  const MembershipOptions options_;
  const GroupProtocol protocol_;
  State state_ = State::out;
  std::string member_id_;
  int32_t generation_ = -1;
  std::string chosen_protocol_;
  uint64_t joins_ = 0;  // callbacks from before the latest join are ignored
  bool skipping_delay_ = options_.skip_initial_delay;
  bool leads_ = false;
  bool assigned_ = false;
  bool rejoin_wanted_ = false;
  int64_t silent_since_ms_ = -1;
  io::TimerId heartbeat_ = 0;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
