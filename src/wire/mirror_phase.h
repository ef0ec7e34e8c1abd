// The phases of a mirror and of its topics, as the metadata log and the Mirror response have them.
#pragma once

#include <cstdint>
#include <iterator>
#include <string_view>

namespace millrace {

/// The numbers are stored.
enum class MirrorPhase : int8_t {
  following,
  paused,
  stopped,    ///< the source no longer continues the copy
  resyncing,  ///< the copy is deleted as soon as the source has the topic
  draining,   ///< a promotion waits until the source is quiet
  finishing,  ///< nothing is appended, while the ends and the groups are compared for the last time
  sealing,    ///< a failover waits until the leaders have aborted the open transactions
  promoted,
  failed_over,
};

/// The word that users see.
inline std::string_view name_of(MirrorPhase phase) {
  constexpr std::string_view kNames[] = {"following", "paused",       "stopped",  "resyncing",  "promoting",
                                         "promoting", "failing over", "promoted", "failed over"};
  const auto index = static_cast<size_t>(phase);
  return index < std::size(kNames) ? kNames[index] : "not mirrored";
}
inline bool copies_records(MirrorPhase phase) {
  return phase == MirrorPhase::following || phase == MirrorPhase::draining;
}
inline bool is_promoting(MirrorPhase phase) {
  return phase == MirrorPhase::draining || phase == MirrorPhase::finishing;
}
/// Whether the topic has become an ordinary one.
inline bool has_ended(MirrorPhase phase) {
  return phase >= MirrorPhase::promoted;
}

}  // namespace millrace
