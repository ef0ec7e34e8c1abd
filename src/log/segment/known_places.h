// A cache of batch positions in a log's active segment, filled by recent appends and reads. A read that finds
// its position in the cache need not scan the segment.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "log/segment/segment.h"

namespace millrace::log {

class KnownPlaces {
 public:
  struct Reached {
    Place place;
    uint64_t batch_end = 0;  // end of the batch that begins at `place`
  };

  /// A landmark is the beginning of one of the last appended batches.
  void add_landmark(Offset offset, uint64_t position);
  std::optional<Place> landmark(Offset offset) const;
  /// Records where a read stopped at its size limit. reached() returns null if none stopped at `offset`.
  void note_reached(const Place& place, uint64_t batch_end);
  const Reached* reached(Offset offset) const;
  /// Records the place of `bound`, the upper offset limit of the latest read. place_of_bound() returns null
  /// for any other bound.
  void note_bound(Offset bound, const Place& place) { last_bound_ = {bound, place}; }
  const Place* place_of_bound(Offset bound) const {
    return last_bound_.bound == bound ? &last_bound_.place : nullptr;
  }
  /// Call it when the active segment is rolled or truncated.
  void clear();

 private:
  std::vector<Place> landmarks_;  // ring: the last batches
  size_t next_landmark_ = 0;
  std::vector<Reached> reached_;  // ring: where reads stopped at their size limit
  size_t next_reached_ = 0;
  struct {
    Offset bound = kNoOffset;
    Place place;
  } last_bound_;
};

}  // namespace millrace::log
