// Changes the voters of the metadata quorum (KIP-853), and cordons and unregisters brokers. Each change retries temporary
// errors until `deadline_mono_ms`, and succeeds if the change has been made before: the response to an earlier
// attempt may have been lost. Errors: the controller's codes.
#pragma once

#include "client/admin/cluster/cluster_state.h"

namespace millrace::client {

Status add_voter(Session& session, const QuorumReplica& observer, int64_t deadline_mono_ms);
Status remove_voter(Session& session, const QuorumReplica& voter, int64_t deadline_mono_ms);
Status unregister_broker(Session& session, int32_t broker, int64_t deadline_mono_ms);
/// A cordoned broker gets no new replicas (KIP-1066). The broker need not be running.
Status set_cordoned(Session& session, int32_t broker, bool cordoned, int64_t deadline_mono_ms);

/// The layout for planning moves: as ClusterState::layout(), but a cordoned broker does not count as alive.
Layout plannable_layout(Session& session, const ClusterState& state);

}  // namespace millrace::client
