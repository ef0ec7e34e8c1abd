// What the share coordinator is asked about one share-partition, and its reply. Kafka's five state requests
// (83 to 87) are lists of these.
#pragma once

#include <string>

#include "base/error.h"
#include "share/state.h"

namespace millrace::share {

struct StateKey {
  std::string group;
  TopicIdPartition at;
  auto operator<=>(const StateKey&) const = default;

  /// The key of FindCoordinator; its hash selects the partition of __share_group_state.
  std::string text() const {
    return group + ':' + at.topic_id.to_string() + ':' + std::to_string(at.partition);
  }
};

enum class StateOperation : uint8_t {
  /// Creates the state, or replaces one with a lower state epoch. With the same epoch nothing changes.
  initialize,
  /// Returns the state, and fences leaders with a lower leader epoch.
  read,
  /// Merges changes. The leader must have read the state since it was initialized.
  write,
  remove,
  /// Returns the epochs, the start offset (-1 if there is no state) and the number of complete records.
  summarize,
};

struct StateRequest {
  StateOperation operation = StateOperation::summarize;
  StateKey key;
  int32_t state_epoch = 0;                    // initialize, write
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // read, write
  State state{};                              // write; initialize uses only the start offset
};

struct StateReply {
  /// invalid_request (also: read or write without a state), unknown_topic_or_partition, fenced_state_epoch,
  /// fenced_leader_epoch, or an error of the way to the coordinator.
  ErrorCode error = ErrorCode::none;
  int32_t state_epoch = 0;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  State state{};
  int32_t complete_count = -1;
  // Of a summary. Its start offset is State::first_incomplete(), and `complete_count` counts from State::start.
  int64_t passed_count = 0;   // the offsets between these two
  int64_t waiting_count = 0;  // DelayState::count()
};

}  // namespace millrace::share
