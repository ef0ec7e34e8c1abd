#include "broker/tiering/collector.h"

#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "broker/tiering/timeline_keeper.h"

namespace millrace::broker {
namespace {

// A full pass also finds the object of a put that has arrived very late.
constexpr uint64_t kPassesUntilFullPass = 12;
constexpr int64_t kPassesAfterFailure = 8;  // in one interval

}  // namespace

// The brokers share the timeline that the first live one begins, unless that broker fails to.
void Collector::step() {
  const meta::Image& image = views_.image();
  const int64_t interval_ms = config_.setting_int(image, "remote.log.collect.ms");
  const int64_t waited_ms = env_.clock->now().mono_ms - last_pass_ms_;
  const auto marked = std::exchange(previous_, views_.newest().image);
  if (is_running_) return;
  if (interval_ms < 0 || !has_failed_) problem_.clear();
  if (interval_ms < 0 || !marked) return;
  if (image.format_level() < meta::kFormatTimelines) {
    if (waited_ms >= interval_ms)
      problem_ =
          "no object is deleted and no restore point expires until the upgrade is finalized. When all "
          "nodes are upgraded, run `millrace cluster finalize`";
    return;
  }
  if (!timelines_.problem().empty()) return;
  const int64_t due_ms = has_failed_ ? interval_ms / kPassesAfterFailure : interval_ms;
  if (marked->timelines().current() != image.timelines().current() && waited_ms >= due_ms / 2) {
    is_running_ = true;
    tier::spawn(run_pass(marked), [this](const Status& status) { finish_pass(status); });
  } else if (waited_ms / (peers_.is_first_of_live(image) ? 1 : 2) >= due_ms) {
    timelines_.begin_soon();
  }
}

tier::Task<> Collector::run_pass(std::shared_ptr<const meta::Image> marked) {
  const tier::Store store{*env_.control_loop, env_.remote->store};
  const tier::RestorePoints finished = tier::finished_points(*marked);
  // Another broker's pass may judge by later metadata, and delete what this one reads.
  const auto outcome = [&](const Status& status) {
    const bool is_overtaken = tier::is_lost(status.code()) && !finished.empty() &&
                              !views_.image().points().contains(finished.begin()->first);
    return is_overtaken ? Status() : status;
  };
  Jobs jobs;
  if (!finished.empty()) {
    const Result<meta::Image> root =
        co_await tier::load_point(store, *env_.disk, finished.begin()->second.object);
    if (!root) co_return outcome(root.error());
    jobs = plan(*root, *marked);
  } else if (marked->points().empty()) {  // otherwise the first point is being written
    jobs = plan(*marked, *marked);
  }
  CO_TRY_ASSIGN(const tier::StoredPoints points, co_await tier::list_points(store, marked->cluster_id()));

  CO_TRY(co_await timelines_.claim());
  CO_TRY(co_await tier::sleep_for(store.loop, timelines_.grace_ms()));
  CO_TRY(co_await commit_points(controller_, views_, {}));  // to know the timelines of all own points
  CO_TRY_ASSIGN(const tier::Ownership ownership, co_await timelines_.look(points));
  if (!ownership.may_delete() || stopping_) co_return {};

  // The points go first, so that none is listed without its records. Those of other histories are retired.
  std::vector<std::string> keys;
  for (const auto& [name, object] : points) {
    if (!tier::is_point_of(views_.image().timelines().ancestry, name) ||
        tier::is_given_up(*marked, name.number))
      keys.push_back(object.key);
  }
  CO_TRY(co_await tier::remove_objects(store, std::move(keys)));
  Status status;
  for (auto& [key, job] : jobs) {
    if (stopping_ || config_.setting_int(views_.image(), "remote.log.collect.ms") < 0) break;
    const Status collected = co_await run_job(key, std::move(job));
    if (status) status = outcome(collected);
  }
  co_return status;
}

auto Collector::plan(const meta::Image& root, const meta::Image& marked) -> Jobs {
  std::map<meta::TierKey, std::vector<meta::ObjectRange>> borrowers;
  root.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (root.topic(key.topic_id) == nullptr) return;
    for (const Uuid& lender : state->borrowed.topics)
      borrowers[{lender, key.partition}].push_back(state->manifest);
  });
  marked.points().for_each([&](int64_t, const meta::RestorePoint& point) {
    for (const meta::Loan& loan : point.loans) {
      for (PartitionId partition(0); const meta::ObjectRange& manifest : loan.manifests) {
        for (const Uuid& lender : loan.lenders) borrowers[{lender, partition}].push_back(manifest);
        ++partition;
      }
    }
  });
  const meta::Image& image = views_.image();
  // In a wrong store this broker would find nothing, and have the topics forgotten.
  const bool takes_deleted = peers_.is_first_of_live(image) && peers_.check(image);
  if (++passes_ % kPassesUntilFullPass == 0) clean_at_.clear();
  const std::map<meta::TierKey, int64_t> was_clean = std::exchange(clean_at_, {});
  Jobs jobs;
  root.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    const meta::Partition* partition = image.partition(key.topic_id, key.partition);
    const bool is_mine = partition == nullptr ? takes_deleted : partition->leader == config_.node_id;
    if (!is_mine || image.tier(key.topic_id, key.partition) == nullptr) return;
    const bool is_deleted = root.topic(key.topic_id) == nullptr;
    if (const auto clean = was_clean.find(key);
        !is_deleted && clean != was_clean.end() && clean->second == state->sequence)
      return void(clean_at_.insert(*clean));
    jobs[key] = {tier::partition_folder(image.cluster_id(), key.topic_id, key.partition),
                 is_deleted ? std::nullopt : std::optional(*state), std::move(borrowers[key])};
  });
  return jobs;
}

// A partition counts as clean only when a pass deletes nothing, because listings and failed uploads can be late.
tier::Task<> Collector::run_job(meta::TierKey key, tier::Collection job) {
  const tier::Store store{*env_.control_loop, env_.remote->store};
  CO_TRY_ASSIGN(const size_t removed, co_await tier::collect(store, *env_.remote, job));
  if (removed > 0 || !job.borrowers.empty() || stopping_) co_return {};
  if (job.state) {
    clean_at_[key] = job.state->sequence;
    co_return {};
  }
  const control::CommitTier forget{control::CommitTier::Change::forget, {key.topic_id, key.partition}};
  co_return co_await commit_tier(controller_, store.loop, forget);
}

void Collector::finish_pass(const Status& status) {
  is_running_ = false;
  previous_.reset();
  last_pass_ms_ = env_.clock->now().mono_ms;
  if (!std::exchange(has_failed_, !status) || status) return;
  problem_ = "unused objects are not deleted: " + status.error().message;
  if (tier::is_lost(status.code()))
    problem_ += ". Put that object back, or wait until the restore points that need it have expired";
}

}  // namespace millrace::broker
