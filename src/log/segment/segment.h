// One segment: a log file, its two sparse indexes and its transaction index. Only the last segment of a log
// is written; the others are immutable. A closed segment drops its indexes from memory once its index files
// are durable, and loads them again when a lookup needs them. The partition log limits how many segments keep
// indexes loaded. Owned by the partition log; readers of a region share the io::File.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "io/disk.h"
#include "log/log_config.h"
#include "log/segment/batch_header.h"
#include "log/segment/file_names.h"
#include "log/segment/offset_index.h"
#include "log/segment/tail_file.h"
#include "log/segment/time_index.h"
#include "log/segment/txn_index.h"

namespace millrace::log {

/// Where a batch begins.
struct Place {
  uint64_t position = 0;
  Offset offset;  // its base offset
};

class Segment {
 public:
  Segment(io::Disk& disk, std::string directory, Offset base_offset, std::shared_ptr<io::File> file,
          uint64_t size_bytes)
      : disk_(disk),
        directory_(std::move(directory)),
        base_offset_(base_offset),
        next_offset_(base_offset),
        file_(std::move(file)),
        size_bytes_(size_bytes) {}

  /// Creates the empty log file. Errors: already_exists, no_space, io_error.
  static Result<std::unique_ptr<Segment>> create(io::Disk& disk, const std::string& directory,
                                                 Offset base_offset);

  Offset base_offset() const { return base_offset_; }
  /// Offset after the last record.
  Offset next_offset() const { return next_offset_; }
  uint64_t size_bytes() const { return size_bytes_; }
  bool empty() const { return size_bytes_ == 0; }
  const std::shared_ptr<io::File>& file() const { return file_; }
  std::string path_of(FileKind kind) const;

  // A copy of a segment shares its file and its indexes. It is read without the lock that guards the log.
  /// Takes over the indexes that a copy has loaded or rebuilt since it was made. Not allowed after a
  /// truncation. Returns true if the segment had no indexes before and has them now.
  bool take_over(const Segment& copy);

  // --- growth (the active segment) ---
  /// Records a batch that was just written at size_bytes(): advances the end, adds index entries.
  void note_appended(const BatchHeader& batch, int32_t index_interval_bytes);
  /// Adds a last entry with the segment's greatest timestamp to the time index, as a roll does.
  void finish_time_index();
  /// Cuts off the batch that holds `offset` and everything after it (file, indexes). The new end is
  /// next_offset(). The indexes must be loaded. Errors: io_error, corrupt.
  Status truncate_to(Offset offset, Bytes& scratch);
  /// file(), if the segment has used the tail buffer; otherwise null.
  TailFile* tail() const { return tail_; }
  /// Replaces file(). Ranges of the plain file that readers hold stay valid.
  void set_tail(std::shared_ptr<TailFile> file) {
    tail_ = file.get();
    file_ = std::move(file);
  }

  // --- indexes ---
  bool indexes_loaded() const { return indexes_loaded_; }
  /// Makes the indexes available: reads their files, and rebuilds them from the log file if one is missing or
  /// does not match the log file. A rebuild increments `rebuilt` (may be null). Errors: io_error, corrupt
  /// (the log file itself).
  Status load_indexes(Bytes& scratch, int32_t index_interval_bytes, uint32_t* rebuilt);
  /// Rebuilds offset and time index from all batches up to size_bytes(). Errors: corrupt, io_error.
  Status rebuild_indexes(Bytes& scratch, int32_t index_interval_bytes);
  /// Replaces the index files that must be written as a whole. Blocks, because it syncs them.
  Status replace_index_files();
  /// The same, but on a full disk the old files stay, and are found to be wrong again later.
  Status replace_index_files_unless_full();
  /// Drops the loaded indexes of a closed segment from memory, if the files hold them.
  void unload_indexes();
  /// Writes the entries that are not in the files yet, and adds the written files to `files`, to be synced.
  /// Skips an index file that needs a complete rewrite. That is safe, because an index that does not match
  /// the log file is rebuilt when it is loaded.
  Status write_indexes(std::vector<std::shared_ptr<io::File>>& files);
  /// True if write_indexes() would write nothing.
  bool indexes_written() const;
  /// Writes only the transaction index.
  Status write_txn_index(std::vector<std::shared_ptr<io::File>>& files);

  /// The place of the batch that holds `offset` or, if none does, of the next batch. nullopt if there is
  /// none, or if `would_block`. Checks the index entry that it uses and rebuilds indexes that do not match
  /// the log file.
  Result<std::optional<Place>> locate(Offset offset, Bytes& scratch, int32_t index_interval_bytes,
                                      ReadMode mode, bool& would_block);

  /// A position between `at_least` and `position` at which a batch begins, to start a scan from. Uses the
  /// nearest index entry; returns `at_least` if the range has no entry or the entry is wrong. The indexes
  /// must be loaded.
  uint64_t near_position(uint64_t position, uint64_t at_least, Bytes& scratch, ReadMode mode) const;

  const OffsetIndex& offset_index() const { return offset_index_; }
  const TimeIndex& time_index() const { return time_index_; }
  /// The last time entry with a timestamp <= `timestamp`. The entry is checked against its batch; if they do
  /// not match, the index is rebuilt. The indexes must be loaded.
  Result<std::optional<TimeIndex::Entry>> time_floor(int64_t timestamp, Bytes& scratch,
                                                     int32_t index_interval_bytes);

  /// The aborted transactions. The first call loads the file. Errors: corrupt, io_error.
  Result<TxnIndex*> txn_index();
  bool txn_index_loaded() const { return txn_loaded_; }
  /// Adds a transaction that a marker has aborted. Does nothing if the index already has the transaction,
  /// which can happen in a replay.
  Status note_aborted(const AbortedTxn& txn);
  /// Drops transactions whose marker is at or beyond `offset`. Errors: as txn_index().
  Status truncate_txn_index(Offset offset);
  /// Empties a damaged transaction index. The next write replaces its file.
  void forget_txn_index();
  /// Replaces the entries whose marker is below `end` by those of `rebuilt`, and returns the result. Nothing is
  /// appended to the file until txn_file_replaced() or replace_index_files() is called.
  const TxnIndex& correct_txn_index(TxnIndex rebuilt, Offset end);
  /// Reports that the file now has exactly the first `entries`.
  void txn_file_replaced(size_t entries);

  /// Greatest timestamp of the segment; -1 if no batch has one. For a closed segment this may read the time
  /// index. Errors: as load_indexes().
  Result<int64_t> max_timestamp(Bytes& scratch, int32_t index_interval_bytes);
  /// Like max_timestamp(), for the batches below `bound`.
  Result<int64_t> max_timestamp_below(Offset bound, Bytes& scratch, int32_t index_interval_bytes);

  // --- opening ---
  /// Marks the segment as closed: it ends where the next one begins.
  void set_closed(Offset next_segment_base);
  struct ScanParams {
    Offset checksums_from;  // a wrong checksum ends the scan if its batch ends beyond this offset
    int64_t wall_ms = 0;    // now; an earlier batch with a wrong checksum counts as at least this new
    int32_t index_interval_bytes = 4096;
    Offset stop_at{INT64_MAX};  // base of the next segment: a batch that reaches it does not belong here
    Offset recorded_end = kNoOffset;  // see CompactionHorizon::recorded_end()
    bool trust_index_below = true;    // begin at the last valid index entry below checksums_from
  };
  struct ScanResult {
    bool damaged = false;  // the segment then ends before the damage; the file is unchanged
    std::string damage;    // what and where
    bool overrun = false;  // the scan ended before a batch that reaches stop_at
    uint64_t bytes_scanned = 0;
    LeaderEpoch last_epoch = kNoLeaderEpoch;
  };
  /// Reads the file, from the last valid index entry on, to find its end and complete its indexes. Calls
  /// `each` for every batch. Errors: io_error.
  Result<ScanResult> scan(const ScanParams& params, Bytes& scratch, LeaderEpoch epoch_before,
                          const std::function<void(const BatchHeader&)>& each);
  /// Cuts the file where the scan ended, and syncs it.
  Status cut_at_end();
  /// False if compaction has removed all records. True if the segment cannot be read.
  bool holds_records(Bytes& scratch) const;
  /// Header of the first batch; nullopt if empty.
  Result<std::optional<BatchHeader>> first_header(Bytes& scratch);

  /// Wall time of the first append, for rolling by age; nullopt: none yet.
  std::optional<int64_t> first_append_wall_ms;
  /// Wall time of the last append by this process.
  std::optional<int64_t> last_append_wall_ms;
  /// True if there were writes since the last sync that is known to have succeeded.
  bool dirty = false;

 private:
  // The content of an index file. Entries that were synced are never rewritten in place.
  enum class FileState : uint8_t {
    absent,
    prefix,   // the file has exactly the entries counted in *_entries_written_
    longer,   // like prefix, followed by entries that must be cut off
    unknown,  // must be replaced as a whole
  };

  void note_timestamp(const BatchHeader& batch);
  void index_batch(const BatchHeader& batch, uint64_t position, int32_t index_interval_bytes);
  void clear_indexes();
  Status index_whole_file(Bytes& scratch, int32_t index_interval_bytes);
  Result<uint64_t> adopt_indexes(int64_t trusted, Bytes& scratch);
  Result<ScanResult> walk(const ScanParams& params, uint64_t start, Bytes& scratch, LeaderEpoch epoch_before,
                          const std::function<void(const BatchHeader&)>& each);
  bool has_timestamps(Bytes& scratch) const;
  bool has_later_timestamp(uint64_t from, int64_t timestamp, Bytes& scratch) const;
  bool names_a_batch(const TimeIndex::Entry& entry, Bytes& scratch) const;
  bool names_a_batch(const TimeIndex::Entry& entry, uint64_t from, Bytes& scratch) const;
  void find_max_timestamp(Bytes& scratch);
  Status write_index(FileKind kind, FileState state, const Bytes& bytes, size_t keep_bytes,
                     std::vector<std::shared_ptr<io::File>>& files);

  io::Disk& disk_;
  std::string directory_;
  Offset base_offset_;
  Offset next_offset_;
  std::shared_ptr<io::File> file_;
  TailFile* tail_ = nullptr;
  uint64_t size_bytes_;
  OffsetIndex offset_index_;
  TimeIndex time_index_;
  TxnIndex txn_index_;
  size_t offset_entries_written_ = 0;
  size_t time_entries_written_ = 0;
  size_t txn_entries_written_ = 0;
  int64_t max_timestamp_ = -1;
  Offset max_timestamp_offset_ = kNoOffset;
  bool max_timestamp_known_ = true;
  bool indexes_loaded_ = true;
  uint32_t indexings_ = 0;  // how often offset and time index were rebuilt
  FileState index_files_ = FileState::absent;
  FileState txn_file_ = FileState::absent;
  bool txn_loaded_ = true;
};

}  // namespace millrace::log
