#include "group/consumer/consumer_records.h"

#include "group/consumer/consumer_protocol.h"

namespace millrace::group {
namespace {

using ConsumerEpochKey = wire::ConsumerGroupMetadataKey;
using ConsumerEpochValue = wire::ConsumerGroupMetadataValue;
using ConsumerMetadataKey = wire::ConsumerGroupMemberMetadataKey;
using ConsumerTargetEpochKey = wire::ConsumerGroupTargetAssignmentMetadataKey;
using ConsumerTargetEpochValue = wire::ConsumerGroupTargetAssignmentMetadataValue;
using ConsumerTargetKey = wire::ConsumerGroupTargetAssignmentMemberKey;
using ConsumerTargetValue = wire::ConsumerGroupTargetAssignmentMemberValue;
using ConsumerCurrentKey = wire::ConsumerGroupCurrentMemberAssignmentKey;
using ConsumerCurrentValue = wire::ConsumerGroupCurrentMemberAssignmentValue;
using ConsumerRegexKey = wire::ConsumerGroupRegularExpressionKey;
using ConsumerRegexValue = wire::ConsumerGroupRegularExpressionValue;

ConsumerCurrentValue encode_current(const ConsumerMember& member) {
  ConsumerCurrentValue value;
  value.member_epoch = member.epoch;
  value.previous_member_epoch = member.previous_epoch;
  value.state = static_cast<int8_t>(member.current.state);
  list_partitions(member.current.assigned, value.assigned_partitions);
  list_partitions(member.current.revoking, value.partitions_pending_revocation);
  for (auto* topics : {&value.assigned_partitions, &value.partitions_pending_revocation}) {
    for (auto& topic : *topics) {
      for (const int32_t partition : topic.partitions)
        topic.assignment_epochs->push_back(
            member.current.held_since({topic.topic_id, partition}).value_or(member.epoch));
    }
  }
  return value;
}

void decode_current(const ConsumerCurrentValue& value, Now now, ConsumerMember& member) {
  member.epoch = value.member_epoch;
  member.previous_epoch = value.previous_member_epoch;
  CurrentAssignment& current = member.current;
  const PartitionSet before = std::move(current.assigned);
  current = {static_cast<Reconciliation>(value.state),
             partition_set(value.assigned_partitions),
             partition_set(value.partitions_pending_revocation),
             {}};
  if (current.assigned != before || !current.revoking.empty()) member.unreported_since_ms = now.mono_ms;
  for (const auto* topics : {&value.assigned_partitions, &value.partitions_pending_revocation}) {
    for (const auto& topic : *topics) {
      // Kafka stores these epochs since 4.3.
      const bool stored =
          topic.assignment_epochs && topic.assignment_epochs->size() == topic.partitions.size();
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        current.held.emplace_back(TopicIdPartition{topic.topic_id, topic.partitions[i]},
                                  stored ? (*topic.assignment_epochs)[i] : std::max(member.epoch, 0));
      }
    }
  }
  std::sort(current.held.begin(), current.held.end());
}

}  // namespace

void ConsumerRecords::group_epoch(int32_t epoch, int64_t metadata_hash) {
  write_record(out_, ConsumerEpochKey{group_.id}, ConsumerEpochValue{epoch, metadata_hash});
}

void ConsumerRecords::assignment_epoch(int32_t epoch, int64_t timestamp_ms) {
  write_record(out_, ConsumerTargetEpochKey{group_.id}, ConsumerTargetEpochValue{epoch, timestamp_ms});
}

void ConsumerRecords::metadata(const std::string& member_id, const ConsumerMember& member) {
  write_record(out_, ConsumerMetadataKey{group_.id, member_id}, member.metadata);
}

void ConsumerRecords::target(const std::string& member_id, const PartitionSet& partitions) {
  ConsumerTargetValue value;
  list_partitions(partitions, value.topic_partitions);
  write_record(out_, ConsumerTargetKey{group_.id, member_id}, value);
}

void ConsumerRecords::current(const std::string& member_id, const ConsumerMember& member) {
  write_record(out_, ConsumerCurrentKey{group_.id, member_id}, encode_current(member));
}

void ConsumerRecords::regex(const std::string& pattern, const std::vector<std::string>& topics,
                            LogIndex image_index, Now now) {
  write_record(out_, ConsumerRegexKey{group_.id, pattern},
               ConsumerRegexValue{topics, image_index.v, now.wall_ms});
}

void ConsumerRecords::remove_member(const std::string& member_id) {
  write_tombstone(out_, ConsumerCurrentKey{group_.id, member_id});
  write_tombstone(out_, ConsumerTargetKey{group_.id, member_id});
  write_tombstone(out_, ConsumerMetadataKey{group_.id, member_id});
}

void ConsumerRecords::remove_regex(const std::string& pattern) {
  write_tombstone(out_, ConsumerRegexKey{group_.id, pattern});
}

void ConsumerRecords::remove_group() {
  for (const auto& [member_id, member] : group_.members) remove_member(member_id);
  for (const auto& [pattern, resolved] : group_.regexes) remove_regex(pattern);
  write_tombstone(out_, ConsumerTargetEpochKey{group_.id});
  write_tombstone(out_, wire::ConsumerGroupPartitionMetadataKey{group_.id});
  write_tombstone(out_, ConsumerEpochKey{group_.id});
}

Status ConsumerProtocol::apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) {
  const auto epoch = [&](ConsumerGroup& group, const auto&, const ConsumerEpochValue* stored) {
    if (stored == nullptr) return erase(group);
    group.epoch = stored->epoch;
    group.metadata_hash = stored->metadata_hash;
  };
  const auto target_epoch = [](ConsumerGroup& group, const auto&, const ConsumerTargetEpochValue* stored) {
    group.assignment_epoch = stored == nullptr ? 1 : stored->assignment_epoch;
    group.assignment_timestamp_ms = stored == nullptr ? 0 : stored->assignment_timestamp;
  };
  const auto metadata = [&](ConsumerGroup& group, const ConsumerMetadataKey& of, ConsumerMetadata* stored) {
    ConsumerMember member = group.take(of.member_id);
    if (stored == nullptr) return;
    auto& classic = stored->classic_member_metadata;
    if (classic && classic->supported_protocols.empty()) classic.reset();  // the tagged field was absent
    member.metadata = std::move(*stored);
    touch(group, group.put(of.member_id, std::move(member)), now);
  };
  const auto target = [](ConsumerGroup& group, const ConsumerTargetKey& of,
                         const ConsumerTargetValue* stored) {
    if (stored == nullptr && !group.members.contains(of.member_id)) return;
    group.members[of.member_id].target =
        stored == nullptr ? PartitionSet() : partition_set(stored->topic_partitions);
  };
  const auto current = [&](ConsumerGroup& group, const ConsumerCurrentKey& of,
                           const ConsumerCurrentValue* stored) {
    if (stored == nullptr && !group.members.contains(of.member_id)) return;
    ConsumerMember member = group.take(of.member_id);
    decode_current(stored == nullptr ? ConsumerCurrentValue() : *stored, now, member);
    member.rebalance_deadline_ms = kNoDeadline;  // each revocation has the full timeout
    touch(group, group.put(of.member_id, std::move(member)), now);
  };
  const auto regex = [](ConsumerGroup& group, const ConsumerRegexKey& of, ConsumerRegexValue* stored) {
    group.regexes.erase(of.regular_expression);
    if (stored == nullptr) return;
    std::sort(stored->topics.begin(), stored->topics.end());
    group.regexes[of.regular_expression] = {std::move(stored->topics), LogIndex(stored->version)};
  };
  switch (record_type) {
    case ConsumerEpochKey::kRecordType:
      return apply_record<ConsumerEpochKey, ConsumerEpochValue>(key, value, now, epoch);
    case ConsumerTargetEpochKey::kRecordType:
      return apply_record<ConsumerTargetEpochKey, ConsumerTargetEpochValue>(key, value, now, target_epoch);
    case ConsumerMetadataKey::kRecordType:
      return apply_record<ConsumerMetadataKey, ConsumerMetadata>(key, value, now, metadata);
    case ConsumerTargetKey::kRecordType:
      return apply_record<ConsumerTargetKey, ConsumerTargetValue>(key, value, now, target);
    case ConsumerCurrentKey::kRecordType:
      return apply_record<ConsumerCurrentKey, ConsumerCurrentValue>(key, value, now, current);
    case ConsumerRegexKey::kRecordType:
      return apply_record<ConsumerRegexKey, ConsumerRegexValue>(key, value, now, regex);
    default:
      return {};
  }
}

}  // namespace millrace::group
