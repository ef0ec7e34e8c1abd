// Statistics of one group shard (the coordinator of one `__consumer_offsets` partition).
#pragma once

#include <cstdint>

namespace millrace::group {

/// Counters since the shard was created.
struct GroupCounters {
  uint64_t rebalances_started = 0;
  uint64_t rebalances_completed = 0;
  uint64_t members_expired = 0;
  uint64_t offsets_committed = 0;
  uint64_t offsets_expired = 0;
  uint64_t offsets_of_gone_topics = 0;  // removed because their topic was deleted
  uint64_t groups_expired = 0;
  uint64_t limit_refusals = 0;   // refusals because a limit of GroupLimits was reached
  uint64_t records_unknown = 0;  // records of other state machines, or of a newer version
  uint64_t records_corrupt = 0;
};

}  // namespace millrace::group
