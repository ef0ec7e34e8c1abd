// One compaction run over one log (cleanup.policy=compact), in bounded steps, outside the partition's lock.
//
//   plan      LogCompactor::plan_compaction, called on a copy of the log, lists the closed segments that
//             cannot change any more (the "sources"), and takes shared references to their files
//   map       reads the dirty part: last offset of every key, for as many keys as the memory limit allows
//   decide    only if there are transactions: reads all headers to find out which of them were aborted
//   clean     from the front: groups of segments become one .cleaned segment each (see cleaned_batch.h)
//   swap      LogCompactor::begin_swap renames the segment to .swap; the directory is synced (no lock);
//             finish_swap puts the segment in place and renames its sources to .deleted
//
// After a crash the next open finds either the old or the new content. It removes .cleaned files. It
// completes the swap for a .swap file. That is safe because the name and the content of that file are on disk
// before any source is renamed.
//
// Segments stay contiguous: a cleaned segment always ends with a batch that reaches the base offset of the
// next segment, if necessary a batch without records. So holes exist only inside segments, and a missing
// segment can be detected, even if the topic's cleanup policy changes later.
//
// Everything that is read is checked (CRC, order, bounds). Damage ends the run with `corrupt` and changes
// nothing. The run has no threads and no clock.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "io/disk.h"
#include "log/compaction/cleaned_batch.h"
#include "log/compaction/cleaned_segment.h"
#include "log/compaction/compaction_horizon.h"
#include "log/compaction/offset_map.h"
#include "log/log_config.h"
#include "log/producers/producer_state.h"
#include "log/producers/snapshot_markers.h"
#include "log/segment/batch_header.h"
#include "record/codec.h"

namespace millrace::log {

/// The closed segments that cannot change any more when the run begins.
struct CompactionPlan {
  struct Source {
    Offset base_offset;
    Offset next_offset;
    uint64_t size_bytes = 0;
    std::shared_ptr<io::File> file;
  };
  std::string directory;
  LogConfig config;
  int64_t now_wall_ms = 0;
  uint64_t generation = 0;  // the log's truncation count; the run ends if it changes
  Offset first_dirty{0};
  Offset log_start{0};
  Offset removable_end{INT64_MAX};  // a follower still needs the tombstones and markers from here on
  std::vector<Source> sources;      // from the first segment on, ascending, contiguous
  std::vector<Source> later;        // the remaining segments; transactions of the sources may end there
  std::unordered_map<ProducerId, LastOfProducer> producers;
  std::vector<Offset> snapshots;  // offsets of the log's producer snapshots, ascending

  Offset end() const { return sources.empty() ? first_dirty : sources.back().next_offset; }
};

struct CompactionLimits {
  size_t map_bytes = 128u << 20;   // log.cleaner.dedupe.buffer.size, this run's share
  double map_load_factor = 0.9;    // log.cleaner.io.buffer.load.factor
  size_t read_bytes = 256u << 10;  // per read; log.cleaner.io.buffer.size, this run's share
  HashSecret secret;
};

struct CompactionStats {
  uint64_t bytes_read = 0;
  uint64_t bytes_written = 0;
  uint64_t bytes_before = 0;  // of the replaced segments
  uint64_t bytes_after = 0;
  uint64_t records_dropped = 0;
  uint64_t batches_dropped = 0;
  uint32_t segments_before = 0;
  uint32_t segments_after = 0;
  size_t keys = 0;
};

/// A finished .cleaned segment and the segments that it replaces.
struct CleanedGroup {
  Offset base_offset;
  Offset next_offset;
  uint64_t size_bytes = 0;
  std::vector<std::shared_ptr<io::File>> sources;  // the files that were read, ascending
  uint64_t generation = 0;
  CompactionHorizon horizon{};  // of this group alone; it must be on disk before the swap
};

class Compaction {
 public:
  enum class State : uint8_t {
    working,
    group_ready,  // the caller swaps the segment ready() into the log, then calls group_swapped()
    done,         // everything below cleaned_end() is clean
  };

  Compaction(io::Disk& disk, CompactionPlan plan, CompactionLimits limits);

  const CompactionPlan& plan() const { return plan_; }
  /// Continues for about `bytes` of reading and writing. Blocks. Errors: corrupt (what and where), no_space,
  /// io_error, limit_exceeded, unsupported_compression_type. After an error only abandon() may be called.
  Result<State> step(uint64_t bytes);
  const CleanedGroup& ready() const;
  void group_swapped();
  /// Removes an unfinished segment.
  void abandon();

  /// True if step() failed with io_error while writing or syncing: the directory cannot be trusted any more.
  /// A full disk does not count.
  bool write_failed() const { return write_failed_; }

  /// Where the next run begins.
  Offset cleaned_end() const { return map_end_; }
  /// The end of the last offsets that already had no record when this run read them.
  Offset last_gap_end() const { return last_gap_end_; }
  const CompactionStats& stats() const { return stats_; }

 private:
  enum class Phase : uint8_t { mapping, deciding, cleaning, swapping, done };

  Status map_some(uint64_t& budget);
  Result<bool> map_batch(const record::BatchView& batch);
  void begin_mapping();
  Status decide_some(uint64_t& budget);
  /// Handles a control batch in the phase `deciding`.
  Status end_transaction();
  /// True if a transaction that began in the sources has not reached its marker.
  bool undecided() const { return fates_->first_unstable_offset(Offset(INT64_MAX)).has_value(); }
  void begin_group();
  Status clean_some(uint64_t& budget);
  Status clean_one(const record::BatchView& batch, bool& differs);
  Status finish_group();
  Status written(Status status);
  /// Reads and verifies the next batch of the source at `source_`; nullopt at its end.
  Result<std::optional<record::BatchView>> next_batch(uint64_t& budget);
  /// Moves the read position to the beginning of segment number `source`. The segments of plan_.later are
  /// numbered after those of plan_.sources.
  void read_from(size_t source);
  const CompactionPlan::Source& source(size_t i) const {
    return i < plan_.sources.size() ? plan_.sources[i] : plan_.later[i - plan_.sources.size()];
  }
  Error damage(const std::string& what) const;
  /// Adds the file name and position of the current batch to `error`.
  Error located(const Error& error) const;

  io::Disk& disk_;
  CompactionPlan plan_;
  CompactionLimits limits_;
  OffsetMap map_;
  record::Codecs codecs_;
  CompactionStats stats_;
  Bytes scratch_;
  Phase phase_ = Phase::mapping;
  Offset map_end_{0};
  Offset decided_end_{0};               // after the last marker that ends a transaction of the sources
  std::optional<ProducerState> fates_;  // set when the dirty part contains a transaction
  std::vector<AbortedTxn> aborted_;
  PassingTransactions transactions_;
  SnapshotMarkers markers_{disk_, plan_.directory, plan_.snapshots};

  // The read position.
  size_t source_ = 0;
  std::optional<BatchScanner> scanner_;
  Offset next_offset_{0};  // the next batch must not begin below it

  // The group being cleaned: sources [group_first_, group_end_).
  size_t group_first_ = 0;
  size_t group_end_ = 0;
  bool looking_ = false;  // dry run, so that a segment in which nothing changes is not rewritten
  PassingTransactions transactions_before_;
  BatchHeader last_batch_{};
  Offset last_gap_end_{0};
  Offset removed_end_{0};  // after the last batch that has lost an expired tombstone or marker
  std::unique_ptr<CleanedSegment> output_;
  bool write_failed_ = false;
  CleanedGroup ready_;
};

}  // namespace millrace::log
