// The ancestry of a cluster, by which it tells itself from a copy of its disks that uses the same object store. Two copies begin
// different timelines when they start, without knowing that they are copies. docs/internals/tiered-storage.md has the design.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/ids.h"

namespace millrace::meta {

/// A random number.
using TimelineId = Strong<struct TimelineTag, uint64_t>;
/// Precedes all others. It has the objects that were written below kFormatTimelines.
inline constexpr TimelineId kRootTimeline{0};

struct Timeline {
  TimelineId id = kRootTimeline;
  int64_t last_point_number = 0;  ///< when it began

  bool operator==(const Timeline&) const = default;
};

struct Timelines {
  static constexpr size_t kMax = 1'000;

  std::vector<Timeline> ancestry{};  ///< the latest ones; each is the parent of the next
  Term term{0};                      ///< of the controller that began the last one

  TimelineId current() const { return ancestry.empty() ? kRootTimeline : ancestry.back().id; }
  bool contains(TimelineId id) const {
    return id == kRootTimeline || std::ranges::contains(ancestry, id, &Timeline::id);
  }
  bool operator==(const Timelines&) const = default;
};

}  // namespace millrace::meta
