// The members and offsets of a group of any type. Each type has its own request: classic groups, consumer
// groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/offsets.h"
#include "client/session.h"

namespace millrace::client {

using GroupOffsets = std::map<TopicPartition, CommittedOffset>;
using PartitionOffsets = std::map<TopicPartition, OffsetAt>;

struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string client_host;
    std::vector<TopicPartition> partitions;
  };
  std::string type;  // classic, consumer, share or streams
  std::string state;
  std::string protocol_type;
  std::string assignor;
  std::vector<Member> members;
  bool has_classic_members = false;  // a group of the type `consumer` during its migration
  GroupOffsets offsets;              // the committed offsets; of a share group, the start offsets
  /// Share groups only: the lag that the broker reports. It excludes records acknowledged out of order.
  std::map<TopicPartition, int64_t> lags;
  /// Share groups only: the part of the lag that has a delivery time or waits for a redelivery.
  std::map<TopicPartition, int64_t> waiting;

  /// The lag of a partition that is in `offsets` and has the high watermark `end`.
  int64_t lag(const TopicPartition& where, int64_t end) const;
};

struct GroupListing {
  std::string state;  // empty if the broker does not report it; `type` likewise
  std::string type;
  std::string protocol_type;
  int32_t coordinator = -1;
};

/// The groups by id; if `state` is not empty, only those in that state. Fails if any coordinator fails.
Result<std::map<std::string, GroupListing>> list_groups(Session& session, const std::string& state = "");
/// Errors: group_id_not_found, the coordinator's other codes, and those of Session::call().
Result<GroupDescription> describe_group(Session& session, const std::string& group);
/// All committed offsets of the group. Errors: as fetch_committed().
Result<GroupOffsets> committed_of(Session& session, const std::string& group);
/// Runs list_offsets() and waits for the result.
Result<PartitionOffsets> offsets_at(Session& session, const std::map<TopicPartition, int64_t>& timestamps,
                                    bool read_committed = false);
/// Like offsets_at(), but leaves out partitions of deleted topics, whose committed offsets exist a while longer.
Result<PartitionOffsets> offsets_of_existing(Session& session, std::map<TopicPartition, int64_t> timestamps);

}  // namespace millrace::client
