#include "sim/cluster/replica_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>

#include "client/aborted_filter.h"
#include "record/batch_iterator.h"
#include "record/opened_batch.h"

namespace millrace::sim {

namespace {

using ServedValues = std::map<Offset, Bytes>;

client::AbortedFilter filter_of(const partition::Fetched& fetched) {
  wire::FetchResponse::PartitionData data;
  data.aborted_transactions.emplace();
  for (const log::AbortedTxn& txn : fetched.aborted) {
    auto& listed = data.aborted_transactions->emplace_back();
    listed.producer_id = txn.producer_id.v;
    listed.first_offset = txn.first_offset.v;
  }
  return client::AbortedFilter(data);
}

/// What a read_committed consumer keeps of the records from `begin` on.
Result<ServedValues> served_values(partition::Partition& replica, Offset begin) {
  const bool compacted = replica.config()->log.compact_policy;
  ServedValues values;
  std::map<std::string, Offset> last_of_key;
  record::Codecs codecs;
  for (Offset at = begin;;) {
    partition::Offsets offsets;
    TRY_ASSIGN(const partition::Fetched fetched,
               replica.fetch_cold(at, 16'384, true, partition::Isolation::read_committed,
                                  {.from_follower = true}, offsets));
    if (fetched.bytes == 0) return values;
    client::AbortedFilter filter = filter_of(fetched);
    for (record::BatchIterator batches(fetched.verified); batches.position() < fetched.bytes;) {
      TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
      at = batch->next_offset();
      if (filter.is_aborted(*batch) || batch->is_control() || batch->record_count() == 0) continue;
      TRY_ASSIGN(const record::OpenedBatch opened,
                 record::OpenedBatch::open(*batch, codecs, log::kBatchInflatedMax));
      record::RecordReader reader = opened.reader();
      record::Record r;
      for (int32_t i = 0; i < batch->record_count(); ++i) {
        TRY(reader.next(r));
        const Offset offset = opened.offset_of(r);
        if (offset < begin) continue;
        if (compacted && r.key) {
          Offset& last = last_of_key.try_emplace(std::string(as_text(*r.key)), offset).first->second;
          values.erase(std::exchange(last, offset));
        }
        if (r.value || !compacted) values[offset] = r.value ? to_bytes(*r.value) : Bytes();
      }
    }
  }
}

ReplicaComparison compare_values(const std::string& name,
                                 const std::map<int32_t, broker::PartitionRef>& replicas) {
  const auto& [first_node, first] = *replicas.begin();
  const partition::Offsets expected = first->usage().offsets;
  Offset begin{0};
  for (const auto& [node, replica] : replicas) {
    const partition::Offsets o = replica->usage().offsets;
    if (o.high_watermark != expected.high_watermark || o.last_stable != expected.last_stable) {
      return {fmt::format("{} is stable up to {} of {} on node {}, and up to {} of {} on node {}", name,
                          o.last_stable.v, o.high_watermark.v, node, expected.last_stable.v,
                          expected.high_watermark.v, first_node),
              ""};
    }
    begin = std::max({begin, o.local_start, o.log_start});
  }
  ServedValues first_values;
  for (const auto& [node, replica] : replicas) {
    const Result<ServedValues> values = served_values(*replica, begin);
    if (!values.ok())
      return {fmt::format("{} cannot be read on node {}: {}", name, node, values.error().message), ""};
    if (node == first_node) first_values = *values;
    const auto [a, b] = std::ranges::mismatch(first_values, *values);
    if (a == first_values.end() && b == values->end()) continue;
    const bool on_first = b == values->end() || (a != first_values.end() && a->first < b->first);
    return {"", fmt::format("{}: node {} serves a value at offset {} that node {} does not serve", name,
                            on_first ? first_node : node, on_first ? a->first.v : b->first.v,
                            on_first ? node : first_node)};
  }
  return {};
}

}  // namespace

ReplicaComparison compare_replica_values(std::vector<std::unique_ptr<SimNode>>& nodes) {
  ReplicaComparison out;
  newest_image(nodes)->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    for (size_t i = 0; i < topic->partitions.size() && out.unsettled.empty() && out.difference.empty(); ++i) {
      std::map<int32_t, broker::PartitionRef> replicas;
      for (const BrokerId id : topic->partitions[i].replicas) {
        SimNode& node = *nodes[static_cast<size_t>(id.v) - 1];
        const broker::PartitionRef* replica =
            node.runs() ? node.view().partition(topic->id, static_cast<int32_t>(i)) : nullptr;
        if (replica == nullptr) {
          out.unsettled = fmt::format("{}-{} is missing on node {}", name, i, id.v);
          return;
        }
        replicas[id.v] = *replica;
      }
      if (replicas.size() > 1) out = compare_values(fmt::format("{}-{}", name, i), replicas);
    }
  });
  return out;
}

}  // namespace millrace::sim
