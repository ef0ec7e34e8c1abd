// The ways in which a partition's leader changes its records in the object store. All write objects with new names,
// the manifest last, and then ask the controller to commit the new state. So a failure at any point, or a leader that was
// replaced, leaves only garbage (collection.h).
#pragma once

#include "base/monitoring/trace.h"
#include "io/random.h"
#include "log/compaction/compaction_horizon.h"
#include "tier/manifest_edit.h"
#include "tier/sizes.h"

namespace millrace::tier {

/// Batches of the leader's log, and how far compaction had changed that log when the read ended.
struct LocalBatches {
  Batches batches;
  log::CompactionHorizon horizon{};
  uint64_t removals = 0;  ///< changes whenever tombstones or markers are removed
};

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
  bool is_tiered = true;  ///< otherwise the store has only a backup, which the log can replace
  bool uploads = true;    ///< false with remote.log.copy.disable
  Offset local_start;
  Offset stable_end;
  RetentionLimits limits;
  uint64_t removals = 0;  ///< see LocalBatches

  /// Reads at least one verified batch below the last stable offset, if there is one.
  std::function<void(Offset from, size_t bytes_max, std::function<void(Result<LocalBatches>)>)> read;
  /// Fails unless this broker still leads in `epoch`, and the committed sequence is still that of `state`.
  std::function<void(const meta::TierState& next, std::function<void(Status)>)> commit;
};

struct Uploaded {
  uint64_t bytes = 0;
  std::optional<Extent> oldest{};  ///< the first extent of the manifest
};

enum class UploadKind : uint8_t {
  none,     ///< only applies the retention
  next,     ///< continues the manifest
  replace,  ///< begins a new manifest at the local start; not for a tiered topic
  renew,    ///< the same, but the old manifest stays until all stable records are uploaded
};

/// Applies the retention, and uploads one piece. It uploads all stable records instead if no prefix of them would be a valid copy: after
/// a restore, and after compaction has removed tombstones that the manifest lacks. `now_ms` is wall time.
void upload(LeaderContext leader, UploadKind kind, int64_t now_ms,
            std::function<void(Result<Uploaded>)> done);

/// Copies one piece of the blocks that a restored partition still has in the folder of another cluster. `own`: see cluster_folder().
void copy_borrowed(LeaderContext leader, std::string own, std::function<void(Result<Uploaded>)> done);

/// Must succeed before a leader's first upload(), and before it drops a backup. It makes sure that the metadata have a state
/// for the partition, so that all objects are collected after its deletion.
///
/// The metadata can also be older than the store, after a forced recovery of the quorum or a restore. Then the tiered records
/// that the brokers have deleted since are taken from the newest manifest that continues the committed history. Tiered objects
/// are spared if their records are of another history, lie before a gap, or lie beyond `first_log_end`. A topic that is only
/// backed up begins a new backup. Error: invalid_config, if a setting keeps the topic from taking its records back.
///
/// `first_log_end` is where the log ended when this leader began. It is nullopt once the leader may have written objects itself.
void reconcile(LeaderContext leader, bool has_state, std::optional<Offset> first_log_end,
               std::function<void(Status)> done);

}  // namespace millrace::tier
