#include "sim/cluster/tiered_records.h"

#include <fmt/format.h>

#include <deque>

#include "sim/world/log_files.h"
#include "tier/block.h"
#include "tier/manifest.h"
#include "tier/object_names.h"

namespace millrace::sim {
namespace {

std::string garbage_in(const SimObjectStore& store, const std::string& folder, const meta::TierState& state,
                       const TieredRecords& reached) {
  for (auto at = store.objects().lower_bound(folder);
       at != store.objects().end() && at->first.starts_with(folder); ++at) {
    const int64_t sequence = tier::sequence_of(folder, at->first).value();
    const bool is_spared = sequence > state.spared_after && sequence <= state.spared_to;
    if (sequence <= state.sequence && !is_spared && !reached.keys.contains(at->first))
      return at->first + " is never collected";
  }
  return {};
}

std::string difference(SimNode& node, const partition::Partition& replica, const meta::TierState& state,
                       ByteView tiered) {
  const Offset local_start = replica.usage().offsets.local_start;
  if (local_start > state.covered_end())
    return fmt::format("node {} begins at {}, but the tier ends at {}", node.id().v, local_start.v,
                       state.end.v);
  const Offset from = std::max(local_start, state.start);
  if (from >= state.end) return {};
  const Bytes local = replica_bytes(node.disk(), io::join_path(replica.directory(), replica.name().text()),
                                    from.v, state.end.v);
  if (replica.usage().offsets.log_end >= state.end && as_text(tiered).ends_with(as_text(local))) return {};
  return fmt::format("node {} has other batches from {} to {}", node.id().v, from.v, state.end.v);
}

}  // namespace

TieredRecords::TieredRecords(const SimObjectStore& store, const meta::TierState& state) {
  std::deque<tier::Extent> left;
  if (!state.manifest.key.empty()) left.push_back({state.manifest, true});
  Offset next = state.start;
  while (!left.empty() && problem.empty()) {
    const tier::Extent extent = left.front();
    left.pop_front();
    const auto object = store.objects().find(extent.range.key);
    if (object == store.objects().end()) {
      problem = extent.range.key + " is missing";
      return;
    }
    keys.insert(extent.range.key);
    const Slice bytes = object->second.bytes.sub(extent.range.position, extent.range.size);
    if (extent.is_page) {
      const tier::Manifest list = tier::Manifest::decode(bytes).value();
      left.insert(left.begin(), list.extents.begin(), list.extents.end());
    } else if (extent.begin <= next) {
      const Slice read = tier::Block::decode(bytes)->read(next, extent.end, SIZE_MAX, true, next).bytes;
      batches.insert(batches.end(), read.view().begin(), read.view().end());
    }
  }
  if (next < state.end) problem = fmt::format("offset {} is missing", next.v);
}

std::string tier_problem(const SimObjectStore& store, const std::vector<std::unique_ptr<SimNode>>& nodes) {
  const std::shared_ptr<const meta::Image> image = newest_image(nodes);
  std::string problem;
  image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (!problem.empty()) return;
    const meta::Topic* topic = image->topic(key.topic_id);
    if (topic == nullptr) return void(problem = "the tier of a deleted topic is never forgotten");
    const TieredRecords records(store, *state);
    problem = records.problem;
    for (const auto& node : nodes) {
      const broker::PartitionRef* replica = node->view().partition(key.topic_id, key.partition.v);
      if (problem.empty() && replica != nullptr)
        problem = difference(*node, **replica, *state, records.batches);
    }
    if (problem.empty())
      problem = garbage_in(store, tier::partition_folder(image->cluster_id(), key.topic_id, key.partition),
                           *state, records);
    if (!problem.empty())
      problem = fmt::format("the tier of {}-{}: {}", topic->name, key.partition.v, problem);
  });
  return problem;
}

}  // namespace millrace::sim
