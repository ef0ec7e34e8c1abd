// EndTxn (26), versions 0-5. Answered when the decision is committed; the markers are written afterwards.
//   2 PRODUCER_FENCED | 3 flexible | 4 TRANSACTION_ABORTABLE | 5 raises the producer's epoch (KIP-890)
#include "broker/handlers/handlers.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/end_txn.h"

namespace millrace::broker {

void handle(Call call, wire::EndTxnRequest& request) {
  const txn::End end{{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
                     request.committed,
                     call.version() >= 5};
  const SharedCall shared = share(std::move(call));
  const auto reply = [shared](const txn::Response& answer) {
    wire::EndTxnResponse r;
    r.error_code = txn_error(*shared, answer.error, 2);
    r.producer_id = answer.producer.id.v;
    r.producer_epoch = answer.producer.epoch.v;
    shared->reply(r);
  };
  if (!shared->may(Operation::write, Resource::transactional_id(request.transactional_id)))
    return reply({ErrorCode::transactional_id_authorization_failed});
  ask_txn_coordinator(shared, {std::move(request.transactional_id), end}, reply);
}

}  // namespace millrace::broker
