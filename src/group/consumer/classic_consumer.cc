#include "group/consumer/classic_consumer.h"

#include "wire/records/consumer_protocol.h"
#include "wire/versioned.h"

namespace millrace::group {
namespace {

template <class Topic>
PartitionSet partitions_by_name(const std::vector<Topic>& topics, const meta::Image& image) {
  PartitionSet set;
  for (const Topic& each : topics) {
    const meta::Topic* topic = image.topic(each.topic);
    if (topic == nullptr) continue;
    for (const int32_t partition : each.partitions) set.push_back({topic->id, partition});
  }
  normalize(set);
  return set;
}

}  // namespace

std::optional<ClassicSubscription> read_classic_subscription(const Member& member, const meta::Image& image) {
  if (member.protocols.empty()) return std::nullopt;
  auto decoded = wire::decode_versioned<wire::ConsumerProtocolSubscription>(
      member.protocols.front().metadata, wire::NewerVersion::read_as_newest);
  if (!decoded) return std::nullopt;
  ConsumerMetadata metadata;
  metadata.instance_id = member.group_instance_id;
  metadata.rack_id = decoded->rack_id == "" ? std::nullopt : decoded->rack_id;
  metadata.client_id = member.client_id;
  metadata.client_host = member.client_host;
  metadata.subscribed_topic_names = std::move(decoded->topics);
  normalize(metadata.subscribed_topic_names);
  metadata.rebalance_timeout_ms = member.rebalance_timeout_ms;
  metadata.server_assignor.reset();
  metadata.classic_member_metadata->session_timeout_ms = member.session_timeout_ms;
  for (const Protocol& protocol : member.protocols)
    metadata.classic_member_metadata->supported_protocols.push_back({protocol.name, protocol.metadata});
  return ClassicSubscription{std::move(metadata), partitions_by_name(decoded->owned_partitions, image)};
}

std::optional<ClassicAssignment> read_classic_assignment(ByteView bytes, const meta::Image& image) {
  if (bytes.empty()) return ClassicAssignment();
  const auto decoded =
      wire::decode_versioned<wire::ConsumerProtocolAssignment>(bytes, wire::NewerVersion::read_as_newest);
  if (!decoded) return std::nullopt;
  return ClassicAssignment{partitions_by_name(decoded->assigned_partitions, image),
                           decoded->user_data && !decoded->user_data->empty()};
}

Bytes write_classic_assignment(const PartitionSet& partitions, const meta::Image& image) {
  wire::ConsumerProtocolAssignment assignment;
  auto& topics = assignment.assigned_partitions;
  for (const TopicIdPartition& each : partitions) {
    const meta::Topic* topic = image.topic(each.topic_id);
    if (topic == nullptr) continue;
    if (topics.empty() || topics.back().topic != topic->name) topics.emplace_back().topic = topic->name;
    topics.back().partitions.push_back(each.partition);
  }
  return wire::encode_versioned(assignment, 0);  // all versions have the same fields
}

}  // namespace millrace::group
