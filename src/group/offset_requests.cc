// OffsetCommit (8), TxnOffsetCommit (28) and OffsetFetch (9).
// OffsetCommit v2-4: retention time; v6: leader epoch; v7: instance id; v9: an unknown group gets
// GROUP_ID_NOT_FOUND (69) instead of ILLEGAL_GENERATION (22); v10: topic ids. OffsetFetch v2: null means all
// topics; v5: leader epoch; v7: require_stable; v8: several groups; v9: member id and epoch.
#include <algorithm>
#include <utility>

#include "base/saturating.h"
#include "group/shard.h"

namespace millrace::group {
namespace {

constexpr int16_t kGroupIdNotFoundFrom = 9;
constexpr int16_t kTxnStaleEpochFrom = 6;
constexpr int16_t kFetchedTopicIdsFrom = 10;

/// A response with the topics and partitions of the request, each partition with `code`.
template <class Response, class Request>
Response commit_response(const Request& request, ErrorCode code) {
  Response response;
  for (const auto& topic : request.topics) {
    auto& t = response.topics.emplace_back();
    t.name = topic.name;
    t.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& p = t.partitions.emplace_back();
      p.partition_index = partition.partition_index;
      p.error_code = wire_number(code);
    }
  }
  return response;
}

template <class Request>
size_t partition_count(const Request& request) {
  size_t n = 0;
  for (const auto& topic : request.topics) n += topic.partitions.size();
  return n;
}

/// The approximate size of the records that the request writes.
template <class Request>
size_t record_bytes(const Request& request) {
  constexpr size_t kOverhead = 80;
  size_t n = 0;
  for (const auto& topic : request.topics) {
    n += topic.partitions.size() * (request.group_id.size() + topic.name.size() + kOverhead);
    for (const auto& p : topic.partitions) n += p.committed_metadata ? p.committed_metadata->size() : 0;
  }
  return n;
}

template <class Request>
bool owned_all_since(const GroupProtocol& owner, const Committer& committer, const Request& request) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      if (!owner.owned_since(committer, topic.topic_id, partition.partition_index)) return false;
    }
  }
  return true;
}

}  // namespace

template <class Request>
ErrorCode GroupShard::check_commit(const Request& request, int16_t api_version, Now now) {
  constexpr bool kTransactional = std::is_same_v<Request, TxnOffsetCommitRequest>;
  const Committer committer{
      request.group_id, request.member_id, request.group_instance_id, request.generation_id_or_member_epoch,
      kTransactional,   api_version};
  // Older versions have ILLEGAL_GENERATION in place of the errors of KIP-848.
  const bool old_errors = api_version < (kTransactional ? kTxnStaleEpochFrom : kGroupIdNotFoundFrom);
  if (request.group_id.size() > kIdBytesMax) return ErrorCode::invalid_group_id;
  if (GroupProtocol* owner = context_.owner(request.group_id)) {
    const ErrorCode code = owner->check_commit(committer, now);
    if (code == ErrorCode::stale_member_epoch) {
      if (!owned_all_since(*owner, committer, request))
        return old_errors ? ErrorCode::illegal_generation : code;
    } else if (code != ErrorCode::none) {
      return code;
    }
  } else if (committer.epoch >= 0) {
    return old_errors ? ErrorCode::illegal_generation : ErrorCode::group_id_not_found;
  }
  if (partition_count(request) > context_.limits.offsets_per_commit_max ||
      record_bytes(request) > context_.limits.commit_bytes_max) {
    ++context_.counters.limit_refusals;
    return ErrorCode::invalid_commit_offset_size;
  }
  return ErrorCode::none;
}

void GroupShard::handle(Token token, const OffsetCommitRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  const ErrorCode code = check_commit(request, client.api_version, now);
  auto response = commit_response<OffsetCommitResponse>(request, code);
  out.only_records = true;
  if (code == ErrorCode::none) {
    const int64_t expires =
        request.retention_time_ms < 0 ? -1 : saturating_add(now.wall_ms, request.retention_time_ms);
    append_offsets(request, response, expires, now, out);
  }
  if (code == ErrorCode::unknown_member_id) renew_for_mirror(request, now, out);
  out.reply(token, std::move(response));
}

// A mirror may not change the offsets of a group with members. But the source still has them, so they must not expire here.
void GroupShard::renew_for_mirror(const OffsetCommitRequest& request, Now now, Output& out) {
  const OffsetStore& offsets = context_.store.offsets();
  for (const auto& topic : request.topics) {
    if (topic.mirror_phase_revision == 0) continue;
    for (const auto& partition : topic.partitions) {
      const OffsetKey key{request.group_id, topic.name, partition.partition_index};
      const CommittedOffset* stored = offsets.find(request.group_id, topic.name, partition.partition_index);
      // A later record would win over the offset of an open transaction.
      if (stored == nullptr || offsets.has_pending(request.group_id, topic.name, partition.partition_index))
        continue;
      if (out.records.size() == context_.limits.offsets_per_commit_max) return;
      CommittedOffset renewed = *stored;
      renewed.commit_timestamp_ms = now.wall_ms;
      out.records.push_back({encode_key(key), encode_value(renewed)});
    }
  }
}

void GroupShard::handle(Token token, const TxnOffsetCommitRequest& request, const ClientContext& client,
                        Now now, Output& out) {
  const ErrorCode code = check_commit(request, client.api_version, now);
  auto response = commit_response<TxnOffsetCommitResponse>(request, code);
  out.only_records = true;
  if (code == ErrorCode::none) {
    out.producer =
        TransactionalProducer{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
    append_offsets(request, response, -1, now, out);
  }
  out.reply(token, std::move(response));
}

template <class Request, class Response>
void GroupShard::append_offsets(const Request& request, Response& response, int64_t expires_ms, Now now,
                                Output& out) {
  size_t room =
      context_.limits.offsets_per_group_max -
      std::min(context_.limits.offsets_per_group_max, context_.store.offsets().count(request.group_id));
  for (size_t t = 0; t < request.topics.size(); ++t) {
    const auto& topic = request.topics[t];
    const bool gone = is_gone(topic.name, topic.topic_id);  // deleted since the request was checked
    for (size_t p = 0; p < topic.partitions.size(); ++p) {
      const auto& partition = topic.partitions[p];
      int16_t& error = response.topics[t].partitions[p].error_code;
      if (gone) {
        error = wire_number(ErrorCode::unknown_topic_or_partition);
        continue;
      }
      const auto refuse = [&](ErrorCode code) {
        ++context_.counters.limit_refusals;
        error = wire_number(code);
      };
      const std::string& metadata =
          partition.committed_metadata ? *partition.committed_metadata : std::string();
      if (topic.name.size() > kIdBytesMax) {
        refuse(ErrorCode::invalid_topic_exception);
        continue;
      }
      if (metadata.size() > context_.limits.offset_metadata_bytes_max) {
        refuse(ErrorCode::offset_metadata_too_large);
        continue;
      }
      if (context_.store.offsets().find(request.group_id, topic.name, partition.partition_index) == nullptr) {
        if (room == 0) {
          refuse(ErrorCode::invalid_commit_offset_size);
          continue;
        }
        --room;
      }
      CommittedOffset value;
      value.offset = partition.committed_offset;
      value.leader_epoch = partition.committed_leader_epoch;
      value.metadata = std::move(metadata);
      value.commit_timestamp_ms = now.wall_ms;
      value.expire_timestamp_ms = expires_ms;
      value.topic_id = topic.topic_id;
      out.records.push_back({encode_key(OffsetKey{request.group_id, topic.name, partition.partition_index}),
                             encode_value(value)});
      ++context_.counters.offsets_committed;
    }
  }
}

void GroupShard::handle(Token token, const OffsetFetchRequest& request, const ClientContext& client, Now now,
                        Output& out) {
  (void)now;
  out.needs_barrier = true;  // an old offset would have records processed twice
  const bool by_id = client.api_version >= kFetchedTopicIdsFrom;
  const std::string& group_id = request.group.group_id;
  OffsetFetchResponse response;
  response.group_id = group_id;
  if (const GroupProtocol* owner = context_.owner(group_id)) {
    response.error_code = wire_number(
        owner->check_fetch(group_id, request.group.member_id.value_or(""), request.group.member_epoch));
    if (response.error_code != 0) return out.reply(token, std::move(response));
  }
  const auto add = [&](auto& topic, int32_t partition, const CommittedOffset* committed) {
    auto& p = topic.partitions.emplace_back();
    p.partition_index = partition;
    p.committed_offset = -1;
    p.committed_leader_epoch = -1;
    p.metadata = "";  // clients treat null as an error
    if (by_id && is_gone(topic.name, topic.topic_id)) {
      p.error_code = wire_number(ErrorCode::unknown_topic_id);
    } else if (request.require_stable &&
               context_.store.offsets().has_pending(group_id, topic.name, partition)) {
      p.error_code = wire_number(ErrorCode::unstable_offset_commit);
    } else if (committed != nullptr && !is_gone(topic.name, committed->topic_id)) {
      p.committed_offset = committed->offset;
      p.committed_leader_epoch = committed->leader_epoch;
      p.metadata = committed->metadata;
    }
  };
  if (request.group.topics) {
    // A partition that is requested twice is returned once: its metadata may be much larger than the request.
    std::set<std::pair<std::string_view, int32_t>> seen;
    for (const auto& topic : *request.group.topics) {
      auto& t = response.topics.emplace_back();
      t.name = topic.name;
      t.topic_id = topic.topic_id;
      for (const int32_t partition : topic.partition_indexes) {
        if (!topic.name.empty() && !seen.emplace(topic.name, partition).second) continue;
        add(t, partition, context_.store.offsets().find(group_id, topic.name, partition));
      }
    }
  } else if (const OffsetStore::Topics* topics = context_.store.offsets().topics_of(group_id)) {
    for (const auto& [name, partitions] : *topics) {
      auto& t = response.topics.emplace_back();
      t.name = name;
      for (const auto& [partition, committed] : partitions) {
        if (is_gone(name, committed.topic_id)) continue;
        t.topic_id = context_.cluster.image ? context_.cluster.image->topic(name)->id : committed.topic_id;
        add(t, partition, &committed);
      }
      if (t.partitions.empty()) response.topics.pop_back();
    }
  }
  out.reply(token, std::move(response));
}

}  // namespace millrace::group
