// The two ways in which a partition's leader changes its records in the object store. Both write objects with new names,
// the manifest last, and then ask the controller to commit the new state. So a failure at any point, or a leader that was
// replaced, leaves only garbage (collection.h).
#pragma once

#include "base/monitoring/trace.h"
#include "io/random.h"
#include "tier/manifest_edit.h"
#include "tier/sizes.h"

namespace millrace::tier {

/// The leader of one partition at one moment. All functions and callbacks run on `loop`.
struct LeaderContext {
  io::Loop& loop;
  const RemoteStorage& storage;
  io::Random& random;
  Trace trace;
  Sizes sizes;

  std::string name;  ///< for messages
  std::string folder;
  Uuid topic_id;
  PartitionId partition;
  LeaderEpoch epoch;
  meta::TierState state;  ///< as committed
  Offset local_start;

  /// Reads at least one verified batch below the last stable offset, if there is one.
  std::function<void(Offset from, size_t bytes_max, std::function<void(Result<Batches>)>)> read;
  /// Fails unless this broker still leads in `epoch`, and the committed sequence is still that of `state`.
  std::function<void(const meta::TierState& next, std::function<void(Status)>)> commit;
};

struct Uploaded {
  uint64_t bytes = 0;
  std::optional<Extent> oldest{};  ///< the first extent of the manifest
};

/// Applies `limits`, and uploads at most one piece with the records below `upload_end`. `now_ms` is wall time.
void upload(LeaderContext leader, RetentionLimits limits, Offset upload_end, int64_t now_ms,
            std::function<void(Result<Uploaded>)> done);

/// Must succeed before a leader's first upload(). It makes sure that the metadata have a state for the partition, so that
/// all objects are collected after its deletion.
///
/// The metadata can also be older than the store, after a forced recovery of the quorum or a restore. Then the records
/// that the brokers have deleted since are taken from the newest manifest. If that one goes beyond `log_end`, its objects
/// are spared.
void reconcile(LeaderContext leader, bool has_state, Offset log_end, std::function<void(Status)> done);

}  // namespace millrace::tier
