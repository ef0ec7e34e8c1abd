// Turns configuration values into the settings of partitions and new topics.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "control/requests.h"
#include "meta/topic_config.h"
#include "partition/partition_config.h"

namespace millrace::broker {

struct BrokerConfig;

/// The settings of the replicas on broker `self`.
partition::PartitionConfig partition_config_of(const meta::TopicConfig& config, BrokerId self);
/// Gives the retention of `config` to the object store, and the local retention to the log.
void use_tiering(const meta::TopicConfig::Tiering& tiering, partition::PartitionConfig& config);

/// A topic's configuration for each of its partitions. They differ in their tiered records, and in the effective
/// min.insync.replicas, which can depend on the partition's number of replicas.
class PartitionConfigs {
 public:
  explicit PartitionConfigs(partition::PartitionConfig of_topic) : of_topic_(std::move(of_topic)) {}
  std::shared_ptr<const partition::PartitionConfig> of(const meta::Partition& partition, meta::TierRef tier);

 private:
  partition::PartitionConfig of_topic_;
  std::map<size_t, std::shared_ptr<const partition::PartitionConfig>> by_min_insync_;
};

/// The partitions that the "partition:broker" pairs name for broker `self`; "*" means all partitions. Other
/// entries are ignored.
partition::ThrottledPartitions throttled_partitions(const std::vector<std::string>& replicas, BrokerId self);

/// The request for a topic that is created because a client used it: with the broker's defaults, or for
/// __consumer_offsets with the offsets.topic.* keys.
control::NewTopic automatic_topic(const BrokerConfig& broker, const meta::Image& image,
                                  const std::string& name);

}  // namespace millrace::broker
