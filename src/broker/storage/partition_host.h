// Opens the partitions of this broker in its data directories. Used on the control loop, which makes a plan
// for each partition; the functions marked "blocking" access the disk and run on the disk's thread pool.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "broker/request/view.h"
#include "broker/storage/data_directories.h"
#include "broker/storage/found_partitions.h"
#include "broker/storage/missing_directories.h"
#include "broker/storage/moved_partitions.h"
#include "broker/storage/open_plan.h"
#include "broker/storage/partition_placement.h"
#include "broker/storage/recorded_offsets.h"

namespace millrace::broker {

class PartitionHost {
 public:
  PartitionHost(io::Disk& disk, const io::Clock& clock, io::Random& random, Trace trace,
                std::function<void(const std::string& partition_path, const Error&)> on_storage_failure);

  DataDirectories& data_directories() { return directories_; }
  const DataDirectories& data_directories() const { return directories_; }
  RecordedOffsets& recorded() { return recorded_; }
  MissingDirectories& missing() { return missing_; }
  const MissingDirectories& missing() const { return missing_; }
  PartitionPlacement& placement() { return placement_; }
  FoundPartitions& found() { return found_; }
  const FoundPartitions& found() const { return found_; }
  const MovedPartitions& moved() const { return moved_; }

  /// The broker's session, which replicated partitions check before an append. Set it before the first
  /// open().
  void set_lease(std::shared_ptr<const partition::Lease> lease) { lease_ = std::move(lease); }
  /// Whether a compacted log has closed a segment since the last call. Any thread.
  bool take_closed_compacted() { return closed_compacted_->exchange(false, std::memory_order_relaxed); }
  /// Recovers the data directories, reads their checkpoints and lists the partitions. Call it once, after
  /// DataDirectories::open, when nothing else can refuse the start. Blocking. Errors: those of
  /// DataDirectories::recover.
  Status recover_directories();
  /// Whether recover_directories() has succeeded. Until then a stop must write nothing.
  bool recovered() const { return recovered_; }
  /// DataDirectories::open and recover_directories().
  Status open_directories(const DataDirectories::Params& params);
  /// Call it after every partition was closed. Writes the last durable ends (how far each log is synced), the
  /// manifests (the offsets of the closed logs), and then the clean-shutdown markers. A directory that holds
  /// other partitions (damaged ones, or ones not assigned to this broker) gets no marker, because the marker
  /// would declare them clean, too. Blocking.
  Status write_clean_markers(const std::vector<PartitionRef>& partitions, BrokerEpoch epoch);

  /// Chooses the partition's directory: the one that holds its data, or for a new partition the one with the
  /// fewest partitions, if possible one with free space. Errors: kafka_storage_error (the data are in a
  /// directory that is offline or missing, or all directories are offline), unknown_topic_id (the data here
  /// are of another topic of that name), corrupt.
  Result<OpenPlan> plan(PartitionSpec spec);
  /// Opens the partition and begins to lead or to follow. If plan.rest is set and this broker leads as the
  /// only replica, the log's files stay closed until they are needed. A new log gets its files with the first
  /// append. Blocking, any thread.
  Result<PartitionRef> open(const OpenPlan& plan) const;
  /// Call it after open() succeeded: drops what was recorded about the partition at start. No open() may be running.
  void opened(const OpenPlan& plan, partition::Partition& partition);
  /// Call it when open() failed, so that a later plan() knows the directories that are still in the way.
  void abandon(const OpenPlan& plan);

  /// Records that the partition's local data are damaged or missing. As soon as other replicas have its
  /// records (PartitionSpec::expendable), the replica starts again from empty and fetches them from the
  /// leader. The damaged files are kept under another name.
  void found_damaged(const log::CommitKey& key) { damaged_.insert(key); }
  /// Damaged partitions that have not started again from empty.
  const std::set<log::CommitKey>& damaged() const { return damaged_; }
  /// Partitions whose log ends below the known high watermark, because an unclean stop lost unsynced records.
  /// They are reported like damaged ones, but their remaining records are valid.
  const std::set<log::CommitKey>& unsynced() const { return unsynced_; }
  /// Partitions whose log ended below its CompactionHorizon at the start: it was repaired, or was being copied. They do
  /// not lead before the registration has reported them.
  const std::set<log::CommitKey>& incomplete() const { return incomplete_; }

  /// The path to which the directory of a deleted partition is renamed.
  std::string tombstone(const partition::Partition& partition);
  /// Call it when a partition is removed. DataDirectories::flush_commit_files() writes the change to disk.
  void forget(const partition::Partition& partition);
  /// Call it when the directory of a removed partition could not be renamed. open() then puts it aside before it
  /// creates a log at that path. No open() may be running.
  void note_left_behind(std::string path) { left_behind_.insert(std::move(path)); }

 private:
  /// Fills in the plan from its spec and from the directories and offsets found on disk.
  Status complete(OpenPlan& plan);
  /// After a plan has failed, keeps its `stale` and `rebuild` for the partition's next plan.
  void keep_for_later(const OpenPlan& plan);
  Status put_aside(const std::string& path, bool damaged) const;

  io::Disk& disk_;
  const io::Clock& clock_;
  io::Random& random_;
  std::shared_ptr<const partition::Lease> lease_;
  std::set<std::string> left_behind_;  // paths
  const std::shared_ptr<std::atomic<bool>> closed_compacted_ = std::make_shared<std::atomic<bool>>(false);
  Trace trace_;
  std::function<void(const std::string&, const Error&)> on_storage_failure_;
  DataDirectories directories_{disk_, clock_, random_, trace_, on_storage_failure_};
  RecordedOffsets recorded_{disk_, directories_, trace_};
  MissingDirectories missing_{directories_};
  PartitionPlacement placement_{directories_};
  FoundPartitions found_{disk_, directories_, recorded_, placement_, trace_};
  MovedPartitions moved_{disk_, directories_, recorded_, trace_};
  bool recovered_ = false;
  std::set<log::CommitKey> damaged_;
  std::set<log::CommitKey> unsynced_;
  std::set<log::CommitKey> incomplete_;
  /// OpenPlan::stale of plans that failed.
  std::map<log::TopicPartition, std::vector<std::string>> stale_;
};

}  // namespace millrace::broker
