#include "group/shard_context.h"

#include <fmt/format.h>

#include "group/heartbeat_group.h"

namespace millrace::group {

GroupProtocol& ShardContext::protocol(GroupType type) {
  std::unique_ptr<GroupProtocol>& slot = protocols_[static_cast<size_t>(type)];
  if (!slot) slot = make_protocol(type, *this);
  return *slot;
}

GroupProtocol* ShardContext::owner(const std::string& group_id) const {
  // The classic protocol is asked last, because it contains every group that has offsets.
  for (auto it = protocols_.rbegin(); it != protocols_.rend(); ++it) {
    if (*it && (*it)->contains(group_id)) return it->get();
  }
  return nullptr;
}

std::optional<std::string> ShardContext::next_group(const std::optional<std::string>& group_id) const {
  std::optional<std::string> next = store.next_group(group_id);
  for (const auto& each : protocols_) {
    const std::string* id = each ? each->next_group(group_id) : nullptr;
    if (id != nullptr && (!next || *id < *next)) next = *id;
  }
  return next;
}

Status ShardContext::claim(const std::string& group_id, GroupType type, Output& out) {
  GroupProtocol* old = owner(group_id);
  if (old == nullptr || old->type() == type) return {};
  const auto either_is = [&](GroupType one) { return type == one || old->type() == one; };
  if (either_is(GroupType::share) || !either_is(GroupType::classic) || !old->summary(group_id).empty)
    return not_found(group_id, type);
  old->remove(group_id, out);
  return {};
}

Error ShardContext::not_found(const std::string& group_id, GroupType type) const {
  // The id is cut, because a message has a maximum length.
  const std::string_view id = std::string_view(group_id).substr(0, kIdBytesMax);
  return Error(ErrorCode::group_id_not_found,
               owner(group_id) == nullptr ? fmt::format("Group {} not found.", id)
                                          : fmt::format("Group {} is not a {} group.", id, type_name(type)));
}

int64_t ShardContext::cached_topic_hash(std::string_view topic_name) {
  if (std::exchange(topic_hashes_version_, cluster_version) != cluster_version) topic_hashes_.clear();
  const meta::Topic* topic = cluster.image->topic(topic_name);
  if (topic == nullptr) return 0;
  const auto [it, added] = topic_hashes_.try_emplace(topic->id, 0);
  if (added) it->second = topic_hash(*cluster.image, topic_name);
  return it->second;
}

}  // namespace millrace::group
