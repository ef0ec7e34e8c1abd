// The commit file of a data directory. It records the durable end of each partition (the offset below which
// all records are synced), at most 50 ms late. After a crash, invalid bytes below a recorded end are damage,
// and invalid bytes above it are a torn tail (an unfinished write). The file is append-only. When it has
// grown too large, it is replaced by a new one (replace_file).
//
// Frame (big-endian):
//   0 payload bytes u32 | 4 CRC-32C of kind and payload u32 | 8 kind u8 | 9 payload
//   kind 1, durable ends: i32 entries, each: topic id 16 bytes | partition i32 | end offset i64
//   kind 2, caps: the same entries; the recovery point in the checkpoint file is valid at most up to `end`
//           (written before a truncation; -1 removes the cap after the checkpoint file was written again)
//   kind 3, log starts: the same entries; synced before the records below the log start are removed
//           (-1 removes the log start of a partition that has left)
//   kind 4, presences: the same entries; 0 if the partition was opened in this data directory, -1 if it has left
// A later entry replaces an earlier one, also when it is lower (truncation). Bytes at the end that do not
// verify are a torn tail and are cut off. Bytes in the middle that do not verify are damage. No entry depends
// on an earlier one, so reading continues at the next frame that verifies, and the file is rewritten.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"

namespace millrace::log {

struct CommitKey {
  Uuid topic_id;
  PartitionId partition;
  auto operator<=>(const CommitKey&) const = default;
};
using DurableEnds = std::map<CommitKey, Offset>;

/// Whether a partition was opened in a data directory, or has left it since (deleted or moved).
enum class Presence : uint8_t { served, left };
using Presences = std::map<CommitKey, Presence>;

inline constexpr std::string_view kCommitFileName = "commit-file";
inline constexpr size_t kCommitFileMaxBytes = 64u << 20;

/// Each CommitFile has a single owner, which serialises the calls. Calls may block.
class CommitFile {
 public:
  /// Opens or creates the file; `ends` receives the recorded durable ends.
  static Result<std::unique_ptr<CommitFile>> open(io::Disk& disk, const std::string& data_directory,
                                                  DurableEnds* ends);
  /// Appends one frame of durable ends and syncs it if `sync`. Rewrites the file when it has passed its size
  /// limit. Errors: no_space (nothing was recorded; the same changes may be recorded later), io_error.
  Status record(std::span<const std::pair<CommitKey, Offset>> changes, bool sync);
  /// Like record(), for upper limits of recovery points.
  Status record_caps(std::span<const std::pair<CommitKey, Offset>> changes, bool sync);
  /// Like record(), for log start offsets.
  Status record_starts(std::span<const std::pair<CommitKey, Offset>> changes, bool sync);
  /// Records a truncation durably: the lower durable end, a cap at or below it, and the new log start if there
  /// is one. If the disk is full, none of them is recorded.
  Status record_truncation(const CommitKey& key, Offset end, std::optional<Offset> start);
  /// Like record(), and always syncs. Writes only what changes: `left` is recorded only after `served`.
  Status record_presences(const Presences& changes);
  /// Removes the `left` entries, except those of `listed`. They leave the file at the next rewrite.
  void forget_left_except(const std::set<CommitKey>& listed);
  /// Durably cancels the offsets of partitions that were deleted or moved, so that they do not apply if a
  /// partition returns. Returns those that had offsets; they now have the cap 0, because the checkpoint file may
  /// still list them. Errors: as record().
  Result<std::vector<CommitKey>> forget(const std::set<CommitKey>& keys);
  const DurableEnds& ends() const { return ends_; }
  const DurableEnds& caps() const { return caps_; }
  const DurableEnds& starts() const { return starts_; }
  const Presences& presences() const { return presences_; }
  /// True if open() found invalid bytes in the middle of the file.
  bool was_damaged() const { return was_damaged_; }
  uint64_t size_bytes() const { return size_; }
  void set_rewrite_bytes(uint64_t bytes) { rewrite_bytes_ = bytes; }

  static Bytes encode(std::span<const std::pair<CommitKey, Offset>> changes);
  static Bytes encode_caps(std::span<const std::pair<CommitKey, Offset>> changes);
  static Bytes encode_starts(std::span<const std::pair<CommitKey, Offset>> changes);
  struct Replayed {
    DurableEnds ends;
    DurableEnds caps;
    DurableEnds starts;
    Presences presences;
    size_t bytes = 0;      // up to the end of the last frame that verifies
    bool damaged = false;  // the file has invalid bytes before position `bytes`
  };
  static Replayed replay(ByteView file);
  /// Encodes a whole file with the entries of `known`.
  static Bytes encode_all(const Replayed& known);

 private:
  CommitFile(io::Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}
  /// The next frame overwrites the last `padding` bytes of `frames`, so it needs no new space for them.
  Status append(ByteView frames, bool sync, size_t padding = 0);
  Status rewrite();
  uint64_t rewrite_at() const;

  io::Disk& disk_;
  std::string path_;
  std::shared_ptr<io::File> file_;
  uint64_t size_ = 0;
  uint64_t rewrite_bytes_ = 4u << 20;
  DurableEnds ends_;
  DurableEnds caps_;
  DurableEnds starts_;
  Presences presences_;
  uint64_t reserved_until_ = 0;
  bool was_damaged_ = false;
};

}  // namespace millrace::log
