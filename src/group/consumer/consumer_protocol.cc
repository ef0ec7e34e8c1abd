// ConsumerGroupDescribe (69), and what the shard asks about a consumer group.
#include "group/consumer/consumer_protocol.h"

#include <fmt/format.h>

#include "group/consumer/consumer_change.h"

namespace millrace::group {

void ConsumerProtocol::handle(Token token, const wire::ConsumerGroupDescribeRequest& request,
                              const ClientContext&, Now, Output& out) {
  wire::ConsumerGroupDescribeResponse response;
  for (const std::string& group_id : request.group_ids) {
    auto& described = response.groups.emplace_back();
    described.group_id = group_id;
    const ConsumerGroup* group = find(group_id);
    if (group == nullptr) {
      set_error(described, shard_.not_found(group_id, kType));
      continue;
    }
    described.group_state = std::string(summary(group_id).state);
    described.group_epoch = group->epoch;
    described.assignment_epoch = group->assignment_epoch;
    described.assignor_name = chosen_assignor(shard_.cluster, group->counts());
    for (const auto& [member_id, member] : group->members) {
      auto& m = described.members.emplace_back();
      m.member_id = member_id;
      m.instance_id = member.metadata.instance_id;
      m.rack_id = member.metadata.rack_id;
      m.member_epoch = member.epoch;
      m.client_id = member.metadata.client_id;
      m.client_host = member.metadata.client_host;
      m.subscribed_topic_names = member.metadata.subscribed_topic_names;
      m.subscribed_topic_regex = member.metadata.subscribed_topic_regex;
      m.member_type = member.is_classic() ? 0 : 1;
      list_named_partitions(member.current.assigned, image(), m.assignment.topic_partitions);
      list_named_partitions(member.target, image(), m.target_assignment.topic_partitions);
    }
  }
  out.reply(token, std::move(response));
}

std::string_view ConsumerProtocol::state_of(const ConsumerGroup& group) const {
  if (group.epoch > group.assignment_epoch) return "Assigning";
  for (const auto& [member_id, member] : group.members) {
    if (!member.has_reached(group.assignment_epoch)) return "Reconciling";
  }
  return "Stable";
}

bool ConsumerProtocol::is_subscribed(const std::string& group_id, const std::string& topic) const {
  const ConsumerGroup& group = *find(group_id);
  for (const auto& [pattern, resolved] : group.regexes) {
    if (std::binary_search(resolved.topics.begin(), resolved.topics.end(), topic)) return true;
  }
  return group.counts().topics.contains(topic);
}

ErrorCode ConsumerProtocol::check_commit(const Committer& committer, Now now) {
  constexpr int16_t kMemberEpochFrom = 9;
  const ErrorCode code = HeartbeatProtocol::check_commit(committer, now);
  const auto& members = find(committer.group_id)->members;
  const auto it = members.find(committer.member_id);
  if (it == members.end()) return code;
  if (it->second.is_classic())
    return code == ErrorCode::stale_member_epoch ? ErrorCode::illegal_generation : code;
  return committer.transactional || committer.api_version >= kMemberEpochFrom
             ? code
             : ErrorCode::unsupported_version;
}

bool ConsumerProtocol::owned_since(const Committer& committer, const Uuid& topic_id,
                                   int32_t partition) const {
  const ConsumerMember& member = find(committer.group_id)->members.at(committer.member_id);
  const std::optional<int32_t> since = member.current.held_since({topic_id, partition});
  return since && *since <= committer.epoch && committer.epoch <= member.epoch;
}

Result<std::string> ConsumerProtocol::admit(const ConsumerGroup& group, const std::string& member_id,
                                            const std::optional<std::string>& instance_id) {
  const bool known = group.members.contains(member_id);
  if (const std::string* holder = group.static_member(instance_id)) {
    if (known && *holder != member_id)
      return Error(ErrorCode::fenced_instance_id, "The instance id belongs to another member.");
    return *holder;
  }
  if (known || group.members.size() < group.config.size_max) return member_id;
  ++shard_.counters.limit_refusals;
  return Error(ErrorCode::group_max_size_reached,
               fmt::format("The group is limited to {} members.", group.config.size_max));
}

void ConsumerProtocol::remove_members(const ConsumerGroup& group, const std::vector<std::string>& member_ids,
                                      Now now, Output& out) {
  if (try_downgrade(group, member_ids, now, out)) return;
  ConsumerChange(shard_, *open(group.id), now, out).remove_members(member_ids);
}

void ConsumerProtocol::remove(const std::string& group_id, Output& out) {
  ConsumerRecords(*find(group_id), out).remove_group();
}

std::optional<int32_t> ConsumerProtocol::rebalance_timeout_ms(const ConsumerMember& member) const {
  if (member.current.revoking.empty() && !member.must_rejoin) return std::nullopt;
  return std::clamp(member.metadata.rebalance_timeout_ms, 1, shard_.limits.rebalance_timeout_ms_max);
}

int32_t ConsumerProtocol::session_timeout_ms(const ConsumerGroup& group, const ConsumerMember& member) const {
  return member.is_classic() ? member.metadata.classic_member_metadata->session_timeout_ms
                             : group.config.session_timeout_ms;
}

}  // namespace millrace::group
