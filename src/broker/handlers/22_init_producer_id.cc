// InitProducerId (22), versions 0-5. Any broker gives an idempotent producer a new id. With a transactional
// id, the coordinator fences the earlier producers of that id.
//   2 flexible | 3 the producer's id and epoch (KIP-360) | 4 PRODUCER_FENCED | 5 TRANSACTION_ABORTABLE
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/init_producer_id.h"

namespace millrace::broker {

void handle(Call call, wire::InitProducerIdRequest& request) {
  const SharedCall shared = share(std::move(call));
  const auto reply = [shared](const txn::Response& answer) {
    wire::InitProducerIdResponse r;
    r.error_code = txn_error(*shared, answer.error, 4);
    r.producer_id = answer.producer.id.v;
    r.producer_epoch = answer.producer.epoch.v;
    shared->reply(r);
  };
  if (!request.transactional_id) {
    if (!may_get_producer_id(*shared)) return reply({ErrorCode::cluster_authorization_failed});
    return shared->broker().next_producer_id(shared->loop(), [shared, reply](Result<ProducerId> id) {
      if (!id.ok() && shared->lacks_controller()) shared->close_after_reply();
      reply({id.code(), id.ok() ? txn::Producer{*id, ProducerEpoch(0)} : txn::Producer()});
    });
  }
  if (!shared->may(Operation::write, Resource::transactional_id(*request.transactional_id)))
    return reply({ErrorCode::transactional_id_authorization_failed});
  const txn::Producer producer{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  if ((producer.id == kNoProducerId) != (producer.epoch == kNoProducerEpoch))
    return reply({ErrorCode::invalid_request});
  ask_txn_coordinator(
      shared, {std::move(*request.transactional_id), txn::Init{request.transaction_timeout_ms, producer}},
      reply);
}

}  // namespace millrace::broker
