// Why a group is behind: two readings of its offsets, some seconds apart, give a reason for each partition.
#pragma once

#include "client/admin/groups/group_description.h"

namespace millrace::client {

/// One partition of a group at one time. -1: unknown.
struct LagReading {
  int64_t committed = -1;
  int64_t last_stable = -1;
  int64_t end = -1;
  int32_t leader = -1;
  std::map<std::string, std::string> owners;  // client ids by member id; several only in a share group
};

struct GroupReading {
  GroupDescription group;
  std::map<TopicPartition, LagReading> partitions;  // all partitions of the group's topics
  int64_t mono_ms = 0;

  bool rebalances() const { return group.state != "Stable" && group.state != "Empty"; }
};

/// Errors: those of describe_group() and offsets_at().
Result<GroupReading> read_group_lag(Session& session, const std::string& name);

struct Throttling {
  std::map<int32_t, std::set<std::string>>
      clients;                           // by leader: the ids whose fetches it has recently delayed
  std::map<int32_t, ErrorCode> unknown;  // the leaders that gave no report
};

/// Asks the leaders of the partitions that have a member.
Throttling read_throttling(Session& session, const GroupReading& reading);

struct PartitionLag {
  std::optional<int64_t> lag;  // records
  int64_t produced_per_s = 0;
  std::optional<int64_t> consumed_per_s;  // unknown without a member: a reset looks like reading
  std::string clients;                    // the client ids of its members, separated by commas
  std::string reason;                     // a key of LagExplanation::reasons; empty if the group keeps up
};

struct LagExplanation {
  std::map<TopicPartition, PartitionLag> partitions;
  std::map<std::string, std::string> reasons;  // those that occur, with their meanings
  int64_t total = 0;                           // the sum of the known lags
};

/// `second` must have been read later than `first`.
LagExplanation explain_lag(GroupReading first, const GroupReading& second, const Throttling& throttling);

}  // namespace millrace::client
