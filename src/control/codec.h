// Encodes the requests that brokers send on their own behalf to the controller of another node, and the
// replies (proto/controller.proto): register, heartbeat, ISR changes and so on. They are carried by a private
// API of the internal listener. Requests of operators are forwarded as the original Kafka request instead.
#pragma once

#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "control/broker_requests.h"
#include "control/partitions/partition_requests.h"
#include "control/requests.h"

namespace millrace::control {

using BrokerRequest =
    std::variant<RegisterBroker, BrokerHeartbeat, BrokerUnreachable, AssignDirectories, AllocateProducerIds,
                 AlterPartition, CreateTopics, CommitTier, CommitPoints, RestoreTopics, ChangeMirror>;
using BrokerReply =
    std::variant<RegisterBrokerReply, BrokerHeartbeatReply, BrokerUnreachableReply, AssignDirectoriesReply,
                 AllocateProducerIdsReply, AlterPartitionReply, CreateTopicsReply, CommitTierReply,
                 CommitPointsReply, RestoreTopicsReply, ChangeMirrorReply>;  // in request order

namespace detail {
template <class T, class Variant>
struct PositionIn;
template <class T, class... Ts>
struct PositionIn<T, std::variant<Ts...>> {
  static constexpr size_t value = [] {
    size_t i = 0;
    (void)((std::is_same_v<T, Ts> || (++i, false)) || ...);
    return i;
  }();
};
}  // namespace detail

/// Whether brokers send this kind of request to the controller of another node.
template <class Request>
inline constexpr bool kTravels =
    detail::PositionIn<Request, BrokerRequest>::value < std::variant_size_v<BrokerRequest>;
/// The reply type that belongs to a request type of BrokerRequest.
template <class Request>
using ReplyTo = std::variant_alternative_t<detail::PositionIn<Request, BrokerRequest>::value, BrokerReply>;

struct BrokerAnswer {
  /// An error means that the request as a whole was refused and recorded nothing.
  Result<BrokerReply> reply = Error(ErrorCode::unknown_server_error);
  LogIndex applied{0};  // the entry of the metadata log on which the answer is based
};

/// `own` and `alone` of a registration are left out: they are false in requests from other nodes.
/// CreateTopics has only what brokers use: no assignments and no validate_only, and the reply has no configs.
Bytes encode(const BrokerRequest& request);
Bytes encode(const BrokerAnswer& answer);

// Both functions fail with `corrupt` if the bytes cannot be decoded.
Result<BrokerRequest> decode_broker_request(ByteView bytes);
Result<BrokerAnswer> decode_broker_answer(ByteView bytes);

}  // namespace millrace::control
