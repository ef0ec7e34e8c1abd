#include "control/tiering.h"

#include <fmt/format.h>

#include "control/controller.h"
#include "meta/coordinator_topics.h"
#include "meta/topic_config.h"

namespace millrace::control {
namespace {

Error wrong_tiering(std::string why) {
  return Error(ErrorCode::invalid_config, std::move(why));
}

Status check_local_limit(std::string_view unit, int64_t local, int64_t total, bool uploads) {
  if (local == meta::kSameAsTotal || local == total) return {};
  if (!uploads)
    return wrong_tiering(fmt::format(
        "With remote.log.copy.disable=true, local.retention.{0} must be -2 or equal retention.{0}", unit));
  if (total >= 0 && (local < 0 || local > total))
    return wrong_tiering(
        fmt::format("local.retention.{0} ({1}) must not exceed retention.{0} ({2})", unit, local, total));
  return {};
}

bool is_being_restored(const meta::Image& image, const std::string& name) {
  const meta::Topic* topic = image.topic(name);
  for (size_t i = 0; topic != nullptr && i < topic->partitions.size(); ++i) {
    const meta::TierRef state = image.tier(topic->id, PartitionId(static_cast<int32_t>(i)));
    if (state && state->cut) return true;
  }
  return false;
}

Result<meta::TierRecord> decide_tier(const meta::Image& image, const CommitTier& request) {
  meta::TierRecord record = request.record;
  const meta::Topic* topic = image.topic(record.topic_id);
  if ((request.change == CommitTier::Change::forget) == record.state.has_value())
    return Error(ErrorCode::invalid_request, "the record does not fit the kind of change");
  if (request.change == CommitTier::Change::forget) {
    if (topic != nullptr) return Error(ErrorCode::invalid_request, "the topic still exists");
    return record;
  }
  const meta::Partition* partition = image.partition(record.topic_id, record.partition);
  if (partition == nullptr) return ErrorCode::unknown_topic_or_partition;
  // A new leader compares its log with the state once, so no earlier leader may change that state afterwards.
  if (partition->leader != request.leader || partition->leader_epoch != request.leader_epoch)
    return ErrorCode::not_leader_or_follower;

  const auto outdated = [] {
    return Error(ErrorCode::invalid_update_version, "the tiered records or their settings have changed");
  };
  const bool is_tiered = meta::is_tiered(image, topic->name);
  const meta::TierRef known = image.tier(record.topic_id, record.partition);
  const meta::TierState current = known ? *known : meta::TierState();
  const Offset start = std::max(current.start, record.state->start);
  if (request.change == CommitTier::Change::move_start) {
    if (!is_tiered) return outdated();
    record.state = current;
  } else {
    // The collector may have deleted the objects of this request.
    if (request.base_sequence != current.sequence) return outdated();
    if (is_tiered && current.empty() && !current.cut && !record.state->empty() &&
        meta::topic_flag(image, topic->name, "remote.log.copy.disable"))
      return outdated();  // the replicas no longer wait for uploads before they delete
  }
  if (is_tiered) record.state->start = start;
  record.state->spare_as(current);
  return record;
}

}  // namespace

Decision<CommitTierReply> Controller::handle(const CommitTier& request, Now) {
  Decision<CommitTierReply> decision;
  Result<meta::TierRecord> record = decide_tier(image_, request);
  if (record) {
    decision.records.push_back(std::move(*record));
  } else {
    decision.reply.outcome = {record.code(), record.error().message};
  }
  return decision;
}

Status check_tiering(const meta::Image& before, const meta::Image& after, const meta::ConfigView& view,
                     const std::string& topic) {
  const bool was_tiered = meta::is_tiered(before, topic);
  if (was_tiered != meta::is_tiered(after, topic) && is_being_restored(before, topic))
    return wrong_tiering("remote.storage.enable cannot be changed while the topic is being restored");
  if (!meta::topic_flag(after, topic, "remote.storage.enable")) {
    if (!was_tiered || meta::topic_flag(after, topic, "remote.log.delete.on.disable")) return {};
    return wrong_tiering(
        "Switching off remote.storage.enable deletes the records that are only in the object store. To do "
        "that, also set remote.log.delete.on.disable=true. To keep them and stop uploading, set "
        "remote.log.copy.disable=true");
  }
  if (meta::is_coordinator_topic(topic)) return wrong_tiering(topic + " cannot use tiered storage");
  if (const Status level = meta::check_format_level(after.format_level(), meta::kFormatTiering); !level)
    return wrong_tiering(level.error().message);
  for (const meta::ConfigView& broker : view.of_brokers()) {
    if (!was_tiered && !broker.broker_flag("remote.log.storage.system.enable"))
      return wrong_tiering(
          "remote.storage.enable needs an object store: set remote.log.storage.url on all brokers");
    const meta::TopicConfig config = meta::topic_config(broker, topic);
    if (config.log.compact_policy)
      return wrong_tiering("A topic with remote.storage.enable=true cannot be compacted");
    TRY(check_local_limit("ms", config.tiering.local_retention_ms, config.log.retention_ms,
                          config.tiering.uploads));
    TRY(check_local_limit("bytes", config.tiering.local_retention_bytes, config.log.retention_bytes,
                          config.tiering.uploads));
  }
  return {};
}

void reset_switched_tier(const meta::Image& before, Draft& draft, const std::string& topic) {
  const bool was_tiered = meta::is_tiered(before, topic);
  if (was_tiered == meta::is_tiered(draft.image(), topic)) return;
  const Uuid id = before.topic(topic)->id;
  before.tiers().scan(meta::TierKey{id, PartitionId(0)},
                      [&](const meta::TierKey& key, const meta::TierRef& state) {
                        if (key.topic_id != id) return false;
                        meta::TierState empty{.sequence = state->sequence + 1};
                        if (!was_tiered) empty.spare_as(*state);
                        draft.add(meta::TierRecord{id, key.partition, empty});
                        return true;
                      });
}

}  // namespace millrace::control
