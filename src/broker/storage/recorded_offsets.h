// The offsets that the data directories record about their partitions: in the checkpoint files, in the
// manifest (the offsets of all logs at a clean stop) and in the commit file (the durable end of each log: how
// far it is synced). A directory is named by its position in log.dirs. Used on the control loop; the
// functions marked "blocking" run on the disk's thread pool.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "broker/request/view.h"
#include "log/directory/commit_file.h"
#include "log/directory/data_directory.h"

namespace millrace::broker {

class DataDirectories;
struct MovedOffsets;
struct OpenPlan;
struct PartitionSpec;

class RecordedOffsets {
 public:
  /// The contents of a directory's checkpoint files.
  struct Checkpoints {
    log::OffsetCheckpoint recovery_points;
    log::OffsetCheckpoint log_starts;
    std::optional<log::TopicIdCheckpoint> topic_ids;  // to which topic the entries belong; nullopt: unknown
    bool topic_ids_damaged = false;                   // `topic_ids` is then empty
    bool is_of(const log::TopicPartition& key, const Uuid& topic_id) const {
      if (!topic_ids) return true;
      const auto it = topic_ids->find(key);
      return it != topic_ids->end() && it->second == topic_id;
    }
    log::OffsetCheckpoint cleaned_ends;
    /// Whether the checkpoints show that the partition had records on disk under this topic id.
    bool reached_disk(const log::TopicPartition& key, const Uuid& topic_id) const {
      const auto end = recovery_points.find(key);
      if (!topic_ids || end == recovery_points.end() || !is_of(key, topic_id)) return false;
      const auto start = log_starts.find(key);
      return end->second > (start == log_starts.end() ? Offset(0) : start->second);
    }
    log::OffsetCheckpoint high_watermarks;
  };

  RecordedOffsets(io::Disk& disk, const DataDirectories& directories, Trace trace)
      : disk_(disk), directories_(directories), trace_(std::move(trace)) {}

  /// Reads the checkpoints and the manifest of a directory, and lists its partitions. Blocking. Errors: those
  /// of reading, and of writing the first topic id checkpoint.
  Result<log::DirectoryListing> read(size_t index);
  /// The checkpoints of each directory, as they were at the start.
  const std::vector<Checkpoints>& checkpoints() const { return checkpoints_; }
  /// Writes recovery points, log starts and high watermarks. Blocking; `partitions` may be in any directory.
  /// `known`: a copy of checkpoints(), made on the control loop.
  Status write_checkpoints(const std::vector<PartitionRef>& partitions,
                           const std::vector<Checkpoints>& known) const;

  /// If the partition is in directory `to`, but its offsets are recorded in another one: copies its entries of
  /// checkpoints() to `to`, and returns what the commit file of `to` must get.
  std::optional<MovedOffsets> take_over(size_t to, const log::TopicPartition& key, const Uuid& topic_id);

  /// Sets the offsets in the plan of a partition that was found in plan.directory.
  void fill_in_found(OpenPlan& plan) const;
  /// Looks up a partition whose files were not found. Returns the data directory that recorded the highest
  /// durable end for it, and that offset; nullopt if no directory recorded synced records.
  std::optional<std::pair<size_t, Offset>> lost(const log::CommitKey& key) const;
  /// Sets the log start in the plan of a partition whose files are missing from plan.directory.
  void fill_in_lost(OpenPlan& plan) const;
  /// Sets the log start in the plan of a new partition.
  void fill_in_new(OpenPlan& plan) const;
  /// Whether the checkpoints of a directory that went offline during the start show records of the partition.
  bool in_offline_directory(const PartitionSpec& spec) const;
  /// Checks that a partition whose files were not found never had any records. Error: corrupt, if a manifest
  /// lists the partition or a checkpoint shows records of it.
  Status check_never_written(const PartitionSpec& spec) const;

  /// Removes the partition from all commit files but that of `except`, with their next write.
  void forget_offsets(const log::CommitKey& key, const partition::CommitRecorder* except = nullptr) const;
  /// Forgets that records of the partition ever were on disk: if it comes back, it may start empty.
  void forget_checkpoints(const log::TopicPartition& key);
  /// Call it when every partition in the first metadata image has an OpenPlan: the manifests are not needed
  /// any more.
  void forget_manifests();

 private:
  /// Another data directory that has recorded offsets of the partition, if `directory` has recorded none.
  std::optional<size_t> recorded_elsewhere(size_t directory, const log::TopicPartition& key,
                                           const Uuid& topic_id) const;
  const log::RestingLog* at_rest(size_t directory, const PartitionSpec& spec) const;
  void keep_absent(size_t directory, const Checkpoints& known, Checkpoints& sheet) const;

  io::Disk& disk_;
  const DataDirectories& directories_;
  Trace trace_;
  std::vector<Checkpoints> checkpoints_;
  std::vector<std::optional<log::Manifest>> manifests_;  // from the last clean stop; empty once used
};

}  // namespace millrace::broker
