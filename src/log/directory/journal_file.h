// One file of a data directory's journal. It holds records of many logs, so that one sync makes all of them
// durable. The records are also written to their segments, and synced there later. If the machine
// goes down before that, the segments may have lost the records, and the next start copies them back from the
// journal.
//
// Two files take turns, `record-journal-0` and `record-journal-1`. A file is reused when all of its records
// are synced in their segments. Each use is called a "life" and has a new life number. Frames follow each
// other from position 0 (big-endian):
//
//   0 CRC-32C u32 of what follows, continued from the CRC of the frame before | 4 payload bytes u32
//   8 life u64 | 16 kind u8 | 17 payload
//
//   kind 0, a life begins: no payload. Always the first frame. A later life, of either file, has a greater
//           number
//   kind 1, records: partition directory u16 + bytes | topic id | base offset of the segment i64 |
//           position in it u64 | whole batches
//   kind 2, a partition left the journal: partition directory u16 + bytes. Its earlier frames are ignored:
//           its segments have the records, and are about to be truncated, replaced or removed
//
// Where the file system allows it, frames are written past the page cache, and are durable when the write
// returns (O_DIRECT and O_DSYNC). Such a write has whole blocks: the last one is filled with zeros, and is
// written again with the next frames. Its earlier bytes do not change, so a torn sector has them either way.
//
// The file ends at the first frame that does not verify or has another life number. Frames left by a failed
// write do not verify, because their CRCs do not continue the CRC of the last valid frame. A journal beside a
// clean-shutdown marker is ignored: after a clean stop the segments have all records.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/aligned_bytes.h"
#include "io/disk.h"

namespace millrace::log {

inline constexpr size_t kJournalFiles = 2;
std::string journal_file_name(size_t number);

/// Records that were written to an active segment, and their place in it.
struct Stretch {
  std::shared_ptr<io::File> file;
  Offset segment = kNoOffset;  // base offset of the segment
  uint64_t from = 0;           // positions in the file
  uint64_t to = 0;
  bool (*is_intact)(ByteView) = nullptr;  // checks a copy of the records
};

class JournalFile {
 public:
  /// Creates the file or empties it. On return the file and its name are on disk. Errors: those of writing.
  static Result<std::unique_ptr<JournalFile>> create(io::Disk& disk, const std::string& data_directory,
                                                     size_t number, uint64_t life);

  /// Copies records from their segment (for a busy log, from the tail buffer) and adds them as a frame for the
  /// next commit(). Errors: those of reading; corrupt, if the segment ends before the records do;
  /// corrupt_message, if the copy is not intact.
  Status add(std::string_view partition, const Uuid& topic_id, const Stretch& records);
  void add_left(std::string_view partition);
  /// Writes and syncs the added frames. After no_space these frames are discarded, and new ones may be added.
  /// After any other error nothing more may be written. A commit of records also reserves spare space in the
  /// file, so that add_left() works on a full disk.
  Status commit();
  /// Begins a new life: the old content becomes invalid. Durable on return. After no_space nothing has
  /// changed.
  Status begin(uint64_t life);
  /// The current life number. Of the two files, the one with the smaller life number has the older frames.
  uint64_t life() const { return life_; }
  uint64_t size_bytes() const { return size_; }

 private:
  JournalFile(std::shared_ptr<io::File> file, io::DirectFile direct)
      : file_(std::move(file)), direct_(std::move(direct)) {}
  /// The bytes in the last block of a file with `size` bytes; 0 without direct writes.
  size_t partial_block(uint64_t size) const { return direct_.file ? size % direct_.block_bytes : 0; }
  uint64_t whole_blocks(uint64_t size) const;
  Status make_room(uint64_t end);
  Status write_frames();
  Status sync();
  size_t begin_frame(uint8_t kind, std::string_view partition);
  void end_frame(size_t at);

  std::shared_ptr<io::File> file_;
  io::DirectFile direct_;  // its file is null if the file system has no direct writes
  io::AlignedBytes next_;  // partial_block(size_) bytes that are in the file, then the added frames
  uint64_t size_ = 0;
  uint64_t written_ = 0;  // blocks are allocated up to here
  uint64_t life_ = 0;
  uint32_t last_crc_ = 0;     // of the last frame added
  uint32_t written_crc_ = 0;  // of the last frame in the file
  bool has_records_ = false;  // next_ contains records
};

struct Redone {
  uint32_t partitions = 0;
  uint64_t bytes = 0;
  uint64_t tail_bytes = 0;  // from the tail buffer
};
/// Writes the records that only the journal or the tail buffer of a data directory has to their segments, and
/// removes both. The records of a partition directory that is not there are kept (log/directory/pending_records.h).
/// Call it before anything in the directory is opened; after a crash in the middle, call it again.
/// `adopted`: the partition directory that `millrace disk adopt` works on. It may have been replaced since the
/// journal was written, and so may every directory without a topic id. Their segments are then only continued,
/// as by restore_pending(). Blocks. Errors: io_error, no_space, limit_exceeded.
Result<Redone> complete_segments(io::Disk& disk, const std::string& data_directory,
                                 std::optional<std::string_view> adopted = {});
/// The first offset that complete_segments() would write from the journal, by partition directory.
Result<std::map<std::string, Offset>> read_journal(io::Disk& disk, const std::string& data_directory);
/// Removes the journal of a directory whose logs are all closed. `oldest` is the number of the file with the
/// older frames. That file is removed first: if a crash left only that file, outdated records would be
/// restored.
Status remove_journal(io::Disk& disk, const std::string& data_directory, size_t oldest);

}  // namespace millrace::log
