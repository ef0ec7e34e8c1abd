// Changes the voters of the metadata quorum (KIP-853), and unregisters brokers. Each function retries temporary
// errors until `deadline_mono_ms`, and succeeds if the change has been made before: the response to an earlier
// attempt may have been lost. Errors: the controller's codes.
#pragma once

#include "client/admin/cluster_state.h"

namespace millrace::client {

Status add_voter(Session& session, const QuorumReplica& observer, int64_t deadline_mono_ms);
Status remove_voter(Session& session, const QuorumReplica& voter, int64_t deadline_mono_ms);
Status unregister_broker(Session& session, int32_t broker, int64_t deadline_mono_ms);

}  // namespace millrace::client
