// DescribeTransactions (65), version 0 (KIP-664). Unlike in Kafka, a finished transaction has no start time.
#include "broker/groups/gather.h"
#include "broker/handlers/handlers.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/describe_transactions.h"

namespace millrace::broker {

void handle(Call call, wire::DescribeTransactionsRequest& request) {
  // An id that is named twice is described once, so that the answer is never larger than one for all ids.
  std::vector<std::string>& ids = request.transactional_ids;
  std::set<std::string> seen;
  std::erase_if(ids, [&seen](const std::string& id) { return !seen.insert(id).second; });
  const auto gather =
      std::make_shared<Gather<wire::DescribeTransactionsResponse>>(share(std::move(call)), ids.size());
  gather->response.transaction_states.resize(ids.size());
  if (ids.empty()) gather->finish();
  for (size_t i = 0; i < ids.size(); ++i) {
    auto& out = gather->response.transaction_states[i];
    out.transactional_id = ids[i];
    if (!gather->call()->may(Operation::describe, Resource::transactional_id(ids[i]))) {
      out.error_code = static_cast<int16_t>(ErrorCode::transactional_id_authorization_failed);
      gather->part_done();
      continue;
    }
    ask_txn_coordinator(gather->call(), {ids[i], txn::Describe()},
                        [gather, &out](const txn::Response& answer) {
                          out.error_code = txn_error(*gather->call(), answer.error);
                          if (answer.error != ErrorCode::none) return gather->part_done();
                          const txn::Transaction& t = answer.transactions.front().second;
                          out.transaction_state = txn::state_name(t.state);
                          out.transaction_timeout_ms = t.timeout_ms;
                          out.transaction_start_time_ms = t.started_wall_ms;
                          out.producer_id = t.producer.id.v;
                          out.producer_epoch = t.producer.epoch.v;
                          for (const txn::TopicPartition& p : t.partitions) {
                            if (!gather->call()->may_quietly(Operation::describe, Resource::topic(p.topic)))
                              continue;
                            if (out.topics.empty() || out.topics.back().topic != p.topic)
                              out.topics.emplace_back().topic = p.topic;
                            out.topics.back().partitions.push_back(p.partition);
                          }
                          gather->part_done();
                        });
  }
}

}  // namespace millrace::broker
