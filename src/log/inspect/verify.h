// The offline check of data: compares the files of a partition directory with each other, and the files of a
// data directory with the partitions in it. Reads only; continues after damage. `verify disk` prints the
// result.
//
// `damage`: bytes that a broker would refuse or serve wrongly, or that are missing although they were
// durable. `note`: something that the next start repairs itself (a missing index, an unfinished write after
// the synced records, leftover files), or that may be intended (holes in the offsets of a compacted log).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"
#include "log/directory/checkpoints.h"
#include "log/directory/commit_file.h"
#include "log/directory/data_directory.h"
#include "log/segment/batch_header.h"

namespace millrace::log {

enum class Severity : uint8_t { note, damage };

struct Finding {
  Severity severity = Severity::damage;
  std::string path;
  std::optional<uint64_t> position;  // byte in the file; nullopt: the file as a whole
  Offset offset = kNoOffset;         // first offset concerned, if any
  std::string what;
};

/// "PATH: position 17, offset 42: what"
std::string text_of(const Finding& finding);

/// The maximum number of findings stored for one partition or directory; further ones are only counted.
inline constexpr size_t kFindingsMax = 200;

struct Findings {
  std::vector<Finding> list;
  uint64_t damages = 0;
  uint64_t notes = 0;

  void add(Finding finding);
  void append(const Findings& other);
};

// --- reading one segment, continuing after damage ---

/// Bytes that are not a valid batch. The batches before them end at `expected`; the next valid batch begins
/// at `next` (kNoOffset: there is none in this file).
struct DamagedSpan {
  uint64_t position = 0;
  uint64_t bytes = 0;
  Offset expected = kNoOffset;
  Offset next = kNoOffset;
  std::string what;
  bool zeros_to_end = false;  // the rest of the file is zeros
};

inline constexpr size_t kEpochPosition = 12;  // of the leader epoch in a batch

struct WalkedBatch {
  BatchHeader header;
  uint64_t position = 0;
  ByteView bytes;  // the whole batch; valid only during the callback
};

struct SegmentWalk {
  uint64_t batches = 0;
  uint64_t records = 0;
  uint64_t file_bytes = 0;
  Offset end = kNoOffset;            // offset after the last valid batch; the base offset if there is none
  std::vector<DamagedSpan> damaged;  // at most kFindingsMax
};

/// Reads a segment file. After damage it continues at the next batch with a correct checksum and offsets in
/// [end so far, `limit`). `recorded_end`: for the last segment, see CompactionHorizon. Errors: not_found, io_error.
Result<SegmentWalk> walk_segment(io::Disk& disk, const std::string& path, Offset base, Offset limit,
                                 const std::function<void(const WalkedBatch&)>& each,
                                 Offset recorded_end = kNoOffset);

/// Position of the first valid batch after `position` with offsets in [expected, limit); `end` if there is
/// none. If the damaged bytes at `position` still have a correct batch length, the search uses it. Errors:
/// io_error.
Result<uint64_t> next_sound_batch(const io::File& file, uint64_t position, uint64_t end, Offset expected,
                                  Offset limit);

// --- one partition ---

struct PartitionCheck {
  bool records = false;             // also decompress and decode every record
  bool clean = false;               // the data directory was closed cleanly
  Offset recovery_point{0};         // from the checkpoint
  Offset durable_end{0};            // from the commit file
  std::optional<Offset> log_start;  // from the checkpoint
  bool log_start_exact = false;     // retention cannot have gone beyond it: a later first segment is damage
  std::optional<Uuid> topic_id;     // from the cluster metadata
  bool holes_are_damage = false;    // the cluster metadata say that the topic is not compacted
  std::set<Offset> buffered;        // segments whose last bytes may be only in the tail buffer
  /// False if the data directory knows of no record of the partition: it was moved or copied here, and its log
  /// start and newest records may still be in another one. A log start alone can be left from an earlier stay.
  bool written_here = false;
  /// Called after each segment with its size in bytes (progress).
  std::function<void(uint64_t)> on_bytes;
};

/// Whether `span` is only zeros that a broker wrote ahead and that its next start removes. `next_segment`: the
/// base offset of the segment after this one; nullopt if there is none.
bool is_written_ahead(const DamagedSpan& span, const PartitionCheck& check,
                      std::optional<Offset> next_segment);

struct PartitionVerdict {
  uint64_t segments = 0;
  uint64_t batches = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
  Offset start{0};
  Offset end{0};
  Findings findings;
};

/// Checks everything in one partition directory. Errors: not_found, io_error.
Result<PartitionVerdict> verify_partition(io::Disk& disk, const std::string& directory,
                                          const PartitionCheck& check = {});

// --- one data directory ---

/// A file with pending records (log/directory/pending_records.h).
struct PendingFile {
  std::string path;
  std::string partition;  // the name of its directory; empty if the file is damaged
  CommitKey key;

  bool may_belong_to(const PartitionDirectory& directory) const;
};

struct DirectoryVerdict {
  std::string path;
  std::optional<MetaProperties> meta;
  bool clean = false;
  OffsetCheckpoint recovery_points;
  OffsetCheckpoint log_starts;
  OffsetCheckpoint high_watermarks;
  OffsetCheckpoint cleaned_ends;
  std::optional<TopicIdCheckpoint> topic_ids;  // none: the offsets belong to the topics with these names
  DurableEnds durable_ends;
  DurableEnds recovery_caps;
  DurableEnds recorded_starts;
  /// By partition directory: the offset from which the next start restores records from the journal.
  std::map<std::string, Offset> journaled;
  /// By partition directory: the segments that the next start completes from the tail buffer or a pending file.
  std::map<std::string, std::set<Offset>> buffered;
  std::vector<PartitionDirectory> partitions;  // a topic id with a flipped bit is corrected
  std::vector<PendingFile> pending;
  Findings findings;
};

/// Checks the files of a data directory that belong to no partition, and lists its partitions. Errors:
/// not_found, io_error.
Result<DirectoryVerdict> verify_directory(io::Disk& disk, const std::string& path);

/// Collects the offsets and other facts that the data directory's files record for one partition.
PartitionCheck check_of(const DirectoryVerdict& directory, const PartitionDirectory& partition);
/// Like check_of(), but a directory without a topic id counts as one of `assumed_id`, or else of the topic that
/// the data directory has under its name.
PartitionCheck recorded_of(const DirectoryVerdict& directory, PartitionDirectory partition,
                           const std::optional<Uuid>& assumed_id = {});

}  // namespace millrace::log
