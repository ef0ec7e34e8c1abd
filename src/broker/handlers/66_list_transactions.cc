// ListTransactions (66), versions 0-2: the transactional ids of all coordinators of this broker (KIP-664).
//   1 duration filter; unlike in Kafka, finished transactions never pass it | 2 pattern for the id
#include "broker/groups/gather.h"
#include "broker/handlers/handlers.h"
#include "broker/transactions/txn_shards.h"
#include "group/consumer/regex.h"
#include "wire/messages/list_transactions.h"

namespace millrace::broker {
namespace {

struct TransactionFilter {
  std::optional<std::set<txn::State>> states;
  std::set<int64_t> producers;  // empty: all
  std::optional<int64_t> started_before_ms;
  std::optional<group::Regex> pattern;
  txn::TopicPartition included;  // without a topic: not checked

  bool accepts(const std::string& id, const txn::Transaction& t) const {
    if (states && !states->contains(t.state)) return false;
    if (!producers.empty() && !producers.contains(t.producer.id.v)) return false;
    if (started_before_ms && (!t.unfinished() || t.started_wall_ms >= *started_before_ms)) return false;
    if (!included.topic.empty() && !t.partitions.contains(included)) return false;
    return !pattern || pattern->matches(id);
  }
};

Status read_transaction_filter(const wire::ListTransactionsRequest& request, Now now,
                               TransactionFilter& filter, std::vector<std::string>& unknown_states) {
  if (!request.state_filters.empty()) filter.states.emplace();
  for (const std::string& name : request.state_filters) {
    if (const std::optional<txn::State> state = txn::state_named(name)) {
      filter.states->insert(*state);
    } else {
      unknown_states.push_back(name);
    }
  }
  filter.producers.insert(request.producer_id_filters.begin(), request.producer_id_filters.end());
  if (request.duration_filter >= 0) filter.started_before_ms = now.wall_ms - request.duration_filter;
  filter.included = {request.topic_filter, request.partition_filter};
  if (!request.transactional_id_pattern || request.transactional_id_pattern->empty()) return {};
  TRY_ASSIGN(filter.pattern, group::Regex::compile(*request.transactional_id_pattern));
  return {};
}

}  // namespace

void handle(Call call, wire::ListTransactionsRequest& request) {
  const auto runners = local_runners<ledger::RunnerBase>(call.view(), CoordinatorType::transaction);
  const SharedCall shared = share(std::move(call));
  const auto gather = std::make_shared<Gather<wire::ListTransactionsResponse>>(shared, runners.size());
  wire::ListTransactionsResponse& r = gather->response;
  const auto filter = std::make_shared<TransactionFilter>();
  r.error_code = txn_error(
      *shared, read_transaction_filter(request, shared->now(), *filter, r.unknown_state_filters).code());
  if (!request.topic_filter.empty() &&
      !shared->may(Operation::describe, Resource::topic(request.topic_filter)))
    r.error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed);
  if (r.error_code != 0 || runners.empty()) return gather->finish();
  const txn::List list{
      [filter](const std::string& id, const txn::Transaction& t) { return filter->accepts(id, t); }};
  for (const RunnerRef& runner : runners) {
    const int32_t number = runner->partition().name().partition.v;
    list_transactions(shared, runner, list, [gather, filter, number, &r](const txn::Response& answer) {
      for (const auto& [id, t] : answer.transactions) {
        if (gather->call()->may_quietly(Operation::describe, Resource::transactional_id(id)))
          r.transaction_states.push_back({id, t.producer.id.v, std::string(txn::state_name(t.state))});
      }
      if (answer.error == ErrorCode::none) {
        if (!filter->included.topic.empty()) r.coordinators.push_back(number);
      } else if (answer.error != ErrorCode::not_coordinator) {  // another broker lists them
        r.error_code = txn_error(*gather->call(), ErrorCode::coordinator_load_in_progress);
      }
      gather->part_done();
    });
  }
}

}  // namespace millrace::broker
