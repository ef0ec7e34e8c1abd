// Records that only the journal or the tail buffer had, and whose partition directory was not in that data
// directory at the start, or had no segment: an operator had moved it. They wait in the file `pending-<topic id>-<partition>`
// until a start finds the partition directory in any data directory. File (big-endian):
//
//   0 CRC-32C u32 of all that follows | 4 topic id | 20 partition directory u16 + bytes
//   then for each piece: base offset of the segment i64 | position in it u64 | length u32 | bytes
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"
#include "log/directory/commit_file.h"

namespace millrace::log {

struct PendingRecords {
  /// Bytes of a segment. They need not begin or end with a batch.
  struct Piece {
    Offset segment;
    uint64_t position = 0;
    Bytes bytes;
  };
  std::string partition;  // the name of its directory
  Uuid topic_id;
  std::vector<Piece> pieces;
};

/// Whether a file in a data directory has pending records.
bool is_pending_name(std::string_view name);
/// The partition that the name of such a file stands for, which is known even if the content is damaged.
std::optional<CommitKey> pending_key(std::string_view path);
/// Whether a partition directory is missing or has no segment, so that its records must wait. Errors: those of listing.
Result<bool> was_moved_away(io::Disk& disk, const std::string& directory);
/// Adds the records to their file. Durable on return. Errors: those of reading and writing.
Status keep_pending(io::Disk& disk, const std::string& data_directory, const PendingRecords& records);
/// Errors: corrupt, those of reading.
Result<PendingRecords> read_pending(io::Disk& disk, const std::string& path);

struct Restored {
  uint64_t bytes = 0;
  uint64_t bytes_left_out = 0;  // because they do not continue their segment

  /// Tells an operator of `bytes_left_out`. `file` is the one with the pending records.
  std::string text_of_loss(std::string_view directory, std::string_view file) const;
};
/// Writes the records to the segments in `directory` and syncs them. The directory may hold another copy of the
/// partition than the one that the records were written to, so a segment is only continued: no gap is left, and no
/// valid batch is changed. A batch may have another leader epoch, because `millrace disk adopt` rewrites those.
/// Errors: io_error, no_space.
Result<Restored> restore_pending(io::Disk& disk, PendingRecords records, const std::string& directory);

}  // namespace millrace::log
