// What the metadata log knows about the object store: the records of each partition (tiered storage, KIP-405, and backups), and
// the restore points. An object counts only if these lead to it. The size of a state does not grow with its partition.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"

namespace millrace::meta {

/// Some bytes of an object. Stores return no checksum for a range, so each reference has one.
struct ObjectRange {
  std::string key{};  ///< empty: none
  uint64_t position = 0;
  uint32_t size = 0;
  uint32_t crc = 0;  ///< CRC-32C

  auto operator<=>(const ObjectRange&) const = default;
};

/// Where a copy of a partition ends: in a restore point, or in a branch.
struct Cut {
  /// The copy's first leader epoch is so far above `leader_epoch`, so that running clients accept it as the newer one.
  static constexpr int32_t kEpochGap = 1'000;
  static constexpr size_t kAbortedMax = 10'000;

  Offset stable{
      0};  ///< the last stable offset at that moment: all transactions that began below it ended below `end`
  Offset end{0};                              ///< the high watermark
  LeaderEpoch last_epoch = kNoLeaderEpoch;    ///< of the record before `end`; it identifies the history
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  ///< of the leader that made the cut
  int64_t time_ms = 0;
  /// Only if a branch ends before the high watermark: the producers whose transactions began below `end`, and were aborted later.
  std::vector<ProducerId> aborted{};

  bool operator==(const Cut&) const = default;
};

/// The objects of other partitions that a branch or a restored partition uses. They hold its records below `end`.
struct Borrowed {
  static constexpr size_t kTopicsMax = 16;

  Offset end{0};
  /// The records in [copied_end, end) may still be in the folder of another cluster, from where they are being copied.
  Offset copied_end{0};
  std::vector<Uuid>
      topics{};  ///< of this cluster; their partition of the same number must keep these objects

  bool needs_copying() const { return copied_end < end; }
  bool operator==(const Borrowed&) const = default;
};

/// Tells the histories of a partition apart. Sequences and leader epochs do not, because they repeat after disks are restored.
struct TierHistory {
  Offset begin{0};  ///< the chain restarts after a truncation or a gap, and when tiering is switched on
  Offset end{0};
  uint32_t crc = 0;       ///< chained over the offsets and checksums of the batches in [begin, end)
  uint32_t last_crc = 0;  ///< of the last one alone

  /// Whether both seem to have the same records.
  bool matches(const TierHistory& other) const {
    return end == other.end && (begin == other.begin ? crc == other.crc : last_crc == other.last_crc);
  }
  bool operator==(const TierHistory&) const = default;
};

struct TierState {
  static constexpr size_t kEpochsMax = 64;
  struct Epoch {
    LeaderEpoch epoch;
    Offset start;
    bool operator==(const Epoch&) const = default;
  };

  /// Increases whenever the manifest is replaced. The name of an object has the sequence that was to commit it.
  int64_t sequence = 0;
  ObjectRange manifest{};
  Offset start{0};  ///< all records below it are deleted; DeleteRecords can move it beyond `end`
  Offset end{0};
  uint64_t bytes = 0;
  int64_t max_timestamp = -1;
  std::vector<Epoch> epochs{};  ///< the latest leader epochs of the records, ascending
  /// Set only below kFormatTimelines, after a restore of older disks. The objects whose sequence is in (spared_after, spared_to]
  /// are kept until the topic is deleted or its tiering is switched off.
  int64_t spared_after = 0;
  int64_t spared_to = 0;
  /// Compaction had removed records because of later ones below this offset, so a copy must not end before it.
  Offset compacted_end{0};
  Borrowed borrowed{};
  /// In a restore point: the partition is restored up to here. In the metadata log: it is being restored, and its leader
  /// has not uploaded anything yet. In both cases `end` is the cut's `stable`, and the manifest has the rest.
  std::optional<Cut> cut{};
  TierHistory history{};
  /// Of a backup: when its first records were read from the log, and how far compaction had cleaned that log. The backup still
  /// has what later compactions have removed.
  int64_t begun_ms = 0;
  Offset begun_cleaned_end{0};

  /// False before the first upload, and from a truncation until the next one.
  bool knows_history() const { return history.end > Offset(0) && history.end <= end; }
  bool empty() const { return start >= end; }
  /// No replica needs to keep the records below this offset.
  Offset covered_end() const { return std::max(start, end); }
  /// kNoLeaderEpoch if it is not known, as for a record that has not been uploaded.
  LeaderEpoch epoch_of(Offset offset) const;
  /// Whether the manifest has all records below the cut that are not deleted, and of the same history.
  bool reaches(const Cut& at) const;
  void spare_as(const TierState& other) {
    spared_after = other.spared_after;
    spared_to = other.spared_to;
  }
  /// The state of a copy that ends at the cut.
  TierState cut_at(const Cut& at) const;
  bool operator==(const TierState&) const = default;
};

using TierRef = std::shared_ptr<const TierState>;

/// The objects with which a restored topic began. The restore points from before the restore do not know that topic.
struct Loan {
  std::vector<Uuid> lenders{};           ///< the topics whose folders have the objects
  std::vector<ObjectRange> manifests{};  ///< by partition

  bool operator==(const Loan&) const = default;
};

/// The object of a restore point is a snapshot of the metadata, in which each partition that was backed up has a cut.
struct RestorePoint {
  int64_t time_ms = 0;
  ObjectRange object{};  ///< without a key while the point is being written
  /// Below kFormatTimelines, in place of a loan: a topic was restored from this point when that one was the newest, so they
  /// expire together.
  int64_t expires_with = 0;
  /// Of the topics that were restored while this point was the newest. When it expires, all others know these topics.
  std::vector<Loan> loans{};

  bool is_finished() const { return !object.key.empty(); }
  bool operator==(const RestorePoint&) const = default;
};

}  // namespace millrace::meta
