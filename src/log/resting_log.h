// The description of a log that is not open. A closed log is fully synced, so its log end, durable end (the
// end of the synced records) and recovery point are equal. A partition that was never written has such a
// description too, with nothing on disk.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace millrace::log {

struct RestingLog {
  Offset log_start{0};
  Offset last_stable{0};
  Offset log_end{0};                         // also durable end and recovery point
  LeaderEpoch first_epoch = kNoLeaderEpoch;  // of the record at log_start
  LeaderEpoch last_epoch = kNoLeaderEpoch;   // of the last record
  Offset last_epoch_start{0};
  Offset cleaned_end{0};  // the log is compacted below it
  uint64_t bytes = 0;
  uint32_t segments = 0;  // 0: nothing is on disk, not even the directory
  // The next three fields describe the oldest segment, for retention.
  int64_t oldest_timestamp = -1;  // greatest timestamp or, without one, time of the last append; -1: unknown
  uint64_t oldest_bytes = 0;
  Offset oldest_end{0};  // offset after its last record

  bool on_disk() const { return segments > 0; }
  bool operator==(const RestingLog&) const = default;
};

}  // namespace millrace::log
