// The next state of a partition in the object store, while its leader prepares it. Nothing is written here. A function that
// has failed with kPending (range_cache.h) can be called again.
#pragma once

#include "tier/remote_log.h"

namespace millrace::tier {

struct RetentionLimits {
  int64_t timestamp_min = INT64_MIN;  ///< by retention.ms
  uint64_t bytes_min = UINT64_MAX;    ///< retention.bytes, less the bytes that are only on the brokers
  Offset start{0};                    ///< the log start, if the topic is only backed up
  Offset keep_from{INT64_MAX};        ///< a cut needs the records from here on, whatever the others say

  /// Whether `oldest`, the first extent of `state`, is no longer needed.
  bool expires(const Extent& oldest, const meta::TierState& state) const {
    if (oldest.end > keep_from) return false;
    return oldest.end <= std::max(start, state.start) || oldest.retention_timestamp < timestamp_min ||
           state.bytes - std::min(state.bytes, oldest.bytes) >= bytes_min;
  }
};

struct NewObject {
  std::string key;
  Payload content{};
};

class ManifestEdit {
 public:
  ManifestEdit(meta::TierState state, std::vector<Extent> extents)
      : state_(std::move(state)), extents_(std::move(extents)) {}

  meta::TierState& state() { return state_; }
  std::optional<Extent> oldest() const {
    return extents_.empty() ? std::nullopt : std::optional(extents_.front());
  }

  /// Removes expired blocks from the beginning, and advances the start.
  Status expire(const RetentionLimits& limits, const RemoteStorage& storage, const WaiterRef& waiter);
  /// Removes the records from `end` on.
  Status truncate(Offset end, const RemoteStorage& storage, const WaiterRef& waiter);
  /// Call it before append(), so that new blocks also list the aborted transactions that reach into them from the last one.
  /// That block is read only if there are any. If it is lost, they are left out: its readers get the error.
  Status find_split_aborts(const RemoteStorage& storage, const WaiterRef& waiter);
  /// Adds a block to `piece`. `batches` are verified, and were read at state().covered_end().
  void append(const Batches& batches, int64_t now_ms, NewObject& piece);
  /// The next blocks, of about `bytes_max`, that state().borrowed has in another folder than `own`. The caller replaces their
  /// ranges. Advances `copied_end` beyond them.
  Result<std::vector<Extent*>> next_foreign_blocks(std::string_view own, size_t bytes_max,
                                                   const RemoteStorage& storage, const WaiterRef& waiter);
  /// Sets state().manifest. Returns the new pages, and then the manifest; nothing if no block is left.
  std::vector<NewObject> finish(const Uuid& topic_id, PartitionId partition, bool is_tiered,
                                size_t page_extents,
                                const std::function<std::string(std::string_view suffix)>& new_key);

 private:
  Status unpack(size_t index, const RemoteStorage& storage, const WaiterRef& waiter);

  meta::TierState state_;
  std::vector<Extent> extents_;
  std::vector<log::AbortedTxn> split_aborts_;  // at the end of the last block
};

}  // namespace millrace::tier
