#include "platform/streams/runtime/key_placement.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings/text.h"
#include "client/partitioner.h"
#include "platform/streams/graph.h"

namespace millrace::streams {
namespace {

constexpr size_t kKeysReportedMax = 10;

/// Keys in the format KAFKA are binary numbers, so other bytes than ASCII are written as \xNN.
std::string printable_key(ByteView key) {
  std::string text;
  for (const uint8_t byte : key.first(std::min<size_t>(key.size(), 200)))
    text +=
        byte >= ' ' && byte < 0x7f ? std::string(1, static_cast<char>(byte)) : fmt::format("\\x{:02x}", byte);
  return bounded_text(text);
}

}  // namespace

KeyPlacement::KeyPlacement(const Topology& topology, size_t topic, int32_t partitions) {
  if (topology.topics[topic].role != TopicRole::external) return;
  for (const ProcessorNode& node : topology.graph->nodes) {
    if (node.source && node.topic == topic) window_bytes_ = key_suffix_bytes(node.windows.kind);
    if (node.inputs.contains(topic) && !node.rekeyed && !(node.stores.empty() && node.lookups.empty()))
      partitions_ = partitions;
  }
}

Status KeyPlacement::check(const client::FetchedBatch& batch, TaskOutput& output) {
  if (partitions_ == 1) return {};
  for (const client::FetchedRecord& record : batch.records) {
    if (reported_.size() == kKeysReportedMax) break;
    if (!record.key || record.key->size() < window_bytes_) continue;
    const ByteView key = record.key->first(record.key->size() - window_bytes_);
    const int32_t expected = client::partition_of_key(key, partitions_);
    if (expected == batch.where.partition || std::ranges::contains(reported_, client::murmur2(key))) continue;
    reported_.push_back(client::murmur2(key));
    const std::string message = fmt::format(
        "the key '{}' is in partition {}, but belongs in {}. Lookups by key and joins can miss its row. "
        "Create the "
        "query again on a copy of the topic that another query writes. Setting partitioner=murmur2_random in "
        "librdkafka's producers helps only new topics: here it would split each key in two",
        printable_key(key), batch.where.partition, expected);
    TRY(output.report({.kind = ProblemKind::placement,
                       .step = "Source",
                       .message = message,
                       .topic = batch.where.topic,
                       .partition = batch.where.partition,
                       .offset = record.offset}));
  }
  return {};
}

}  // namespace millrace::streams
