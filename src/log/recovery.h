// Statistics of the recovery that runs when a log is opened.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"

namespace millrace::log {

struct RecoveryStats {
  uint32_t segments = 0;
  uint32_t segments_scanned = 0;  // read from the recovery point on, with checksums verified
  uint64_t bytes_scanned = 0;
  uint64_t bytes_cut = 0;         // removed as a torn tail (an unfinished write), without zeros at the end
  uint32_t segments_removed = 0;  // because they followed a torn tail
  uint32_t indexes_rebuilt = 0;
  uint32_t leftovers_removed = 0;  // .deleted and .cleaned files, and files without a segment
  Offset snapshot_used = kNoOffset;
  uint64_t batches_replayed = 0;  // to rebuild the producer state
  std::string cut_reason;         // empty: nothing was cut
};

}  // namespace millrace::log
