// Changes to a partition directory that an operator requests while no broker runs: removing damaged bytes so
// that the rest can be served again, and adopting a directory from elsewhere. The caller holds the data
// directory's lock. Everything is durable when a call returns. An interrupted call is simply repeated.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"
#include "log/directory/commit_file.h"
#include "log/inspect/verify.h"
#include "record/control_batch.h"

namespace millrace::log {

enum class RepairMode : uint8_t {
  drop_from_damage,  // the log ends before the first damage; everything after it is removed
  skip_damaged,      // only damaged bytes are removed: their offsets become a hole
};

struct Loss {
  std::string path;       // of the segment; empty: these bytes do not exist any more
  uint64_t position = 0;  // in the segment
  uint64_t bytes = 0;
  Offset from;  // offsets [from, to) are lost
  Offset to;
  std::string why;
};

/// Takes the place of a lost transaction marker, in a gap or after the last batch (lost_markers.h).
struct RestoredMarker {
  Offset offset;
  LeaderEpoch leader_epoch;
  int64_t timestamp_ms = 0;
  record::EndTransactionMarker content;
};

/// A transaction that may have lost its marker, and whose outcome no file proves.
struct UndecidedTxn {
  ProducerId producer;
  Offset offset;  // of its first batch before the damage
};

/// The operator's answers for undecided transactions, by UndecidedTxn::offset. True means committed.
using TxnDecisions = std::map<Offset, bool>;

struct RepairPlan {
  std::string directory;
  RepairMode mode = RepairMode::drop_from_damage;
  std::vector<Loss> losses;  // ascending; empty: nothing is damaged
  Offset start;
  Offset end;                                           // of the batches that stay
  Offset recorded_end = kNoOffset;                      // see walk_segment()
  std::vector<Offset> segments;                         // base offsets before the repair
  std::vector<std::pair<std::string, uint64_t>> zeros;  // written ahead: path of the segment, and position
  std::vector<RestoredMarker> markers;                  // ascending
  std::vector<UndecidedTxn> undecided;  // ascending; the plan cannot be carried out unless this is empty

  /// After the repair.
  Offset log_end() const { return markers.empty() ? end : std::max(end, markers.back().offset + 1); }
};

/// Reads the whole partition and lists the ranges that a repair would remove. `check` has the log start,
/// recovery point and durable end (the end of the synced records) from the files of the data directory.
/// Errors: not_found, io_error, invalid_argument (the other mode is needed), those of find_lost_markers().
Result<RepairPlan> plan_repair(io::Disk& disk, const std::string& directory, RepairMode mode,
                               const PartitionCheck& check, const TxnDecisions& decisions = {});
/// Carries out the plan: saves the removed bytes in .lost files beside the segments, cuts the segments, and
/// removes or rebuilds files that were derived from these bytes (indexes, later snapshots, leader epochs). The log
/// then counts as incomplete (CompactionHorizon). Errors: io_error, no_space, invalid_argument (the plan has undecided transactions; nothing is changed).
Status carry_out(io::Disk& disk, const RepairPlan& plan);

/// Identifies a partition in the files of its data directory.
struct PartitionKey {
  TopicPartition name;
  std::optional<Uuid> topic_id;
};
/// Records in the checkpoints and the commit file (commit_file.h) of `data_directory` that the partition ends
/// at `end` and is durable up to there. If `end` is nullopt, removes the partition from these files, so that
/// the whole partition is recovered. The recorded log start is raised to `start`, and the high watermark is lowered to
/// `committed_max`: no other replica has the markers that a repair has appended.
Status record_end(io::Disk& disk, const std::string& data_directory, const PartitionKey& key,
                  std::optional<Offset> end, Offset start = Offset(0),
                  Offset committed_max = Offset(INT64_MAX));
/// Removes the log from the manifest, so that the next start opens the log and does not compare it with that entry.
Status leave_manifest(io::Disk& disk, const std::string& data_directory, const TopicPartition& name);

/// Sets the durable end of a partition in the commit file of `data_directory`, if that file exists. The whole
/// partition is still recovered at the next start, but anything missing below `end` then counts as damaged or
/// compacted. With `start`, the log start is set too, and a missing file is created.
Status vouch(io::Disk& disk, const std::string& data_directory, const CommitKey& key, Offset end,
             std::optional<Offset> start = std::nullopt);

struct Adoption {
  Uuid topic_id;
  LeaderEpoch leader_epoch{0};        // written into every batch: the new cluster has its own epochs
  Offset recorded_start{0};           // the log start that the data directory has recorded for this partition
  std::optional<Offset> log_start{};  // the operator's choice; required if records below recorded_start exist
  bool compacted = false;             // the operator says that gaps between segments come from compaction
};
struct Adopted {
  uint64_t batches = 0;
  uint64_t rewritten = 0;  // batches that had another leader epoch
  Offset start{0};
  Offset end{0};
};
/// Gives a directory from another topic or cluster to topic `topic_id`. Sets the leader epoch in every batch,
/// which is possible because the checksum does not cover it. Everything is on disk on return. Errors: corrupt
/// (damage) and invalid_argument, after which nothing is changed; not_found, io_error.
Result<Adopted> adopt(io::Disk& disk, const std::string& directory, const Adoption& adoption);

}  // namespace millrace::log
