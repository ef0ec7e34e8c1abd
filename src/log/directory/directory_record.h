// Tells a disk that is not mounted from a new one. Both look like an empty directory, so a file outside the data
// disks (log.dirs.record.file) has a line "DIRECTORY-ID PATH" for each data directory that the node has used. The
// operator marks a directory that is really new; the mark is on the new disk, and counts for one start.
// All functions block. With an empty `record` path nothing is checked or recorded.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "io/disk.h"

namespace millrace::log {

/// Checks that each recorded path of `log_dirs` holds a recorded directory, or is marked. A directory that cannot
/// be read is left to DataDirectory. Changes nothing. Errors: inconsistent_cluster_id, corrupt, io_error.
Status check_recorded_directories(io::Disk& disk, const std::string& record,
                                  const std::vector<std::string>& log_dirs);

/// Records the directories, once they are initialized, and removes their marks. Errors: corrupt, no_space, io_error.
Status record_directories(io::Disk& disk, const std::string& record,
                          const std::vector<std::string>& log_dirs);

/// Marks `directory` as new, and creates it if it is missing. Errors: no_space, io_error.
Status mark_new_directory(io::Disk& disk, const std::string& directory);

}  // namespace millrace::log
