// Reads where a share group stands in a mirror's source.
//
// Kafka stores an acknowledgement together with the start offset from before it, and reports that offset until the next one arrives.
// So the last records of a stopped group look unprocessed. Only its share coordinators know better, and they answer only a user with
// the permission CLUSTER_ACTION.
#pragma once

#include "client/offsets.h"
#include "wire/messages/describe_share_group_offsets.h"

namespace millrace::broker {

using StartOffsets = std::map<client::TopicPartition, client::CommittedOffset>;

struct SharePositions {
  StartOffsets offsets;    ///< all records below them are complete
  bool is_denied = false;  ///< some may be too low, because the user may not ask the share coordinators
};

wire::DescribeShareGroupOffsetsRequest request_for_start_offsets(const std::string& group);
/// Empty if there is no such group.
Result<StartOffsets> start_offsets_in(const Result<wire::DescribeShareGroupOffsetsResponse>& response);

/// `done` is dropped if `source` is destroyed first.
void read_share_positions(client::Client& source, const std::string& group,
                          client::Done<SharePositions> done);

}  // namespace millrace::broker
