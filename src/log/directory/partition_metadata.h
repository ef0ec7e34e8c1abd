// partition.metadata: the id of the topic that a partition directory belongs to. The directory's name has
// only the topic's name.
//
//   version: 0
//   topic_id: 4L6g3nShT-eMCtK--X86sw
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"

namespace millrace::log {

struct PartitionMetadata {
  int32_t version = 0;
  Uuid topic_id;
};

std::string encode_partition_metadata(const PartitionMetadata& metadata);
/// Errors: parse_error.
Result<PartitionMetadata> parse_partition_metadata(std::string_view text);

/// True if `read` is `topic_id` with one flipped bit. That indicates a damaged file (it has no checksum), not
/// another topic: two random ids never differ in one bit only.
bool is_flipped(const Uuid& read, const Uuid& topic_id);

/// Reads the file from a partition directory; nullopt if there is none. Errors: parse_error if its content is invalid, corrupt if its sector cannot be read, io_error if it cannot be opened.
Result<std::optional<PartitionMetadata>> read_partition_metadata(io::Disk& disk,
                                                                 const std::string& directory);
/// Whether an error of read_partition_metadata() concerns that file alone, and not its disk.
inline bool is_metadata_damage(ErrorCode code) {
  return code == ErrorCode::parse_error || code == ErrorCode::corrupt;
}
/// Writes the file durably. The directory must exist.
Status write_partition_metadata(io::Disk& disk, const std::string& directory, const Uuid& topic_id);

}  // namespace millrace::log
