// The files of a segment that compaction writes. Their names end in .cleaned. The batches are appended in
// order, and the indexes are built at the same time. Owned by one compaction run, no threads; nothing else
// writes files with this suffix.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "io/disk.h"
#include "log/log_config.h"
#include "log/segment/segment.h"

namespace millrace::log {

class CleanedSegment {
 public:
  /// Creates the log file. Removes files with the same names that an earlier attempt has left. Errors:
  /// no_space, io_error, not_found (the partition's directory).
  static Result<std::unique_ptr<CleanedSegment>> create(io::Disk& disk, const std::string& directory,
                                                        Offset base_offset, const LogConfig& config);

  /// Adds a whole batch that begins at or after next_offset(). Errors: no_space, io_error, limit_exceeded
  /// (more bytes than a segment can have).
  Status append(ByteView batch, const BatchHeader& header);
  /// Writes the buffered batches and the indexes and syncs them, then syncs the directory. Errors: as
  /// append(); a sync that failed with io_error must not be retried.
  Status finish(const std::vector<AbortedTxn>& aborted);
  /// Removes the files.
  void remove();

  Offset base_offset() const { return segment_.base_offset(); }
  Offset next_offset() const { return segment_.next_offset(); }
  uint64_t size_bytes() const { return segment_.size_bytes(); }

 private:
  CleanedSegment(io::Disk& disk, std::string directory, Offset base_offset, const LogConfig& config,
                 std::shared_ptr<io::File> file)
      : disk_(disk),
        directory_(std::move(directory)),
        index_interval_bytes_(config.index_interval_bytes),
        file_(std::move(file)),
        segment_(disk, directory_, base_offset, file_, 0) {}
  Status flush();
  Status write_index(FileKind kind, const Bytes& content);

  io::Disk& disk_;
  const std::string directory_;
  const int32_t index_interval_bytes_;
  const std::shared_ptr<io::File> file_;
  Segment segment_;  // tracks size, end and indexes; does not use the files
  Bytes buffer_;     // appended bytes that are not in the file yet
};

/// The name of a segment's file with the suffix .cleaned.
std::string cleaned_name(Offset base_offset, FileKind kind);

/// Removes a segment's files whose names end in `suffix`. After an error, the next open removes the rest.
Status remove_segment_files(io::Disk& disk, const std::string& directory, Offset base_offset,
                            std::string_view suffix);

}  // namespace millrace::log
