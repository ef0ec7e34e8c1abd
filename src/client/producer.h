// A producer: gathers records into one batch per partition, sends the batches for one leader in one request,
// retries failed batches one by one, and reports the result of every record.
//
// Only one batch per partition is in flight, while the next batch collects records: this keeps order, retries
// and sequence numbers simple, and batches grow under load. With `idempotent` the broker drops the duplicates
// of retries (KIP-98); after a batch whose outcome is unknown the producer requests a new producer id.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/partitioner.h"
#include "client/topic_partition.h"
#include "client/transactions.h"
#include "record/builder.h"
#include "record/codec.h"
#include "wire/messages/produce.h"

namespace millrace::client {

struct ProducerOptions {
  int16_t acks = -1;        // -1: all, 1: the leader, 0: no response
  bool idempotent = false;  // needs acks -1
  record::Codec codec = record::Codec::none;
  int level = record::kDefaultLevel;
  size_t batch_bytes_max = 512 * 1024;  // before compression; a larger record gets its own batch
  int64_t linger_ms = 5;                // how long a batch that is not full waits for more
  int64_t delivery_timeout_ms = 120'000;
  int64_t request_timeout_ms = 30'000;
  bool create_topics = true;              // let the broker create missing topics, if it is configured to
  uint64_t seed = 1;                      // for the partitions of records without a key
  size_t request_bytes_max = 4 << 20;     // of the batches in one request; a larger batch is sent alone
  int64_t metadata_max_age_ms = 300'000;  // how soon new partitions of a topic are used
  std::string transactional_id{};         // if set, all records are sent in transactions; needs acks -1
  int32_t transaction_timeout_ms = 60'000;
  /// For copying records in order. After a record has failed, all later ones of its partition fail with
  /// operation_not_attempted. A batch that is too large (KIP-126) or has an invalid record is split, so that the
  /// records before the one at fault are stored. The delivery timeout begins when a batch is first sent.
  bool stops_at_failure = false;
};

/// Whether a record whose delivery has failed with this error can be in the log all the same.
bool may_be_stored(ErrorCode code);

struct ProducerRecord {
  std::string topic;
  std::optional<int32_t> partition;  // if unset: chosen by the key's hash, or sticky if there is no key
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
  int64_t timestamp_ms = -1;  // Unix milliseconds; -1: now
};

/// A ProducerRecord that does not own its bytes.
struct RecordView {
  std::string_view topic;
  std::optional<int32_t> partition{};
  record::OptionalBytes key{};
  record::OptionalBytes value{};
  std::span<const record::Header> headers{};
  int64_t timestamp_ms = -1;
};

struct Delivery {
  int32_t partition = -1;
  int64_t offset = -1;  // -1: unknown (acks 0, or a duplicate of an old batch)
};

class Producer {
 public:
  Producer(Client& client, ProducerOptions options);
  /// Drops records in flight and their callbacks.
  ~Producer() = default;

  /// `done` runs when the record is stored as `acks` requires, or with the error that prevented it.
  void send(const ProducerRecord& record, Done<Delivery> done);
  /// The bytes are copied straight into the batch; they need not outlive the call.
  void send_view(RecordView record, Done<Delivery> done);
  /// Queues a whole batch, which may have been filled on another thread, until the next send_all(). It must have
  /// records (asserted), and keeps its own codec. `done` gets the offset of its first record.
  void queue_batch(const TopicPartition& where, record::BatchBuilder batch, Done<Delivery> done);
  /// Sends gathered records without lingering.
  void send_all();
  /// Calls send_all(); `done` runs when no record is outstanding.
  void flush(std::function<void()> done);
  /// `done` runs as soon as held_bytes() <= `bytes`, possibly at once. Use it for backpressure.
  void when_below(size_t bytes, std::function<void()> done);
  /// The size of the keys and values of all records whose delivery has not finished.
  size_t held_bytes() const { return held_bytes_; }

  // These need a transactional_id (asserted). client/transactions.h describes their errors.

  /// Call it before the first send(). Fences earlier producers with this id and aborts their transaction.
  void init_transactions(Done<void> done);
  /// Commits a group's next offsets as part of the transaction.
  void send_offsets(const GroupIdentity& group, std::map<TopicPartition, int64_t> offsets, Done<void> done,
                    const OffsetMetadata& metadata = {});
  /// Flushes, then ends the transaction. The next send() or send_offsets() begins a new one.
  void commit_transaction(Done<void> done) { end_transaction(true, std::move(done)); }
  void abort_transaction(Done<void> done) { end_transaction(false, std::move(done)); }

 private:
  struct Item {
    Done<Delivery> done;
    size_t bytes = 0;
  };
  struct Batch {
    record::BatchBuilder builder;
    std::vector<Item> items;
    int64_t deadline_ms = 0;
    TopicPartition where;
    Uuid topic_id{};
    Slice sealed{};             // the encoded batch, once it is in flight
    bool is_uncertain = false;  // an earlier attempt may have stored its records
  };
  using Batches = std::vector<std::shared_ptr<Batch>>;
  struct Partition {
    std::unique_ptr<Batch> gathering;
    std::deque<std::unique_ptr<Batch>> full;
    bool lingering = false;
    bool sending = false;
    bool has_failed = false;
    int32_t next_sequence = 0;
    size_t batch_bytes_max = SIZE_MAX;  // lowered by split()
  };
  struct Waiting {
    ProducerRecord record;
    Item item;
  };

  /// Adds the record to its partition's batch; sends nothing.
  void place(const TopicInfo& topic, const RecordView& record, Item item);
  void resolved(const std::string& topic, const Result<TopicInfo>& info);
  std::unique_ptr<Batch> new_batch(const TopicPartition& where) const;
  void close_batch(const TopicPartition& where, Partition& p);
  void linger(const TopicPartition& where, Partition& p);
  /// Sends the next full batch of every partition that has none in flight.
  void pump();
  Status seal(Batch& batch, Partition& p);
  /// The batches have the same leader and are sorted by topic.
  void transmit(const Batches& batches);
  /// `retries`: a temporary failure is sent again from here, because the client has not done that.
  void answered(const Batches& batches, const Result<wire::ProduceResponse>& response, bool retries);
  /// Puts the two halves of a rejected batch at the front of its partition's queue. False if it has only one item.
  bool split(Batch& batch);
  /// pump() runs again when the id arrives.
  void request_producer_id();
  void use_producer_id(int64_t id, int16_t epoch);
  /// False if queued partitions are not part of the transaction yet; pump() runs again when they are.
  bool have_transaction();
  void end_transaction(bool commit, Done<void> done);
  void fail_queued(const Error& why);
  /// An error that would deny the records of an uncertain batch becomes timed_out.
  Error failure_of(const Batch& batch, const Error& why) const;
  void settle(Batch& batch, const Result<int64_t>& base_offset);
  void end_flight(const TopicPartition& where);
  /// Calls pump(), then tell_waiters().
  void proceed();
  void finish_item(Item& item, Result<Delivery> outcome);
  void tell_waiters();

  Client& client_;
  const ProducerOptions options_;
  record::Codecs codecs_;
  StickyPartitions sticky_;
  std::map<TopicPartition, Partition> partitions_;
  std::map<std::string, std::vector<Waiting>> unresolved_;  // records waiting for their topic's metadata
  TopicPartition placing_;  // of the record being sent; a member, so that the name is not allocated each time
  std::set<TopicPartition> lingering_;  // they share one timer, so that their batches share requests
  std::set<TopicPartition> queued_;     // partitions that have a full batch and none in flight
  std::unique_ptr<Transactions> transactions_;
  int64_t metadata_since_ms_ = 0;
  size_t held_bytes_ = 0;
  size_t outstanding_ = 0;  // records, and calls of send_offsets()
  size_t sending_ = 0;      // batches
  std::vector<std::function<void()>> flushes_;
  std::vector<std::pair<size_t, std::function<void()>>> below_;
  int64_t producer_id_ = -1;
  int16_t producer_epoch_ = -1;
  bool preparing_ = false;  // an InitProducerId or AddPartitionsToTxn of pump() is in flight
  bool renew_id_ = false;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
