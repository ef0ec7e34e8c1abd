#include "cli/perf/transactional_producer.h"

#include "wire/messages/end_txn.h"
#include "wire/messages/produce.h"

namespace millrace::cli::perf {
namespace {

/// Whether the same broker may accept the request later. In a Produce response, NOT_ENOUGH_REPLICAS also
/// stands for the coordinator's temporary errors.
bool is_temporary(ErrorCode code) {
  return code == ErrorCode::concurrent_transactions || code == ErrorCode::coordinator_load_in_progress ||
         code == ErrorCode::not_enough_replicas;
}

}  // namespace

TransactionalProducer::TransactionalProducer(const SocketPtr& coordinator_socket, Options options,
                                             Tally& tally)
    : options_(std::move(options)),
      tally_(tally),
      coordinator_(add_channel(coordinator_socket)),
      header_(options_.header),
      next_partition_(options_.first_partition) {
  header_.transactional = true;
  header_.base_sequence = 0;  // every transaction has a new epoch, and one batch per partition
}

void TransactionalProducer::add_leader(const SocketPtr& socket, const std::vector<int32_t>& partitions) {
  RequestChannel& channel = add_channel(socket);
  for (const int32_t partition : partitions) leaders_[partition] = &channel;
}

void TransactionalProducer::begin() {
  ASSERT(options_.partitions_per_transaction <= leaders_.size());
  ++number_;
  began_ns_ = now_ns();
  batch_ = Slice(record::assemble_batch(header_, options_.records));
  std::map<RequestChannel*, std::vector<int32_t>> by_leader;
  for (size_t i = 0; i < options_.partitions_per_transaction; ++i) {
    const auto next = leaders_.lower_bound(static_cast<int32_t>(next_partition_++ % leaders_.size()));
    by_leader[next->second].push_back(next->first);
  }
  producing_ = by_leader.size();
  for (const auto& [leader, partitions] : by_leader) produce(*leader, partitions, 0);
}

void TransactionalProducer::produce(RequestChannel& leader, const std::vector<int32_t>& partitions,
                                    int64_t delay_ms) {
  wire::ProduceRequest request;
  request.transactional_id = options_.transactional_id;
  request.acks = -1;
  request.timeout_ms = options_.timeout_ms;
  auto& topic = request.topic_data.emplace_back();
  topic.name = options_.topic;
  for (const int32_t partition : partitions) {
    auto& data = topic.partition_data.emplace_back();
    data.index = partition;
    data.records = wire::Records(Payload(batch_));
  }
  leader.send(kProduceVersion, request, delay_ms, [this, &leader](const wire::ProduceResponse& response) {
    return on_produced(leader, response);
  });
}

Status TransactionalProducer::on_produced(RequestChannel& leader, const wire::ProduceResponse& response) {
  std::vector<int32_t> refused;
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partition_responses) {
      const ErrorCode code = error_from_wire(partition.error_code);
      if (code == ErrorCode::none) continue;
      if (!is_temporary(code)) return Error(code, "Produce of " + options_.transactional_id);
      refused.push_back(partition.index);
    }
  }
  if (!refused.empty()) {
    ++tally_.retries;
    produce(leader, refused, options_.retry_backoff_ms);
  } else if (--producing_ == 0) {
    end_transaction(0);
  }
  return {};
}

void TransactionalProducer::end_transaction(int64_t delay_ms) {
  wire::EndTxnRequest request;
  request.transactional_id = options_.transactional_id;
  request.producer_id = header_.producer_id.v;
  request.producer_epoch = header_.producer_epoch.v;
  request.committed = commits();
  coordinator_.send(kEndTxnVersion, request, delay_ms,
                    [this](const wire::EndTxnResponse& response) { return on_ended(response); });
}

Status TransactionalProducer::on_ended(const wire::EndTxnResponse& response) {
  const ErrorCode code = error_from_wire(response.error_code);
  if (is_temporary(code)) {
    ++tally_.retries;
    end_transaction(options_.retry_backoff_ms);
    return {};
  }
  if (code != ErrorCode::none) return Error(code, "EndTxn of " + options_.transactional_id);
  header_.producer_id = ProducerId(response.producer_id);
  header_.producer_epoch = ProducerEpoch(response.producer_epoch);
  ++tally_.requests;
  tally_.latency.record(now_ns() - began_ns_);
  if (commits()) {
    tally_.records += options_.partitions_per_transaction * static_cast<uint64_t>(header_.record_count);
    tally_.bytes += options_.partitions_per_transaction * batch_.size();
  }
  if (!stopped()) begin();
  return {};
}

}  // namespace millrace::cli::perf
