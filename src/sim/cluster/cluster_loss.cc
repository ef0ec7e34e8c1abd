#include "sim/cluster/cluster_loss.h"

#include <fmt/format.h>

#include <ranges>

#include "sim/cluster/copy_rules.h"
#include "tier/object_names.h"

namespace millrace::sim {

void ClusterLoss::choose_moment() {
  constexpr uint32_t kLossEvent = 0x4C;
  if (world_.knobs.tier.backup_interval_ms < 0 || dice_.percent(50)) return;
  lost_id_ = newest_image(nodes_)->cluster_id();
  const int64_t at_us = world_.scheduler.now_us() + dice_.between(0, world_.knobs.pace.safety_ms * 1'000);
  world_.scheduler.at(at_us, kLossEvent, [this] { left_ = world_.object_store.objects(); });
}

// The names of points are in the order of their numbers.
std::optional<meta::RestorePoint> ClusterLoss::newest_point() const {
  std::optional<meta::RestorePoint> newest;
  for (const auto& [key, object] : left_) {
    if (const auto name = tier::point_name_of(lost_id_, key)) newest = {name->time_ms, {key}};
  }
  return newest;
}

void ClusterLoss::restore(Drill& drill, const Drill::Problem& health_problem) {
  const std::optional<meta::RestorePoint> point = newest_point();
  if (!point || drill.failed()) return;
  world_.say("disaster: the cluster is restored from " + point->object.key);
  world_.count("disaster: loss of the cluster");
  found_new_cluster(drill, health_problem);
  CopyRules copies(world_, nodes_);
  const std::vector<Uuid> topics = copies.expect_restore_of(*point);
  const auto missing_topic = [&] {
    const auto exists = [image = newest_image(nodes_)](const Uuid& id) {
      return image->topic(id) != nullptr;
    };
    return std::ranges::all_of(topics, exists) ? "" : "a topic is not restored";
  };

  world_.object_store.is_faulty = true;
  drill.await([&] {
    (void)drill.restore_cluster(lost_id_);
    return missing_topic();
  });
  disturb(drill);
  world_.object_store.is_faulty = false;
  drill.await(health_problem);
  drill.await([&] { return copies.problem(); });
  drill.await([this] { return dependence(); });
}

void ClusterLoss::found_new_cluster(Drill& drill, const Drill::Problem& health_problem) {
  std::vector<io::Endpoint> voters;
  for (const auto& node : nodes_) {
    node->kill();
    node->disk().replace_all();
    if (node->plan().is_controller) voters.push_back({node->plan().host, SimNode::kInternalPort});
  }
  drill.pass(1'000);
  world_.object_store.go_back_to(left_);
  for (const auto& node : nodes_) {
    node->plan().voters.clear();
    node->plan().bootstrap = voters;
    node->start();
  }
  drill.await(health_problem);
}

// Leaders are killed while they download and seal their logs.
void ClusterLoss::disturb(Drill& drill) {
  for (int64_t kills = dice_.between(0, 3); kills > 0; --kills) {
    drill.pass(dice_.skewed(0, 1'000));
    SimNode& node = *nodes_[dice_.index(nodes_.size())];
    node.kill();
    drill.pass(dice_.skewed(0, 8'000));
    node.start();
  }
}

std::string ClusterLoss::dependence() const {
  const std::string lost = tier::cluster_folder(lost_id_);
  const auto is_of_lost = [&](const std::string& key) { return key.starts_with(lost); };
  const auto keys_of_lost = std::views::keys | std::views::filter(is_of_lost);
  if (!std::ranges::equal(world_.object_store.objects() | keys_of_lost, left_ | keys_of_lost))
    return "the folder of the lost cluster has changed";
  const std::shared_ptr<const meta::Image> image = newest_image(nodes_);
  std::string problem;
  image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (problem.empty() && (state->borrowed.needs_copying() ||
                            std::ranges::any_of(TieredRecords(world_.object_store, *state).keys, is_of_lost)))
      problem = fmt::format("{}-{} still needs the folder of the lost cluster",
                            image->topic(key.topic_id)->name, key.partition.v);
  });
  return problem.empty() ? tier_problem(world_.object_store, nodes_) : problem;
}

}  // namespace millrace::sim
