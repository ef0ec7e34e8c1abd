// AddOffsetsToTxn (25), versions 0-4: adds the group's partition of __consumer_offsets to the transaction.
//   2 PRODUCER_FENCED | 3 flexible | 4 TRANSACTION_ABORTABLE
#include "broker/handlers/handlers.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/add_offsets_to_txn.h"

namespace millrace::broker {

void handle(Call call, wire::AddOffsetsToTxnRequest& request) {
  const SharedCall shared = share(std::move(call));
  const auto reply = [shared](const txn::Response& answer) {
    wire::AddOffsetsToTxnResponse r;
    r.error_code = txn_error(*shared, answer.error, 2);
    shared->reply(r);
  };
  if (!shared->may(Operation::write, Resource::transactional_id(request.transactional_id)))
    return reply({ErrorCode::transactional_id_authorization_failed});
  if (!shared->may(Operation::read, Resource::group(request.group_id)))
    return reply({ErrorCode::group_authorization_failed});
  const Result<int32_t> number =
      coordinator_partition(shared->loop_state(), CoordinatorType::group, request.group_id);
  if (!number.ok()) return reply({ErrorCode::coordinator_load_in_progress});  // the client retries here
  txn::Add add{{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)},
               {{std::string(kOffsetsTopic), *number}}};
  ask_txn_coordinator(shared, {std::move(request.transactional_id), std::move(add)}, reply);
}

}  // namespace millrace::broker
