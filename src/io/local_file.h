// Small files outside the data directories: configuration, certificates, secrets. The calls block.
#pragma once

#include <string>

#include "base/result.h"

namespace millrace::io {

/// The content of a regular file. Errors name the path: not_found, limit_exceeded, io_error.
Result<std::string> read_local_file_up_to(const std::string& path, size_t mib_max);
/// The same, for at most 1 MiB.
inline Result<std::string> read_local_file(const std::string& path) {
  return read_local_file_up_to(path, 1);
}

/// Makes a file, or the entries of a directory, durable. Succeeds on the network file systems that cannot sync
/// a directory, because nothing better can be done there. Errors: those of posix_error().
Status sync_local_path(const std::string& path);

/// Whether the modes of the file and of the directories above it let every user of the machine read it.
bool is_world_readable(const std::string& path);

}  // namespace millrace::io
