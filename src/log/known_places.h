// Positions of batches in the active segment of a log that recent appends and reads have found. They save the
// next read from scanning for them.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "log/segment.h"

namespace millrace::log {

class KnownPlaces {
 public:
  struct Reached {
    Place place;
    uint64_t batch_end = 0;  // end of the batch that begins there
  };

  /// A landmark is the beginning of one of the last appended batches.
  void add_landmark(Offset offset, uint64_t position);
  std::optional<Place> landmark(Offset offset) const;
  /// Where a read stopped at its size limit. reached() returns null if none stopped at `offset`.
  void note_reached(const Place& place, uint64_t batch_end);
  const Reached* reached(Offset offset) const;
  /// The place of the last upper bound of a read. place_of_bound() returns null for any other bound.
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
