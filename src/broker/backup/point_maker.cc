#include "broker/backup/point_maker.h"

#include "base/binary/crc32c.h"
#include "broker/backup/manifest_check.h"
#include "broker/cluster/cluster_clock.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/uploads.h"
#include "tier/object_names.h"

namespace millrace::broker {
namespace {

// Longer than the default of transaction.max.timeout.ms, because the uploads wait for open transactions.
constexpr int64_t kPointTimeoutMs = 20 * 60'000;
constexpr int64_t kPointRetryMsMax = 30'000;
// Single failures are normal when leaders change.
constexpr int kFailuresUntilProblem = 5;
constexpr size_t kPointsRemovedAtOnce = 1'000;
constexpr std::string_view kHeldByRestores =
    "no restore point expires, because topics are restored from older points again and again. Pause these "
    "restores for backup.retention.ms, or use `millrace topic branch --at` instead";

/// The image with the cuts, as a restore point has it.
Result<meta::Image> image_at_cut(meta::Image image, const ClusterCut& cut) {
  // A copy that was created after the cut is not in the point. Its unfinished partitions have cuts of their own, and a restore would
  // take only those.
  std::vector<meta::Record> later_copies;
  image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (!state->cut || cut.positions.contains(key) || image.topic(key.topic_id) == nullptr) return;
    meta::TierState plain = *state;
    plain.cut.reset();
    later_copies.push_back(meta::TierRecord{key.topic_id, key.partition, std::move(plain)});
  });
  TRY(image.apply(later_copies));
  for (const auto& [key, position] : cut.positions) {
    if (image.topic(key.topic_id) != nullptr) {
      TRY_ASSIGN(meta::TierState state, state_at_cut(image, key, position));
      TRY(image.apply(meta::TierRecord{key.topic_id, key.partition, std::move(state)}));
    } else if (const std::string& name = cut.image->topic(key.topic_id)->name; image.topic(name) != nullptr) {
      return Error(ErrorCode::cancelled,
                   name + " was recreated");  // the offsets of groups would be those of the old topic
    }
  }
  return image;
}

// A broker with a wrong clock deletes nothing by age, so the next one takes its place.
bool is_first_with_right_clock(BrokerId self, const meta::Image& image, const ClusterClock& clock) {
  std::optional<BrokerId> first;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!first && !broker->fenced && !clock.is_skewed(id)) first = id;
  });
  return first == self;
}

}  // namespace

int64_t PointMaker::setting(std::string_view key) const {
  return c_.config.setting_int(c_.views.image(), key);
}

int64_t PointMaker::age_ms() const {
  return c_.env.clock->now().mono_ms - (newest_number_ == 0 ? started_ms_ : newest_ms_);
}

std::string PointMaker::problem() const {
  return failures_ >= kFailuresUntilProblem ? "no restore point can be made: " + failure_ : overdue_;
}

std::string PointMaker::store_problem() const {
  return peers_.problem(c_.views.image());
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
  overdue_.clear();
  if (!is_expiring_ && is_first_with_right_clock(c_.config.node_id, image, *c_.env.cluster_clock))
    expire(points, settings);
  if (!peers_.is_first_of_live(image) || !settings.are_on()) return void(failures_ = 0);
  const int64_t now_ms = c_.env.clock->now().mono_ms;
  const int64_t interval_ms = settings.interval_ms;
  if (is_making_ || now_ms < retry_at_ms_ || (!points.empty() && age_ms() < interval_ms)) return;
  is_making_ = true;
  make(ManifestReads::none, now_ms + kPointTimeoutMs, [this, interval_ms](const Result<Made>& made) {
    is_making_ = false;
    if (made) return;
    failure_ = made.error().message;
    failures_ = made.code() == ErrorCode::request_timed_out && age_ms() >= kPointTimeoutMs
                    ? kFailuresUntilProblem
                    : std::min(failures_ + 1, kFailuresUntilProblem);
    if (failures_ > 1) c_.env.trace.named("backup").info("no restore point was made: {}", failure_);
    retry_at_ms_ =
        c_.env.clock->now().mono_ms + std::min({interval_ms, kPointRetryMsMax, int64_t{1'000} << failures_});
  });
}

void PointMaker::make(ManifestReads reads, int64_t deadline_ms, Done done) {
  if (const Status shared = peers_.check(c_.views.image()); !shared)
    return done(Error(ErrorCode::operation_not_attempted, shared.error().message));
  check_store_is_new([this, reads, deadline_ms, done](const Status& is_new) {
    if (!is_new) return done(is_new.error());
    make_cut(c_, {}, deadline_ms, [this, reads, deadline_ms, done](const Result<ClusterCut>& cut) {
      if (!cut) return done(cut.error());
      reads == ManifestReads::all ? check_and_write(*cut, deadline_ms, done) : write(*cut, "", done);
    });
  });
}

void PointMaker::check_and_write(const ClusterCut& cut, int64_t deadline_ms, Done done) {
  check_manifests(c_, cut.positions, deadline_ms, [this, cut, done](const Status& checked) {
    if (checked) return write(cut, "", done);
    checked.code() == ErrorCode::kafka_storage_error ? write(cut, checked.error().message, done)
                                                     : done(checked.error());
  });
}

// An empty cluster that was given the id of a lost one must not hide that cluster's points behind its own, or let them expire.
void PointMaker::check_store_is_new(std::function<void(Status)> done) {
  if (c_.views.image().last_point_number() > 0) return done({});
  const Uuid cluster = c_.views.image().cluster_id();
  tier::list_points(
      *c_.env.control_loop, c_.env.remote->store, cluster,
      [this, cluster, done](const Result<tier::RestorePoints>& found) {
        if (!found) return done(found.error());
        if (found->empty() || c_.views.image().last_point_number() > 0) return done({});
        done(Error(ErrorCode::inconsistent_cluster_id,
                   fmt::format("{} in the object store has restore points of an earlier cluster with the "
                               "same id. To restore them, start "
                               "a cluster with another id. Otherwise move that folder elsewhere",
                               tier::points_folder(cluster))));
      });
}

// The time keeps the numbers apart from those of a history that the metadata have lost.
void PointMaker::write(const ClusterCut& cut, const std::string& problem, Done done) {
  const int64_t last_number = c_.views.image().last_point_number();
  const meta::RestorePoint* last = c_.views.image().points().find(last_number);
  if (last != nullptr && last_number != cut.image->last_point_number() && last->time_ms > cut.time_ms)
    return done(Error(ErrorCode::invalid_update_version, "a later restore point was made meanwhile"));
  const int64_t number = std::max(last_number + 1, cut.time_ms);
  const auto on_stored = [this, made = Made{number, problem}, done](const meta::RestorePoint& point,
                                                                    const Status& stored) {
    if (!stored) return done(stored.error());
    commit_points(c_, {{{made.number, point}}},
                  [this, made, key = point.object.key, done](const Status& finished) {
                    if (finished) return done(made);
                    remove_if_dropped(made.number, key);
                    done(finished.error());
                  });
  };
  commit_points(c_, {{{number, meta::RestorePoint{cut.time_ms}}}},
                [this, cut, number, done, on_stored](const Status& begun) {
                  if (!begun) return done(begun.error());
                  const std::string key =
                      tier::point_key(c_.views.image().cluster_id(), {number, cut.time_ms});
                  const auto bytes = std::make_shared<Result<Bytes>>(ErrorCode::unknown_server_error);
                  const auto encode = [image = c_.views.newest().image, cut]() -> Result<Bytes> {
                    TRY_ASSIGN(const meta::Image point, image_at_cut(*image, cut));
                    return meta::encode_snapshot(point);
                  };
                  c_.env.disk->run(
                      *c_.env.control_loop, [bytes, encode] { *bytes = encode(); },
                      [this, bytes, key, time_ms = cut.time_ms, done, on_stored] {
                        if (!*bytes) return done(bytes->error());
                        const meta::RestorePoint point{
                            time_ms, {key, 0, static_cast<uint32_t>((*bytes)->size()), crc32c(**bytes)}};
                        c_.env.remote->store.put(key, Payload(std::move(**bytes)), *c_.env.control_loop,
                                                 std::bind_front(on_stored, point));
                      });
                });
}

// A point that another one has overtaken would stop the collectors until it expires, because the metadata no longer know it. An error
// does not show that the commit has failed, but the current metadata do.
void PointMaker::remove_if_dropped(int64_t number, const std::string& key) {
  commit_points(c_, {}, [this, number, key](const Status& synced) {
    if (synced && !c_.views.image().points().contains(number))
      c_.env.remote->store.remove(key, *c_.env.control_loop, [](const Status&) {});
  });
}

void PointMaker::expire(const tier::RestorePoints& finished, const meta::BackupSettings& settings) {
  const meta::Image& image = c_.views.image();
  const Now now = c_.env.clock->now();
  // In another store, this broker would leave the objects of the points behind, while the leaders delete their records.
  if (!c_.env.cluster_clock->trusted(now) || !peers_.check(image)) return;
  const tier::PointExpiry expiry{.made_until_ms = now.wall_ms - settings.retention_ms,
                                 .abandoned_until_ms = now.wall_ms - 2 * kPointTimeoutMs,
                                 .keeps_newest = settings.are_on()};
  control::CommitPoints request;
  for (const int64_t number : tier::expired_points(image, finished, expiry))
    request.records.push_back({number});
  overdue_ =
      request.records.empty() && tier::is_held_by_restores(finished, now.wall_ms, settings.retention_ms)
          ? kHeldByRestores
          : "";
  if (request.records.empty()) return;
  is_expiring_ = true;
  // After a pause, this broker may not know yet that the retention was raised. The empty commit brings its metadata up to date.
  commit_points(c_, {}, [this, request, settings, expiry](const Status& synced) {
    if (synced && backup_settings(c_.config, c_.views.image()) == settings)
      return remove_points(request, expiry.made_until_ms);
    is_expiring_ = false;
  });
}

void PointMaker::remove_points(control::CommitPoints request, int64_t made_until_ms) {
  commit_points(c_, std::move(request), [this, made_until_ms](const Status& removed) {
    if (removed && setting("remote.log.collect.ms") >= 0) return remove_expired_objects(made_until_ms);
    is_expiring_ = false;
  });
}

// What fails is found again when the next point expires. After a restore of older disks, the store has points that the metadata
// never knew. They are the only way back to the topics of that time, so they also stay for the whole retention.
void PointMaker::remove_expired_objects(int64_t made_until_ms) {
  const meta::Image& image = c_.views.image();
  int64_t first_number = image.last_point_number() + 1;
  image.points().for_each(
      [&](int64_t number, const auto&) { first_number = std::min(first_number, number); });
  io::Loop& loop = *c_.env.control_loop;
  tier::list_points(loop, c_.env.remote->store, image.cluster_id(),
                    [this, &loop, first_number, made_until_ms](const Result<tier::RestorePoints>& found) {
                      is_expiring_ = false;
                      if (!found) return;
                      for (size_t count = 0; const auto& [number, point] : *found) {
                        if (number >= first_number || count >= kPointsRemovedAtOnce) break;
                        if (point.time_ms > made_until_ms) continue;
                        ++count;
                        c_.env.remote->store.remove(point.object.key, loop, [](const Status&) {});
                      }
                    });
}

}  // namespace millrace::broker
