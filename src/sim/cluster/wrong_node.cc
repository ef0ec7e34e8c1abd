#include "sim/cluster/wrong_node.h"

#include <fmt/format.h>

#include <utility>

#include "sim/cluster/tiered_records.h"

namespace millrace::sim {
namespace {

constexpr uint32_t kWrongNodeEvent = 25;
constexpr int64_t kSkewMsMin = 30'000;  // well above clock.skew.max.ms
constexpr int64_t kSkewMsMax = int64_t{3'650} * 86'400'000;

}  // namespace

void WrongNode::begin() {
  const FaultKinds& faults = world_.knobs.faults;
  active_ = faults.one_clock || faults.other_defaults || faults.other_store;
  if (faults.one_clock) repeat(&WrongNode::jump_clock);
  if (faults.other_defaults && node_.plan().is_broker) repeat(&WrongNode::change_defaults);
  if (faults.other_store && node_.plan().is_broker) repeat(&WrongNode::change_store);
}

void WrongNode::end() {
  active_ = false;
  node_.clock().jump_wall(-std::exchange(skew_ms_, 0));
  correct_plan();
}

void WrongNode::repeat(void (WrongNode::*fault)()) {
  const int64_t at_us = world_.scheduler.now_us() + dice_.between(100, 15'000) * 1'000;
  world_.scheduler.at(at_us, kWrongNodeEvent, [this, fault] {
    if (!active_) return;
    (this->*fault)();
    repeat(fault);
  });
}

void WrongNode::jump_clock() {
  int64_t skew_ms = dice_.between(kSkewMsMin, dice_.percent(50) ? 10 * kSkewMsMin : kSkewMsMax);
  if (dice_.percent(50)) skew_ms = -skew_ms;
  if (skew_ms_ != 0 && dice_.percent(50)) skew_ms = 0;
  node_.clock().jump_wall(skew_ms - std::exchange(skew_ms_, skew_ms));
  nemesis_.note("one clock", fmt::format("node {} is {} ms ahead", node_.id().v, skew_ms));
}

void WrongNode::change_defaults() {
  if (wrong_life_) return correct_plan();
  if (node_.state() != SimNode::State::serving) return;
  const char* key = dice_.percent(50) ? "log.retention.ms" : "log.retention.bytes";
  nemesis_.note("other defaults", fmt::format("node {} restarts with {}=1", node_.id().v, key));
  auto wrong = std::make_shared<meta::ConfigValues>(*node_.plan().settings);
  (*wrong)[key] = "1";
  (*wrong)["log.retention.check.interval.ms"] = "1000";
  NodePlan plan = node_.plan();
  plan.settings = wrong;
  restart_with(std::move(plan));
}

void WrongNode::change_store() {
  if (wrong_life_) return correct_plan();
  if (node_.state() != SimNode::State::serving) return;
  const bool is_copy = dice_.percent(70);
  nemesis_.note("other store", fmt::format("node {} restarts with {}", node_.id().v,
                                           is_copy ? "a copy of the store" : "an empty store"));
  other_store_.go_back_to(is_copy ? world_.object_store.objects() : SimObjectStore::Objects());
  NodePlan plan = node_.plan();
  plan.object_store = &other_store_;
  restart_with(std::move(plan));
}

void WrongNode::restart_with(NodePlan wrong) {
  node_.kill();
  NodePlan right = std::exchange(node_.plan(), std::move(wrong));
  nemesis_.bring_up(node_);
  node_.plan() = std::move(right);
  wrong_life_ = node_.life();
}

void WrongNode::correct_plan() {
  if (std::exchange(wrong_life_, std::nullopt) != node_.life() || !node_.runs()) return;
  node_.kill();
  nemesis_.bring_up(node_);
}

void WrongNode::look() {
  if (!active_) return;
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  for (const auto& node : nodes_) {
    if (node->state() != SimNode::State::serving) continue;
    for (const broker::PartitionRef& p : node->view().hosted_partitions()) {
      const std::string& topic = p->name().topic;
      if (!world_.topics.contains(topic) || world_.compacted.names.contains(topic) || p->offline()) continue;
      const auto deleted = world_.offsets.deleted_to.find({topic, p->name().partition.v});
      const int64_t allowed = deleted == world_.offsets.deleted_to.end() ? 0 : deleted->second;
      const int64_t start = deleted_end(*p, *image).v;
      if (start <= allowed) continue;
      return world_.fail(
          fmt::format("retention: {} begins at {} on node {}, but only the records below {} may be deleted",
                      p->name().text(), start, node->id().v, allowed));
    }
  }
}

}  // namespace millrace::sim
