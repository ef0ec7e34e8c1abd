// The files and directories that one sync of a log covers. LogSync makes the plan and receives the result of
// running it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "io/disk.h"
#include "log/directory/journal_file.h"

namespace millrace::log {

enum class SyncScope : uint8_t {
  records,     // advances durable_end; used by group commit
  everything,  // also indexes and epochs; advances recovery_point too; for the checkpoint, once a minute
};

/// What must be synced (outside the lock) so that everything below `end` is durable. Made under the
/// partition's lock, run outside it.
struct SyncPlan {
  std::vector<std::shared_ptr<io::File>> files;
  std::vector<std::string> directories;
  std::vector<std::pair<std::string, std::string>> replacements;  // path and content of small files
  Offset end = kNoOffset;                                         // record bytes below it become durable
  /// The records that this plan makes durable. `records.file` is null if the plan must sync anything besides
  /// new records of the active segment. If the records are made durable elsewhere (in the data directory's
  /// write-ahead journal, journal_file.h), the plan need not be run.
  Stretch records;
  Offset recovery_point = kNoOffset;  // indexes, snapshots and epochs below it become durable
  uint64_t generation = 0;
  uint64_t names_version = 0;
  uint64_t epochs_version = 0;
  uint64_t cuts = 0;
  /// Version of the leader epochs on disk. An older plan does not overwrite newer epochs.
  std::shared_ptr<const std::atomic<uint64_t>> epochs_on_disk;

  bool empty() const { return files.empty() && directories.empty() && replacements.empty(); }
  /// Syncs the files, then the directories, then replaces the small files; stops at the first error. A file
  /// that has been removed meanwhile counts as synced. Two plans of one log never run at the same time; their
  /// order does not matter.
  Status run(io::Disk& disk) const;
};

}  // namespace millrace::log
