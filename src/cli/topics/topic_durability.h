// What `topic describe` shows about durability: the topic's mode, how long an fdatasync takes on the disk of
// each partition's leader, and why a partition refuses writes. Brokers other than Millrace report only
// min.insync.replicas.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cli/session.h"
#include "client/cluster_view.h"

namespace millrace::cli {

struct TopicDurability {
  std::optional<std::string> mode;         // fsync, replicated
  std::map<int32_t, int64_t> sync_micros;  // by partition
  std::set<int32_t> without_room;          // partitions that are in a full directory on their leader
  std::optional<int64_t> min_insync;       // min.insync.replicas

  /// Why the partition refuses writes with acks=all; empty if it does not, as far as is known.
  std::string refusal_of(const client::PartitionInfo& partition) const;
};

/// Queries the brokers for the topic's durability; fields that cannot be read stay empty.
TopicDurability topic_durability(Session& session, const client::TopicInfo& topic);

}  // namespace millrace::cli
