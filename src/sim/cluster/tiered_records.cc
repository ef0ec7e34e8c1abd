#include "sim/cluster/tiered_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "broker/cluster/cluster_clock.h"
#include "sim/world/log_files.h"
#include "tier/block.h"
#include "tier/manifest.h"
#include "tier/object_names.h"
#include "tier/restore_points.h"

namespace millrace::sim {
namespace {

// `root`: the image of the oldest restore point, or the current one.
std::string garbage_in(const SimObjectStore& store, const meta::Image& root, const meta::Image& current,
                       const meta::TierKey& key) {
  const meta::TierRef known = root.tier(key.topic_id, key.partition);
  if (!known) return {};
  const bool is_deleted = root.topic(key.topic_id) == nullptr;
  const meta::TierState state = is_deleted ? meta::TierState{.sequence = INT64_MAX} : *known;
  std::set<std::string> reached = TieredRecords(store, state).keys;
  bool is_lender = false;
  root.tiers().for_each([&](const meta::TierKey& other, const meta::TierRef& borrower) {
    if (other.partition != key.partition || root.topic(other.topic_id) == nullptr ||
        !std::ranges::contains(borrower->borrowed.topics, key.topic_id))
      return;
    is_lender = true;
    reached.merge(TieredRecords(store, *borrower).keys);
  });
  current.points().for_each([&](int64_t, const meta::RestorePoint& point) {
    for (const meta::Loan& loan : point.loans) {
      if (!std::ranges::contains(loan.lenders, key.topic_id) || key.partition.v >= std::ssize(loan.manifests))
        continue;
      is_lender = true;
      reached.merge(
          TieredRecords(store, {.manifest = loan.manifests[static_cast<size_t>(key.partition.v)]}).keys);
    }
  });
  if (is_deleted && !is_lender) return "its deleted topic is never forgotten";
  const std::string folder = tier::partition_folder(root.cluster_id(), key.topic_id, key.partition);
  for (auto at = store.objects().lower_bound(folder);
       at != store.objects().end() && at->first.starts_with(folder); ++at) {
    const int64_t sequence = tier::object_name_of(folder, at->first).value().sequence;
    if (sequence <= state.sequence && !reached.contains(at->first)) return at->first + " is never collected";
  }
  return {};
}

// The wall time of each broker that trusts its clock. Only these can tell that a restore point has expired.
std::map<BrokerId, int64_t> trusted_times(const std::vector<std::unique_ptr<SimNode>>& nodes) {
  std::map<BrokerId, int64_t> times;
  for (const auto& node : nodes) {
    const broker::ClusterClock& clock = *node->broker().environment().cluster_clock;
    if (node->plan().is_broker && clock.trusted(clock.now())) times[node->id()] = clock.now().wall_ms;
  }
  return times;
}

std::string difference(SimNode& node, const partition::Partition& replica, const meta::TierState& state,
                       ByteView tiered) {
  const Offset local_start = replica.usage().offsets.local_start;
  if (replica.config()->log.compact_policy) return {};  // copy_rules.h judges its values
  if (local_start > state.covered_end() && replica.config()->tiering)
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
  const Offset end = state.cut ? state.cut->end : state.end;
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
      ++blocks;
      const Slice read =
          tier::Block::decode(bytes)->read(next, std::min(extent.end, end), SIZE_MAX, true, next).bytes;
      batches.insert(batches.end(), read.view().begin(), read.view().end());
    }
  }
  if (next < end) problem = fmt::format("offset {} is missing", next.v);
}

bool is_start_of_copy(const meta::Image& image, const partition::Partition& replica, Offset high_watermark) {
  const meta::TierRef state = image.tier(replica.topic_id(), replica.name().partition);
  return state && state->cut &&
         high_watermark <= (replica.config()->tiering ? state->covered_end() : state->start);
}

Offset deleted_end(const partition::Partition& replica, const meta::Image& image) {
  const auto config = replica.config();
  const partition::Partition::Usage usage = replica.usage();
  const Offset shown = usage.offsets.log_start;
  if (!config->tiering || (config->tier && !config->tier->empty()) ||
      usage.role == partition::Partition::Role::leader)
    return shown;
  const meta::TierRef newest = image.tier(replica.topic_id(), replica.name().partition);
  return newest && shown <= newest->end ? std::min(shown, newest->start) : shown;
}

std::optional<meta::Image> image_of_point(const SimObjectStore& store, const meta::RestorePoint& point) {
  const auto object = store.objects().find(point.object.key);
  if (object == store.objects().end()) return std::nullopt;
  return meta::decode_snapshot(object->second.bytes.view()).value();
}

std::string tier_problem(const SimObjectStore& store, const std::vector<std::unique_ptr<SimNode>>& nodes,
                         bool has_gone_back) {
  const std::shared_ptr<const meta::Image> image = newest_image(nodes);
  const tier::RestorePoints points = tier::finished_points(*image);
  const std::optional<meta::Image> root =
      points.empty() ? *image : image_of_point(store, points.begin()->second);
  const std::map<BrokerId, int64_t> trusted = trusted_times(nodes);
  // Older metadata can name a point that had expired. Only a broker with a trusted clock lets it expire again.
  if (!root && (!has_gone_back || !trusted.empty())) return "the oldest restore point is missing";
  std::string problem;
  image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (!problem.empty()) return;
    const meta::Topic* topic = image->topic(key.topic_id);
    const TieredRecords records(store, topic == nullptr ? meta::TierState() : *state);
    problem = state->cut && topic != nullptr ? "it is still being restored" : records.problem;
    for (const auto& node : nodes) {
      const broker::PartitionRef* replica = node->view().partition(key.topic_id, key.partition.v);
      if (problem.empty() && replica != nullptr)
        problem = difference(*node, **replica, *state, records.batches);
    }
    if (problem.empty() && root) problem = garbage_in(store, *root, *image, key);
    if (!problem.empty())
      problem =
          fmt::format("the objects of {}-{}: {}", topic != nullptr ? topic->name : key.topic_id.to_string(),
                      key.partition.v, problem);
  });
  return problem;
}

}  // namespace millrace::sim
