// Before a transaction's first write to a partition, the partition's leader asks the transaction coordinator
// (KIP-890). In version 2 of the protocol this adds the partition to the transaction. In version 1 it checks
// that the producer has done so. The partition refuses batches without this step: see log/producers/txn_guard.h.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/request/view.h"

namespace millrace::broker {

struct LoopState;

struct TxnWrite {
  std::string transactional_id;
  ProducerId producer = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  bool version2 = false;
  std::vector<PartitionRef> partitions;  // null entries are skipped
};

/// `done` gets a result for each of `write.partitions`, on the same loop; at once if the transaction is open
/// in all of them. Errors: transaction_abortable (the partition is not in the transaction),
/// invalid_producer_epoch, invalid_producer_id_mapping, invalid_request, policy_violation; and the temporary
/// ones concurrent_transactions and coordinator_not_available.
void verify_transaction(LoopState& state, TxnWrite write, std::function<void(std::vector<ErrorCode>)> done);

}  // namespace millrace::broker
