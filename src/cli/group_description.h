// The members and offsets of a group of any type. Each type has its own request: classic groups, consumer
// groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/session.h"
#include "client/offsets.h"

namespace millrace::cli {

using GroupOffsets = std::map<client::TopicPartition, client::CommittedOffset>;
using PartitionOffsets = std::map<client::TopicPartition, client::OffsetAt>;

struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> instance_id;
    std::string client_id;
    std::string client_host;
    std::vector<client::TopicPartition> partitions;
  };
  std::string type;  // classic, consumer, share or streams
  std::string state;
  std::string protocol_type;
  std::string assignor;
  std::vector<Member> members;
  GroupOffsets offsets;  // the committed offsets; of a share group, the start offsets
  /// Share groups only: the lag that the broker reports. It excludes records acknowledged out of order.
  std::map<client::TopicPartition, int64_t> lags;

  /// The lag of a partition that is in `offsets` and has the high watermark `end`.
  int64_t lag(const client::TopicPartition& where, int64_t end) const;
};

/// Errors: group_id_not_found, the coordinator's other codes, and those of Session::call().
Result<GroupDescription> describe_group(Session& session, const std::string& group);
/// All committed offsets of the group. Errors: as client::fetch_committed().
Result<GroupOffsets> committed_of(Session& session, const std::string& group);
/// Runs client::list_offsets() and waits for the result.
Result<PartitionOffsets> offsets_at(Session& session,
                                    const std::map<client::TopicPartition, int64_t>& timestamps,
                                    bool read_committed = false);

}  // namespace millrace::cli
