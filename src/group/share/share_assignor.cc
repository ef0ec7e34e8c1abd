#include "group/share/share_assignor.h"

#include <map>

#include "group/consumer/balance.h"

namespace millrace::group {

void add_all_partitions(const meta::Topic& topic, PartitionSet& set) {
  for (size_t p = 0; p < topic.partitions.size(); ++p) set.push_back({topic.id, static_cast<int32_t>(p)});
}

std::vector<PartitionSet> assign_shares(std::span<const ShareSubscriber> members, const meta::Image& image) {
  std::map<std::string_view, std::vector<size_t>> subscribers;
  std::map<TopicIdPartition, std::vector<size_t>> owners;
  for (size_t m = 0; m < members.size(); ++m) {
    for (const std::string& name : members[m].topics) subscribers[name].push_back(m);
    for (const TopicIdPartition& partition : members[m].previous) owners[partition].push_back(m);
  }
  std::map<std::vector<size_t>, PartitionSet> by_subscribers;
  for (const auto& [name, list] : subscribers) {
    if (const meta::Topic* topic = image.topic(name); topic != nullptr && topic->partitions.size() > 0)
      add_all_partitions(*topic, by_subscribers[list]);
  }

  // Unit i of a pool is a place in its partition i modulo the number of partitions. The partitions that had
  // the most members come first, and so keep the additional places.
  std::vector<BalancePool> pools;
  for (auto& [list, partitions] : by_subscribers) {
    std::ranges::stable_sort(
        partitions, [&](const auto& a, const auto& b) { return owners[a].size() > owners[b].size(); });
    pools.push_back({list, std::vector<BalanceUnit>(std::max(list.size(), partitions.size()))});
    for (size_t i = 0; i < pools.back().units.size(); ++i) {
      const std::vector<size_t>& previous = owners[partitions[i % partitions.size()]];
      const size_t place = i / partitions.size();
      if (place < previous.size() && std::binary_search(list.begin(), list.end(), previous[place]))
        pools.back().units[i].owner = previous[place];
    }
  }
  balance(pools, std::vector<RackSet>(members.size(), kAnyRack));

  std::vector<PartitionSet> assigned(members.size());
  auto pool = pools.begin();
  for (const auto& [list, partitions] : by_subscribers) {
    for (size_t i = 0; i < pool->units.size(); ++i)
      assigned[pool->units[i].owner].push_back(partitions[i % partitions.size()]);
    ++pool;
  }
  for (PartitionSet& set : assigned) normalize(set);
  return assigned;
}

}  // namespace millrace::group
