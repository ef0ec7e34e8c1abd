#include "log/segment/known_places.h"

#include <algorithm>

namespace millrace::log {

namespace {

constexpr size_t kLandmarks = 16;
constexpr size_t kReached = 8;

}  // namespace

void KnownPlaces::add_landmark(Offset offset, uint64_t position) {
  if (landmarks_.size() < kLandmarks) {
    landmarks_.push_back({position, offset});
    return;
  }
  landmarks_[next_landmark_] = {position, offset};
  next_landmark_ = (next_landmark_ + 1) % kLandmarks;
}

std::optional<Place> KnownPlaces::landmark(Offset offset) const {
  for (const Place& place : landmarks_) {
    if (place.offset == offset) return place;
  }
  return std::nullopt;
}

void KnownPlaces::note_reached(const Place& place, uint64_t batch_end) {
  if (reached(place.offset) != nullptr) return;
  if (reached_.size() < kReached) {
    reached_.push_back({place, batch_end});
  } else {
    reached_[next_reached_] = {place, batch_end};
    next_reached_ = (next_reached_ + 1) % kReached;
  }
}

const KnownPlaces::Reached* KnownPlaces::reached(Offset offset) const {
  const auto at =
      std::ranges::find_if(reached_, [offset](const Reached& r) { return r.place.offset == offset; });
  return at == reached_.end() ? nullptr : &*at;
}

void KnownPlaces::clear() {
  landmarks_.clear();
  next_landmark_ = 0;
  reached_.clear();
  next_reached_ = 0;
  last_bound_ = {};
}

}  // namespace millrace::log
