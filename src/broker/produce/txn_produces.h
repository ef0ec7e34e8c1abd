// The produce requests with a transactional id of one loop, while their partitions are verified
// (broker/transactions/txn_verification.h). They continue to the loop's AppendQueue in the order of their connection. The
// connection limits how many requests wait, and their records count as request memory.
#pragma once

#include "broker/request/call.h"

namespace millrace::wire {
struct ProduceRequest;
}

namespace millrace::broker {

/// Answers `call` now or later. Nothing refers to `request` afterwards.
void produce_in_transaction(Call call, wire::ProduceRequest& request);

}  // namespace millrace::broker
