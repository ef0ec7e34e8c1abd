#include "broker/transactions/txn_verification.h"

#include "broker/groups/coordinators.h"
#include "broker/request/broker_requests.h"
#include "wire/messages/add_partitions_to_txn.h"

namespace millrace::broker {
namespace {

class TxnVerification : public std::enable_shared_from_this<TxnVerification> {
 public:
  TxnVerification(LoopState& state, TxnWrite write, std::function<void(std::vector<ErrorCode>)> done)
      : state_(state), write_(std::move(write)), done_(std::move(done)) {}

  // The producers of a partition are known only while its log is open. If it cannot be opened, the append
  // reports that.
  void start() {
    for (const PartitionRef& p : write_.partitions) {
      if (!p || !p->needs_opening()) continue;
      if (!p->gate().wake(*state_.loop, [self = shared_from_this()](const Status&) { self->on_open(); }))
        ++opening_;
    }
    on_open();
  }

 private:
  static constexpr int16_t kVersion = 5;
  static constexpr int64_t kTimeoutMs = 5'000;

  void on_open() {
    if (--opening_ > 0) return;
    wire::AddPartitionsToTxnRequest request;
    auto& topics = request.transactions
                       .emplace_back(wire::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction{
                           write_.transactional_id, write_.producer.v, write_.epoch.v, !write_.version2, {}})
                       .topics;
    for (size_t i = 0; i < write_.partitions.size(); ++i) {
      const PartitionRef& p = write_.partitions[i];
      const auto verification =
          p ? p->gate().begin_verification(write_.producer, write_.epoch) : std::nullopt;
      if (!verification) continue;
      asked_.emplace_back(i, *verification);
      if (topics.empty() || topics.back().name != p->name().topic)
        topics.emplace_back().name = p->name().topic;
      topics.back().partitions.push_back(p->name().partition.v);
    }
    if (asked_.empty()) return finish({});
    const Result<BrokerId> coordinator =
        find_coordinator(state_, CoordinatorType::transaction, write_.transactional_id);
    if (!coordinator.ok()) return finish({});
    requests_of(state_).send(
        *coordinator, kVersion, request, kTimeoutMs,
        [self = shared_from_this()](const Result<wire::AddPartitionsToTxnResponse>& response) {
          self->finish(errors_of(response));
        });
  }

  // The response has the partitions in the order of the request.
  static std::vector<ErrorCode> errors_of(const Result<wire::AddPartitionsToTxnResponse>& response) {
    std::vector<ErrorCode> errors;
    if (!response.ok() || response->results_by_transaction.empty()) return errors;
    for (const auto& topic : response->results_by_transaction.front().topic_results) {
      for (const auto& p : topic.results_by_partition)
        errors.push_back(for_writer(error_from_wire(p.partition_error_code)));
    }
    return errors;
  }

  static ErrorCode for_writer(ErrorCode error) {
    if (error == ErrorCode::producer_fenced) return ErrorCode::invalid_producer_epoch;
    if (error == ErrorCode::concurrent_transactions) return error;
    // Includes a partition that the coordinator's broker does not know yet.
    const bool temporary = is_retriable(error) || error == ErrorCode::operation_not_attempted;
    return temporary ? ErrorCode::coordinator_not_available : error;
  }

  // `errors`: one for each of asked_, or none if the coordinator has not answered.
  void finish(std::vector<ErrorCode> errors) {
    errors.resize(asked_.size(), ErrorCode::coordinator_not_available);
    std::vector<ErrorCode> results(write_.partitions.size(), ErrorCode::none);
    for (size_t i = 0; i < asked_.size(); ++i) {
      const auto& [position, verification] = asked_[i];
      results[position] = errors[i];
      if (errors[i] == ErrorCode::none)
        write_.partitions[position]->gate().confirm_verification(verification, write_.version2);
    }
    done_(std::move(results));
  }

  LoopState& state_;
  const TxnWrite write_;
  const std::function<void(std::vector<ErrorCode>)> done_;
  size_t opening_ = 1;  // logs that are being opened, plus one until start() ends
  std::vector<std::pair<size_t, log::Verification>> asked_;  // with the position in write_.partitions
};

}  // namespace

void verify_transaction(LoopState& state, TxnWrite write, std::function<void(std::vector<ErrorCode>)> done) {
  std::make_shared<TxnVerification>(state, std::move(write), std::move(done))->start();
}

}  // namespace millrace::broker
