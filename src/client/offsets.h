// Requests for offsets, sent to many brokers or to a group's coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"
#include "client/topic_partition.h"

namespace millrace::client {

// Special timestamps in ListOffsets.
inline constexpr int64_t kLatest = -1;
inline constexpr int64_t kEarliest = -2;
inline constexpr int64_t kEarliestLocal = -4;  // earlier records are only in tiered storage (KIP-405)
/// Later versions of Fetch identify topics only by their ids.
inline constexpr int16_t kLastFetchByName = 12;

struct OffsetAt {
  ErrorCode error = ErrorCode::none;
  int64_t offset = -1;  // -1: no record has this timestamp or a later one
  int64_t timestamp = -1;
  int32_t leader_epoch = -1;  // of the record; with kLatest: of the leader
};

/// Sends ListOffsets to the partitions' leaders. If a partition's leader is not found in time, its result has
/// the error of the last attempt. Errors: as Client::call().
void list_offsets(Client& client, std::map<TopicPartition, int64_t> timestamps, bool read_committed,
                  int64_t timeout_ms, Done<std::map<TopicPartition, OffsetAt>> done);

struct CommittedOffset {
  ErrorCode error = ErrorCode::none;
  int64_t offset = -1;  // -1: nothing committed
  std::string metadata;
};

/// The offsets that the group has committed, for `partitions` or for all (nullopt). Errors: the group's error
/// code, and as Client::call(). With `stable`, a partition whose offset is part of an open transaction has the
/// error unstable_offset_commit (KIP-447).
void fetch_committed(Client& client, const std::string& group,
                     std::optional<std::set<TopicPartition>> partitions, int64_t timeout_ms,
                     Done<std::map<TopicPartition, CommittedOffset>> done, bool stable = false);

struct GroupIdentity {
  std::string group;
  std::string member_id;  // empty, with generation -1, for a commit to a group without members
  int32_t generation = -1;
  std::optional<std::string> instance_id;
};

/// Texts that are stored with committed offsets.
using OffsetMetadata = std::map<TopicPartition, std::string>;

/// Commits the offsets; the result has an error code for every partition.
void commit_offsets(Client& client, const GroupIdentity& identity,
                    const std::map<TopicPartition, int64_t>& offsets, int64_t timeout_ms,
                    Done<std::map<TopicPartition, ErrorCode>> done, Purpose purpose = Purpose::group,
                    const OffsetMetadata& metadata = {});
/// The first error in a result of commit_offsets().
Status status_of_commit(const Result<std::map<TopicPartition, ErrorCode>>& result);

/// Fills in an OffsetCommit or a TxnOffsetCommit request.
void fill_offset_commit(auto& request, const GroupIdentity& identity,
                        const std::map<TopicPartition, int64_t>& offsets, const OffsetMetadata& metadata) {
  request.group_id = identity.group;
  request.generation_id_or_member_epoch = identity.generation;
  request.member_id = identity.member_id;
  request.group_instance_id = identity.instance_id;
  for (const auto& [where, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != where.topic) {
      request.topics.emplace_back().name = where.topic;
    }
    auto& p = request.topics.back().partitions.emplace_back();
    p.partition_index = where.partition;
    p.committed_offset = offset;
    if (metadata.contains(where)) p.committed_metadata = metadata.at(where);
  }
}

/// The first error code of a partition in a response that lists topics and their partitions.
template <class Response>
ErrorCode first_partition_error(const Response& r) {
  for (const auto& topic : r.topics) {
    for (const auto& p : topic.partitions) {
      if (p.error_code != 0) return error_from_wire(p.error_code);
    }
  }
  return ErrorCode::none;
}

}  // namespace millrace::client
