// The parameters for opening a log, mostly from the files of its data directory.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "base/uuid.h"
#include "log/log_config.h"

namespace millrace::log {

struct OpenParams {
  std::string directory;
  LogConfig config;
  Now now;
  bool clean_shutdown = false;   // the log was closed cleanly: nothing needs scanning
  Offset recovery_point{0};      // from the checkpoint; after an unclean stop the scan begins here
  Offset durable_end{0};         // recorded as synced; damage below max(this, recovery_point) is `corrupt`
  Offset log_start_offset{0};    // from the checkpoint
  bool log_start_exact = false;  // log_start_offset is exact: if the log begins later, segments are missing
  Offset cleaned_end{0};         // from the cleaner's checkpoint: the log is compacted below it
  bool create = false;           // new partition: the directory may be absent or empty
  int64_t written_wall_ms = -1;  // time of the last append; -1: unknown
  Uuid topic_id;                 // if not zero, partition.metadata must name it; written if absent
};

}  // namespace millrace::log
