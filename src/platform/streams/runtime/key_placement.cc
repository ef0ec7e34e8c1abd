#include "platform/streams/runtime/key_placement.h"

#include <zlib.h>

#include <algorithm>

#include "client/partitioner.h"
#include "platform/streams/graph.h"

namespace millrace::streams {
namespace {

constexpr unsigned kJavaHash = 1, kLibrdkafkaHash = 2, kSaramaHash = 4;

/// The partitioners that put the key into this partition.
unsigned hashes_that_give(ByteView key, int32_t partition, int32_t partitions) {
  uint32_t fnv = 0x811c9dc5;
  for (const uint8_t byte : key) fnv = (fnv ^ byte) * 0x01000193;
  const auto crc = static_cast<int64_t>(::crc32_z(0, key.data(), key.size()));
  return (client::partition_of_key(key, partitions) == partition ? kJavaHash : 0) |
         (crc % partitions == partition ? kLibrdkafkaHash : 0) |
         (std::abs(static_cast<int32_t>(fnv) % partitions) == partition ? kSaramaHash : 0);
}

}  // namespace

KeyPlacement::KeyPlacement(const Topology& topology, const SubTopology& sub) {
  bool is_joined_with_internal = false;
  for (const std::vector<size_t>& group : topology.copartitioned) {
    for (const ProcessorNode& node : topology.graph->nodes) {
      if (!node.source || !std::ranges::contains(group, *node.topic) ||
          !std::ranges::contains(sub.inputs, *node.topic))
        continue;
      if (topology.topics[*node.topic].role == TopicRole::external) {
        window_bytes_[*node.topic] = key_suffix_bytes(node.windows.kind);
      } else {
        is_joined_with_internal = true;
      }
    }
  }
  hashes_ = is_joined_with_internal ? kJavaHash : kJavaHash | kLibrdkafkaHash | kSaramaHash;
}

Status KeyPlacement::check(const client::FetchedBatch& batch, size_t topic, int32_t partitions,
                           TaskOutput& output) {
  const auto tested = window_bytes_.find(topic);
  if (tested == window_bytes_.end() || partitions == 1 || hashes_ == 0) return {};
  for (const client::FetchedRecord& record : batch.records) {
    if (!record.key || record.key->size() < tested->second) continue;
    hashes_ &= hashes_that_give(record.key->first(record.key->size() - tested->second), batch.where.partition,
                                partitions);
    if (hashes_ != 0) continue;
    return output.report({.kind = ProblemKind::placement,
                          .step = "Source",
                          .message =
                              "the producers of the join's inputs put equal keys into different partitions, "
                              "so this query would miss rows. Drop it with DELETE TOPIC and create it again: "
                              "a new query finds the keys in any partition",
                          .topic = batch.where.topic,
                          .partition = batch.where.partition,
                          .offset = record.offset});
  }
  return {};
}

}  // namespace millrace::streams
