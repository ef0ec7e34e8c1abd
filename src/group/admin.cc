// DescribeGroups (15), ListGroups (16), DeleteGroups (42) and OffsetDelete (47).
// DescribeGroups v6: an unknown group gets GROUP_ID_NOT_FOUND (69) instead of the state "Dead". ListGroups
// v4: filter by state; v5: by type.
#include <algorithm>
#include <set>
#include <utility>

#include "base/strings/text.h"
#include "group/classic/classic_protocol.h"
#include "group/shard.h"

namespace millrace::group {
namespace {

constexpr int16_t kNotFoundInsteadOfDeadFrom = 6;

bool passes(const std::vector<std::string>& filter, std::string_view what) {
  return filter.empty() ||
         std::ranges::any_of(filter, [&](const std::string& f) { return lower_case(f) == lower_case(what); });
}

}  // namespace

void GroupShard::handle(Token token, const DescribeGroupsRequest& request, const ClientContext& client,
                        Now now, Output& out) {
  (void)now;
  DescribeGroupsResponse response;
  for (const std::string& group_id : request.groups) {
    auto& described = response.groups.emplace_back();
    described.group_id = group_id;
    if (context_.owner(group_id) != &classic()) {
      described.group_state = "Dead";
      if (client.api_version >= kNotFoundInsteadOfDeadFrom) {
        described.error_code = wire_number(ErrorCode::group_id_not_found);
        described.error_message = context_.not_found(group_id, GroupType::classic).message;
      }
      continue;
    }
    classic().describe(group_id, described);
  }
  out.reply(token, std::move(response));
}

void GroupShard::for_each_group(
    const std::function<void(const std::string&, GroupType, const GroupSummary&)>& visit) const {
  for (auto id = context_.next_group(std::nullopt); id; id = context_.next_group(id)) {
    const GroupProtocol& owner = *context_.owner(*id);
    visit(*id, owner.type(), owner.summary(*id));
  }
}

void GroupShard::handle(Token token, const ListGroupsRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  (void)client;
  (void)now;
  ListGroupsResponse response;
  for_each_group([&](const std::string& id, GroupType type, const GroupSummary& summary) {
    if (!passes(request.types_filter, type_name(type)) || !passes(request.states_filter, summary.state))
      return;
    auto& listed = response.groups.emplace_back();
    listed.group_id = id;
    listed.group_state = std::string(summary.state);
    listed.group_type = std::string(type_name(type));
    listed.protocol_type = summary.protocol_type;
  });
  out.reply(token, std::move(response));
}

ErrorCode GroupShard::delete_group(const std::string& group_id, Output& out) {
  GroupProtocol* owner = context_.owner(group_id);
  if (owner == nullptr) return ErrorCode::group_id_not_found;
  const GroupSummary summary = owner->summary(group_id);
  if (!summary.empty) return ErrorCode::non_empty_group;
  if (summary.has_share_state) return kShareStateRemains;
  const OffsetStore::Topics* topics = context_.store.offsets().topics_of(group_id);
  if (topics != nullptr) {
    for (const auto& [topic, partitions] : *topics) {
      for (const auto& [partition, offset] : partitions) {
        out.records.push_back({encode_key(OffsetKey{group_id, topic, partition}), std::nullopt});
      }
    }
  }
  for (const OffsetKey& key : context_.store.offsets().pending_only(group_id)) {
    out.records.push_back({encode_key(key), std::nullopt});
  }
  owner->remove(group_id, out);
  return ErrorCode::none;
}

void GroupShard::handle(Token token, const DeleteGroupsRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  out.only_records = out.needs_barrier = true;
  (void)client;
  (void)now;
  DeleteGroupsResponse response;
  std::set<std::string> seen;
  for (const std::string& group_id : request.groups_names) {
    if (!seen.insert(group_id).second) continue;
    auto& result = response.results.emplace_back();
    result.group_id = group_id;
    result.error_code = wire_number(delete_group(group_id, out));
  }
  out.reply(token, std::move(response));
}

void GroupShard::handle(Token token, const OffsetDeleteRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  out.only_records = out.needs_barrier = true;
  (void)client;
  (void)now;
  OffsetDeleteResponse response;
  const auto refuse = [&](ErrorCode code) {
    response.error_code = wire_number(code);
    out.reply(token, std::move(response));
  };
  const GroupProtocol* owner = context_.owner(request.group_id);
  if (owner == nullptr || owner->type() == GroupType::share) return refuse(ErrorCode::group_id_not_found);
  if (!owner->summary(request.group_id).topics_known) return refuse(ErrorCode::non_empty_group);
  for (const auto& topic : request.topics) {
    auto& t = response.topics.emplace_back();
    t.name = topic.name;
    const bool subscribed = owner->is_subscribed(request.group_id, topic.name);
    for (const auto& partition : topic.partitions) {
      auto& p = t.partitions.emplace_back();
      p.partition_index = partition.partition_index;
      if (subscribed) {
        p.error_code = wire_number(ErrorCode::group_subscribed_to_topic);
      } else if (context_.store.offsets().find(request.group_id, topic.name, partition.partition_index) !=
                     nullptr ||
                 context_.store.offsets().has_pending(request.group_id, topic.name,
                                                      partition.partition_index)) {
        out.records.push_back(
            {encode_key(OffsetKey{request.group_id, topic.name, partition.partition_index}), std::nullopt});
      }
    }
  }
  out.reply(token, std::move(response));
}

}  // namespace millrace::group
