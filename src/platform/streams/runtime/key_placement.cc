#include "platform/streams/runtime/key_placement.h"

#include <zlib.h>

#include <algorithm>

#include "client/partitioner.h"
#include "platform/streams/graph.h"
#include "platform/streams/runtime/instance.h"
#include "platform/streams/table_reader.h"

namespace millrace::streams {
namespace {

constexpr unsigned kJavaHash = 1, kLibrdkafkaHash = 2, kSaramaHash = 4;
constexpr size_t kKeysExamined = 256;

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

KeyPlacement::KeyPlacement(Instance& instance, size_t sub_topology)
    : instance_(instance), sub_topology_(sub_topology) {
  const Topology& topology = *instance.topology;
  bool is_joined_with_internal = false;
  for (const ProcessorNode& node : topology.graph->nodes) {
    if (!node.source || node.sub_topology != sub_topology) continue;
    const bool is_joined = std::ranges::any_of(
        topology.copartitioned, [&](const auto& group) { return std::ranges::contains(group, *node.topic); });
    if (topology.topics[*node.topic].role != TopicRole::external) {
      is_joined_with_internal = is_joined_with_internal || is_joined;
    } else if (is_joined || node.source->placement.tested) {
      window_bytes_[*node.topic] = key_suffix_bytes(node.windows.kind);
    }
  }
  hashes_ = is_joined_with_internal ? kJavaHash : kJavaHash | kLibrdkafkaHash | kSaramaHash;
}

void KeyPlacement::share_findings() {
  const std::lock_guard lock(instance_.mutex);
  hashes_ = ~(instance_.excluded_hashes[sub_topology_] |= ~hashes_);
}

void KeyPlacement::examine(TaskState& state, int32_t partition, int32_t partitions) {
  if (window_bytes_.empty() || partitions == 1) return;
  const Graph& graph = *instance_.topology->graph;
  const auto is_tested = [this](size_t topic) { return window_bytes_.contains(topic); };
  const auto test = [&](const StoreEntry& row) {
    hashes_ &= hashes_that_give(row.key, partition, partitions);
    return true;
  };
  for (const Graph::Store& store : graph.stores) {
    if (!store.is_table || store.location.sub_topology != sub_topology_ ||
        !std::ranges::all_of(graph.nodes[store.node].inputs, is_tested))
      continue;
    // An error of the state fails the task at its first record.
    (void)TableReader(*instance_.topology, store.location, {}).read(state, test, kKeysExamined);
  }
  share_findings();
}

Status KeyPlacement::check(const client::FetchedBatch& batch, size_t topic, int32_t partitions,
                           TaskOutput& output) {
  const auto tested = window_bytes_.find(topic);
  if (tested == window_bytes_.end() || partitions == 1 || reported_ || batch.records.empty()) return {};
  share_findings();
  for (const client::FetchedRecord& record : batch.records) {
    if (!record.key || record.key->size() < tested->second) continue;
    hashes_ &= hashes_that_give(record.key->first(record.key->size() - tested->second), batch.where.partition,
                                partitions);
    if (hashes_ != 0) continue;
    reported_ = true;
    return output.report(
        {.kind = ProblemKind::placement,
         .step = "Source",
         .message =
             "the producers of the query's inputs put equal keys into different partitions, "
             "so it would miss rows or have them twice. Drop it with DELETE TOPIC and create it again: "
             "a new query finds the keys in any partition",
         .topic = batch.where.topic,
         .partition = batch.where.partition,
         .offset = record.offset});
  }
  share_findings();
  return {};
}

}  // namespace millrace::streams
