// The ways in which a partition's leader changes its records in the object store. All write objects with new names,
// the manifest last, and then ask the controller to commit the new state. So a failure at any point, or a leader that was
// replaced, leaves only garbage (collection.h).
#pragma once

#include "base/monitoring/trace.h"
#include "io/random.h"
#include "log/compaction/compaction_horizon.h"
#include "meta/image.h"
#include "tier/manifest_edit.h"
#include "tier/object_names.h"
#include "tier/sizes.h"
#include "tier/store.h"

namespace millrace::tier {

/// Batches of the leader's log, and how far compaction had changed that log when the read ended.
struct LocalBatches {
  Batches batches;
  log::CompactionHorizon horizon{};
  uint64_t removals = 0;  ///< changes whenever tombstones or markers are removed
};

/// The leader of one partition at one moment.
struct LeaderContext {
  Store store;
  const RemoteStorage& storage;
  io::Random& random;
  Trace trace;
  Sizes sizes;

  std::string name;  ///< for messages
  Uuid cluster;
  meta::TierKey key;
  meta::TimelineId timeline;  ///< its claim is in the store
  meta::TierState state;      ///< as committed
  bool is_tiered = true;      ///< otherwise the store has only a backup, which the log can replace
  bool uploads = true;        ///< false with remote.log.copy.disable
  Offset local_start;
  Offset stable_end;
  RetentionLimits limits;
  uint64_t removals = 0;  ///< see LocalBatches
  Offset cleaned_end{0};  ///< by the last compaction that has ended

  /// Reads at least one verified batch below the last stable offset, if there is one.
  std::function<Callback<LocalBatches>(Offset from, size_t bytes_max)> read;
  /// Fails unless this broker still leads in the same epoch, and the committed sequence is still that of `state`.
  std::function<Callback<>(meta::TierState next)> commit;

  std::string folder() const { return partition_folder(cluster, key.topic_id, key.partition); }
  std::string new_key(int64_t sequence, std::string_view suffix) const {
    return object_key(folder(), sequence, timeline, random.next_u64(), suffix);
  }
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

/// A compacted log, as far as needs_refresh() depends on it.
struct CompactedLog {
  uint64_t bytes = 0;
  Offset cleaned_end{0};
};
/// Whether a backup is to be uploaded again, because it has records that compaction has removed from `log`: it has grown to twice
/// the log's size and `slack_bytes`, or has been in use for `age_ms_max`. `now_ms` is wall time.
bool needs_refresh(const meta::TierState& backup, const CompactedLog& log, uint64_t slack_bytes,
                   int64_t now_ms, int64_t age_ms_max);

/// Applies the retention, and uploads one piece. It uploads all stable records instead if no prefix of them would be a valid copy: after
/// a restore, and after compaction has removed tombstones that the manifest lacks. `now_ms` is wall time.
Task<Uploaded> upload(LeaderContext leader, UploadKind kind, int64_t now_ms);

/// Copies one piece of the blocks that a restored partition still has in the folder of another cluster.
Task<Uploaded> copy_borrowed(LeaderContext leader);

/// The first step of each change. A manifest whose records are all deleted is not read, so that deleting them is a way out if it is lost.
Task<ManifestEdit> begin_edit(const LeaderContext& leader);
/// The last one. The pieces of `edit` are in the store.
Task<> store_and_commit(const LeaderContext& leader, ManifestEdit& edit, int64_t sequence);

}  // namespace millrace::tier
