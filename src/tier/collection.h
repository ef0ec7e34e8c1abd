// Deletes the garbage of one partition: objects that its state does not reach, and whose sequence can no longer be
// committed. Garbage stays garbage, so an old state, a second collector or a wrong clock does no harm.
#pragma once

#include "tier/remote_log.h"

namespace millrace::tier {

/// `state` is any committed state of the partition, or nullopt if its topic was deleted. `done` gets the number of
/// deleted objects. Nothing is deleted if the manifest or one of its pages cannot be read. Call it on `loop`.
void collect(io::Loop& loop, const RemoteStorage& storage, std::string folder,
             std::optional<meta::TierState> state, std::function<void(Result<size_t>)> done);

}  // namespace millrace::tier
