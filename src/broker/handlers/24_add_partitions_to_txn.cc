// AddPartitionsToTxn (24), versions 0-5. Either all partitions of a transaction are added, or none.
//   2 PRODUCER_FENCED | 3 flexible | 4 several transactions, verification (KIP-890) | 5 TRANSACTION_ABORTABLE
// Kafka means versions 4 and 5 for brokers, but some clients take the highest version that is offered. A client
// needs the same ACLs in all versions.
#include "broker/groups/gather.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/add_partitions_to_txn.h"

namespace millrace::broker {
namespace {

using AddGather = Gather<wire::AddPartitionsToTxnResponse>;

constexpr int16_t kSeveralTransactionsFrom = 4;

// Clients add partitions of __consumer_offsets with AddOffsetsToTxn, which checks the group.
bool may_add_topic(const Call& call, const std::string& name) {
  return from_broker(call) ||
         (call.may(Operation::write, Resource::topic(name)) && !meta::is_coordinator_topic(name));
}

void add_to_transaction(const std::shared_ptr<AddGather>& gather, size_t position,
                        wire::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction& asked) {
  const SharedCall& call = gather->call();
  auto& result = gather->response.results_by_transaction[position];
  result.transactional_id = asked.transactional_id;
  txn::Partitions partitions;
  bool all_valid = true;
  const bool own_id = call->may(Operation::write, Resource::transactional_id(asked.transactional_id));
  for (const auto& topic : asked.topics) {
    auto& out = result.topic_results.emplace_back();
    out.name = topic.name;
    ErrorCode denial = own_id ? ErrorCode::none : ErrorCode::transactional_id_authorization_failed;
    if (own_id && !may_add_topic(*call, topic.name)) denial = ErrorCode::topic_authorization_failed;
    txn::TopicPartition p{topic.name};
    for (const int32_t index : topic.partitions) {
      p.partition = index;
      const bool unknown = denial == ErrorCode::none && !partition_exists(*call->view().image, p);
      const ErrorCode error = unknown ? ErrorCode::unknown_topic_or_partition : denial;
      out.results_by_partition.push_back({index, txn_error(*call, error)});
      if (error == ErrorCode::none) partitions.insert(p);
      all_valid = all_valid && error == ErrorCode::none;
    }
  }
  const auto done = [gather, &result](const txn::Response& answer) {
    for (auto& topic : result.topic_results) {
      for (auto& p : topic.results_by_partition) {
        if (p.partition_error_code != 0) continue;
        const bool missing =
            answer.error == ErrorCode::none && answer.missing.contains({topic.name, p.partition_index});
        p.partition_error_code =
            txn_error(*gather->call(), missing ? ErrorCode::transaction_abortable : answer.error, 2);
      }
    }
    gather->part_done();
  };
  if (!own_id || !all_valid) return done({ErrorCode::operation_not_attempted});
  const txn::Producer producer{ProducerId(asked.producer_id), ProducerEpoch(asked.producer_epoch)};
  std::string& id = asked.transactional_id;
  if (asked.verify_only)
    return ask_txn_coordinator(call, {std::move(id), txn::Verify{producer, std::move(partitions)}}, done);
  const bool version2 = call->version() >= kSeveralTransactionsFrom && from_broker(*call);
  ask_txn_coordinator(call, {std::move(id), txn::Add{producer, std::move(partitions), version2}}, done);
}

}  // namespace

void handle(Call call, wire::AddPartitionsToTxnRequest& request) {
  const bool single = call.version() < kSeveralTransactionsFrom;
  if (single) {
    request.transactions.push_back({std::move(request.v3_and_below_transactional_id),
                                    request.v3_and_below_producer_id, request.v3_and_below_producer_epoch,
                                    false, std::move(request.v3_and_below_topics)});
  }
  const size_t count = request.transactions.size();
  const auto gather = std::make_shared<AddGather>(share(std::move(call)), count);
  gather->response.results_by_transaction.resize(count);
  if (single) {
    gather->before_reply = [](wire::AddPartitionsToTxnResponse& r) {
      r.results_by_topic_v3_and_below = std::move(r.results_by_transaction.front().topic_results);
    };
  }
  if (count == 0) gather->finish();
  for (size_t i = 0; i < count; ++i) add_to_transaction(gather, i, request.transactions[i]);
}

}  // namespace millrace::broker
