#include "broker/tiering/collector.h"

#include "broker/cluster/cluster_clock.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "broker/tiering/uploads.h"
#include "tier/collection.h"
#include "tier/object_names.h"

namespace millrace::broker {
namespace {

// A full pass also finds the object of a put that has arrived very late.
constexpr uint64_t kPassesUntilFullPass = 24;

}  // namespace

void Collector::step() {
  const meta::Image& image = views_.image();
  const int64_t now_ms = env_.clock->now().mono_ms;
  const int64_t interval_ms = config_.setting_int(image, "remote.log.collect.ms");
  if (interval_ms < 0) waiting_.clear();
  if (is_running_ || interval_ms < 0 || now_ms - last_pass_ms_ < interval_ms) return;
  last_pass_ms_ = now_ms;
  has_warned_ = false;
  is_running_ = true;
  tier::list_points(*env_.control_loop, env_.remote->store, image.cluster_id(),
                    [this](const Result<tier::RestorePoints>& stored) {
                      is_running_ = false;
                      const Status known = stored ? check_all_known(*stored) : stored.error();
                      known ? load_root() : warn(known.error());
                    });
}

// After a restore of older disks, the store has points that the metadata never knew. No root reaches their objects.
Status Collector::check_all_known(const tier::RestorePoints& stored) const {
  const meta::Image& image = views_.image();
  const Now now = env_.clock->now();
  const int64_t made_until_ms = env_.cluster_clock->trusted(now)
                                    ? now.wall_ms - backup_settings(config_, image).retention_ms
                                    : INT64_MIN;
  for (const auto& [number, point] : stored) {
    if (point.time_ms > made_until_ms && image.points().find(number) == nullptr)
      return Error(
          ErrorCode::operation_not_attempted,
          fmt::format("the metadata do not know the restore point {}, which may need them until it expires",
                      point.object.key));
  }
  return {};
}

void Collector::load_root() {
  const meta::Image& image = views_.image();
  const tier::RestorePoints points = tier::finished_points(image);
  if (points.empty() && !image.points().empty()) return;  // the first point is being written
  if (++passes_ % kPassesUntilFullPass == 0) clean_at_.clear();
  if (points.empty()) return begin_pass(image);
  is_running_ = true;
  tier::load_point(*env_.control_loop, *env_.disk, env_.remote->store, points.begin()->second,
                   [this](const Result<meta::Image>& root) {
                     is_running_ = false;
                     root ? begin_pass(*root) : warn(root.error());
                   });
}

void Collector::begin_pass(const meta::Image& root) {
  std::map<meta::TierKey, std::vector<meta::ObjectRange>> borrowers;
  root.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (root.topic(key.topic_id) == nullptr) return;
    for (const Uuid& lender : state->borrowed.topics)
      borrowers[{lender, key.partition}].push_back(state->manifest);
  });
  const meta::Image& image = views_.image();
  // In a wrong store this broker would find nothing, and have the topics forgotten.
  const bool takes_deleted = peers_.is_first_of_live(image) && peers_.check(image);
  const std::map<meta::TierKey, int64_t> was_clean = std::exchange(clean_at_, {});
  root.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    const meta::Partition* partition = image.partition(key.topic_id, key.partition);
    const bool is_mine = partition == nullptr ? takes_deleted : partition->leader == config_.node_id;
    if (!is_mine || image.tier(key.topic_id, key.partition) == nullptr) return;
    const bool is_deleted = root.topic(key.topic_id) == nullptr;
    if (const auto clean = was_clean.find(key);
        !is_deleted && clean != was_clean.end() && clean->second == state->sequence)
      return void(clean_at_.insert(*clean));
    const LeaderEpoch epoch = partition == nullptr ? LeaderEpoch(INT32_MAX) : partition->leader_epoch;
    waiting_.push_back(
        {key, epoch, is_deleted ? std::nullopt : std::optional(*state), std::move(borrowers[key])});
  });
  collect_next();
}

// A partition counts as clean only when a pass deletes nothing, because listings and failed uploads can be late.
void Collector::collect_next() {
  is_running_ = !waiting_.empty() && !stopping_;
  if (!is_running_) return;
  const Job job = std::move(waiting_.back());
  waiting_.pop_back();
  const auto next = [this] { env_.control_loop->post([this] { collect_next(); }); };
  const auto done = [this, job, next](const Result<size_t>& removed) {
    if (!removed) warn(removed.error());
    if (!removed || *removed > 0 || !job.borrowers.empty() || stopping_) return next();
    if (!job.state)
      return commit_tier(controller_, *env_.control_loop,
                         {control::CommitTier::Change::forget, {job.key.topic_id, job.key.partition}},
                         [next](const Status&) { next(); });
    clean_at_[job.key] = job.state->sequence;
    next();
  };
  tier::collect(*env_.control_loop, *env_.remote,
                tier::partition_folder(views_.image().cluster_id(), job.key.topic_id, job.key.partition),
                job.epoch, job.state, job.borrowers, done);
}

void Collector::warn(const Error& error) {
  if (!std::exchange(has_warned_, true))
    env_.trace.named("tier").warn("unused objects were not deleted: {}", error.message);
}

}  // namespace millrace::broker
