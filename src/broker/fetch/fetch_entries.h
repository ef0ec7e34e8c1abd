// From a request and its session to the entries of a fetch: names, permissions, throttles and the replica that a
// consumer should read from. What a replica reports of its log is passed to the partition's leader here, once.
#pragma once

#include "broker/fetch/fetch_state.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {

/// Adds an entry for each partition that this request has to look at. A partition that cannot be served gets
/// its error.
void add_entries(FetchState& fetch, const wire::FetchRequest& request);
/// Adds the entry for a partition of the session. The result is valid until the next entry is added.
FetchEntry& add_session_entry(FetchState& fetch, FetchSession::Kept& kept);
/// Checks the permissions again: the client chooses how long a fetch waits, and may lose them meanwhile.
void authorize_again(FetchState& fetch);

/// Whether consumers may be sent to a follower in their rack (replica.selector.class).
bool follows_racks(const FetchState& fetch);

}  // namespace millrace::broker
