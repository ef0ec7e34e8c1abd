// One thread's membership in the application's group. It is a classic consumer group, so that the usual tools
// show its partitions and lag; the tasks travel as user data.
//
// In a rebalance every member commits, stops processing and joins, but keeps its tasks open. The new generation
// fences the commits of members that did not join.
#pragma once

#include "client/membership.h"
#include "platform/streams/runtime/instance.h"

namespace millrace::streams {

struct GroupAssignment {
  client::GroupIdentity identity{};
  MemberTasks tasks{};
  std::map<TaskId, TaskHosts> hosts{};
};

/// For one thread, which `wakeup` notifies of every change.
class TaskGroup {
 public:
  /// Starts to join. `name` is unique in the group. When the membership is lost, `session` is cancelled.
  TaskGroup(blocking::Session& session, const Instance& instance, const TopicLayout& layout, Wakeup& wakeup,
            const std::string& name, MemberHoldings holdings);
  /// A member without group.instance.id leaves the group, which takes at most 3 s.
  ~TaskGroup();

  /// An error once the member is out of the group. illegal_generation: it was removed or cut off.
  Status status() const;
  /// False if no heartbeat has succeeded for a session timeout, so that the tasks may have moved.
  bool has_lease() const;
  /// Returns the result of a join, once.
  std::optional<GroupAssignment> take_assignment();
  /// The other members wait for this one's rejoin().
  bool rebalance_begun() const { return rebalance_begun_; }
  /// Takes part in the rebalance, or starts one. Everything must be committed, and nothing may be processed
  /// until the next assignment.
  void rejoin(MemberHoldings holdings);

 private:
  client::GroupProtocol protocol();
  Bytes subscription();
  Result<client::GroupProtocol::Assignments> assign(const std::vector<client::JoinedMember>& members) const;
  Status assigned(const client::Generation& generation);
  void fail(Error why);

  blocking::Session& session_;
  const Instance& instance_;
  const TopicLayout& layout_;
  Wakeup& wakeup_;
  std::atomic<bool> rebalance_begun_{false};
  std::atomic<int64_t> confirmed_ms_{0};

  // Used on the loop only.
  std::unique_ptr<client::Membership> membership_;
  MemberHoldings holdings_;
  std::function<void()> join_;
  int64_t joins_ = 0;
  int64_t heartbeat_ms_ = 0;
  int64_t stable_ms_ = 0;  // no rebalance had begun then

  mutable std::mutex mutex_;  // for the rest
  Status status_;
  std::optional<GroupAssignment> assignment_;
};

}  // namespace millrace::streams
