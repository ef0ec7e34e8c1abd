#include "sim/cluster/copy_rules.h"

#include <fmt/format.h>

#include "group/records.h"
#include "meta/coordinator_topics.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"
#include "record/opened_batch.h"
#include "sim/clients/sent_batch.h"
#include "sim/world/log_files.h"
#include "sim/world/replica_files.h"
#include "tier/restore_points.h"

namespace millrace::sim {
namespace {

enum class TxnEnd : uint8_t { plain, open, committed, aborted };

struct CopiedBatch {
  record::BatchView view;
  TxnEnd fate;
};

/// The batches that have records, with the fates that the markers among `bytes` give them.
std::vector<CopiedBatch> data_batches(ByteView bytes) {
  std::vector<CopiedBatch> all;
  std::map<ProducerId, std::vector<size_t>> open;
  record::BatchIterator batches(bytes);
  for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
    const record::BatchView& view = **batch;
    if (const auto marker = record::read_marker(view)) {
      for (const size_t i : std::exchange(open[marker->producer_id], {}))
        all[i].fate = marker->commit ? TxnEnd::committed : TxnEnd::aborted;
    } else if (!view.is_control() && view.record_count() > 0) {
      if (view.is_transactional()) open[view.producer_id()].push_back(all.size());
      all.push_back({view, view.is_transactional() ? TxnEnd::open : TxnEnd::plain});
    }
  }
  return all;
}

void for_each_visible_record(ByteView bytes,
                             const std::function<void(Offset, const record::Record&)>& visit) {
  record::Codecs codecs;
  for (const auto& [view, fate] : data_batches(bytes)) {
    if (fate == TxnEnd::open || fate == TxnEnd::aborted) continue;
    const record::OpenedBatch opened = record::OpenedBatch::open(view, codecs, SIZE_MAX).value();
    record::RecordReader reader = opened.reader();
    for (record::Record record; reader.next(record).value();) visit(opened.offset_of(record), record);
  }
}

std::string group_ahead(const meta::Image& point, ByteView batches) {
  std::map<group::OffsetKey, group::CommittedOffset> offsets;
  for_each_visible_record(batches, [&](Offset, const record::Record& record) {
    const Result<group::RecordKey> key = group::decode_key(record.key.value_or(ByteView()));
    const auto* of = key ? std::get_if<group::OffsetKey>(&*key) : nullptr;
    if (of != nullptr && of->group == "group" && record.value)
      offsets[*of] = group::decode_offset_value(*record.value).value();
  });
  for (const auto& [key, committed] : offsets) {
    const meta::Topic* topic = point.topic(key.topic);
    const meta::TierRef state =
        topic == nullptr ? nullptr : point.tier(topic->id, PartitionId(key.partition));
    if (state && state->cut && committed.offset > state->cut->end.v)
      return fmt::format("the group is at {} in {}-{}, which ends at {}", committed.offset, key.topic,
                         key.partition, state->cut->end.v);
  }
  return {};
}

}  // namespace

void CopyRules::look() {
  const std::shared_ptr<const meta::Image> image = world_.knobs.tier.enabled ? newest_image(nodes_) : nullptr;
  if (!image || image->applied_index() <= seen_) return;
  seen_ = image->applied_index();
  image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (!state->cut || originals_.contains(key) || image->topic(key.topic_id) == nullptr) return;
    TieredRecords records(world_.object_store, *state);
    if (!records.problem.empty()) world_.fail("backup: a new copy: " + records.problem);
    originals_[key] = {*state->cut, std::move(records.batches)};
    world_.count("partitions copied");
  });
  const tier::RestorePoints points = tier::finished_points(*image);
  if (points.empty() || points.rbegin()->first <= judged_point_) return;
  judged_point_ = points.rbegin()->first;
  world_.count("restore points");
  for (const meta::RestorePoint& point : {points.rbegin()->second, points.begin()->second}) {
    if (const std::string problem = problem_of_point(point); !problem.empty())
      world_.fail(fmt::format("backup: {}: {}", point.object.key, problem));
  }
}

std::vector<Uuid> CopyRules::expect_restore_of(const meta::RestorePoint& point) {
  if (const std::string problem = problem_of_point(point); !problem.empty())
    world_.fail(fmt::format("backup: the last point of a lost cluster, {}: {}", point.object.key, problem));
  has_writes_of_clients_ = false;
  const meta::Image image = image_of_point(world_.object_store, point).value();
  std::vector<Uuid> topics;
  image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (!state->cut || image.topic(key.topic_id) == nullptr) return;
    topics.push_back(key.topic_id);
    if (state->cut->end > Offset(0))
      originals_[key] = {*state->cut, TieredRecords(world_.object_store, *state).batches};
  });
  return topics;
}

std::string CopyRules::problem_of_point(const meta::RestorePoint& point) {
  const std::optional<meta::Image> image = image_of_point(world_.object_store, point);
  if (!image) return "it is missing";
  std::string problem;
  std::map<int64_t, Place> committed, unfinished;  // transactions, and where that shows
  image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    const meta::Topic* topic = image->topic(key.topic_id);
    if (!state->cut || topic == nullptr || !problem.empty()) return;
    const Place place{topic->name, key.partition.v};
    const TieredRecords records(world_.object_store, *state);
    problem = state->cut->time_ms == point.time_ms ? records.problem : "it has the cut of another moment";
    if (problem.empty() && topic->name == meta::kOffsetsTopic) problem = group_ahead(*image, records.batches);
    if (problem.empty() && has_writes_of_clients_ && world_.compacted.names.contains(topic->name))
      problem = problem_of_keys(place, *state, records.batches);
    if (!problem.empty()) problem = fmt::format("{}-{}: {}", place.first, place.second, problem);
    if (!has_writes_of_clients_) return;

    const std::map<int64_t, int64_t>& numbers = world_.written.transactions[place];
    for (const auto& [view, fate] : data_batches(records.batches)) {
      const auto number = numbers.find(view.base_offset().v);
      if (number != numbers.end())
        (fate == TxnEnd::committed ? committed : unfinished)[number->second] = place;
    }
    for (auto later = numbers.lower_bound(state->cut->end.v); later != numbers.end(); ++later)
      unfinished[later->second] = place;
  });
  for (const auto& [number, place] : committed) {
    if (const auto other = unfinished.find(number); other != unfinished.end() && problem.empty())
      problem = fmt::format("transaction {} is committed in {}-{}, but not in {}-{}", number, place.first,
                            place.second, other->second.first, other->second.second);
  }
  world_.count("transactions in restore points", committed.size());
  return problem;
}

std::string CopyRules::problem_of_keys(const Place& place, const meta::TierState& state, ByteView batches) {
  const auto& sent = world_.written.keyed[place];
  std::map<int32_t, int64_t> last_offsets;  // in the point, by key
  for_each_visible_record(batches, [&](Offset offset, const record::Record& record) {
    if (const auto known = sent.find(value_of(record)); known != sent.end())
      last_offsets[known->second.key] = offset.v;
  });
  std::map<int32_t, int64_t> deleted_at;  // the last tombstone of each key that may be below the cut
  for (const auto& [value, r] : sent) {
    if (r.tombstone && r.offset < state.cut->end.v)
      deleted_at[r.key] = std::max(deleted_at[r.key], r.is_certain ? r.offset : INT64_MAX);
  }
  for (const auto& [value, r] : sent) {
    if (!r.is_certain || r.offset < state.start.v || r.offset >= state.cut->end.v) continue;
    const auto last = last_offsets.find(r.key);
    const bool may_be_gone = deleted_at.contains(r.key) && deleted_at[r.key] >= r.offset;
    if (last == last_offsets.end() ? !may_be_gone : last->second < r.offset)
      return fmt::format("key {} has neither its record at offset {} nor a later one", r.key, r.offset);
  }
  return {};
}

std::string CopyRules::problem() {
  look();
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  for (const auto& [key, original] : originals_) {
    const meta::Topic* topic = image->topic(key.topic_id);
    if (topic == nullptr) continue;
    if (const std::string problem = problem_of_copy(*image, key, original); !problem.empty())
      return fmt::format("{}-{} {}", topic->name, key.partition.v, problem);
  }
  return {};
}

std::string CopyRules::problem_of_copy(const meta::Image& image, const meta::TierKey& key,
                                       const Original& original) {
  const meta::TierRef state = image.tier(key.topic_id, key.partition);
  if (state->cut) return "is still being restored";
  for (const BrokerId id : image.partition(key.topic_id, key.partition)->replicas) {
    SimNode& node = *nodes_[static_cast<size_t>(id.v) - 1];
    const broker::PartitionRef* replica = node.view().partition(key.topic_id, key.partition.v);
    if (replica == nullptr) return fmt::format("is missing on node {}", id.v);
    const partition::Offsets offsets = (*replica)->usage().offsets;
    if (offsets.last_stable != offsets.log_end || offsets.log_end <= original.cut.end)
      return fmt::format("is not sealed on node {}: it is stable up to {} of {}", id.v, offsets.last_stable.v,
                         offsets.log_end.v);
    if (const auto producers = (*replica)->lookup().producers(); producers && !producers->empty())
      return "knows producers of its source";
    if ((*replica)->config()->log.compact_policy) continue;  // compare_replica_values() compares its replicas

    const Offset local_from = (*replica)->config()->tiering ? state->covered_end() : Offset(0);
    Bytes copied = local_from > Offset(0) ? TieredRecords(world_.object_store, *state).batches : Bytes();
    const std::string directory = io::join_path((*replica)->directory(), (*replica)->name().text());
    copied = joined({copied, replica_bytes(node.disk(), directory, local_from.v, INT64_MAX)});
    const auto below_cut = [&](ByteView bytes) {
      std::vector<std::string_view> kept;
      for (const auto& [view, fate] : data_batches(bytes)) {
        if (view.base_offset() < original.cut.end && view.next_offset() > offsets.log_start)
          kept.push_back(as_text(view.bytes()));
      }
      return kept;
    };
    if (below_cut(copied) != below_cut(original.batches))
      return fmt::format("differs from its source on node {}", id.v);
    for (const auto& [view, fate] : data_batches(copied)) {
      if (fate == TxnEnd::open && view.base_offset() >= original.cut.stable)
        return fmt::format("has no marker for the transaction at offset {} on node {}", view.base_offset().v,
                           id.v);
    }
  }
  return {};
}

}  // namespace millrace::sim
