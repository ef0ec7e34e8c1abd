// What the metadata log knows about the records of one partition in the object store (tiered storage, KIP-405). An
// object counts only if this state leads to it. The size of the state does not grow with the partition.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"

namespace millrace::meta {

/// Some bytes of an object. Stores return no checksum for a range, so each reference has one.
struct ObjectRange {
  std::string key{};  ///< empty: none
  uint64_t position = 0;
  uint32_t size = 0;
  uint32_t crc = 0;  ///< CRC-32C

  auto operator<=>(const ObjectRange&) const = default;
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
  /// Objects whose sequence is in (spared_after, spared_to] have records that the brokers lost when they were restored
  /// from a backup. They are kept until the topic is deleted or its tiering is switched off.
  int64_t spared_after = 0;
  int64_t spared_to = 0;

  bool empty() const { return start >= end; }
  /// No replica needs to keep the records below this offset.
  Offset covered_end() const { return std::max(start, end); }
  /// kNoLeaderEpoch if it is not known.
  LeaderEpoch epoch_of(Offset offset) const {
    const auto next = std::ranges::upper_bound(epochs, offset, {}, &Epoch::start);
    return next == epochs.begin() ? kNoLeaderEpoch : std::prev(next)->epoch;
  }
  bool operator==(const TierState&) const = default;
};

using TierRef = std::shared_ptr<const TierState>;

}  // namespace millrace::meta
