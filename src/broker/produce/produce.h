// One produce request that is being answered: validates its batches, and collects their results in the
// response. This class never waits: broker/produce/append_queue.h does the waiting before the appends, and
// broker/produce/pending_produce.h after them. Used on the loop of the request's connection.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/request/call.h"
#include "broker/request/refused_batches.h"
#include "record/validate.h"
#include "wire/messages/produce.h"

namespace millrace::broker {

struct BatchCheck;

/// The producer id, epoch and sequence of a batch that is not validated yet; default values if its header
/// cannot be parsed.
BatchNumber number_of(ByteView records);

inline constexpr int16_t kProduceTopicIdsFrom = 13;

/// The topic that a produce request names, by name or by id as its version says. Null if it does not exist.
inline const meta::Topic* produced_topic(const Call& call, const std::string& name, const Uuid& id) {
  const meta::Image& image = *call.view().image;
  return call.version() >= kProduceTopicIdsFrom ? image.topic(id) : image.topic(name);
}

/// What is remembered of a valid batch until its append has a result.
struct ProducedBatch {
  uint64_t tag = 0;  // from Produce::add_partition()
  size_t bytes = 0;
  uint32_t records = 0;
  BatchNumber number{};
};

/// A batch that may be appended.
struct AcceptedBatch {
  const PartitionRef& partition;  // in the loop's current view
  record::ValidatedBatch valid;
  ProducedBatch what;
  int32_t last_offset_delta = 0;
};

/// A batch that was appended, and must be committed or synced before the reply.
struct AwaitedCommit {
  PartitionRef partition;
  Offset committed_at;
  uint64_t tag;
  BatchNumber number;
  partition::Awaited what;
};

enum class SchemaVerdict : uint8_t { passed, refused, undecided };

class Produce {
 public:
  Produce(Call&& call, const wire::ProduceRequest& request);

  const Call& call() const { return call_; }
  bool acks_all() const { return acks_ == -1; }
  int32_t timeout_ms() const { return timeout_ms_; }
  /// Whether the client waited for a reply, and has disconnected.
  bool abandoned() const { return acks_ != 0 && !call_.connected(); }

  /// Adds a topic to the response, and takes its name. Returns the topic; null if it does not exist.
  const meta::Topic* add_topic(wire::ProduceRequest::TopicProduceData& topic);
  /// Whether the client may write to the last topic, for which add_topic() returned `known`. True for an unknown
  /// topic id, which has no name to check and gets its own error.
  bool may_write(const meta::Topic* known) const {
    return !call_.checks_acls() || (known == nullptr && call_.version() >= kProduceTopicIdsFrom) ||
           call_.may(Operation::write, Resource::topic(response_.responses.back().name));
  }
  /// The batch's topic in the loop's current view, or null.
  const meta::Topic* find_topic(uint64_t tag) const {
    return produced_topic(call_, topic_of(tag), response_.responses[tag >> 32].topic_id);
  }
  /// Adds a partition to the last topic. Returns the tag that names its batch in all other functions.
  uint64_t add_partition(int32_t index);
  const std::string& topic_of(uint64_t tag) const { return response_.responses[tag >> 32].name; }
  int32_t partition_of(uint64_t tag) { return at(tag).index; }

  /// Validates a batch for the topic `known` (null: there is no such topic). Nullopt: the batch is refused,
  /// and the response has the error.
  std::optional<AcceptedBatch> accept(const meta::Topic* known, uint64_t tag, const wire::Records& records,
                                      Now now);
  /// Checks an accepted batch against the schema policy of its topic, if there is one. For a refused batch the
  /// response has the error. See SchemaTable::check() for `fresh`. If the policy reads schemas, the verdict
  /// comes from `off_loop`; a null `off_loop` is set to the check that the caller must have run.
  SchemaVerdict check_schemas(const Uuid& topic, const AcceptedBatch& batch, bool fresh,
                              std::shared_ptr<BatchCheck>& off_loop);
  /// Refuses a batch. If the error is temporary, the producer's next batches are refused, too
  /// (broker/request/refused_batches.h). Always returns nullopt, so that accept() can return the result.
  std::nullopt_t refuse(uint64_t tag, ByteView records, ErrorCode code, std::string message = {});
  /// If an earlier batch of the same producer was refused, returns the error with which this batch must be
  /// refused, too. Otherwise returns ErrorCode::none.
  ErrorCode error_behind_refused(uint64_t tag, const BatchNumber& number);
  /// Refuses the batch if error_behind_refused() gives an error. Returns whether the batch was refused.
  bool refuse_if_behind(uint64_t tag, ByteView records);

  /// Call it when a copy of the batch must wait until its partition can append. The `bytes` count as request
  /// memory until on_released(). The batch is answered with request_timed_out unless it gets another result.
  void on_held(uint64_t tag, size_t bytes);
  void on_released(size_t bytes);
  /// Handles the result of a batch's append. If the reply has to wait for the batch, awaited() gets an entry.
  void on_append(const ProducedBatch& batch, const PartitionRef& partition,
                 const Result<partition::Appended>& appended);
  const std::vector<AwaitedCommit>& awaited() const { return awaited_; }
  std::vector<AwaitedCommit> take_awaited() { return std::exchange(awaited_, {}); }
  /// The wait for a batch has ended. `appended`: the batch is in the log.
  void on_commit(uint64_t tag, const BatchNumber& number, ErrorCode outcome, bool appended);
  void on_timeout(uint64_t tag, const BatchNumber& number, bool appended);

  /// Sends the response; with acks=0 it sends nothing, and closes the connection after an error. Call it
  /// once.
  void answer();

 private:
  using PartitionResponse = wire::ProduceResponse::PartitionProduceResponse;

  // A tag has the topic's position in the response in its high 32 bits, and the partition's position in that
  // topic in its low 32 bits.
  PartitionResponse& at(uint64_t tag) {
    return response_.responses[tag >> 32].partition_responses[tag & 0xffffffff];
  }
  std::string_view refusal_key(uint64_t tag) const;
  void fail(uint64_t tag, PartitionResponse why);
  void note_refused(uint64_t tag, const BatchNumber& number, ErrorCode why, bool appended = false);
  void note_acknowledged(uint64_t tag, const BatchNumber& number);

  Call call_;
  int16_t acks_;
  bool has_transactional_id_;
  bool can_delay_;
  int32_t timeout_ms_;
  size_t inflation_left_;  // bytes that may still be decompressed
  wire::ProduceResponse response_;
  std::vector<AwaitedCommit> awaited_;
  size_t held_bytes_ = 0;
  bool failed_ = false;
};

}  // namespace millrace::broker
