#include "broker/backup/backup_job.h"

#include "broker/request/view_publisher.h"
#include "broker/tiering/timeline_keeper.h"
#include "broker/tiering/uploads.h"
#include "meta/coordinator_topics.h"

namespace millrace::broker {
namespace {

constexpr size_t kBackupJobsMax = 16;
constexpr size_t kClustersMax = 10'000;
constexpr int kCutAttempts = 8;
constexpr int64_t kCutRetryMs = 100;

}  // namespace

tier::Task<> BackupJob::serve(BackupService& service, wire::BackupRequest request,
                              std::function<void(wire::BackupResponse)> done) {
  BackupJob job(service, std::move(request));
  Status status =
      Error(ErrorCode::policy_violation, "This broker works on too many backups and branches at once.");
  if (++service.running <= kBackupJobsMax) status = co_await job.run();
  --service.running;
  if (!status) {
    job.response_ = {};
    job.response_.error_code = static_cast<int16_t>(wire_code(status.code()));
    job.response_.error_message = status.error().message;
  }
  done(std::move(job.response_));
  co_return {};
}

tier::Task<> BackupJob::run() {
  CO_TRY(check());
  if (action() == BackupAction::verify || action() == BackupAction::clear_cache) {
    c_.env.remote->blocks->clear();
    c_.env.remote->manifests->clear();
  }
  switch (action()) {
    case BackupAction::list:
      co_return co_await list_points();
    case BackupAction::make_point:
      co_return co_await repeat(&BackupJob::make_point);
    case BackupAction::verify:
      co_return co_await verify();
    case BackupAction::restore_cluster:
      co_return co_await restore_cluster();
    case BackupAction::restore_topic:
      co_return co_await restore_topic();
    case BackupAction::branch:
      co_return co_await repeat(&BackupJob::try_branch);
    case BackupAction::list_clusters:
      co_return co_await list_clusters();
    case BackupAction::list_deleted:
      co_return co_await list_deleted();
    case BackupAction::list_timelines:
      co_return co_await list_timelines();
    case BackupAction::take_over:
      co_return co_await take_over();
    case BackupAction::clear_cache:
      break;
  }
  co_return {};
}

Uuid BackupJob::cluster() const {
  return request_.cluster.is_zero() ? c_.views.image().cluster_id() : request_.cluster;
}

bool BackupJob::is_own_cluster() const {
  return cluster() == c_.views.image().cluster_id();
}

Status BackupJob::check() const {
  const auto wrong_request = [](std::string why) {
    return Error(ErrorCode::invalid_request, std::move(why));
  };
  const meta::Image& image = c_.views.image();
  TRY(meta::check_format_level(image.format_level(), meta::kFormatTiering));
  if (action() == BackupAction::make_point && !makes_backups(c_.config, image))
    return Error(ErrorCode::invalid_config, "Backups are switched off by backup.interval.ms=-1.");
  if (action() == BackupAction::restore_cluster && is_own_cluster())
    return wrong_request(
        "A cluster cannot be restored into itself. --from must name the lost cluster, and the brokers must "
        "be those of an empty cluster with another id.");
  if (request_.timeline != 0 && is_own_cluster())
    return wrong_request(
        "A cluster uses only its own restore points, so --timeline needs --from with another cluster.");
  if (action() != BackupAction::branch && action() != BackupAction::restore_topic) return {};
  if (!is_own_cluster()) return wrong_request("Single topics can be taken only from this cluster.");
  if (request_.new_topic.empty()) return wrong_request("The new topic needs a name.");
  if (meta::is_coordinator_topic(request_.topic) || meta::is_coordinator_topic(request_.new_topic))
    return wrong_request("The topics of the coordinators can be restored only with the whole cluster.");
  if (image.topic(request_.new_topic) != nullptr)
    return Error(ErrorCode::topic_already_exists,
                 fmt::format("Topic '{}' already exists.", request_.new_topic));
  return {};
}

tier::Task<> BackupJob::repeat(tier::Task<> (BackupJob::*attempt)()) {
  constexpr ErrorCode kFinal[] = {ErrorCode::inconsistent_cluster_id, ErrorCode::policy_violation,
                                  ErrorCode::kafka_storage_error,     ErrorCode::invalid_request,
                                  ErrorCode::invalid_config,          ErrorCode::unknown_topic_or_partition};
  for (int attempts = 1;; ++attempts) {
    const Status status = co_await (this->*attempt)();
    const int64_t pause_ms = kCutRetryMs << std::min(attempts - 1, 4);
    if (status || std::ranges::contains(kFinal, status.code()) || has_asked_controller_ ||
        attempts >= kCutAttempts || c_.stopping || c_.now_ms() + pause_ms >= deadline_ms_)
      co_return status;
    CO_TRY(co_await tier::sleep_for(*c_.env.control_loop, pause_ms));
  }
}

tier::Task<> BackupJob::make_point() {
  CO_TRY_ASSIGN(const PointMaker::Made made, co_await service_.points.make_on_request(deadline_ms_));
  if (!made.problem.empty())
    co_return Error(ErrorCode::kafka_storage_error,
                    "A restore point was made, but it may lack records, because " + made.problem);
  if (const meta::RestorePoint* point = c_.views.image().points().find(made.number))
    response_.points.push_back({made.number, point->time_ms, {}});
  warn_of_borrowing(c_.views.image());
  co_return {};
}

void BackupJob::warn_of_borrowing(const meta::Image& image) {
  image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef& state) {
    if (const meta::Topic* topic = image.topic(key.topic_id);
        topic != nullptr && state->borrowed.needs_copying())
      response_.error_message = "this restore point still needs the folder of the cluster from which " +
                                topic->name + " was restored";
  });
}

tier::Task<tier::StoredPoints> BackupJob::find_points() {
  tier::StoredPoints points;
  if (is_own_cluster()) {
    for (const auto& [number, point] : tier::finished_points(c_.views.image()))
      points.push_back({{number, point.time_ms}, point.object});
  } else {
    CO_TRY_ASSIGN(const std::vector<tier::History> histories,
                  co_await tier::read_histories(c_.store(), cluster()));
    const meta::TimelineId wanted(static_cast<uint64_t>(request_.timeline));
    if (!histories.empty()) {
      CO_TRY_ASSIGN(tier::History history, tier::choose_history(histories, wanted, request_.at_ms));
      points = std::move(history.points);
    }
  }
  if (!points.empty() || (is_own_cluster() && action() == BackupAction::list)) co_return points;
  co_return Error(ErrorCode::resource_not_found,
                  "The object store has no restore point in " + tier::points_folder(cluster()));
}

tier::Task<> BackupJob::list_points() {
  CO_TRY_ASSIGN(const tier::StoredPoints points, co_await find_points());
  for (const auto& [name, object] : points) response_.points.push_back({name.number, name.time_ms, {}});
  if (is_own_cluster() && !service_.points.problem().empty())
    response_.error_message = service_.points.problem();
  co_return {};
}

tier::Task<> BackupJob::list_clusters() {
  const tier::Store store = c_.store();
  CO_TRY_ASSIGN(const tier::Store::Objects folders, co_await store.list_all(""));
  for (const auto& folder : folders) {
    const std::optional<Uuid> id = tier::cluster_of(folder.key);
    if (!id) continue;
    if (response_.points.size() == kClustersMax)
      co_return Error(ErrorCode::policy_violation, "The object store has too many clusters to list them.");
    CO_TRY_ASSIGN(const tier::StoredPoints points, co_await tier::list_points(store, *id));
    response_.points.push_back({0, points.empty() ? -1 : points.back().name.time_ms, *id});
  }
  co_return {};
}

tier::Task<> BackupJob::list_timelines() {
  CO_TRY_ASSIGN(const std::vector<tier::History> histories,
                co_await tier::read_histories(c_.store(), cluster()));
  for (const tier::History& history : histories) {
    const tier::PointName& newest = history.points.back().name;
    const bool is_own = is_own_cluster() && c_.views.image().timelines().contains(history.id);
    response_.points.push_back({newest.number, newest.time_ms, {}});
    response_.topics.push_back({tier::timeline_text(history.id),
                                {},
                                history.is_retired ? "retired"
                                : is_own           ? "this cluster"
                                                   : ""});
  }
  co_return {};
}

tier::Task<> BackupJob::list_deleted() {
  CO_TRY_ASSIGN(const auto deleted, co_await service_.deleted.find(c_));
  for (const auto& [name, number] : deleted) {
    const meta::RestorePoint* point = c_.views.image().points().find(number);
    if (point == nullptr) continue;
    response_.points.push_back({number, point->time_ms, {}});
    response_.topics.emplace_back().name = name;
  }
  co_return {};
}

tier::Task<> BackupJob::take_over() {
  CO_TRY_ASSIGN(const auto retired, co_await service_.timelines.take_over());
  for (const meta::TimelineId id : retired) response_.topics.emplace_back().name = tier::timeline_text(id);
  co_return {};
}

}  // namespace millrace::broker
