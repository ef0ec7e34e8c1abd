// Settings, replicated state, lookup and timers of the shard.
#include "group/shard.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/saturating.h"
#include "wire/records/share_group.h"
#include "wire/versioned.h"

namespace millrace::group {

GroupShard::GroupShard(GroupLimits limits, Trace trace) {
  context_.trace = std::move(trace);
  context_.protocol(GroupType::classic);  // always needed: it has the groups that only store offsets
  set_limits(limits);
}

void GroupShard::set_limits(const GroupLimits& limits) {
  context_.limits = limits;
  ASSERT(context_.limits.session_timeout_ms_min > 0 &&
         context_.limits.session_timeout_ms_min <= context_.limits.session_timeout_ms_max);
  ASSERT(context_.limits.group_size_max > 0 && context_.limits.rebalance_timeout_ms_max > 0);
  ASSERT(context_.limits.records_per_tick_max > 0 && context_.limits.offsets_retention_check_interval_ms > 0);
}

void GroupShard::set_cluster(Cluster cluster, const std::vector<std::string>& removed, Now now) {
  ASSERT(cluster.image && cluster.settings);
  const meta::Image* old = context_.cluster.image.get();
  if (old == nullptr || !removed.empty() || old->topics().size() != cluster.image->topics().size() ||
      old->acls().version() != cluster.image->acls().version()) {
    ++context_.topic_names_version;
  }
  ++context_.cluster_version;
  context_.cluster = std::move(cluster);
  if (removed.empty()) return;
  removed_topics_.insert(removed.begin(), removed.end());
  sweep_.again = true;
  next_sweep_ms_ = std::min(next_sweep_ms_, now.mono_ms);
}

bool GroupShard::is_gone(const std::string& topic, const Uuid& id) const {
  if (!context_.cluster.image) return false;
  // An offset without an id was committed by a version without topic ids, so for the deleted topic and not
  // for a newer one with the same name.
  if (id.is_zero() && removed_topics_.contains(topic)) return true;
  const meta::Topic* known = context_.cluster.image->topic(topic);
  return known == nullptr || (id != known->id && !id.is_zero());
}

// ---- replicated state

void GroupShard::apply(ByteView key, std::optional<ByteView> value, Now now, ProducerId producer) {
  Result<bool> known = context_.store.apply(key, value, producer);
  if (known.ok() && !known.value()) known = apply_to_protocol(key, value, now);
  if (!known.ok()) {
    ++context_.counters.records_corrupt;
    context_.trace.error("skipped a damaged record: {}", known.error().message);
  } else if (!known.value()) {
    ++context_.counters.records_unknown;
  }
}

Result<bool> GroupShard::apply_to_protocol(ByteView key, std::optional<ByteView> value, Now now) {
  TRY_ASSIGN(const int16_t record_type, wire::key_type(key));
  const std::optional<GroupType> type = protocol_of_record(record_type);
  if (type) TRY(context_.protocol(*type).apply(record_type, key, value, now));
  return type.has_value();
}

void GroupShard::apply_marker(ProducerId producer, bool committed) {
  context_.store.apply_marker(producer, committed);
}

size_t GroupShard::extra_weight(ByteView key, ByteView value) {
  constexpr size_t kStateBytes = 512;  // without its copy of the group id
  const Result<int16_t> type = wire::key_type(key);
  if (!type || *type != wire::ShareGroupStatePartitionMetadataKey::kRecordType) return 0;
  const auto states = wire::decode_versioned<wire::ShareGroupStatePartitionMetadataValue>(value);
  if (!states) return 0;
  size_t partitions = 0;
  for (const auto& topic : states->initialized_topics) partitions += topic.partitions.size();
  for (const auto& topic : states->initializing_topics) partitions += topic.partitions.size();
  return partitions * (key.size() + kStateBytes);
}

Bytes GroupShard::barrier_key() {
  return encode_key(OffsetKey{"", "", -1});
}

void GroupShard::on_loaded(Now now) {
  for (const auto& each : context_.protocols()) {
    if (each) each->on_loaded(now);
  }
  // Topics may have been deleted while these groups had no coordinator.
  next_expiry_ms_ = saturating_add(now.mono_ms, context_.limits.offsets_retention_check_interval_ms);
  next_sweep_ms_ = context_.cluster.image ? now.mono_ms : next_expiry_ms_;
}

// ---- timers

int64_t GroupShard::next_deadline_mono_ms() const {
  return std::min(next_sweep_ms_, context_.timers.next_ms());
}

void GroupShard::tick(Now now, Output& out) {
  out.only_records = true;
  while (context_.timers.next_ms() <= now.mono_ms) {
    if (out.records.size() >= context_.limits.records_per_tick_max) return;
    const GroupTimers::Timer due = *context_.timers.all().begin();
    context_.protocol(due.type).on_deadline(due.group_id, now, out);
  }
  // A change of a group counts from when its record is applied, so the sweep waits for a tick without
  // records.
  if (now.mono_ms < next_sweep_ms_ || !out.records.empty() || !out.replies.empty()) return;
  out.only_records = true;
  sweep_offsets(now, out);
}

}  // namespace millrace::group
