// The requests and responses of a group shard (the coordinator of one `__consumer_offsets` partition): the
// generated wire messages, under names of this namespace.
//
// The request handler has already done what needs the rest of the broker: authorization (errors 29, 30),
// unknown topics (3), the conversion of topic ids to names and back, and the split of batches by group and
// shard. It also sets the top-level throttle times. Where versions differ in shape, the shard checks
// ClientContext::api_version.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>

#include "base/error.h"
#include "wire/messages/delete_groups.h"
#include "wire/messages/describe_groups.h"
#include "wire/messages/heartbeat.h"
#include "wire/messages/join_group.h"
#include "wire/messages/leave_group.h"
#include "wire/messages/list_groups.h"
#include "wire/messages/offset_commit.h"
#include "wire/messages/offset_delete.h"
#include "wire/messages/offset_fetch.h"
#include "wire/messages/sync_group.h"
#include "wire/messages/txn_offset_commit.h"

namespace millrace::group {

using wire::DeleteGroupsRequest;
using wire::DeleteGroupsResponse;
using wire::DescribeGroupsRequest;
using wire::DescribeGroupsResponse;
using wire::HeartbeatRequest;
using wire::HeartbeatResponse;
using wire::JoinGroupRequest;
using wire::JoinGroupResponse;
using wire::LeaveGroupRequest;
using wire::LeaveGroupResponse;
using wire::ListGroupsRequest;
using wire::ListGroupsResponse;
using wire::OffsetCommitRequest;
using wire::OffsetCommitResponse;
using wire::OffsetDeleteRequest;
using wire::OffsetDeleteResponse;
using wire::SyncGroupRequest;
using wire::SyncGroupResponse;
using wire::TxnOffsetCommitRequest;
using wire::TxnOffsetCommitResponse;

template <class Request>
concept ClassicRequest = std::same_as<Request, JoinGroupRequest> || std::same_as<Request, SyncGroupRequest> ||
                         std::same_as<Request, HeartbeatRequest> || std::same_as<Request, LeaveGroupRequest>;

/// One group of an OffsetFetch. Versions below 8 have no list of groups: the handler converts the request's
/// top-level fields into one group, and converts the response back.
struct OffsetFetchRequest {
  using Group = decltype(wire::OffsetFetchRequest::groups)::value_type;
  Group group;
  bool require_stable = false;
};
using OffsetFetchResponse = decltype(wire::OffsetFetchResponse::groups)::value_type;

inline int16_t wire_number(ErrorCode code) {
  return static_cast<int16_t>(wire_code(code));
}

}  // namespace millrace::group
