// A producer that runs one transaction after the other with the requests of Kafka's Java client 4.x
// (KIP-890): one Produce to each leader, which adds the partitions to the transaction, then EndTxn, which
// returns the producer epoch for the next transaction.
//
// The tally counts a transaction as one request, with the time from its first Produce to the EndTxn response.
// Records and bytes count only if they were committed. An error that a retry cannot cure ends the run.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/perf/request_channel.h"
#include "record/builder.h"

namespace millrace::wire {
struct EndTxnResponse;
struct ProduceResponse;
}  // namespace millrace::wire

namespace millrace::cli::perf {

class TransactionalProducer final : public LoadClient {
 public:
  static constexpr int16_t kProduceVersion = 12;
  static constexpr int16_t kEndTxnVersion = 5;

  struct Options {
    std::string transactional_id;
    std::string topic;
    record::BatchHeader header;  // of every batch, with the producer id and epoch from InitProducerId
    Bytes records;               // of every batch
    size_t partitions_per_transaction = 1;  // at most those of the topic; each gets one batch
    size_t first_partition = 0;             // transactions use the partitions in turn
    uint64_t abort_every = 0;               // 0: commit all transactions
    int64_t retry_backoff_ms = 0;
    int32_t timeout_ms = 0;  // of Produce
  };

  TransactionalProducer(const SocketPtr& coordinator_socket, Options options, Tally& tally);
  /// Every partition of the topic needs a leader before begin().
  void add_leader(const SocketPtr& socket, const std::vector<int32_t>& partitions);
  void begin() override;

 private:
  void produce(RequestChannel& leader, const std::vector<int32_t>& partitions, int64_t delay_ms);
  Status on_produced(RequestChannel& leader, const wire::ProduceResponse& response);
  void end_transaction(int64_t delay_ms);
  Status on_ended(const wire::EndTxnResponse& response);
  bool commits() const { return options_.abort_every == 0 || number_ % options_.abort_every != 0; }

  const Options options_;
  Tally& tally_;
  RequestChannel& coordinator_;
  std::map<int32_t, RequestChannel*> leaders_;  // by partition
  record::BatchHeader header_;
  size_t next_partition_;

  // The current transaction.
  uint64_t number_ = 0;  // from 1
  int64_t began_ns_ = 0;
  Slice batch_;
  size_t producing_ = 0;  // leaders that have not acknowledged all their batches
};

}  // namespace millrace::cli::perf
