// One member of a consumer group (classic protocol). It joins, assigns the partitions by range if it is the
// group's leader, sends heartbeats, and joins again when the group changes. Before it rejoins, all its
// partitions are revoked (eager rebalancing).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/offsets.h"
#include "client/range_assignor.h"
#include "client/topic_partition.h"
#include "wire/messages/join_group.h"
#include "wire/messages/sync_group.h"

namespace millrace::client {

struct GroupOptions {
  std::string group;
  std::vector<std::string> topics;
  std::optional<std::string> instance_id;  // static membership (KIP-345)
  int32_t session_timeout_ms = 10'000;
  int32_t rebalance_timeout_ms = 60'000;
  int64_t heartbeat_interval_ms = 3'000;
  int64_t metadata_max_age_ms = 300'000;  // how often the group's leader checks for new partitions
  int64_t give_up_ms = 60'000;            // how long to retry if the coordinator does not answer
};

class GroupMember {
 public:
  struct Events {
    /// Partitions are about to be revoked: commit, then call `ready`. Not called when the membership is lost.
    std::function<void(std::function<void()> ready)> on_giving_up;
    /// The membership or generation has ended: other members may already have the partitions.
    std::function<void()> on_lost;
    std::function<void(std::vector<TopicPartition>)> on_assigned;
    /// The member has stopped because of this error and does not retry.
    std::function<void(Error)> on_failed;
  };

  GroupMember(Client& client, GroupOptions options, Events events);
  ~GroupMember();

  void start() { join(); }
  /// Stops the member. A dynamic member leaves the group; a static member stays until its session expires.
  void leave(std::function<void()> done);
  GroupIdentity identity() const;
  bool stable() const { return state_ == State::stable; }
  bool leads() const { return leads_; }

 private:
  enum class State : uint8_t { out, joining, stable, giving_up, stopped };

  void join();
  void joined(Result<wire::JoinGroupResponse> response);
  void lead(const wire::JoinGroupResponse& response);
  void sync(std::vector<wire::SyncGroupRequest::SyncGroupRequestAssignment> assignments);
  void synced(Result<wire::SyncGroupResponse> response);
  void arm_heartbeat();
  void beat();
  void look_for_partitions();
  void count_partitions(const std::set<std::string>& topics);
  void rebalance();
  void lost();
  /// Joins again after a pause, or fails if the coordinator has not answered for give_up_ms.
  void join_later(Error why);
  void failed(Error why);

  Client& client_;
  const GroupOptions options_;
  const Events events_;
  State state_ = State::out;
  std::string member_id_;
  int32_t generation_ = -1;
  std::string protocol_;
  bool leads_ = false;
  std::map<std::string, int32_t> counts_;  // group leader only: partitions per topic at the last assignment
  int64_t counted_ms_ = 0;
  int64_t silent_since_ms_ = -1;
  io::TimerId heartbeat_ = 0;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
