// The data directory that holds a partition's log, and the objects shared by all its partitions.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/monitoring/metrics.h"
#include "log/segment/segment_writer.h"
#include "partition/directory_state.h"
#include "partition/write/commit_recorder.h"
#include "partition/write/shared_sync.h"
#include "partition/write/tail_buffer.h"

namespace millrace::partition {

/// Metrics of group commit in one data directory; null pointers: nothing is counted.
struct SyncMetrics {
  Histogram* seconds = nullptr;  // duration of one partition's sync
  Counter* records = nullptr;
  Counter* batches = nullptr;
  Counter* damages = nullptr;  // places found damaged by reading
};

struct LogHome {
  std::string path;
  std::shared_ptr<DirectoryState> state{};     // null: never full, never failed
  std::shared_ptr<CommitRecorder> recorder{};  // records how far each log is synced; may be null
  std::shared_ptr<SharedSync> shared_sync{};   // null: each partition syncs its own files
  SyncMetrics sync{};
  std::shared_ptr<TailBuffer> tail_buffer{};  // null: all appends go through the page cache
  log::WriteOptions writing{};

  /// Takes a partition out of the journal and the tail buffer. Call it before the files in the directory
  /// `partition` are truncated, replaced or removed, or a start would write the old records over them.
  /// `save` makes the journal's records durable in those files; without it they are given up. Blocks.
  /// Errors: those of `save`, SharedSync::leave() and TailBuffer::leave().
  Status release(const std::string& partition, const std::function<Status()>& save = nullptr) const {
    if (shared_sync && shared_sync->holds(partition)) {
      if (save) TRY(save());
      TRY(shared_sync->leave(partition, save ? Status() : Status(Error(ErrorCode::closed, partition))));
    }
    return tail_buffer ? tail_buffer->leave(partition) : Status();
  }
};

}  // namespace millrace::partition
