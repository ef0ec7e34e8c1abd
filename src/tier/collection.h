// Deletes the garbage of one partition: objects that its state does not reach, and whose sequence can no longer be
// committed. Garbage stays garbage, so an old state, a second collector or a wrong clock does no harm. The caller makes sure that no
// other copy of the cluster needs these objects (claims.h).
#pragma once

#include <set>

#include "tier/object_names.h"
#include "tier/remote_log.h"
#include "tier/store.h"

namespace millrace::tier {

using ObjectKeys = std::set<std::string>;

/// The keys of the manifests, and of their pages and pieces. A range without a key is ignored.
Task<ObjectKeys> reached_from(Store store, const RemoteStorage& storage,
                              std::vector<meta::ObjectRange> manifests);

/// Whether an object that `state` does not reach can never become a part of a later state.
bool is_superseded(const ObjectName& name, const meta::TierState& state);

struct Collection {
  std::string folder;
  /// A committed state that no restore point precedes, or nullopt if the topic was deleted by then.
  std::optional<meta::TierState> state{};
  std::vector<meta::ObjectRange> borrowers{};  ///< the manifests of its copies at the same moment
};
/// Returns the number of deleted objects. Nothing is deleted if a manifest or a page cannot be read.
Task<size_t> collect(Store store, const RemoteStorage& storage, Collection collection);

}  // namespace millrace::tier
