// The data directories of this broker and the partitions in them. Used on the control loop, which makes the
// plans; the functions marked "blocking" access the disk and run on the disk's thread pool.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/trace.h"
#include "broker/view.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/random.h"
#include "log/data_directory.h"
#include "partition/commit_journal.h"
#include "partition/directory_state.h"
#include "partition/partition.h"

namespace millrace::broker {

inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";

class PartitionHost {
 public:
  struct Params {
    std::vector<std::string> log_dirs;
    std::string cluster_id;  // empty: taken from the directories
    BrokerId node_id;
    partition::SharedSync::Options shared_sync;
  };
  /// What a partition should be, according to the image.
  struct Spec {
    partition::PartitionName name;
    Uuid topic_id;
    std::shared_ptr<const partition::PartitionConfig> config;
    partition::Partition::Leadership leadership;
    /// The metadata assigned it to this broker before this start. If a directory is missing, its data may be
    /// there.
    bool existing = false;
    bool leads = true;  // false: opened as a follower that does not know its leader yet
    /// Other replicas have the data, and this one is neither in the ISR nor in the ELR: it may start empty.
    bool expendable = false;
    /// Its data directory according to the metadata; zero: not recorded.
    Uuid directory = {};
  };
  /// Everything that open() needs, so that many partitions can be opened at the same time.
  struct OpenPlan {
    Spec spec;
    size_t directory = 0;
    std::string path;
    std::vector<std::string> stale;  // of another topic of this name, or damaged: renamed before the open
    bool anew = false;               // the data here are given up, as other replicas have them
    bool create = false;
    bool clean = false;
    std::optional<log::RestingLog> rest;  // the log is at rest: no file is opened
    Offset recovery_point{0};
    Offset log_start{0};
    Offset cleaned_end{0};
    bool log_start_exact = false;  // if the log begins later, segments are missing
    Offset durable_end{0};         // synced up to here, according to the commit file
    Offset high_watermark{0};      // from the checkpoint
  };

  PartitionHost(io::Disk& disk, const io::Clock& clock, io::Random& random, Trace trace,
                std::function<void(const std::string& partition_path, const Error&)> on_storage_failure);

  /// The loop whose timers the commit files use. Set it before open_directories().
  void set_loop(io::Loop& loop) { loop_ = &loop; }
  /// The broker's session, which replicated partitions check before an append. Set it before the first
  /// open().
  void set_standing(std::shared_ptr<const partition::Standing> standing) { standing_ = std::move(standing); }
  /// Whether a compacted log has closed a segment since the last call. Any thread.
  bool take_closed_compacted() { return closed_compacted_->exchange(false, std::memory_order_relaxed); }
  /// The metrics of group commit in one data directory. Set them before open_directories().
  void set_sync_metrics(const std::string& directory, partition::SyncMetrics metrics) {
    sync_metrics_[directory] = metrics;
  }
  /// Locks the directories, checks that they belong to this node and cluster, reads the checkpoints and lists
  /// the partitions. Blocking; call once. A directory that cannot be read is offline, unless it holds the
  /// metadata log: then the call fails. Errors: those of log::DataDirectory::open; inconsistent_cluster_id if
  /// a directory belongs to another cluster.
  Status open_directories(const Params& params);
  /// The directories that this broker registered last time. Those that are not there any more, or were
  /// replaced, count as missing, together with the partitions in them. Call before the first plan().
  void expect(const std::vector<Uuid>& registered);
  /// The ids to register: those of the directories, and those of missing ones while a partition is missed.
  std::vector<Uuid> ids_to_register() const;
  /// Empty until the cluster is known.
  const std::string& cluster_id() const { return cluster_id_; }
  /// Records the cluster id in directories that are new. Blocking. Errors: inconsistent_cluster_id, those of
  /// writing.
  Status claim(const std::string& cluster_id);
  /// The directory that holds the metadata log.
  const log::DataDirectory& metadata_directory() const { return *directories_.front(); }
  /// The path of the metadata log, in the first directory.
  std::string metadata_path() const {
    return io::join_path(states_.front()->path(), std::string(kMetadataTopic) + "-0");
  }

  /// Chooses the partition's directory: the one that holds its data, or for a new partition the one with the
  /// fewest partitions, if possible one with free space. Errors: kafka_storage_error (the data are in a
  /// directory that is offline or missing, or all directories are offline), unknown_topic_id (the data here
  /// are of another topic of that name), corrupt.
  Result<OpenPlan> plan(Spec spec);
  /// The partition's data here are damaged or missing. As soon as other replicas have its records
  /// (Spec::expendable), it starts again from empty and is copied; the damaged files are kept under another
  /// name.
  void found_damaged(const log::CommitKey& key) { damaged_.insert(key); }
  /// Partitions whose log, after an unclean stop, ends below the known high watermark, because it was not
  /// synced all the time. They are reported like damaged ones, but the records that are there are good.
  const std::set<log::CommitKey>& unsynced() const { return unsynced_; }
  /// Damaged partitions that have not started again from empty.
  const std::set<log::CommitKey>& damaged() const { return damaged_; }
  /// Opens the partition and begins to lead or to follow. A log at rest stays closed if this broker leads and
  /// is the only replica; a new log gets its files with the first append. Blocking, any thread.
  Result<PartitionRef> open(const OpenPlan& plan) const;
  /// Call it after open() succeeded: drops what was recorded about the partition at start.
  void opened(const OpenPlan& plan, const partition::Partition& partition);
  /// Call it when every partition of the first image was planned: the manifests are not needed any more.
  void forget_manifests();
  /// Call it when open() failed for a new partition, so that the next plan() starts from the beginning.
  void abandon(const OpenPlan& plan);
  /// Call it when the directory of a removed partition could not be renamed: open() then looks whether one is
  /// in the way of a new partition. From any thread.
  void note_left_behind() { left_behind_.store(true, std::memory_order_relaxed); }
  /// The path to which the directory of a deleted partition is renamed.
  std::string tombstone(const partition::Partition& partition);
  void forget(const partition::Partition& partition);
  /// Also forgets that records of it ever were on disk: if the partition comes back, it may start empty.
  void forget_checkpoints(const log::TopicPartition& key);
  /// Writes to the commit files what forget() removed. Blocking.
  void flush_journals() const;

  // Replicas that change their data directory (replica_moves.h).
  /// Position of `path` in log.dirs; nullopt if it is not one of them.
  std::optional<size_t> directory_named(std::string_view path) const;
  /// Only for a directory that was opened.
  partition::LogHome home_at(size_t directory) const;
  /// If this broker gets a replica of the partition later, the replica is created in this directory.
  void prefer(const log::TopicPartition& key, size_t directory);
  /// A copy that was unfinished when the broker ended.
  struct FutureCopy {
    log::TopicPartition key;
    size_t directory = 0;
    std::string path;
  };
  std::vector<FutureCopy> take_future_copies() { return std::exchange(future_copies_, {}); }
  void moved(const std::string& from, const std::string& to);

  /// Directories of deleted topics that were found at start, to be removed.
  std::vector<std::string> take_leftovers() { return std::exchange(leftovers_, {}); }
  struct Stray {
    std::string path;
    std::string tombstone;  // `path` is renamed to it, then removed
  };
  /// Directories of partitions that are not open and do not belong here any more: their topic was deleted, or
  /// their replica was moved to other brokers, while this broker was down or could not open them. A directory
  /// that this broker never served is left alone, as it may come from another place. So is one whose topic
  /// the image did not have at the start: the metadata log may have been created anew. `image`: not older
  /// than this broker's registration.
  std::vector<Stray> take_strays(const meta::Image& image);
  /// Call it after the first take_strays(): logs which directories are left alone, and drops the durable ends
  /// of topics that do not exist.
  void report_strays(const meta::Image& image);

  /// The broker epoch of the last stop, if it was clean in every directory.
  std::optional<BrokerEpoch> clean_epoch() const;
  /// Removes the clean-shutdown markers; needed before the first append. Blocking.
  Status begin_serving();
  /// The contents of a directory's checkpoint files.
  struct Checkpoints {
    log::OffsetCheckpoint recovery_points;
    log::OffsetCheckpoint log_starts;
    std::optional<log::TopicIdCheckpoint> topic_ids;  // to which topic the entries belong; nullopt: unknown
    bool is_of(const log::TopicPartition& key, const Uuid& topic_id) const {
      if (!topic_ids) return true;
      const auto it = topic_ids->find(key);
      return it != topic_ids->end() && it->second == topic_id;
    }
    log::OffsetCheckpoint cleaned_ends;
    /// Whether records of this very topic's partition are known to have been on disk.
    bool reached_disk(const log::TopicPartition& key, const Uuid& topic_id) const {
      const auto end = recovery_points.find(key);
      if (!topic_ids || end == recovery_points.end() || !is_of(key, topic_id)) return false;
      const auto start = log_starts.find(key);
      return end->second > (start == log_starts.end() ? Offset(0) : start->second);
    }
    log::OffsetCheckpoint high_watermarks;
  };
  /// Writes recovery points, log starts and high watermarks. Blocking; `partitions` may be in any directory.
  /// `known`: a copy of checkpoints(), made on the control loop.
  Status write_checkpoints(const std::vector<PartitionRef>& partitions,
                           const std::vector<Checkpoints>& known) const;
  const std::vector<Checkpoints>& checkpoints() const { return checkpoints_; }
  /// Call it after every partition was closed. Writes the last durable ends, the manifests of the logs at
  /// rest, and then the markers. A directory that holds other partitions (damaged ones, or ones that are not
  /// assigned here) gets no marker, because the marker would declare them clean, too. Blocking.
  Status write_clean_markers(const std::vector<PartitionRef>& partitions, BrokerEpoch epoch);

  struct DirectoryInfo {
    std::string path;
    Uuid id;
    std::shared_ptr<partition::DirectoryState> state;
    /// Median time of an fdatasync in this directory since the start; before the first one, the result of a
    /// probe at the start. -1: unknown.
    int64_t sync_us = -1;
  };
  std::vector<DirectoryInfo> directories() const;
  const std::vector<std::shared_ptr<partition::DirectoryState>>& states() const { return states_; }
  /// The state of the directory that holds `path`, or null. Any thread, after open_directories().
  std::shared_ptr<partition::DirectoryState> state_of(const std::string& path) const;
  /// Ok if a new partition can be placed: one directory accepts writes. Otherwise kafka_storage_error with
  /// the reason. Any thread, after open_directories().
  Status may_place() const;

 private:
  struct Found {
    size_t directory = 0;
    std::string path;
    std::optional<Uuid> topic_id;
    bool claimed = false;
    bool metadata_torn = false;
    // No segment has a byte. Only determined if another directory has a partition of the same name.
    bool empty = false;
  };
  size_t directory_index(const std::string& partition_path) const;
  int64_t probe_sync_us(const std::string& directory) const;
  Status agree_on_cluster(const Params& params);
  void drop_unconfirmed_copies();
  const log::RestingLog* at_rest(size_t directory, const Spec& spec) const;
  void keep_absent(size_t directory, const Checkpoints& known, Checkpoints& sheet) const;
  Status open_directory(const Params& params, size_t index);
  /// Fills in the plan from its spec and from what an earlier plan left.
  Status complete(OpenPlan& plan);
  /// The plan failed: keeps what it would have put aside for the next one.
  void keep_for_later(const OpenPlan& plan);
  std::string tombstone(const std::string& directory, const log::TopicPartition& key);
  /// Corrects a topic id that was read with a flipped bit; opening the partition writes it again.
  void recognise(const log::TopicPartition& key, const Uuid& topic_id);
  /// Whether a directory of this name belongs to another topic.
  bool holds_another(const log::TopicPartition& key, const Uuid& topic_id) const;
  /// Error: corrupt, if the partition is in two directories.
  Status choose_directory(const log::TopicPartition& key, const Uuid& topic_id, bool expendable,
                          OpenPlan& plan);
  bool has_no_record(const std::string& path) const;
  void give_up(const log::TopicPartition& key, OpenPlan& plan, const Uuid& topic_id);
  Status put_aside(const std::string& path, bool damaged) const;
  std::string missing_directories() const;
  bool has_directory(const Uuid& id) const;

  /// For a partition that no directory holds: the data directory that recorded its durable end, and that end.
  std::optional<std::pair<size_t, Offset>> lost(const log::CommitKey& key) const;

  io::Disk& disk_;
  const io::Clock& clock_;
  io::Random& random_;
  io::Loop* loop_ = nullptr;
  std::shared_ptr<const partition::Standing> standing_;
  mutable std::atomic<bool> left_behind_ = false;
  const std::shared_ptr<std::atomic<bool>> closed_compacted_ = std::make_shared<std::atomic<bool>>(false);
  Trace trace_;
  std::function<void(const std::string&, const Error&)> on_storage_failure_;
  std::string cluster_id_;
  BrokerId node_id_;
  // By position in log.dirs. Null where the directory could not be opened; its state is failed.
  std::vector<std::unique_ptr<log::DataDirectory>> directories_;
  std::vector<std::shared_ptr<partition::DirectoryState>> states_;
  std::vector<Checkpoints> checkpoints_;
  std::vector<std::optional<log::Manifest>> manifests_;  // of the clean stop before; empty once used
  std::vector<std::shared_ptr<partition::CommitJournal>> journals_;
  std::vector<std::shared_ptr<partition::SharedSync>> shared_syncs_;
  std::map<std::string, partition::SyncMetrics> sync_metrics_;
  std::vector<int64_t> probed_us_;
  std::vector<size_t> counts_;
  std::vector<Uuid> missing_ids_;                          // registered, but not there
  bool all_missing_ = false;                               // none of the registered directories is there
  std::set<std::pair<log::TopicPartition, Uuid>> missed_;  // partitions whose data were not found
  std::set<log::CommitKey> damaged_;
  std::set<log::CommitKey> unsynced_;
  std::map<log::TopicPartition, Found> found_;
  /// More directories with the same partition name. Example: a directory failed, its topic was created again
  /// in another one, and the failed directory came back.
  std::multimap<log::TopicPartition, Found> rivals_;
  /// OpenPlan::stale of plans that failed.
  std::map<log::TopicPartition, std::vector<std::string>> stale_;
  std::vector<std::string> leftovers_;
  std::vector<FutureCopy> future_copies_;
  std::map<log::TopicPartition, size_t> preferred_;
  std::set<log::CommitKey> being_deleted_;  // at the last stop; their directories are in leftovers_
};

}  // namespace millrace::broker
