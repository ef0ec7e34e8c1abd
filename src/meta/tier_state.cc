#include "meta/tier_state.h"

namespace millrace::meta {

LeaderEpoch TierState::epoch_of(Offset offset) const {
  if (offset >= end) return kNoLeaderEpoch;  // another leader may have written it
  const auto next = std::ranges::upper_bound(epochs, offset, {}, &Epoch::start);
  return next == epochs.begin() ? kNoLeaderEpoch : std::prev(next)->epoch;
}

bool TierState::reaches(const Cut& at) const {
  if (cut) return false;
  if (start >= at.end) return true;
  return end >= at.end && compacted_end <= at.stable && epoch_of(at.end - 1) == at.last_epoch;
}

TierState TierState::cut_at(const Cut& at) const {
  TierState copy = *this;
  copy.cut = at;
  copy.start = std::min(start, at.end);
  copy.end = at.stable;
  std::erase_if(copy.epochs, [&](const Epoch& epoch) { return epoch.start >= at.stable; });
  return copy;
}

}  // namespace millrace::meta
