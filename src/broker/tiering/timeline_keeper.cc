#include "broker/tiering/timeline_keeper.h"

#include <fmt/format.h>

#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "io/copied_directory.h"
#include "ledger/metadata_check.h"
#include "ledger/quorum_recovery.h"
#include "tier/remote_log.h"

namespace millrace::broker {
namespace {

constexpr int64_t kGraceMsMin = 2'000;
constexpr int64_t kGraceMsMax = 600'000;
constexpr int64_t kLookMsMax = 5'000;
constexpr int64_t kOthersLookLessOften = 6;  // than the first live broker, because one answer is enough

constexpr std::string_view kRetiredProblem =
    "another copy of this cluster has taken over its folder in the object store, so this one writes and "
    "deletes nothing there. Stop this copy, or give it a copy of the store. If this one is the original, "
    "stop the other, and run `millrace backup take-over` here";

// A starting broker learns from the controller which entries are committed, and gets the later ones together with them.
std::optional<meta::TimelineId> timeline_on_disk(io::Disk& disk, const std::string& directory) {
  const Result<ledger::MetadataVerdict> log =
      ledger::verify_metadata_log(disk, io::join_path(directory, ledger::kMetadataLogDirectory));
  if (!log || log->findings.damages > 0) return std::nullopt;
  return log->image.timelines().current();
}

}  // namespace

TimelineKeeper::TimelineKeeper(const BrokerEnvironment& env, const BrokerConfig& config,
                               const ViewPublisher& views, ControllerChannel& controller,
                               const StorePeers& peers)
    : env_(env),
      config_(config),
      views_(views),
      controller_(controller),
      peers_(peers),
      copied_path_(io::join_path(config.log_dirs.front(), io::kCopiedFile)),
      owes_claim_(env.disk->exists(copied_path_)),
      copied_in_(owes_claim_ ? timeline_on_disk(*env.disk, config.log_dirs.front()) : std::nullopt) {}

tier::Store TimelineKeeper::store() const {
  return {*env_.control_loop, env_.remote->store};
}

int64_t TimelineKeeper::grace_ms() const {
  const int64_t interval_ms = config_.setting_int(views_.image(), "remote.log.collect.ms");
  return interval_ms < 0 ? kGraceMsMax : std::clamp(interval_ms, kGraceMsMin, kGraceMsMax);
}

// A copy of the disks elects a controller before it does anything else.
bool TimelineKeeper::needs_new() const {
  const meta::Timelines& timelines = views_.image().timelines();
  return wants_new_ || timelines.ancestry.empty() || timelines.term != views_.image().applied_term();
}

void TimelineKeeper::step() {
  // The brokers that know of a move may restart before the upgrade is finalized.
  const bool has_timelines = views_.image().format_level() >= meta::kFormatTimelines;
  if (is_keeping_ || (!has_timelines && !(owes_claim_ && peers_.has_rejoined(views_.image())))) return;
  is_keeping_ = true;
  tier::spawn(has_timelines ? keep() : forget_copy(), [this](const Status& kept) {
    kept_ = kept;
    is_keeping_ = false;
  });
}

tier::Task<> TimelineKeeper::keep() {
  const int64_t look_ms = std::min(grace_ms() / 4, kLookMsMax) *
                          (peers_.is_first_of_live(views_.image()) ? 1 : kOthersLookLessOften);
  if (looked_ms_ && env_.clock->now().mono_ms - *looked_ms_ >= look_ms) {
    CO_TRY_ASSIGN(const tier::Ownership found, co_await look());
    if (!found.is_claimed) claimed_.reset();  // as after the loss of the store
    std::vector<std::string> keys;
    for (const meta::TimelineId id : found.outdated)
      keys.push_back(tier::timeline_key(views_.image().cluster_id(), id, tier::kClaimSuffix));
    // The next listing shows what is left, and StorePeers reports a store that refuses deletions.
    if (!keys.empty() && peers_.is_first_of_live(views_.image()) &&
        config_.setting_int(views_.image(), "remote.log.collect.ms") >= 0)
      tier::remove_objects(store(), std::move(keys)).spawn();
  }
  CO_TRY(co_await claim());
  if (has_seen_points_) co_return {};
  CO_TRY_ASSIGN(tier::StoredPoints points, co_await tier::list_points(store(), views_.image().cluster_id()));
  CO_TRY(co_await look(std::move(points)));
  has_seen_points_ = true;
  co_return {};
}

Result<meta::TimelineId> TimelineKeeper::for_writing() const {
  if (views_.image().format_level() < meta::kFormatTimelines) return meta::kRootTimeline;
  if (ownership_.is_retired) return Error(ErrorCode::policy_violation, std::string(kRetiredProblem));
  if (claimed_) return *claimed_;
  TRY(kept_);
  return Error(ErrorCode::timed_out, "the cluster has not claimed its folder in the object store yet");
}

tier::Task<meta::TimelineId> TimelineKeeper::claim() {
  if (views_.image().format_level() < meta::kFormatTimelines) co_return meta::kRootTimeline;
  // A new claim of a retired copy would stop the deletions of the other one again.
  if (!looked_ms_) CO_TRY(co_await look());
  if (ownership_.is_retired) co_return for_writing();
  if (owes_claim_) {
    CO_TRY(peers_.check(views_.image()));
    CO_TRY(co_await claim_for_original());
  }
  if (needs_new()) {
    const control::CommitPoints request{.timeline = meta::TimelineId(env_.random->next_u64() | 1),
                                        .parent = views_.image().timelines().current()};
    CO_TRY(co_await commit_points(controller_, views_, request));
    wants_new_ = false;
    if (needs_new()) co_return Error(ErrorCode::not_controller, "the controller has just changed");
  }
  const meta::TimelineId current = views_.image().timelines().current();
  if (claimed_ != current) {
    CO_TRY(co_await tier::store_claim(store(), views_.image().cluster_id(),
                                      views_.image().timelines().ancestry));
    claimed_ = current;
  }
  co_return current;
}

// Any foreign claim will do, also the one that another broker of this copy has stored.
tier::Task<> TimelineKeeper::claim_for_original() {
  CO_TRY_ASSIGN(const tier::Ownership found, co_await look());
  CO_TRY_ASSIGN(const bool is_retired, co_await is_original_retired());
  if (!owes_claim_) co_return {};
  if (found.foreign.empty() && !is_retired && !peers_.has_rejoined(views_.image())) {
    const meta::Image& image = views_.image();
    tier::Ancestry ancestry =
        tier::with_continuation(image.timelines().ancestry, image.timelines().current());
    const meta::TimelineId id = ancestry.back().id;
    CO_TRY(co_await tier::store_claim(store(), image.cluster_id(), std::move(ancestry)));
    ownership_.foreign.insert(id);  // the listings may lag
  }
  co_return co_await forget_copy();
}

// The other brokers of this copy may have started earlier, and the operator may have retired the history of the original since.
tier::Task<bool> TimelineKeeper::is_original_retired() {
  if (!copied_in_ || *copied_in_ == views_.image().timelines().current()) co_return false;
  const Uuid cluster = views_.image().cluster_id();
  CO_TRY_ASSIGN(tier::Claims claims, co_await tier::list_claims(store(), cluster));
  std::erase_if(claims.sizes, [&](const auto& claim) { return !claims.retired.contains(claim.first); });
  CO_TRY_ASSIGN(const std::vector<tier::Ancestry> retired,
                co_await tier::read_claims(store(), cluster, std::move(claims)));
  co_return tier::has_been_in(retired, *copied_in_);
}

tier::Task<> TimelineKeeper::forget_copy() {
  CO_TRY(co_await tier::run_on_disk<void>(
      *env_.disk, *env_.control_loop,
      [disk = env_.disk, path = copied_path_] { return disk->remove_if_exists(path); }));
  owes_claim_ = false;
  co_return {};
}

tier::Task<tier::Ownership> TimelineKeeper::look(tier::StoredPoints points) {
  const Uuid cluster = views_.image().cluster_id();
  CO_TRY_ASSIGN(tier::Claims claims, co_await tier::list_claims(store(), cluster));
  for (const tier::StoredPoint& point : points) {
    const meta::Timelines& own = views_.image().timelines();
    if (!own.contains(point.name.timeline) || tier::is_point_of(own.ancestry, point.name)) continue;
    const tier::Ancestry continuation = tier::with_continuation(own.ancestry, point.name.timeline);
    if (claims.sizes.try_emplace(continuation.back().id).second)
      CO_TRY(co_await tier::store_claim(store(), cluster, continuation));
  }
  // Another broker may have claimed a timeline that this one's metadata do not show yet.
  if (!std::ranges::includes(ownership_.foreign,
                             tier::ownership_of(views_.image().timelines(), claims).foreign))
    CO_TRY(co_await commit_points(controller_, views_, {}));
  const tier::Ownership found = tier::ownership_of(views_.image().timelines(), claims);
  // The other copy may share all our timelines, so only a new one shows it that we are alive. Its own answer needs none.
  const auto was_known = [this](meta::TimelineId id) { return ownership_.foreign.contains(id); };
  if (!found.foreign.empty() && std::ranges::none_of(found.foreign, was_known)) wants_new_ = true;
  ownership_ = found;
  looked_ms_ = env_.clock->now().mono_ms;
  co_return found;
}

tier::Task<std::set<meta::TimelineId>> TimelineKeeper::take_over() {
  CO_TRY(meta::check_format_level(views_.image().format_level(), meta::kFormatTimelines));
  if (owes_claim_) CO_TRY(co_await claim_for_original());
  const Uuid cluster = views_.image().cluster_id();
  CO_TRY_ASSIGN(tier::StoredPoints points, co_await tier::list_points(store(), cluster));
  CO_TRY_ASSIGN(const tier::Ownership found, co_await look(std::move(points)));
  for (const meta::TimelineId id : found.foreign) {
    CO_TRY(
        co_await store().put(tier::timeline_key(cluster, id, tier::kRetiredSuffix),
                             Payload(to_bytes("Another copy of this Millrace cluster has taken over.\n"))));
  }
  CO_TRY_ASSIGN(const tier::Claims claims, co_await tier::list_claims(store(), cluster));
  std::vector<std::string> keys;
  for (const meta::TimelineId id : claims.retired) {
    if (views_.image().timelines().contains(id))
      keys.push_back(tier::timeline_key(cluster, id, tier::kRetiredSuffix));
  }
  CO_TRY(co_await tier::remove_objects(store(), std::move(keys)));
  CO_TRY(co_await look());
  co_return found.foreign;
}

std::string TimelineKeeper::problem() const {
  if (ownership_.is_retired) return std::string(kRetiredProblem);
  if (ownership_.foreign.empty()) return {};
  return fmt::format(
      "another copy of this cluster has used its folder in the object store (timeline {}), so no object is "
      "deleted and no restore point expires. If two copies exist, such as production and staging, remove one "
      "or give it its own store. Then, or if the only copy runs on restored or moved disks, run `millrace "
      "backup take-over` on the cluster that keeps this store. That gives up the records and restore points "
      "that only the other copy has",
      tier::timeline_text(*ownership_.foreign.begin()));
}

}  // namespace millrace::broker
