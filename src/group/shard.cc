// Settings, replicated state, lookup and timers of the shard.
#include "group/shard.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/saturating.h"

namespace millrace::group {

GroupShard::GroupShard(GroupLimits limits, Trace trace)
    : trace_(std::move(trace)), classic_(limits_, trace_, counters_, store_, timers_) {
  set_limits(limits);
}

void GroupShard::set_limits(const GroupLimits& limits) {
  limits_ = limits;
  ASSERT(limits_.session_timeout_ms_min > 0 &&
         limits_.session_timeout_ms_min <= limits_.session_timeout_ms_max);
  ASSERT(limits_.group_size_max > 0 && limits_.rebalance_timeout_ms_max > 0);
  ASSERT(limits_.records_per_tick_max > 0 && limits_.offsets_retention_check_interval_ms > 0);
}

void GroupShard::set_topics(TopicExists exists, const std::vector<std::string>& removed, Now now) {
  topic_exists_ = std::move(exists);
  if (removed.empty()) return;
  removed_topics_.insert(removed.begin(), removed.end());
  sweep_.again = true;
  next_sweep_ms_ = std::min(next_sweep_ms_, now.mono_ms);
}

bool GroupShard::is_gone(const std::string& topic, const Uuid& id) const {
  if (!topic_exists_) return false;
  // An offset without an id was committed by a version without topic ids, so for the deleted topic and not
  // for a newer one with the same name.
  return (id.is_zero() && removed_topics_.contains(topic)) || !topic_exists_(topic, id);
}

// ---- replicated state

void GroupShard::apply(ByteView key, std::optional<ByteView> value, Now now, ProducerId producer) {
  (void)now;  // every state machine gets it; the result here does not depend on it
  const Result<bool> known = store_.apply(key, value, producer);
  if (!known.ok()) {
    ++counters_.records_corrupt;
    trace_.error("skipped a damaged record: {}", known.error().message);
  } else if (!known.value()) {
    ++counters_.records_unknown;
  }
}

void GroupShard::apply_marker(ProducerId producer, bool committed) {
  store_.apply_marker(producer, committed);
}

void GroupShard::on_loaded(Now now) {
  classic_.on_loaded(now);
  // Topics may have been deleted while these groups had no coordinator.
  next_expiry_ms_ = saturating_add(now.mono_ms, limits_.offsets_retention_check_interval_ms);
  next_sweep_ms_ = topic_exists_ ? now.mono_ms : next_expiry_ms_;
}

// ---- lookup

bool GroupShard::exists(const std::string& group_id) const {
  return classic_.live(group_id) != nullptr || store_.contains(group_id);
}

std::optional<std::string> GroupShard::next_group(const std::optional<std::string>& group_id) const {
  std::optional<std::string> next = store_.next_group(group_id);
  const std::string* active = classic_.next_group(group_id);
  if (active != nullptr && (!next || *active < *next)) next = *active;
  return next;
}

// ---- timers

int64_t GroupShard::next_deadline_mono_ms() const {
  return std::min(next_sweep_ms_, timers_.next_ms());
}

void GroupShard::tick(Now now, Output& out) {
  while (timers_.next_ms() <= now.mono_ms) {
    if (out.records.size() >= limits_.records_per_tick_max) return;
    const std::string group_id = timers_.next_group();
    classic_.on_deadline(group_id, now, out);
  }
  // A change of a group counts from when its record is applied, so the sweep waits for a tick without
  // records.
  if (now.mono_ms < next_sweep_ms_ || !out.records.empty() || !out.replies.empty()) return;
  out.only_records = true;
  sweep_offsets(now, out);
}

}  // namespace millrace::group
