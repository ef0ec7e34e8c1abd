#include "client/group_member.h"

#include <algorithm>
#include <iterator>

#include "client/sticky_assignor.h"

namespace millrace::client {
namespace {

Partitions sorted_difference(const Partitions& a, const Partitions& b) {
  Partitions out;
  std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(out));
  return out;
}

}  // namespace

GroupMember::GroupMember(Client& client, GroupOptions options, Events events)
    : client_(client),
      options_(std::move(options)),
      events_(std::move(events)),
      membership_(client, options_, protocol()) {
  ASSERT(!options_.topics.empty());
}

GroupProtocol GroupMember::protocol() {
  GroupProtocol p;
  p.type = kConsumerProtocolType;
  p.offers = [this] {
    return GroupProtocol::Offers{{cooperative() ? kCooperativeProtocol : kRangeProtocol,
                                  encode_subscription(options_.topics, owned_, owned_generation_)}};
  };
  p.assign = [this](const std::string&, const auto& members, auto done) { lead(members, std::move(done)); };
  p.on_assigned = [this](const Generation& generation) { assigned(generation); };
  p.on_rebalance = [this](std::function<void()> ready) { give_up(std::move(ready)); };
  p.on_lost = [this](std::function<void()> ready) {
    owned_.clear();
    leaving_.clear();
    events_.on_lost(std::move(ready));
  };
  p.on_failed = events_.on_failed;
  p.on_heartbeat = [this](bool rebalancing) {
    if (!rebalancing) look_for_partitions();
  };
  return p;
}

void GroupMember::lead(const std::vector<JoinedMember>& joined, Done<GroupProtocol::Assignments> done) {
  std::vector<MemberSubscription> members;
  std::set<std::string> topics;
  for (const JoinedMember& m : joined) {
    MemberSubscription& s = members.emplace_back();
    // A member whose subscription cannot be read gets no partitions, but does not stop the group.
    if (Result<MemberSubscription> read = decode_subscription(m.metadata); read.ok()) s = std::move(*read);
    s.member_id = m.member_id;
    s.instance_id = m.instance_id;
    topics.insert(s.topics.begin(), s.topics.end());
  }
  client_.refresh(std::vector<std::string>(topics.begin(), topics.end()), false, 0,
                  [this, life = std::weak_ptr<void>(life_), members = std::move(members), topics,
                   done = std::move(done)](Status s) {
                    if (life.expired()) return;
                    if (!s.ok()) return done(std::move(s).error());
                    count_partitions(topics);
                    const Assignment assignment =
                        cooperative() ? assign_cooperative(members, counts_) : assign_range(members, counts_);
                    GroupProtocol::Assignments out;
                    for (const auto& [member, partitions] : assignment)
                      out[member] = encode_assignment(partitions);
                    done(std::move(out));
                  });
}

void GroupMember::assigned(const Generation& generation) {
  Result<Partitions> mine = decode_assignment(generation.assignment);
  if (!mine.ok()) {
    leave([] {});
    return events_.on_failed(std::move(mine).error());
  }
  std::sort(mine->begin(), mine->end());
  const Partitions added = sorted_difference(*mine, owned_);
  leaving_ = sorted_difference(owned_, *mine);
  owned_ = std::move(*mine);
  owned_generation_ = generation.id;
  const std::weak_ptr<void> life = life_;
  events_.on_assigned(added);
  if (!life.expired() && !leaving_.empty()) membership_.rejoin();
}

void GroupMember::give_up(std::function<void()> ready) {
  if (cooperative() && leaving_.empty()) return ready();
  events_.on_giving_up(std::exchange(cooperative() ? leaving_ : owned_, {}), std::move(ready));
}

void GroupMember::count_partitions(const std::set<std::string>& topics) {
  counts_.clear();
  counted_ms_ = client_.now_ms();
  for (const std::string& name : topics) {
    const TopicInfo* t = client_.view().topic(name);
    counts_[name] = t == nullptr ? 0 : static_cast<int32_t>(t->partitions.size());
  }
}

// The coordinator does not report new partitions of a topic, so the group's leader checks for them.
void GroupMember::look_for_partitions() {
  if (!leads() || client_.now_ms() - counted_ms_ < options_.metadata_max_age_ms) return;
  counted_ms_ = client_.now_ms();
  std::set<std::string> topics;
  for (const auto& [name, count] : counts_) topics.insert(name);
  client_.refresh(
      std::vector<std::string>(topics.begin(), topics.end()), false, 0,
      [this, life = std::weak_ptr<void>(life_), topics, generation = owned_generation_](const Status& s) {
        if (life.expired() || !s.ok() || !stable() || generation != owned_generation_) return;
        const std::map<std::string, int32_t> before = counts_;
        count_partitions(topics);
        if (counts_ != before) membership_.rejoin();
      });
}

}  // namespace millrace::client
