#include "broker/backup/point_maker.h"

#include "base/binary/crc32c.h"
#include "broker/backup/object_checks.h"
#include "broker/cluster/cluster_clock.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/timeline_keeper.h"
#include "broker/tiering/uploads.h"

namespace millrace::broker {
namespace {

// Longer than the default of transaction.max.timeout.ms, because the uploads wait for open transactions.
constexpr int64_t kPointTimeoutMs = 20 * 60'000;
constexpr int64_t kPointRetryMsMax = 30'000;
constexpr int64_t kLongWaitMsMin = 60'000;
constexpr int64_t kTurnPollMs = 10;
// Single failures are normal when leaders change.
constexpr int kFailuresUntilProblem = 5;

// A broker with a wrong clock deletes nothing by age, so the next one takes its place.
bool is_first_with_right_clock(BrokerId self, const meta::Image& image, const ClusterClock& clock) {
  std::optional<BrokerId> first;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!first && !broker->fenced && !clock.is_skewed(id)) first = id;
  });
  return first == self;
}

}  // namespace

// The collectors will judge by this image, so it must know the branches that were made during the uploads: they may have earlier
// objects of their sources than the cut. A restore leaves out a topic that is backed up and has no cut.
Result<meta::Image> image_of_point(const ClusterCut& cut, const meta::Image& now) {
  std::vector<meta::Record> records{meta::TimelinesRecord{}};
  const auto add_without_cut = [&](const meta::TierKey& key, meta::TierState state) {
    state.cut.reset();
    records.emplace_back(meta::TierRecord{key.topic_id, key.partition, std::move(state)});
  };
  cut.image->tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (state->cut && !cut.states.contains(key)) add_without_cut(key, *state);
  });
  for (const auto& [key, state] : cut.states) {
    ASSERT(state.cut && state.cut->time_ms == cut.time_ms);
    records.emplace_back(meta::TierRecord{key.topic_id, key.partition, state});
  }
  std::set<Uuid> branches;
  now.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (state->borrowed.topics.empty() || now.topic(key.topic_id) == nullptr ||
        cut.image->topic(key.topic_id) != nullptr)
      return;
    if (branches.insert(key.topic_id).second)
      records.emplace_back(meta::TopicRecord{"branch " + key.topic_id.to_string(), key.topic_id});
    add_without_cut(key, *state);
  });
  meta::Image image = *cut.image;
  TRY(image.apply(records));
  return image;
}

int64_t PointMaker::age_ms() const {
  return c_.now_ms() - (newest_number_ == 0 ? started_ms_ : newest_ms_);
}

std::string PointMaker::problem() const {
  if (failures_ >= kFailuresUntilProblem) return "no restore point can be made: " + failure_;
  const int64_t waited_ms = making_since_ms_ ? c_.now_ms() - *making_since_ms_ : 0;
  if (waits_for_.empty() || waited_ms < kLongWaitMsMin ||
      waited_ms < backup_settings(c_.config, c_.views.image()).interval_ms)
    return {};
  return fmt::format("the next restore point has been waiting for {} seconds: {}", waited_ms / 1'000,
                     waits_for_);
}

void PointMaker::note_newest(const tier::RestorePoints& points) {
  if (points.empty() || points.rbegin()->first == newest_number_) return;
  const Now now = c_.env.clock->now();
  newest_number_ = points.rbegin()->first;
  newest_ms_ = now.mono_ms - std::max<int64_t>(now.wall_ms - points.rbegin()->second.time_ms, 0);
  failures_ = 0;
}

void PointMaker::step() {
  const meta::Image& image = c_.views.image();
  const tier::RestorePoints points = tier::finished_points(image);
  const meta::BackupSettings settings = backup_settings(c_.config, image);
  note_newest(points);
  if (!is_expiring_ && is_first_with_right_clock(c_.config.node_id, image, *c_.env.cluster_clock)) {
    is_expiring_ = true;
    tier::spawn(expire(points, settings),
                [this](const Status&) { is_expiring_ = false; });  // each step tries again
  }
  if (!peers_.is_first_of_live(image) || !settings.are_on()) return void(failures_ = 0);
  const bool is_due = points.empty() || age_ms() >= settings.interval_ms;
  if (is_due && !making_since_ms_ && !is_requested_ && c_.now_ms() >= retry_at_ms_) make_regular().spawn();
}

tier::Task<> PointMaker::make_regular() {
  making_since_ms_ = c_.now_ms();
  const Result<Made> made = co_await make(ManifestReads::none, c_.now_ms() + kPointTimeoutMs);
  const bool has_timed_out = c_.now_ms() - *making_since_ms_ >= kPointTimeoutMs;
  making_since_ms_.reset();
  if (made) co_return {};
  failure_ = made.error().message;
  failures_ = has_timed_out ? kFailuresUntilProblem : std::min(failures_ + 1, kFailuresUntilProblem);
  if (failures_ > 1) c_.env.trace.named("backup").info("no restore point was made: {}", failure_);
  const bool repeats_at_once = made.code() == ErrorCode::cancelled && failures_ < kFailuresUntilProblem;
  const int64_t interval_ms = backup_settings(c_.config, c_.views.image()).interval_ms;
  retry_at_ms_ =
      c_.now_ms() +
      (repeats_at_once ? 0 : std::min({interval_ms, kPointRetryMsMax, int64_t{1'000} << failures_}));
  co_return {};
}

tier::Task<PointMaker::Made> PointMaker::make_on_request(int64_t deadline_ms) {
  while (is_requested_) {
    if (c_.now_ms() >= deadline_ms || c_.stopping)
      co_return Error(ErrorCode::request_timed_out, "another restore point is being made. " + waits_for_);
    CO_TRY(co_await tier::sleep_for(*c_.env.control_loop, kTurnPollMs));
  }
  is_requested_ = true;
  Result<Made> made = co_await make(ManifestReads::all, deadline_ms);
  is_requested_ = false;
  co_return made;
}

tier::Task<PointMaker::Made> PointMaker::make(ManifestReads reads, int64_t deadline_ms) {
  waits_for_.clear();
  if (const Status shared = peers_.check(c_.views.image()); !shared)
    co_return Error(ErrorCode::operation_not_attempted, shared.error().message);
  CO_TRY(co_await check_store_is_new());
  CO_TRY(co_await timelines_.claim());
  // The time keeps the numbers apart from those of a history that the metadata have lost.
  const int64_t begun_ms = std::max<int64_t>(c_.env.clock->now().wall_ms, 0);
  const int64_t number = std::max(c_.views.image().last_point_number() + 1, begun_ms);
  control::CommitPoints change{{{number, meta::RestorePoint{begun_ms}}}};
  CO_TRY(co_await c_.commit(change));

  // A timeline from before the point's beginning would not count it as its own (tier::is_point_of()).
  const Result<meta::TimelineId> timeline = co_await timelines_.claim();
  Result<ClusterCut> cut = ErrorCode::unknown_server_error;
  if (timeline) {
    CutRequest request{{}, deadline_ms, number, [this](const std::string& what) { waits_for_ = what; }};
    cut = co_await make_cut(c_, std::move(request));
  }
  Status checked;
  if (cut && reads == ManifestReads::all) checked = co_await check_manifests(c_, *cut, deadline_ms);
  if (!cut || (!checked && checked.code() != ErrorCode::kafka_storage_error)) {
    change.records[0].point.reset();
    (void)co_await c_.commit(change);  // otherwise the next attempt removes it
    co_return !timeline ? timeline.error() : !cut ? cut.error() : checked.error();
  }
  const tier::PointName name{number, cut->time_ms, *timeline};
  CO_TRY(co_await write(std::move(*cut), name));
  co_return Made{number, checked ? "" : checked.error().message};
}

// An empty cluster that was given the id of a lost one must not hide that cluster's points behind its own. The points of a copy of
// this cluster's disks are no obstacle, because their timelines keep them apart.
tier::Task<> PointMaker::check_store_is_new() {
  if (c_.views.image().last_point_number() > 0) co_return {};
  const Uuid cluster = c_.views.image().cluster_id();
  CO_TRY_ASSIGN(const tier::StoredPoints found, co_await tier::list_points(c_.store(), cluster));
  if (found.empty()) co_return {};
  CO_TRY_ASSIGN(tier::Claims claims, co_await tier::list_claims(c_.store(), cluster));
  CO_TRY_ASSIGN(const std::vector<tier::Ancestry> claimed,
                co_await tier::read_claims(c_.store(), cluster, std::move(claims)));
  const auto is_of_relative = [&](const tier::StoredPoint& point) {
    return tier::is_point_of_relative(c_.views.image().timelines().ancestry, claimed, point.name);
  };
  if (c_.views.image().last_point_number() > 0 || std::ranges::all_of(found, is_of_relative)) co_return {};
  co_return Error(
      ErrorCode::inconsistent_cluster_id,
      fmt::format("{} in the object store has restore points of an earlier cluster with the same id. "
                  "To restore them, start a cluster with another id. Otherwise move that folder elsewhere",
                  tier::points_folder(cluster)));
}

tier::Task<> PointMaker::write(ClusterCut cut, tier::PointName name) {
  const tier::Store store = c_.store();
  std::function<Result<Bytes>()> encode = [cut = std::move(cut),
                                           now = c_.views.newest().image]() -> Result<Bytes> {
    TRY_ASSIGN(const meta::Image point, image_of_point(cut, *now));
    return meta::encode_snapshot(point);
  };
  CO_TRY_ASSIGN(Bytes bytes, co_await tier::run_on_disk(*c_.env.disk, store.loop, std::move(encode)));
  const meta::RestorePoint point{name.time_ms,
                                 {tier::point_key(c_.views.image().cluster_id(), name), 0,
                                  static_cast<uint32_t>(bytes.size()), crc32c(bytes)}};
  CO_TRY(co_await store.put(point.object.key, Payload(std::move(bytes))));
  const control::CommitPoints finish{{{name.number, point}}};
  co_return co_await c_.commit(finish);
}

// The collectors delete the objects.
tier::Task<> PointMaker::expire(tier::RestorePoints finished, meta::BackupSettings settings) {
  const Now now = c_.env.clock->now();
  // In another store, this broker would not see the claims of other copies.
  if (!c_.env.cluster_clock->trusted(now) || !peers_.check(c_.views.image()) ||
      !timelines_.ownership().may_delete())
    co_return {};
  const tier::PointExpiry expiry{.made_until_ms = now.wall_ms - settings.retention_ms,
                                 .abandoned_until_ms = now.wall_ms - 2 * kPointTimeoutMs,
                                 .keeps_newest = settings.are_on()};
  control::CommitPoints request;
  for (const int64_t number : tier::expired_points(c_.views.image(), finished, expiry))
    request.records.push_back({number});
  if (request.records.empty()) co_return {};
  // After a pause, this broker may not know yet that the retention was raised.
  CO_TRY(co_await c_.commit({}));
  if (backup_settings(c_.config, c_.views.image()) != settings) co_return {};
  co_return co_await c_.commit(std::move(request));
}

}  // namespace millrace::broker
