// Finds a log file after it was rotated: under another name in its folder, or as a copy.
#pragma once

#include <sys/stat.h>

#include "base/result.h"

namespace millrace::connectors {

inline constexpr size_t kHeadBytesMax = 1024;

/// The first kHeadBytesMax of an open file, or fewer.
std::string start_of_file(int descriptor);
/// "BYTES-CHECKSUM" of these bytes.
std::string head_of(std::string_view start);

/// What is known about the file that was being read.
struct FileTrail {
  int64_t position = 0;
  std::string head{};   ///< head_of() its start; empty in an offset of Kafka's connector
  std::string inode{};  ///< empty if it is unknown
};

/// The path of that file now, which may be `path` itself. Empty if it is not in the folder of `path`.
std::string find_rotated(const std::string& path, const FileTrail& trail);
/// The rotated file that was written after `finished`, which is one, too. `path` if there is none.
std::string next_rotated(const std::string& path, const struct stat& finished);
/// Whether the folder has a compressed file whose name comes from that of `path`.
bool has_compressed_rotation(const std::string& path);

}  // namespace millrace::connectors
