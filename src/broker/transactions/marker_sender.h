// Sends the markers of a loop's transaction coordinators to the leaders of their partitions. All markers of
// one iteration of the loop for one broker become one WriteTxnMarkers request.
#pragma once

#include <functional>

#include "txn/messages.h"

namespace millrace::broker {

struct LoopState;

/// Tries each partition once. `coordinator_epoch`: the leader epoch of the coordinator's partition. `done` is
/// called later on the same loop, unless the broker stops.
void send_markers(LoopState& state, const txn::WriteMarkers& markers, LeaderEpoch coordinator_epoch,
                  std::function<void(const txn::MarkersWritten&)> done);

}  // namespace millrace::broker
