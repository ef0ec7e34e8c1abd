#include "client/admin/groups/group_changes.h"

#include <algorithm>

#include "client/admin/topics/records.h"
#include "wire/messages/delete_groups.h"
#include "wire/messages/leave_group.h"
#include "wire/messages/offset_delete.h"

namespace millrace::client {

Status delete_group(Session& session, const std::string& group) {
  wire::DeleteGroupsRequest request;
  request.groups_names = {group};
  TRY(session.change(std::move(request), &wire::DeleteGroupsResponse::results, Target::coordinator(group)));
  return {};
}

Status delete_group_offsets(Session& session, const std::string& group, const Partitions& partitions) {
  wire::OffsetDeleteRequest request;
  request.group_id = group;
  for (const TopicPartition& where : partitions) {
    if (request.topics.empty() || request.topics.back().name != where.topic)
      request.topics.emplace_back().name = where.topic;
    request.topics.back().partitions.emplace_back().partition_index = where.partition;
  }
  const auto error_of = [](const wire::OffsetDeleteResponse& r) {
    return r.error_code != 0 ? error_from_wire(r.error_code) : first_partition_error(r);
  };
  TRY_ASSIGN(const auto response, session.call<wire::OffsetDeleteRequest>(Target::coordinator(group),
                                                                          std::move(request), error_of));
  return error_of(response);
}

Status remove_static_members(Session& session, const std::string& group) {
  TRY_ASSIGN(const GroupDescription description, describe_group(session, group));
  wire::LeaveGroupRequest request;
  request.group_id = group;
  for (const auto& member : description.members) {
    if (member.instance_id) request.members.emplace_back().group_instance_id = member.instance_id;
  }
  if (!request.members.empty()) TRY(session.call(Target::coordinator(group), std::move(request)));
  return {};
}

Result<std::map<TopicPartition, int64_t>> plan_offset_reset(Session& session, const OffsetReset& how,
                                                            const std::set<TopicPartition>& partitions,
                                                            const GroupOffsets& committed) {
  using Kind = OffsetReset::Kind;
  const Partitions listed(partitions.begin(), partitions.end());
  TRY_ASSIGN(const auto starts, log_offsets(session, listed, kEarliest));
  TRY_ASSIGN(const auto ends, log_offsets(session, listed, kLatest));
  PartitionOffsets at_time;
  if (how.kind == Kind::timestamp) {
    std::map<TopicPartition, int64_t> asked;
    for (const TopicPartition& where : partitions) asked[where] = how.value;
    TRY_ASSIGN(at_time, offsets_at(session, asked));
  }
  std::map<TopicPartition, int64_t> out;
  for (const TopicPartition& where : partitions) {
    const int64_t start = starts.at(where);
    const int64_t end = std::max(start, ends.at(where));
    int64_t target = how.kind == Kind::earliest ? start : how.kind == Kind::offset ? how.value : end;
    if (how.kind == Kind::timestamp) {
      const auto at = at_time.find(where);
      if (at == at_time.end())
        return Error(ErrorCode::leader_not_available,
                     to_string(where) + ": the offset for the timestamp could not be requested");
      if (at->second.error != ErrorCode::none) return Error(at->second.error, to_string(where));
      if (at->second.offset >= 0) target = at->second.offset;  // else all records are older
    } else if (how.kind == Kind::shift) {
      const auto now = committed.find(where);
      if (now == committed.end() || now->second.offset < 0)
        return Error(ErrorCode::invalid_argument,
                     "cannot shift " + to_string(where) + ": it has no committed offset");
      // The shift is limited before it is added, so that the sum cannot overflow.
      const int64_t from = now->second.offset;
      target = from + std::clamp(how.value, start - from, end - from);
    }
    out[where] = std::clamp(target, start, end);
  }
  return out;
}

Status check_offsets_in_range(Session& session, const std::map<TopicPartition, int64_t>& offsets) {
  Partitions listed;
  for (const auto& [where, offset] : offsets) listed.push_back(where);
  TRY_ASSIGN(const auto starts, log_offsets(session, listed, kEarliest));
  TRY_ASSIGN(const auto ends, log_offsets(session, listed, kLatest));
  for (const auto& [where, offset] : offsets) {
    if (offset < starts.at(where) || offset > std::max(starts.at(where), ends.at(where)))
      return Error(ErrorCode::invalid_argument, "The offset of " + to_string(where) + " must be from " +
                                                    std::to_string(starts.at(where)) + " to " +
                                                    std::to_string(ends.at(where)) + ".");
  }
  return {};
}

Result<std::map<TopicPartition, ErrorCode>> set_group_offsets(
    Session& session, const std::string& group, const std::map<TopicPartition, int64_t>& offsets) {
  GroupIdentity identity;
  identity.group = group;
  return session.wait<std::map<TopicPartition, ErrorCode>>([&](auto done) {
    commit_offsets(session.client(), identity, offsets, session.timeout_ms(), std::move(done));
  });
}

}  // namespace millrace::client
