// The data directories of this broker (log.dirs): their locks, ids and states, and each directory's commit
// file (how far each log is synced), journal (a write-ahead file shared by its logs) and tail buffer. A
// directory is named by its position in log.dirs. Used on the control loop; the functions marked "blocking"
// run on the disk's thread pool. The list does not change after the start.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "broker/request/write_path_options.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/random.h"
#include "log/directory/data_directory.h"
#include "partition/log_home.h"

namespace millrace::broker {

/// Ends the reason why a data directory is offline if it had no space for its recovery.
inline constexpr std::string_view kTooFullToRecover =
    " for the recovery (make space, then restart the broker)";

inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";

struct DirectoryInfo {
  std::string path;
  Uuid id;
  std::shared_ptr<partition::DirectoryState> state;
  /// Median time of an fdatasync in this directory since the start; before the first one, the result of a
  /// probe at the start. -1: unknown.
  int64_t sync_us = -1;
};

class DataDirectories {
 public:
  struct Params {
    std::vector<std::string> log_dirs;
    std::string cluster_id;  // empty: taken from the directories
    BrokerId node_id;
    WritePathOptions write_path;
  };
  /// The metrics of one data directory; null pointers: nothing is counted.
  struct Metrics {
    partition::SyncMetrics sync;
    Counter* paced_bytes = nullptr;
    Counter* buffer_waits = nullptr;
    Counter* throttles = nullptr;
  };

  DataDirectories(io::Disk& disk, const io::Clock& clock, io::Random& random, Trace trace,
                  std::function<void(const std::string& path, const Error&)> on_storage_failure);

  /// The loop whose timers the commit files and tail buffers use. Set it before open().
  void set_loop(io::Loop& loop) { loop_ = &loop; }
  /// Set them before open().
  void set_metrics(const std::string& directory, Metrics metrics) { metrics_[directory] = metrics; }
  /// Locks each directory and checks that it belongs to this node and cluster. Changes nothing on disk, so
  /// that a start can still be refused; only if all checks pass and the directory of the metadata log is new,
  /// it is created. Blocking; call once. A directory that cannot be read is offline, unless it holds the
  /// metadata log: then the call fails. Errors: those of log::DataDirectory::open; inconsistent_cluster_id if a
  /// directory belongs to another cluster.
  Status open(const Params& params);
  /// The first step that changes existing files: creates new directories, completes the segments from journal
  /// and tail buffer, opens the commit files, and calls `read_contents` for each directory. Blocking; call
  /// once, after open(). Errors: those of give_up().
  Status recover(const std::function<Status(size_t directory)>& read_contents);
  /// Takes a directory offline that failed with `why` during the start. Returns an error if the start cannot go
  /// on: the directory holds the metadata log, or `why` is neither io_error nor no_space.
  Status give_up(size_t directory, const Error& why);
  /// Records the cluster id in directories that are new. Blocking. Errors: inconsistent_cluster_id, those of
  /// writing.
  Status claim(const std::string& cluster_id);
  /// The broker epoch at the last shutdown; nullopt unless every directory was closed cleanly.
  std::optional<BrokerEpoch> clean_epoch() const;
  /// Removes the clean-shutdown markers; needed before the first append. Blocking.
  Status begin_serving();

  BrokerId node_id() const { return node_id_; }
  /// Empty until the cluster is known.
  const std::string& cluster_id() const { return cluster_id_; }
  /// The directory that holds the metadata log.
  const log::DataDirectory& metadata_directory() const { return *directories_.front(); }
  /// The path of the metadata log, in the first directory.
  std::string metadata_path() const {
    return io::join_path(states_.front()->path(), std::string(kMetadataTopic) + "-0");
  }

  size_t size() const { return directories_.size(); }
  /// Whether a directory with this id was opened.
  bool has(const Uuid& id) const;
  /// Position of `path` in log.dirs; nullopt if it is not one of them.
  std::optional<size_t> directory_named(std::string_view path) const;
  /// Position of the directory that holds `path`; size() if none does.
  size_t index_of(const std::string& path) const;
  /// Null if the directory could not be opened.
  log::DataDirectory* files(size_t directory) const { return directories_[directory].get(); }
  /// Only for a directory that was opened.
  partition::LogHome home_at(size_t directory) const;
  std::vector<DirectoryInfo> describe() const;
  /// A new path in `directory`, to which a partition's directory is renamed before it is removed.
  std::string tombstone(const std::string& directory, const log::TopicPartition& key);

  const partition::DirectoryState& state(size_t directory) const { return *states_[directory]; }
  const std::vector<std::shared_ptr<partition::DirectoryState>>& states() const { return states_; }
  /// The state of the directory that holds `path`, or null. Any thread, after open().
  std::shared_ptr<partition::DirectoryState> state_of(const std::string& path) const;
  /// Ok if at least one directory accepts writes, so that a new partition can be placed. Otherwise
  /// kafka_storage_error with the reason. Any thread, after open().
  Status may_place() const;

  /// The commit file of a directory; null if the directory could not be opened.
  partition::CommitRecorder* recorder(size_t directory) const { return recorders_[directory].get(); }
  const std::vector<std::shared_ptr<partition::CommitRecorder>>& recorders() const { return recorders_; }
  /// Writes the pending changes of all commit files, and logs failures. Blocking.
  void flush_commit_files() const;

 private:
  Status agree_on_cluster(const Params& params);
  Status recover_directory(size_t index);
  Status complete_segments(const std::string& path);
  void set_up_writes(const WritePathOptions& options, const std::string& path, size_t index);
  Metrics metrics_of(const std::string& path) const;
  int64_t probe_sync_us(const std::string& directory) const;

  io::Disk& disk_;
  const io::Clock& clock_;
  io::Random& random_;
  io::Loop* loop_ = nullptr;
  Trace trace_;
  std::function<void(const std::string&, const Error&)> on_storage_failure_;
  std::string cluster_id_;
  BrokerId node_id_;
  WritePathOptions write_path_;
  std::map<std::string, Metrics> metrics_;
  // By position in log.dirs. Null where the directory could not be opened; its state is failed.
  std::vector<std::unique_ptr<log::DataDirectory>> directories_;
  std::vector<std::shared_ptr<partition::DirectoryState>> states_;
  std::vector<std::shared_ptr<partition::CommitRecorder>> recorders_;
  std::vector<std::shared_ptr<partition::SharedSync>> shared_syncs_;
  std::vector<std::shared_ptr<partition::TailBuffer>> tail_buffers_;
  std::vector<log::WriteOptions> writing_;
  std::vector<int64_t> probed_us_;
};

}  // namespace millrace::broker
