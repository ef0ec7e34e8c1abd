// The restore of a topic or a cluster from a point (backup_job.h).
#include <ranges>

#include "broker/backup/backup_job.h"
#include "broker/backup/object_checks.h"
#include "broker/cluster/controller_channel.h"
#include "broker/request/view_publisher.h"
#include "meta/coordinator_topics.h"
#include "meta/topic_config.h"

namespace millrace::broker {
namespace {

constexpr size_t kPartitionsCheckedAtOnce = 8;

/// The offsets that groups have committed count only for the old id. They would skip the first new records.
Status give_new_id(meta::Image& image, const meta::Topic& topic, const Uuid& id) {
  std::vector<meta::Record> records{meta::RemoveTopicRecord{topic.id}, meta::TopicRecord{topic.name, id}};
  for (size_t i = 0; i < topic.partitions.size(); ++i)
    records.push_back(meta::PartitionRecord{id, PartitionId(static_cast<int32_t>(i)), topic.partitions[i]});
  return image.apply(records);
}

/// `point`, in which the topic has its own setting for each default that is another one in `current`.
/// The new default could delete or compact the restored records at once.
Result<meta::Image> with_old_defaults(meta::Image point, const meta::Image& current,
                                      const std::string& topic) {
  for (const meta::RetentionKey& key : meta::kRetentionKeys) {
    const meta::ConfigValues* own = point.topic_config(topic);
    const auto was = meta::cluster_retention_value(point, key.name);
    if (key.topic_key.empty() || (own != nullptr && own->contains(key.topic_key))) continue;
    if (was && was != meta::cluster_retention_value(current, key.name))
      TRY(point.apply(
          meta::ConfigRecord{{meta::ResourceType::topic, topic}, std::string(key.topic_key), was}));
  }
  return point;
}

}  // namespace

meta::TierRef state_with_cut(const meta::Image& point, const meta::Topic& topic, size_t number) {
  meta::TierRef state = point.tier(topic.id, PartitionId(static_cast<int32_t>(number)));
  return state && state->cut ? state : nullptr;
}

Result<meta::Image> renamed_copy(const meta::Image& image, const meta::Topic& source, const std::string& name,
                                 const Uuid& id) {
  std::vector<meta::Record> records{meta::TopicRecord{name, id}};
  if (const meta::ConfigValues* values = image.topic_config(source.name)) {
    for (const auto& [key, value] : *values)
      records.push_back(meta::ConfigRecord{{meta::ResourceType::topic, name}, key, value});
  }
  for (size_t i = 0; i < source.partitions.size(); ++i) {
    const PartitionId number(static_cast<int32_t>(i));
    records.push_back(meta::PartitionRecord{id, number, source.partitions[i]});
    if (const meta::TierRef state = state_with_cut(image, source, i))
      records.push_back(meta::TierRecord{id, number, *state});
  }
  meta::Image copy;
  TRY(copy.apply(records));
  return copy;
}

tier::Task<tier::StoredPoints> BackupJob::find_candidates() {
  CO_TRY_ASSIGN(tier::StoredPoints points, co_await find_points());
  std::erase_if(points, [this](const auto& point) {
    return request_.at_ms >= 0 && point.name.time_ms > request_.at_ms;
  });
  if (!points.empty()) co_return points;
  co_return Error(ErrorCode::resource_not_found,
                  "All restore points are newer than that time; `millrace backup list` shows them.");
}

tier::Task<meta::Image> BackupJob::load(tier::StoredPoint point) {
  response_.points = {{point.name.number, point.name.time_ms, {}}};
  Result<meta::Image> image = co_await tier::load_point(c_.store(), *c_.env.disk, point.object);
  if (!tier::is_lost(image.code())) co_return image;
  co_return Error(
      ErrorCode::kafka_storage_error,
      image.error().message + ". Choose another one with --at; `millrace backup list` shows their times.");
}

tier::Task<meta::Image> BackupJob::load_cluster() {
  CO_TRY_ASSIGN(const tier::StoredPoints candidates, co_await find_candidates());
  CO_TRY_ASSIGN(const meta::Image point, co_await load(candidates.back()));
  meta::Image wanted = point;
  Status status;
  point.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    if (!status || (state_with_cut(point, *topic, 0) && name != meta::kTransactionsTopic)) return;
    // If it is backed up, it was created after the cut.
    status = name == meta::kTransactionsTopic || meta::is_backed_up(point, name)
                 ? wanted.apply(meta::RemoveTopicRecord{topic->id})
                 : give_new_id(wanted, *topic, c_.env.random->uuid());
  });
  CO_TRY(status);
  co_return wanted;
}

tier::Task<> BackupJob::restore_cluster() {
  // The restored topics keep their ids, so they would share their folders with an earlier restore.
  const Status is_new = co_await service_.points.check_store_is_new();
  if (is_new.code() == ErrorCode::inconsistent_cluster_id)
    co_return Error(ErrorCode::invalid_request,
                    tier::points_folder(c_.views.image().cluster_id()) +
                        " in the object store has restore points of an earlier cluster with the same id. "
                        "Start the brokers again with empty disks and another cluster.id.");
  CO_TRY(is_new);
  CO_TRY_ASSIGN(const meta::Image wanted, co_await load_cluster());
  if (wanted.topics().empty())
    co_return Error(
        ErrorCode::resource_not_found,
        "That restore point has no topics. Each new cluster makes such a point; `millrace backup verify "
        "--from CLUSTER_ID` shows the topics of a cluster's newest one.");
  // Deleting the topics that stand in the way of a restore does not make clients forget the schema ids that they got here.
  const meta::Image image = c_.views.image();
  bool brings_schemas = false;
  wanted.topics().for_each([&](const std::string& name, const auto&) {
    brings_schemas = brings_schemas || (image.topic(name) == nullptr &&
                                        is_named_by(c_.config, image, "backup.schema.topics", name));
  });
  if (brings_schemas && image.next_producer_id() != ProducerId(0))
    co_return Error(
        ErrorCode::invalid_request,
        "Clients or services have already written to this cluster, and may remember schema ids that would "
        "get another meaning. Stop them, and start the brokers again with empty disks.");
  control::RestoreTopics request{wanted};
  CO_TRY(co_await create(std::move(request)));
  co_return co_await check_tiered_topics(wanted);
}

// Without a time, the user wants the last point that has the topic, which may have been deleted since.
tier::Task<> BackupJob::restore_topic() {
  CO_TRY_ASSIGN(const tier::StoredPoints candidates, co_await find_candidates());
  for (const tier::StoredPoint& candidate : candidates | std::views::reverse) {
    CO_TRY_ASSIGN(const meta::Image point, co_await load(candidate));
    const meta::Topic* source = point.topic(request_.topic);
    if (source == nullptr || !state_with_cut(point, *source, 0)) {
      if (request_.at_ms >= 0) break;
      continue;
    }
    CO_TRY_ASSIGN(const meta::Image old, with_old_defaults(point, c_.views.image(), source->name));
    CO_TRY_ASSIGN(const meta::Image copy,
                  renamed_copy(old, *source, request_.new_topic, c_.env.random->uuid()));
    warn_of_borrowing(copy);
    control::RestoreTopics request{copy, source->id, candidate.name.number};
    CO_TRY(co_await create(std::move(request)));
    co_return co_await check_tiered_topics(copy);
  }
  co_return Error(
      ErrorCode::resource_not_found,
      fmt::format("{} has the records of '{}'.",
                  request_.at_ms < 0 ? "No restore point" : "No restore point of that time", request_.topic));
}

// The topics are created all the same, because one lost object must not prevent the restore of all other records.
tier::Task<> BackupJob::check_tiered_topics(const meta::Image& wanted) {
  std::vector<std::pair<size_t, size_t>> places;  // in the response
  for (size_t i = 0; i < response_.topics.size(); ++i) {
    if (!meta::is_tiered(wanted, response_.topics[i].name)) continue;
    for (size_t number = 0; number < response_.topics[i].ends.size(); ++number)
      places.emplace_back(i, number);
  }
  co_return co_await tier::for_each_at_once(
      places.size(), kPartitionsCheckedAtOnce, [&](size_t i) -> tier::Task<> {
        auto& topic = response_.topics[places[i].first];
        const meta::TierRef state = state_with_cut(wanted, *wanted.topic(topic.name), places[i].second);
        if (!state || !topic.problem.empty()) co_return {};
        Status found =
            Error(ErrorCode::request_timed_out, "the time was over before its objects were checked");
        if (!c_.stopping && c_.now_ms() < deadline_ms_) found = co_await check_objects_exist(c_, *state);
        if (!found) topic.problem = fmt::format("partition {}: {}", places[i].second, found.error().message);
        co_return {};
      });
}

void BackupJob::describe(const meta::Image& image) {
  response_.topics.clear();
  image.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    auto& out = response_.topics.emplace_back();
    out.name = name;
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const meta::TierRef state = state_with_cut(image, *topic, i);
      out.ends.push_back(state ? state->cut->end.v : -1);
    }
  });
}

tier::Task<> BackupJob::create(control::RestoreTopics request) {
  if (const size_t bytes = meta::encode_snapshot(request.wanted).size();
      bytes > control::RestoreTopics::kBytesMax)
    co_return Error(ErrorCode::policy_violation,
                    fmt::format("The metadata have {} bytes; at most {} can be restored.", bytes,
                                control::RestoreTopics::kBytesMax));
  describe(request.wanted);
  using Reply = control::RestoreTopicsReply;
  const Result<Reply> reply = co_await tier::Callback<Reply>(
      [&](tier::Done<Reply> done) { c_.controller.ask(std::move(request), std::move(done)); });
  has_asked_controller_ = !reply || reply->outcome.error != ErrorCode::invalid_update_version;
  if (!reply)
    co_return Error(ErrorCode::request_timed_out,
                    "The controller has not answered, so the topics may or may not have been created: " +
                        reply.error().message);
  co_return Error(reply->outcome.error, reply->outcome.message);
}

}  // namespace millrace::broker
