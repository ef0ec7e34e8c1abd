// One member of a consumer group (classic protocol). With eager rebalancing, all its partitions are revoked
// before it rejoins, and the group's leader assigns them by range. With cooperative rebalancing (KIP-429), only
// the partitions that move are revoked, and a second rebalance gives them to their new owners.
#pragma once

#include "client/membership.h"
#include "client/range_assignor.h"

namespace millrace::client {

struct GroupOptions : MembershipOptions {
  std::vector<std::string> topics;
  bool cooperative = false;  // the assignor "cooperative-sticky" instead of "range"; all members must agree
  int64_t metadata_max_age_ms = 300'000;  // how often the group's leader checks for new partitions
};

class GroupMember {
 public:
  struct Events {
    /// These partitions are about to be revoked: commit, then call `ready`.
    std::function<void(const Partitions&, std::function<void()> ready)> on_giving_up;
    /// Other members may already have the partitions. The member joins again when `ready` is called.
    std::function<void(std::function<void()> ready)> on_lost;
    /// A rebalance has ended and added these partitions, perhaps none.
    std::function<void(const Partitions&)> on_assigned;
    /// The member has stopped because of this error and does not retry.
    std::function<void(Error)> on_failed;
  };

  GroupMember(Client& client, GroupOptions options, Events events);

  void start() { membership_.start(); }
  /// See Membership::leave().
  void leave(std::function<void()> done) { membership_.leave(std::move(done)); }
  GroupIdentity identity() const { return membership_.identity(); }
  bool stable() const { return membership_.stable(); }
  bool leads() const { return membership_.leads(); }
  bool cooperative() const { return options_.cooperative; }

 private:
  GroupProtocol protocol();
  void lead(const std::vector<JoinedMember>& joined, Done<GroupProtocol::Assignments> done);
  void assigned(const Generation& generation);
  void give_up(std::function<void()> ready);
  void look_for_partitions();
  void count_partitions(const std::set<std::string>& topics);

  Client& client_;
  const GroupOptions options_;
  const Events events_;
  Partitions owned_;    // sorted
  Partitions leaving_;  // to be revoked before the next join
  int32_t owned_generation_ = -1;
  std::map<std::string, int32_t> counts_;  // group leader only: partitions per topic at the last assignment
  int64_t counted_ms_ = 0;
  Membership membership_;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
