#include "broker/transactions/operator_abort.h"

#include <set>

#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "broker/request/loop_state.h"
#include "wire/messages/list_transactions.h"

namespace millrace::broker {
namespace {

constexpr int16_t kAbortListVersion = 2;
constexpr int64_t kAbortListTimeoutMs = 5'000;

struct AbortCheck {
  std::function<void(Result<log::TxnMarker>)> done;
  Result<log::TxnMarker> marker = ErrorCode::invalid_txn_state;
  std::set<int32_t> unanswered{};  // partitions of __transaction_state
  size_t requests = 0;

  void on_listed(const Result<wire::ListTransactionsResponse>& response) {
    if (response.ok()) {
      if (!response->transaction_states.empty()) marker = ErrorCode::concurrent_transactions;
      for (const int32_t number : response->coordinators) unanswered.erase(number);
    }
    if (--requests > 0) return;
    if (marker.ok() && !unanswered.empty()) marker = ErrorCode::coordinator_not_available;
    done(marker);
  }
};

// Blocks if the log has to be opened.
Result<log::TxnMarker> marker_for_open_transaction(partition::Partition& replica,
                                                   const record::EndTransactionMarker& asked) {
  TRY_ASSIGN(const auto producers, replica.lookup().producers());
  const auto p =
      std::ranges::find_if(producers, [&](const auto& one) { return one.id == asked.producer_id; });
  if (p == producers.end()) return ErrorCode::invalid_txn_state;
  if (asked.producer_epoch != p->epoch) return ErrorCode::invalid_producer_epoch;
  // Tools send -1 if they do not know the coordinator epoch.
  if (asked.coordinator_epoch >= 0 && asked.coordinator_epoch < p->coordinator_epoch)
    return ErrorCode::transaction_coordinator_fenced;
  if (p->txn_first_offset == kNoOffset) return ErrorCode::invalid_txn_state;
  // The coordinator epoch stays as it is: a higher one would fence the producer's coordinator.
  return log::TxnMarker{.content = {p->id, p->epoch, false, p->coordinator_epoch},
                        .first_offset = p->txn_first_offset,
                        .last_offset = p->last_offset};
}

// A marker does not name the transactional id, so every coordinator is asked.
void ask_all_txn_coordinators(LoopState& state, const partition::PartitionName& name,
                              const std::shared_ptr<AbortCheck>& check) {
  const meta::Topic* topic = state.view->image->topic(kTransactionsTopic);
  if (!check->marker.ok() || topic == nullptr) return check->done(check->marker);
  std::set<BrokerId> leaders;
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    leaders.insert(topic->partitions[i].leader);
    check->unanswered.insert(static_cast<int32_t>(i));
  }
  wire::ListTransactionsRequest request;
  request.producer_id_filters.push_back(check->marker->content.producer_id.v);
  request.topic_filter = name.topic;
  request.partition_filter = name.partition.v;
  check->requests = leaders.size();
  for (const BrokerId leader : leaders) {
    requests_of(state).send(
        leader, kAbortListVersion, request, kAbortListTimeoutMs,
        [check](const Result<wire::ListTransactionsResponse>& r) { check->on_listed(r); });
  }
}

}  // namespace

void check_operator_abort(LoopState& state, const PartitionRef& partition,
                          const record::EndTransactionMarker& asked,
                          std::function<void(Result<log::TxnMarker>)> done) {
  const auto check = std::make_shared<AbortCheck>(AbortCheck{std::move(done)});
  state.broker.environment().disk->run_in(
      io::Lane::read, *state.loop,
      [marker = &check->marker, partition, asked] {
        *marker = marker_for_open_transaction(*partition, asked);
      },
      [&state, check, partition] { ask_all_txn_coordinators(state, partition->name(), check); });
}

}  // namespace millrace::broker
