// When a fetch is answered.
//
// A fetch that finds too few bytes waits and watches its partitions. When an append or a commit notifies it,
// only that partition is looked at again.
//
// The session of a replica watches its partitions itself, from one answer to the next. Only the partitions
// that it marks as due are looked at.
//
// A waiting fetch of a replica is completed by appends and by a new high watermark. Bytes in the page cache are
// sent from there; for other bytes, and for logs at rest, the loop never waits.
#pragma once

#include "broker/fetch/fetch_sessions.h"
#include "broker/request/call.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {

/// Answers `call`, now or within the request's max_wait_ms. `replica` is negative for a consumer. `opened` must
/// have no error.
void run_fetch(Call call, const wire::FetchRequest& request, int32_t replica, FetchSessions::Opened opened);

}  // namespace millrace::broker
