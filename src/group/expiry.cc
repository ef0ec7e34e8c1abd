// The sweep: removes expired offsets, the offsets of deleted topics, and groups that are empty and unused.
#include <algorithm>
#include <utility>

#include "base/saturating.h"
#include "group/shard.h"

namespace millrace::group {

void GroupShard::sweep_offsets(Now now, Output& out) {
  constexpr size_t kGroupsPerStep = 1'000;
  constexpr int64_t kAgainMs = 1'000;
  if (!sweep_.under_way) sweep_ = {.under_way = true, .expires = now.mono_ms >= next_expiry_ms_};
  size_t visited = 0;
  for (auto id = context_.next_group(sweep_.after); id; id = context_.next_group(sweep_.after)) {
    if (out.records.size() >= context_.limits.records_per_tick_max || ++visited > kGroupsPerStep) return;
    if (!sweep_offsets_of(*id, now, out)) return;  // the next step starts with this group again
    sweep_.after = std::move(id);
  }
  if (sweep_.expires)
    next_expiry_ms_ = saturating_add(now.mono_ms, context_.limits.offsets_retention_check_interval_ms);
  // Another sweep checks the result, since the partition may have refused the tombstones.
  next_sweep_ms_ = sweep_.again ? std::min(now.mono_ms + kAgainMs, next_expiry_ms_) : next_expiry_ms_;
  if (!sweep_.again) removed_topics_.clear();
  sweep_ = {};
}

bool GroupShard::sweep_offsets_of(const std::string& group_id, Now now, Output& out) {
  GroupProtocol& owner = *context_.owner(group_id);
  const GroupSummary summary = owner.summary(group_id);
  const bool suspended = context_.limits.may_expire && !context_.limits.may_expire(now);
  const bool expires = sweep_.expires && summary.offsets_expire && !suspended;
  const auto expired = [&](const CommittedOffset& o) {
    if (o.expire_timestamp_ms >= 0) return now.wall_ms >= o.expire_timestamp_ms;
    // Unlike in Kafka, a commit also counts in an empty classic group. Otherwise an offset that a mirror or
    // an operator has just set could expire at once.
    const int64_t since = std::max(o.commit_timestamp_ms, summary.empty_since_ms);
    return now.wall_ms - since >= context_.limits.offsets_retention_ms;
  };
  bool all_gone = !context_.store.offsets().has_pending(group_id);
  if (const OffsetStore::Topics* topics = context_.store.offsets().topics_of(group_id)) {
    for (const auto& [topic, partitions] : *topics) {
      const bool may_expire = expires && !owner.is_subscribed(group_id, topic);
      const Uuid* id = nullptr;  // of the previous offset; the next one nearly always has the same
      bool gone = false;
      for (const auto& [partition, offset] : partitions) {
        if (id == nullptr || *id != offset.topic_id) gone = is_gone(topic, offset.topic_id);
        id = &offset.topic_id;
        if (!(gone || (may_expire && expired(offset))) ||
            context_.store.offsets().has_pending(group_id, topic, partition)) {
          all_gone = false;
          continue;
        }
        if (out.records.size() >= context_.limits.records_per_tick_max) return false;
        out.records.push_back({encode_key(OffsetKey{group_id, topic, partition}), std::nullopt});
        ++(gone ? context_.counters.offsets_of_gone_topics : context_.counters.offsets_expired);
        sweep_.again = sweep_.again || gone;
      }
    }
  }
  if (!expires || !all_gone || !summary.expires) return true;
  if (out.records.size() >= context_.limits.records_per_tick_max) return false;
  owner.remove(group_id, out);
  ++context_.counters.groups_expired;
  context_.trace.info("group {} was empty and unused, and was deleted", group_id);
  return true;
}

}  // namespace millrace::group
