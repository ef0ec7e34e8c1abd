// The partitions for which a share group has state at the share coordinators (record 15), and the work that
// creates, resets and removes that state. share_protocol.h describes the steps.
#include "group/share/share_assignor.h"
#include "group/share/share_protocol.h"
#include "wire/records/share_group.h"

namespace millrace::group {
namespace {

ShareWork begin_share_work(ShareGroup& group, bool blocks_members, Now now) {
  group.work_deadline_ms = now.mono_ms + ShareWork::kTimeoutMs;
  group.work_blocks_members = blocks_members;
  return {group.id, group.work_deadline_ms};
}

Status check_share_group_at_rest(const ShareGroup& group, Now now) {
  if (!group.members.empty()) return Error(ErrorCode::non_empty_group, "The group has members.");
  if (now.mono_ms < group.work_deadline_ms) return ErrorCode::coordinator_load_in_progress;
  return {};
}

// For each topic: the number after its highest partition.
std::map<Uuid, int32_t> partition_ends(const std::map<TopicIdPartition, bool>& partitions) {
  std::map<Uuid, int32_t> ends;
  for (const auto& [at, done] : partitions) ends[at.topic_id] = std::min(at.partition, INT32_MAX - 1) + 1;
  return ends;
}

}  // namespace

bool& ShareGroup::States::enter(const TopicIdPartition& partition, const meta::Image& image) {
  first_added.try_emplace(partition.topic_id, std::ssize(image.topic(partition.topic_id)->partitions));
  return initialized[partition];
}

ShareGroup::States ShareProtocol::live_states(const ShareGroup& group) const {
  ShareGroup::States states = group.states;
  std::erase_if(states.initialized,
                [&](const auto& s) { return image().topic(s.first.topic_id) == nullptr; });
  std::erase_if(states.first_added, [&](const auto& t) { return image().topic(t.first) == nullptr; });
  std::erase_if(states.removing, [&](const Uuid& id) { return image().topic(id) == nullptr; });
  return states;
}

void ShareProtocol::write_states(const ShareGroup& group, const ShareGroup::States& states,
                                 Output& out) const {
  if (states == group.states) return;
  PartitionSet confirmed;
  PartitionSet unconfirmed;
  for (const auto& [partition, done] : states.initialized)
    (done ? confirmed : unconfirmed).push_back(partition);
  wire::ShareGroupStatePartitionMetadataValue value;
  list_named_partitions(confirmed, image(), value.initialized_topics);
  list_named_partitions(unconfirmed, image(), value.initializing_topics);
  const std::map<Uuid, int32_t> ends = partition_ends(states.initialized);
  for (auto* topics : {&value.initialized_topics, &value.initializing_topics}) {
    for (auto& topic : *topics) {
      const int32_t first_added = states.first_added.at(topic.topic_id);
      if (first_added != ends.at(topic.topic_id)) topic.first_added = first_added;
    }
  }
  for (const Uuid& id : states.removing) value.deleting_topics.push_back({id, image().topic(id)->name});
  write_record(out, wire::ShareGroupStatePartitionMetadataKey{group.id}, value);
}

Status ShareProtocol::apply_states(ByteView key, std::optional<ByteView> value, Now now) {
  return apply_record<wire::ShareGroupStatePartitionMetadataKey, wire::ShareGroupStatePartitionMetadataValue>(
      key, value, now, [](ShareGroup& group, const auto&, auto* v) {
        group.states = {};
        group.initializing = v != nullptr && !v->initializing_topics.empty();
        if (v == nullptr) return;
        for (const auto& p : partition_set(v->initialized_topics)) group.states.initialized[p] = true;
        for (const auto& p : partition_set(v->initializing_topics)) group.states.initialized[p] = false;
        group.states.first_added = partition_ends(group.states.initialized);
        for (const auto* topics : {&v->initialized_topics, &v->initializing_topics}) {
          for (const auto& topic : *topics) {
            if (topic.first_added >= 0) group.states.first_added[topic.topic_id] = topic.first_added;
          }
        }
        for (const auto& topic : v->deleting_topics) group.states.removing.insert(topic.topic_id);
      });
}

// A removal has no epoch. One that the previous coordinator began must end before new state is created.
void ShareProtocol::on_loaded(Now now) {
  HeartbeatProtocol::on_loaded(now);
  for (const std::string* id = next_group(std::nullopt); id != nullptr; id = next_group(*id)) {
    if (!find(*id)->states.removing.empty()) begin_share_work(*open(*id), true, now);
  }
}

GroupSummary ShareProtocol::summary(const std::string& group_id) const {
  GroupSummary result = HeartbeatProtocol::summary(group_id);
  result.has_share_state = find(group_id)->states != ShareGroup::States();
  return result;
}

ShareWork ShareProtocol::pursue(ShareGroup& group, const ShareGroup::States& states, Now now,
                                Output& out) const {
  write_states(group, states, out);
  PartitionSet partitions;
  for (const Uuid& id : states.removing) add_all_partitions(*image().topic(id), partitions);
  const bool removes = !partitions.empty();
  for (const auto& [partition, done] : states.initialized) {
    if (!removes && !done) partitions.push_back(partition);
  }
  if (partitions.empty() || now.mono_ms < group.work_deadline_ms) return {};
  ShareWork work = begin_share_work(group, removes, now);
  work.removes = removes;
  for (const TopicIdPartition& at : partitions)
    work.partitions[at] = !removes && at.partition >= states.first_added.at(at.topic_id) ? 0 : -1;
  return work;
}

void ShareProtocol::cancel_work(const Output& refused) {
  const auto cancel = [this](const auto* reply) {
    ShareGroup* group = reply == nullptr ? nullptr : open(reply->work.group_id);
    if (group != nullptr) group->work_deadline_ms = 0;
  };
  for (const Reply& each : refused.replies) {
    if (const auto* boxed = std::get_if<BoxedResponse>(&each.response)) {
      cancel(std::any_cast<ShareHeartbeatReply>(&boxed->message));
      cancel(std::any_cast<ShareStateReply>(&boxed->message));
    }
  }
}

Status ShareProtocol::serve(const ShareWorkDone& request, Now, ShareStateReply&, Output& out) {
  const ShareWork& work = request.work;
  ShareGroup* group = open(work.group_id);
  if (group == nullptr) return shard_.not_found(work.group_id, kType);
  if (group->work_deadline_ms == work.deadline_ms) {
    // After a failed removal, requests may still be on their way.
    if (request.succeeded || !work.removes) group->work_deadline_ms = 0;
  } else if (work.removes) {
    return ErrorCode::coordinator_not_available;
  }
  if (!request.succeeded) return ErrorCode::coordinator_not_available;
  ShareGroup::States states = live_states(*group);
  for (const auto& [partition, start] : work.partitions) {
    if (work.removes) {
      states.removing.erase(partition.topic_id);
    } else if (const auto known = states.initialized.find(partition); known != states.initialized.end()) {
      known->second = true;
    }
  }
  write_states(*group, states, out);
  return {};
}

Status ShareProtocol::serve(const ResetShareState& request, Now now, ShareStateReply& reply, Output& out) {
  if (request.group_id.empty() || request.group_id.size() > kIdBytesMax) return ErrorCode::invalid_group_id;
  TRY(shard_.claim(request.group_id, kType, out));
  ShareGroup fresh = new_group(request.group_id);
  ShareGroup& group = contains(request.group_id) ? *open(request.group_id) : fresh;
  TRY(check_share_group_at_rest(group, now));
  ShareGroup::States states = live_states(group);
  if (!states.removing.empty()) {
    reply.work = pursue(group, states, now, out);
    return ErrorCode::coordinator_load_in_progress;
  }
  if (request.partitions.empty()) return {};
  for (const auto& [partition, start] : request.partitions) {
    if (image().topic(partition.topic_id) == nullptr) return ErrorCode::coordinator_load_in_progress;
    states.enter(partition, image());
  }
  reply.work = begin_share_work(group, true, now);
  reply.work.partitions = request.partitions;
  reply.work.state_epoch = group.epoch + 1;
  write_record(out, wire::ShareGroupMetadataKey{group.id},
               wire::ShareGroupMetadataValue{reply.work.state_epoch, group.metadata_hash});
  write_states(group, states, out);
  return {};
}

Status ShareProtocol::serve(const RemoveShareState& request, Now now, ShareStateReply& reply, Output& out) {
  if (request.group_id.empty()) return ErrorCode::invalid_group_id;
  out.needs_barrier = true;
  ShareGroup* group = open(request.group_id);
  if (group == nullptr) return shard_.not_found(request.group_id, kType);
  TRY(check_share_group_at_rest(*group, now));
  ShareGroup::States states = live_states(*group);
  for (const auto& [partition, done] : states.initialized) {
    if (!request.topics || request.topics->contains(partition.topic_id))
      states.removing.insert(partition.topic_id);
  }
  std::erase_if(states.initialized,
                [&](const auto& s) { return states.removing.contains(s.first.topic_id); });
  for (const Uuid& id : states.removing) states.first_added.erase(id);
  reply.work = pursue(*group, states, now, out);
  return {};
}

Status ShareProtocol::serve(const ListShareState& request, Now, ShareStateReply& reply, Output&) {
  const ShareGroup* group = find(request.group_id);
  if (group == nullptr) return {};
  const ShareGroup::States states = live_states(*group);
  for (const auto& [partition, done] : states.initialized) reply.partitions.push_back(partition);
  return {};
}

}  // namespace millrace::group
