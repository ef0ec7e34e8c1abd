// Produce (0). Advertised from version 0, because librdkafka before 2.11.1 enables compression only then
// (KAFKA-18659); requests of versions 0-2 are refused.
//   3 record batch v2, transactional id | 5 log start offset | 7 zstd | 8 per-record errors | 9 flexible
//   10 leader hints (KIP-951) | 11 TRANSACTION_ABORTABLE | 12 adds partitions to the transaction (KIP-890)
//   13 topic ids
//
// Batches are validated and appended on the loop that read the request and, unless acks=all, answered there
// at once. Small batches are appended at the end of the tick, with one write for all those of a partition; no
// reply is sent before that. With acks=all the reply waits until the records are committed. Any reply whose
// append reached flush.messages waits until the records are synced.
#include "broker/handlers/handlers.h"
#include "broker/produce/append_queue.h"
#include "broker/produce/txn_produces.h"

namespace millrace::broker {

void handle(Call call, wire::ProduceRequest& request) {
  if (request.transactional_id) return produce_in_transaction(std::move(call), request);
  AppendQueue& appends = *call.loop_state().appends;
  appends.submit(std::move(call), request);
}

}  // namespace millrace::broker
