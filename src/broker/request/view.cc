#include "broker/request/view.h"

#include "log/directory/checkpoints.h"

namespace millrace::broker {

std::vector<PartitionRef> View::hosted_partitions() const {
  std::vector<PartitionRef> all;
  hosted.for_each([&](const Uuid&, const std::shared_ptr<const HostedTopic>& t) {
    for (const PartitionRef& p : t->partitions) {
      if (p) all.push_back(p);
    }
  });
  return all;
}

PartitionRef View::partition_named(const log::TopicPartition& name) const {
  const meta::Topic* topic = image->topic(name.topic);
  const PartitionRef* found = topic == nullptr ? nullptr : partition(topic->id, name.partition.v);
  return found == nullptr ? nullptr : *found;
}

}  // namespace millrace::broker
