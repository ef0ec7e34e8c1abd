// A "look" finds out what a partition has for a fetch now. It reads no record and never waits for the disk: bytes
// that are not in the page cache are left to cold_reads.h.
#pragma once

#include "broker/fetch/fetch_state.h"

namespace millrace::broker {

/// Looks at all entries in order, each with the bytes that the earlier ones have left.
void look_at_all(FetchState& fetch);
/// Looks at one entry that has changed, as if it were the first. Only look_at_all() keeps the answer's limit.
void look_again(FetchState& fetch, FetchEntry& e);

}  // namespace millrace::broker
