#include "broker/produce/txn_produces.h"

#include <list>

#include "broker/produce/append_queue.h"
#include "broker/request/internal_topics.h"
#include "broker/transactions/txn_verification.h"

namespace millrace::broker {

class TxnProduces {
 public:
  void submit(Call call, wire::ProduceRequest& request) {
    LoopState& state = call.loop_state();
    const uint64_t connection = call.connection().id;
    const auto waiting = std::make_shared<Waiting>(Waiting{std::move(call), std::move(request)});
    queues_[connection].push_back(waiting);
    TxnWrite write = examine(*waiting);
    verify_transaction(state, std::move(write),
                       [this, connection, &w = *waiting](const std::vector<ErrorCode>& errors) {
                         for (size_t i = 0; i < errors.size(); ++i) {
                           if (errors[i] != ErrorCode::none)
                             w.verdicts[i] = refusal(errors[i], w.call.version());
                         }
                         w.verified = true;
                         drain(connection);
                       });
    if (queues_.contains(connection)) copy_records(*waiting);
  }

 private:
  static constexpr int16_t kAbortableFrom = 11;
  static constexpr int16_t kVersion2From = 12;

  struct Waiting {
    Call call;
    wire::ProduceRequest request;
    std::vector<Status> verdicts{};  // one for each partition of the request
    std::vector<Bytes> records{};
    bool verified = false;
  };

  // Batches that Produce::accept() is going to refuse need no verification.
  static TxnWrite examine(Waiting& w) {
    TxnWrite write;
    write.transactional_id = *w.request.transactional_id;
    write.version2 = w.call.version() >= kVersion2From;
    const bool own_id = w.call.may(Operation::write, Resource::transactional_id(write.transactional_id));
    for (const auto& topic : w.request.topic_data) {
      const meta::Topic* known = produced_topic(w.call, topic.name, topic.topic_id);
      ErrorCode denial = own_id ? ErrorCode::none : ErrorCode::transactional_id_authorization_failed;
      if (own_id && known != nullptr && !w.call.may_quietly(Operation::write, Resource::topic(known->name)))
        denial = ErrorCode::topic_authorization_failed;
      for (const auto& p : topic.partition_data) {
        write.partitions.emplace_back();
        w.verdicts.emplace_back(denial);
        if (denial != ErrorCode::none) continue;
        const PartitionRef* here = known == nullptr ? nullptr : w.call.view().partition(known->id, p.index);
        const Result<record::BatchView> batch = record::BatchView::parse(p.records.view);
        if (here == nullptr || meta::is_coordinator_topic(known->name) || !batch.ok() ||
            !batch->is_transactional() || batch->producer_id() == kNoProducerId) {
          continue;
        }
        if (write.producer == kNoProducerId) {
          write.producer = batch->producer_id();
          write.epoch = batch->producer_epoch();
        }
        if (write.producer == batch->producer_id() && write.epoch == batch->producer_epoch()) {
          write.partitions.back() = *here;
        } else {
          w.verdicts.back() = Error(ErrorCode::invalid_record,
                                    "all batches of a transaction must have the same producer id and epoch");
        }
      }
    }
    return write;
  }

  // All producers retry after NOT_ENOUGH_REPLICAS, and know that nothing was written.
  static Error refusal(ErrorCode error, int16_t version) {
    if (error == ErrorCode::transaction_abortable) {
      return {version >= kAbortableFrom ? error : ErrorCode::invalid_txn_state,
              "the partition was not added to the transaction"};
    }
    if (error == ErrorCode::coordinator_not_available)
      return {ErrorCode::not_enough_replicas, "the transaction coordinator is not available"};
    return error;
  }

  // The request's records are views into the connection's receive buffer.
  static void copy_records(Waiting& w) {
    size_t bytes = 0;
    for (auto& topic : w.request.topic_data) {
      for (auto& p : topic.partition_data) {
        bytes += p.records.view.size();
        p.records.view = MutableByteView(w.records.emplace_back(to_bytes(p.records.view)));
      }
    }
    w.call.keep(bytes);
  }

  void drain(uint64_t connection) {
    for (auto it = queues_.find(connection); it != queues_.end() && it->second.front()->verified;
         it = queues_.find(connection)) {
      const std::shared_ptr<Waiting> w = std::move(it->second.front());
      it->second.pop_front();
      if (it->second.empty()) queues_.erase(it);
      if (!w->call.connected()) continue;  // the producer sends the batches again, or aborts
      w->call.keep(0);
      AppendQueue& appends = *w->call.loop_state().appends;
      appends.submit(std::move(w->call), w->request, w->verdicts.data());
    }
  }

  std::map<uint64_t, std::list<std::shared_ptr<Waiting>>> queues_;  // by connection; none is empty
};

void produce_in_transaction(Call call, wire::ProduceRequest& request) {
  std::shared_ptr<TxnProduces>& produces = call.loop_state().txn_produces;
  if (!produces) produces = std::make_shared<TxnProduces>();
  produces->submit(std::move(call), request);
}

}  // namespace millrace::broker
