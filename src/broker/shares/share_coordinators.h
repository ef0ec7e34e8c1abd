// The share coordinators of this broker: one runner for each partition of __share_group_state that it leads
// (broker/groups/coordinators.h).
#pragma once

#include <functional>

#include "broker/groups/coordinators.h"
#include "share/state_request.h"

namespace millrace::broker {

// For the table in coordinators.cc.
RunnerRef make_share_runner(const CoordinatorStart& start);
void inform_share_runner(ledger::RunnerBase& runner, const CoordinatorNews& news);

using ShareStateDone = std::function<void(share::StateReply)>;

/// Asks a coordinator of this broker; not_coordinator if the key belongs to another broker. `done` is called
/// later, on the loop of `state`.
void ask_local_share_coordinator(LoopState& state, share::StateRequest request, ShareStateDone done);

}  // namespace millrace::broker
