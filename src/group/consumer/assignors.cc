#include "group/consumer/assignors.h"

#include <map>

#include "group/consumer/balance.h"

namespace millrace::group {
namespace {

/// Gives each rack of the members a bit. Racks without a broker, and any beyond 64, count as unknown.
class RackBits {
 public:
  RackBits(const meta::Image& image, std::span<const Subscriber> members) {
    std::map<std::string_view, std::vector<BrokerId>> brokers;
    image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
      if (broker->rack && !broker->rack->empty()) brokers[*broker->rack].push_back(id);
    });
    RackSet next_bit = 1;
    for (const Subscriber& member : members) {
      const auto rack = brokers.find(member.rack);
      if (rack == brokers.end()) {
        of_members_.push_back(kAnyRack);
        continue;
      }
      if (!of_brokers_.contains(rack->second.front())) {
        for (const BrokerId id : rack->second) of_brokers_[id] = next_bit;
        next_bit <<= 1;
      }
      of_members_.push_back(or_any(of_brokers_[rack->second.front()]));
    }
  }

  static RackSet or_any(RackSet racks) { return racks == 0 ? kAnyRack : racks; }
  std::span<const RackSet> of_members() const { return of_members_; }
  RackSet of(const meta::Partition& partition) const {
    RackSet racks = 0;
    for (const BrokerId replica : partition.replicas) {
      if (const auto it = of_brokers_.find(replica); it != of_brokers_.end()) racks |= it->second;
    }
    return or_any(racks);
  }

 private:
  std::vector<RackSet> of_members_;
  std::map<BrokerId, RackSet> of_brokers_;
};

using TopicList = std::vector<const meta::Topic*>;

std::map<std::vector<size_t>, TopicList> topics_by_subscribers(const meta::Image& image,
                                                               std::span<const Subscriber> members) {
  std::map<std::string_view, std::vector<size_t>> subscribers;
  for (size_t i = 0; i < members.size(); ++i) {
    for (const std::string_view name : members[i].topics) {
      std::vector<size_t>& list = subscribers[name];
      if (list.empty() || list.back() != i) list.push_back(i);
    }
  }
  std::map<std::vector<size_t>, TopicList> topics;
  for (auto& [name, list] : subscribers) {
    if (const meta::Topic* topic = image.topic(name)) topics[std::move(list)].push_back(topic);
  }
  return topics;
}

/// `topics` all have the same number of partitions. One unit stands for that partition of all of them.
void assign_ranges_of(const TopicList& topics, const std::vector<size_t>& subscribers, const RackBits& racks,
                      std::vector<PartitionSet>& result) {
  const size_t count = topics.front()->partitions.size();
  BalancePool pool{subscribers, {}};
  for (size_t i = 0; i < subscribers.size(); ++i) {
    const size_t length = count / subscribers.size() + (i < count % subscribers.size() ? 1 : 0);
    pool.units.insert(pool.units.end(), length, BalanceUnit{subscribers[i], kAnyRack});
  }
  for (size_t p = 0; p < count; ++p) {
    RackSet common = kAnyRack;
    for (const meta::Topic* topic : topics) common &= racks.of(topic->partitions[p]);
    pool.units[p].racks = RackBits::or_any(common);
  }
  balance({&pool, 1}, racks.of_members());  // the ranges are balanced already, so only racks move a unit
  for (const meta::Topic* topic : topics) {
    for (size_t p = 0; p < count; ++p)
      result[pool.units[p].owner].push_back({topic->id, static_cast<int32_t>(p)});
  }
}

}  // namespace

std::vector<PartitionSet> assign_uniform(const meta::Image& image, std::span<const Subscriber> members) {
  const RackBits racks(image, members);
  std::map<TopicIdPartition, size_t> owners;
  for (size_t i = 0; i < members.size(); ++i) {
    for (const TopicIdPartition& partition : members[i].previous) owners.emplace(partition, i);
  }
  std::vector<BalancePool> pools;
  std::vector<TopicIdPartition> partitions;  // of all units of all pools, in their order
  for (const auto& [subscribers, topics] : topics_by_subscribers(image, members)) {
    pools.push_back({subscribers, {}});
    for (const meta::Topic* topic : topics) {
      for (size_t p = 0; p < topic->partitions.size(); ++p) {
        partitions.push_back({topic->id, static_cast<int32_t>(p)});
        const auto owner = owners.find(partitions.back());
        pools.back().units.push_back(
            {owner == owners.end() ? kNoOwner : owner->second, racks.of(topic->partitions[p])});
      }
    }
  }
  balance(pools, racks.of_members());
  std::vector<PartitionSet> result(members.size());
  size_t next = 0;
  for (const BalancePool& pool : pools) {
    for (const BalanceUnit& unit : pool.units) result[unit.owner].push_back(partitions[next++]);
  }
  for (PartitionSet& set : result) normalize(set);
  return result;
}

std::vector<PartitionSet> assign_range(const meta::Image& image, std::span<const Subscriber> members) {
  const RackBits racks(image, members);
  std::vector<PartitionSet> result(members.size());
  for (const auto& [subscribers, topics] : topics_by_subscribers(image, members)) {
    std::map<size_t, TopicList> by_size;
    for (const meta::Topic* topic : topics) by_size[topic->partitions.size()].push_back(topic);
    for (const auto& [size, alike] : by_size) assign_ranges_of(alike, subscribers, racks, result);
  }
  for (PartitionSet& set : result) normalize(set);
  return result;
}

}  // namespace millrace::group
