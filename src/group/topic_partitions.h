// A set of partitions, and its conversion from and to the lists of topics in requests and records.
#pragma once

#include <algorithm>
#include <vector>

#include "base/uuid.h"
#include "meta/image.h"

namespace millrace::group {

struct TopicIdPartition {
  Uuid topic_id;
  int32_t partition = 0;
  auto operator<=>(const TopicIdPartition&) const = default;
};

/// Sorted, without duplicates.
using PartitionSet = std::vector<TopicIdPartition>;

/// Sorts, and removes duplicates.
template <class T>
void normalize(std::vector<T>& set) {
  std::sort(set.begin(), set.end());
  set.erase(std::unique(set.begin(), set.end()), set.end());
}

inline bool has_partition(const PartitionSet& set, const TopicIdPartition& partition) {
  return std::binary_search(set.begin(), set.end(), partition);
}

/// `Topic` has the fields `topic_id` and `partitions`.
template <class Topic>
PartitionSet partition_set(const std::vector<Topic>& topics) {
  PartitionSet set;
  for (const Topic& topic : topics) {
    for (const int32_t partition : topic.partitions) set.push_back({topic.topic_id, partition});
  }
  normalize(set);
  return set;
}

template <class Topic>
void list_partitions(const PartitionSet& set, std::vector<Topic>& topics) {
  for (const TopicIdPartition& each : set) {
    if (topics.empty() || topics.back().topic_id != each.topic_id)
      topics.emplace_back().topic_id = each.topic_id;
    topics.back().partitions.push_back(each.partition);
  }
}

/// Like list_partitions(), for a `Topic` that also has `topic_name`. Leaves out deleted topics.
template <class Topic>
void list_named_partitions(const PartitionSet& set, const meta::Image& image, std::vector<Topic>& topics) {
  list_partitions(set, topics);
  std::erase_if(topics, [&](const Topic& topic) { return image.topic(topic.topic_id) == nullptr; });
  for (Topic& topic : topics) topic.topic_name = image.topic(topic.topic_id)->name;
}

}  // namespace millrace::group
