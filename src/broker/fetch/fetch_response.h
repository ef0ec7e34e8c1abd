// The answer to a fetch, and what its session remembers of it.
#pragma once

#include "broker/fetch/fetch_state.h"

namespace millrace::broker {

/// Whether an incremental answer contains this partition.
bool has_news(const FetchEntry& e);
/// Sends what the last look has found, and charges it to quotas, throttles and metrics. Call it once.
void respond(FetchState& fetch);

}  // namespace millrace::broker
