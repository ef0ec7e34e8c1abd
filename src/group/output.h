// The request context and the output of a GroupShard (the coordinator of one `__consumer_offsets` partition).
// The shard's owner, the runner, appends `records` as one batch, applies each of them, and sends the replies
// when the last record is committed.
#pragma once

#include <any>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "group/messages.h"

namespace millrace::meta {
class Image;
}

namespace millrace::group {

using TopicFilter = std::function<bool(const meta::Image&, std::string_view topic)>;

/// Identifies one request of one connection. Chosen by the runner, and not reused while the request is
/// unanswered.
using Token = Strong<struct TokenTag, uint64_t>;

/// The client that sent the request, and a random uuid, as the shard does not generate random numbers itself.
struct ClientContext {
  std::string client_id;
  std::string client_host;  // as Kafka shows it: "/127.0.0.1"
  int16_t api_version = 0;
  std::string listener;
  Uuid fresh_uuid;             // for the id of a new member
  TopicFilter may_describe{};  // limits the topics that a regular expression matches; null: no limit
  std::optional<std::string>
      user{};  // whose share of the coordinator pays; nullopt: the broker's own request
};

/// A response of the consumer, share or streams protocol, whose messages this header does not include.
struct BoxedResponse {
  std::any message;
};

using Response =
    std::variant<JoinGroupResponse, SyncGroupResponse, HeartbeatResponse, LeaveGroupResponse,
                 OffsetCommitResponse, TxnOffsetCommitResponse, OffsetFetchResponse, DescribeGroupsResponse,
                 ListGroupsResponse, DeleteGroupsResponse, OffsetDeleteResponse, BoxedResponse>;

/// The message in `response`, which must have this type.
template <class Message>
Message& response_as(Response& response) {
  if constexpr (std::is_constructible_v<Response, std::in_place_type_t<Message>>) {
    return std::get<Message>(response);
  } else {
    Message* message = std::any_cast<Message>(&std::get<BoxedResponse>(response).message);
    ASSERT(message != nullptr);
    return *message;
  }
}

struct Reply {
  Token token;
  Response response;
};

struct RecordOut {
  Bytes key;
  std::optional<Bytes> value;  // nullopt: tombstone
};

/// The producer of a transactional batch.
struct TransactionalProducer {
  ProducerId id = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
};

struct Output {
  std::vector<Reply> replies;
  std::vector<RecordOut> records;
  std::optional<TransactionalProducer> producer;
  /// True if the in-memory state is also right without the records. Otherwise a refused append needs
  /// GroupShard::on_refused().
  bool only_records = false;
  bool needs_barrier = false;  // see ledger/machine_runner.h

  template <class Message>
  void reply(Token token, Message message) {
    if constexpr (std::is_constructible_v<Response, std::in_place_type_t<Message>>) {
      replies.push_back({token, std::move(message)});
    } else {
      replies.push_back({token, BoxedResponse{std::move(message)}});
    }
  }
};

}  // namespace millrace::group
