// Chooses the replica that a consumer should read from (KIP-392).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace millrace::replica {

struct ReadCandidate {
  BrokerId id = kNoBroker;
  std::string_view rack;
  bool in_sync = false;  // a confirmed member of the ISR
  bool alive = true;     // not fenced, not shutting down, has an endpoint for the consumer's listener
  Offset log_start{0};
  Offset log_end{0};
  int64_t behind_ms = 0;  // time since it was last caught up
};

/// A follower in the consumer's rack whose log contains `fetch_offset`. If several followers fit, the
/// greatest log end offset wins; ties go to the most recently caught-up follower, then to the smallest id.
/// nullopt means that the consumer reads from the leader (no rack given, the leader is in that rack, or no
/// follower fits).
std::optional<BrokerId> preferred_read_replica(std::string_view client_rack, BrokerId leader,
                                               Offset fetch_offset,
                                               const std::vector<ReadCandidate>& replicas);

}  // namespace millrace::replica
