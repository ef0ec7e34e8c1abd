// Checks an abort marker from an operator's tool (KIP-664). It may end only a hanging transaction: one that
// is open in the partition although no coordinator is going to end it. In a living transaction the marker
// would abort some records, and the producer would commit the others.
#pragma once

#include <functional>

#include "broker/request/view.h"
#include "log/producers/txn_guard.h"

namespace millrace::broker {

struct LoopState;

/// `done` is called later on the same loop. It gets the marker to append, whose conditions fail if the
/// producer writes in the meantime. Errors: concurrent_transactions (the transaction is alive),
/// coordinator_not_available (not all coordinators have answered), invalid_txn_state (no transaction is
/// open), invalid_producer_epoch, transaction_coordinator_fenced, and those of the partition.
void check_operator_abort(LoopState& state, const PartitionRef& partition,
                          const record::EndTransactionMarker& asked,
                          std::function<void(Result<log::TxnMarker>)> done);

}  // namespace millrace::broker
