// The request context and the output of a GroupShard (the coordinator of one `__consumer_offsets` partition).
// The shard's owner, the runner, appends `records` as one batch, applies each of them, and sends the replies
// when the last record is committed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "group/messages.h"

namespace millrace::group {

/// Identifies one request of one connection. Chosen by the runner, and not reused while the request is
/// unanswered.
using Token = Strong<struct TokenTag, uint64_t>;

/// The client that sent the request, and a random uuid, as the shard does not generate random numbers itself.
struct ClientContext {
  std::string client_id;
  std::string client_host;  // as Kafka shows it: "/127.0.0.1"
  int16_t api_version = 0;
  std::string listener;
  Uuid fresh_uuid;  // for the id of a new member
};

using Response =
    std::variant<JoinGroupResponse, SyncGroupResponse, HeartbeatResponse, LeaveGroupResponse,
                 OffsetCommitResponse, TxnOffsetCommitResponse, OffsetFetchResponse, DescribeGroupsResponse,
                 ListGroupsResponse, DeleteGroupsResponse, OffsetDeleteResponse>;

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
  /// True if the request changed no in-memory state. If the append of its records is refused, only this
  /// request fails, and the shard is kept.
  bool only_records = false;

  void reply(Token token, Response response) { replies.push_back({token, std::move(response)}); }
};

}  // namespace millrace::group
