#include "control/partitions/ongoing_reassignments.h"

namespace millrace::control {
namespace {

OngoingReassignment ongoing(const meta::Topic& topic, PartitionId number, const meta::Partition& p) {
  return {{topic.name, number}, p.replicas, p.adding_replicas, p.removing_replicas};
}

}  // namespace

std::vector<OngoingReassignment> list_reassignments(const meta::Image& image, const PartitionIndex& index,
                                                    const std::optional<std::vector<NamedPartition>>& asked) {
  std::vector<OngoingReassignment> out;
  if (!asked) {
    index.reassigning().for_each([&](const PartitionKey& key) {
      const meta::Topic& topic = *image.topic(key.topic);
      out.push_back(ongoing(topic, key.partition, *topic.partitions.find(key.partition)));
    });
    return out;
  }
  for (const NamedPartition& named : *asked) {
    const meta::Topic* topic = image.topic(named.topic);
    if (topic == nullptr || !index.reassigning().contains({topic->id, named.partition})) continue;
    out.push_back(ongoing(*topic, named.partition, *topic->partitions.find(named.partition)));
  }
  return out;
}

}  // namespace millrace::control
