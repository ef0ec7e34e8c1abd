// The transaction coordinators of this broker: one runner for each partition of __transaction_state that it
// leads (broker/groups/coordinators.h).
#pragma once

#include <functional>

#include "broker/groups/coordinators.h"
#include "txn/messages.h"

namespace millrace::broker {

// For the table in coordinators.cc.
RunnerRef make_txn_runner(const CoordinatorStart& start);
void inform_txn_runner(ledger::RunnerBase& runner, const CoordinatorNews& news);

/// Called once, on the call's loop, possibly at once. The error may also be not_coordinator,
/// coordinator_not_available or coordinator_load_in_progress.
using TxnDone = std::function<void(txn::Response)>;

/// Passes the request to the coordinator of its transactional id, and gets a new producer id if it needs one.
void ask_txn_coordinator(const SharedCall& call, txn::Request request, TxnDone done);
/// `runner`: one of this broker's transaction coordinators.
void list_transactions(const SharedCall& call, const RunnerRef& runner, txn::List request, TxnDone done);

/// Lists the transactions that are decided, each with the partitions whose markers are not known to be written. `done` runs on `home`.
void ask_for_prepared(io::Loop& home, const RunnerRef& runner,
                      std::function<void(Result<txn::Response>)> done);

/// The error's number in a response. Versions of the API below `fenced_from` do not know PRODUCER_FENCED.
int16_t txn_error(const Call& call, ErrorCode error, int16_t fenced_from = 0);

bool partition_exists(const meta::Image& image, const txn::TopicPartition& partition);

}  // namespace millrace::broker
