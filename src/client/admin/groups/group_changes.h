// Deletes groups, removes members, and resets committed offsets.
#pragma once

#include "client/admin/groups/group_description.h"

namespace millrace::client {

/// Errors: group_id_not_found, non_empty_group, and the coordinator's other codes.
Status delete_group(Session& session, const std::string& group);
/// Deletes committed offsets (KIP-496). Errors: group_id_not_found, group_subscribed_to_topic, and the coordinator's
/// other codes.
Status delete_group_offsets(Session& session, const std::string& group, const Partitions& partitions);
/// Static members (KIP-345) do not leave by themselves. Errors: those of describe_group().
Status remove_static_members(Session& session, const std::string& group);

struct OffsetReset {
  enum class Kind : uint8_t { earliest, latest, offset, timestamp, shift };
  Kind kind = Kind::latest;
  int64_t value = 0;  // the offset, the time in Unix milliseconds, or the distance from the committed offset
};

/// The new offset of each partition, between its start and its end. Changes nothing. Errors: invalid_argument (a
/// shift without a committed offset), and those of log_offsets().
Result<std::map<TopicPartition, int64_t>> plan_offset_reset(Session& session, const OffsetReset& how,
                                                            const std::set<TopicPartition>& partitions,
                                                            const GroupOffsets& committed);
/// Errors: invalid_argument (an offset is before the start of its partition or after its end, so that a consumer would
/// fall back on auto.offset.reset), and those of log_offsets().
Status check_offsets_in_range(Session& session, const std::map<TopicPartition, int64_t>& offsets);
/// Commits for a group without members. Returns the outcome for each partition. Errors: as commit_offsets().
Result<std::map<TopicPartition, ErrorCode>> set_group_offsets(
    Session& session, const std::string& group, const std::map<TopicPartition, int64_t>& offsets);

}  // namespace millrace::client
