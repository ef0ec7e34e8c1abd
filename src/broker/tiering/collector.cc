#include "broker/tiering/collector.h"

#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "tier/collection.h"
#include "tier/object_names.h"

namespace millrace::broker {
namespace {

constexpr uint64_t kPassesUntilFullPass =
    24;  // which also finds the object of a put that has arrived very late

}  // namespace

// In a wrong store it would find nothing, and have the topics forgotten.
bool Collector::collects_deleted_topics() {
  std::vector<BrokerId> live;
  views_.image().brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!broker->fenced) live.push_back(id);
  });
  return !live.empty() && live.front() == config_.node_id && peers_.check(live);
}

void Collector::step() {
  const meta::Image& image = views_.image();
  const int64_t now_ms = env_.clock->now().mono_ms;
  const int64_t interval_ms = config_.setting_int(image, "remote.log.collect.ms");
  if (interval_ms < 0) waiting_.clear();
  if (is_running_ || interval_ms < 0 || now_ms - last_pass_ms_ < interval_ms) return;
  last_pass_ms_ = now_ms;
  has_warned_ = false;
  if (++passes_ % kPassesUntilFullPass == 0) clean_at_.clear();
  std::erase_if(clean_at_, [&](const auto& entry) {
    const auto& [topic, partition] = entry.first;
    const meta::TierRef state = image.tier(topic, partition);
    return state == nullptr || state->sequence != entry.second || image.topic(topic) == nullptr;
  });
  const bool takes_deleted = collects_deleted_topics();
  image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef&) {
    const meta::Partition* partition = image.partition(key.topic_id, key.partition);
    const bool is_mine = partition == nullptr ? takes_deleted : partition->leader == config_.node_id;
    if (is_mine && !clean_at_.contains(key)) waiting_.push_back(key);
  });
  collect_next();
}

// A partition counts as clean only when a pass deletes nothing, because listings and failed uploads can be late.
void Collector::collect_next() {
  is_running_ = !waiting_.empty() && !stopping_;
  if (!is_running_) return;
  const meta::TierKey key = waiting_.back();
  waiting_.pop_back();
  const meta::Image& image = views_.image();
  const auto next = [this] { env_.control_loop->post([this] { collect_next(); }); };
  const meta::TierRef known = image.tier(key.topic_id, key.partition);
  if (known == nullptr) return next();
  const auto state = image.topic(key.topic_id) == nullptr ? std::nullopt : std::optional(*known);
  const auto done = [this, key, state, next](const Result<size_t>& removed) {
    if (!removed && !std::exchange(has_warned_, true))
      env_.trace.named("tier").warn("unused objects were not deleted: {}", removed.error().message);
    if (!removed || *removed > 0 || stopping_) return next();
    if (!state)
      return commit_tier(controller_, *env_.control_loop, {.record = {key.topic_id, key.partition}},
                         [next](const Status&) { next(); });
    clean_at_[key] = state->sequence;
    next();
  };
  tier::collect(*env_.control_loop, *env_.remote,
                tier::partition_folder(image.cluster_id(), key.topic_id, key.partition), state, done);
}

}  // namespace millrace::broker
