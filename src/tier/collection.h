// Deletes the garbage of one partition: objects that its state does not reach, and whose sequence can no longer be
// committed. Garbage stays garbage, so an old state, a second collector or a wrong clock does no harm.
#pragma once

#include "tier/remote_log.h"

namespace millrace::tier {

/// `state` is a committed state of the partition that no restore point precedes, or nullopt if its topic was deleted by then.
/// `borrowers` are the manifests that its branches had at the same moment. `done` gets the number of deleted objects. Nothing is
/// deleted if a manifest or a page cannot be read. `epoch` is the partition's latest leader epoch. If an object shows a forced recovery after
/// that, no piece or page is deleted, and the error is fenced_leader_epoch. Call it on `loop`.
void collect(io::Loop& loop, const RemoteStorage& storage, std::string folder, LeaderEpoch epoch,
             std::optional<meta::TierState> state, std::vector<meta::ObjectRange> borrowers,
             std::function<void(Result<size_t>)> done);

}  // namespace millrace::tier
