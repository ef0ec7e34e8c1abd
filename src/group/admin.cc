// DescribeGroups (15), ListGroups (16), DeleteGroups (42) and OffsetDelete (47).
// DescribeGroups v6: an unknown group gets GROUP_ID_NOT_FOUND (69) instead of the state "Dead". ListGroups
// v4: filter by state; v5: by type.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/plants.h"
#include "group/shard.h"

namespace millrace::group {
namespace {

constexpr std::string_view kClassicType = "classic";
constexpr int16_t kNotFoundInsteadOfDeadFrom = 6;

bool same_ignoring_case(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [&](char x, char y) { return lower(x) == lower(y); });
}

bool passes(const std::vector<std::string>& filter, std::string_view what) {
  return filter.empty() || std::any_of(filter.begin(), filter.end(),
                                       [&](const std::string& f) { return same_ignoring_case(f, what); });
}

}  // namespace

void GroupShard::handle(Token token, const DescribeGroupsRequest& request, const ClientContext& client,
                        Now now, Output& out) {
  (void)now;
  DescribeGroupsResponse response;
  for (const std::string& group_id : request.groups) {
    auto& described = response.groups.emplace_back();
    described.group_id = group_id;
    if (!exists(group_id)) {
      described.group_state = "Dead";
      if (client.api_version >= kNotFoundInsteadOfDeadFrom) {
        described.error_code = wire_number(ErrorCode::group_id_not_found);
        described.error_message = fmt::format("Group {} not found.", group_id);
      }
      continue;
    }
    classic_.describe(group_id, described);
  }
  out.reply(token, std::move(response));
}

void GroupShard::handle(Token token, const ListGroupsRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  (void)client;
  (void)now;
  ListGroupsResponse response;
  if (passes(request.types_filter, kClassicType)) {
    for (auto id = next_group(std::nullopt); id; id = next_group(id)) {
      const std::string_view state = state_name(classic_.state_of(*id));
      if (!passes(request.states_filter, state)) continue;
      auto& listed = response.groups.emplace_back();
      listed.group_id = *id;
      listed.group_state = std::string(state);
      listed.group_type = std::string(kClassicType);
      listed.protocol_type = classic_.protocol_type_of(*id);
    }
  }
  out.reply(token, std::move(response));
}

ErrorCode GroupShard::delete_group(const std::string& group_id, Output& out) {
  if (!exists(group_id)) return ErrorCode::group_id_not_found;
  if (classic_.state_of(group_id) != GroupState::empty) return ErrorCode::non_empty_group;
  const OffsetStore::Topics* topics = store_.offsets().topics_of(group_id);
  if (topics != nullptr && !planted(Plant::keep_offsets_of_group)) {
    for (const auto& [topic, partitions] : *topics) {
      for (const auto& [partition, offset] : partitions) {
        out.records.push_back({encode_key(OffsetKey{group_id, topic, partition}), std::nullopt});
      }
    }
  }
  for (const OffsetKey& key : store_.offsets().pending_only(group_id)) {
    out.records.push_back({encode_key(key), std::nullopt});
  }
  if (store_.record_of(group_id) != nullptr)
    out.records.push_back({encode_key(GroupKey{group_id}), std::nullopt});
  classic_.on_deleted(group_id);
  return ErrorCode::none;
}

void GroupShard::handle(Token token, const DeleteGroupsRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  out.only_records = true;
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
  out.only_records = true;
  (void)client;
  (void)now;
  OffsetDeleteResponse response;
  const auto refuse = [&](ErrorCode code) {
    response.error_code = wire_number(code);
    out.reply(token, std::move(response));
  };
  if (!exists(request.group_id)) return refuse(ErrorCode::group_id_not_found);
  const ClassicGroup* group = classic_.live(request.group_id);
  if (group != nullptr && group->state != GroupState::empty && !group->is_consumer_group()) {
    // With other protocols it is unknown which topics the members use.
    return refuse(ErrorCode::non_empty_group);
  }
  for (const auto& topic : request.topics) {
    auto& t = response.topics.emplace_back();
    t.name = topic.name;
    const bool subscribed = classic_.is_subscribed(request.group_id, topic.name);
    for (const auto& partition : topic.partitions) {
      auto& p = t.partitions.emplace_back();
      p.partition_index = partition.partition_index;
      if (subscribed) {
        p.error_code = wire_number(ErrorCode::group_subscribed_to_topic);
      } else if (planted(Plant::keep_deleted_offsets)) {
        continue;
      } else if (store_.offsets().find(request.group_id, topic.name, partition.partition_index) != nullptr ||
                 store_.offsets().has_pending(request.group_id, topic.name, partition.partition_index)) {
        out.records.push_back(
            {encode_key(OffsetKey{request.group_id, topic.name, partition.partition_index}), std::nullopt});
      }
    }
  }
  out.reply(token, std::move(response));
}

}  // namespace millrace::group
