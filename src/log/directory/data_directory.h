// One data directory (an entry of log.dirs): its lock, its identity, the clean-shutdown marker, the
// partitions in it and the checkpoint files. Owned by the broker; calls may block (startup, shutdown, the
// checkpoint timer through io::Disk::run).
//
//   meta.properties       version=1, cluster.id, node.id, directory.id (Java properties, # comments)
//   .kafka_cleanshutdown  {"version":0,"brokerEpoch":N}; exists only between a clean stop and the next start
//   log-manifest          describes every log at the clean stop (log/directory/manifest.h)
//   .lock                 held while a process uses the directory
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "base/result.h"
#include "base/uuid.h"
#include "io/disk.h"
#include "log/directory/checkpoints.h"
#include "log/directory/manifest.h"
#include "log/segment/file_names.h"

namespace millrace::log {

struct MetaProperties {
  std::string cluster_id;  // empty until the cluster is known
  BrokerId node_id = kNoBroker;
  Uuid directory_id;
};

inline constexpr std::string_view kMetaPropertiesName = "meta.properties";
/// Exists from a clean stop to the next start.
inline constexpr std::string_view kCleanMarkerName = ".kafka_cleanshutdown";
/// The number after "brokerEpoch" in the marker (ours or Kafka's); nullopt if there is none.
std::optional<BrokerEpoch> marker_broker_epoch(std::string_view json);

std::string encode_meta_properties(const MetaProperties& meta);
Result<MetaProperties> parse_meta_properties(std::string_view text);
/// Whether a data directory has lost the files that would show which of its partitions are missing. Blocks.
bool was_emptied(io::Disk& disk, const std::string& path);
/// The ids of the topics that the checkpointed offsets of a data directory belong to. nullopt: there is no
/// such file, and the offsets belong to the topics with these names. The file is written after the other
/// checkpoints. After a crash between these writes, it may still have the id of an older topic, which only
/// makes recovery slower. Errors: corrupt if the file is damaged or lost (the offsets may then belong to older
/// topics with the same names), io_error.
Result<std::optional<TopicIdCheckpoint>> read_topic_ids(io::Disk& disk, const std::string& data_directory);

struct PartitionDirectory {
  std::string path;
  std::string topic;
  PartitionId partition;
  std::optional<Uuid> topic_id;  // from partition.metadata; nullopt: none or unreadable
  /// Set if that file exists, but is damaged: the error of read_partition_metadata().
  ErrorCode metadata_error = ErrorCode::none;

  /// Whether the directory can be of this topic. If its id is missing, unreadable or off by one bit, it can.
  bool may_be_of(const Uuid& id) const;
};

struct DirectoryListing {
  std::vector<PartitionDirectory> partitions;  // sorted by topic, partition
  std::vector<std::string> being_deleted;      // paths, for remove_tree
  std::vector<PartitionDirectory> future;      // unfinished copies of moving replicas; no topic_id
  std::vector<std::string> pending;  // paths of files with pending records (log/directory/pending_records.h)
  std::vector<std::string> unknown;  // paths that are not partitions
};

class DataDirectory {
 public:
  struct Params {
    std::string path;
    std::string cluster_id;  // empty: not known yet, claim() will set it
    BrokerId node_id = kNoBroker;
    Uuid new_directory_id;          // used if the directory is new
    bool create = true;             // create the directory and its meta.properties if absent
    bool renew_if_emptied = false;  // a directory that was_emptied() gets `new_directory_id`
  };

  /// Checks the directory and, unless it is new, locks it. Writes nothing. Errors: already_exists (another
  /// process holds the lock), not_found, inconsistent_cluster_id, invalid_config (another node's directory),
  /// corrupt (meta.properties), io_error.
  static Result<std::unique_ptr<DataDirectory>> inspect(io::Disk& disk, const Params& params, Trace trace);
  /// Creates and locks a new directory, and records the cluster id if it is known. Call it before anything else
  /// is written. Errors: those of inspect(), no_space.
  Status initialize();
  /// inspect() and initialize().
  static Result<std::unique_ptr<DataDirectory>> open(io::Disk& disk, const Params& params, Trace trace);

  const std::string& path() const { return path_; }
  const Uuid& id() const { return meta_.directory_id; }
  const MetaProperties& meta() const { return meta_; }
  /// True if the directory had no meta.properties.
  bool is_new() const { return is_new_; }

  /// Assigns the directory to this cluster. Errors: inconsistent_cluster_id, no_space, io_error.
  Status claim(const std::string& cluster_id);

  // --- clean shutdown ---
  /// Whether the last stop was clean (the marker existed at open), and the broker epoch in the marker.
  bool was_clean() const { return was_clean_; }
  std::optional<BrokerEpoch> last_broker_epoch() const { return last_broker_epoch_; }
  /// Removes the marker and syncs the directory. Called before the first append.
  Status remove_clean_marker();
  /// Called after every log was closed cleanly.
  Status write_clean_marker(BrokerEpoch epoch);

  /// The manifest of the clean stop before this start. nullopt if the stop was not clean or left no usable
  /// manifest: every log must then be opened. Call it before the marker is removed. Errors: io_error.
  Result<std::optional<Manifest>> read_manifest();
  /// Called after every log was closed cleanly, and before write_clean_marker().
  Status write_manifest(const Manifest& manifest);

  /// Lists the directory. For partitions in `known` the topic id is taken from that manifest; for the others
  /// partition.metadata is read.
  Result<DirectoryListing> list(const Manifest* known = nullptr);
  std::string partition_path(std::string_view topic, PartitionId partition) const;

  // --- checkpoints: an absent file counts as empty; a damaged one is `corrupt` ---
  Result<OffsetCheckpoint> read_checkpoint(std::string_view name);
  Status write_checkpoint(std::string_view name, const OffsetCheckpoint& checkpoint);
  Status write_topic_ids(const TopicIdCheckpoint& ids);

 private:
  DataDirectory(io::Disk& disk, Params params, Trace trace);
  Status load();
  Status lock();

  io::Disk& disk_;
  Trace trace_;
  const Params params_;
  std::string path_;
  MetaProperties meta_;
  bool is_new_ = false;
  bool was_clean_ = false;
  std::optional<BrokerEpoch> last_broker_epoch_;
  std::unique_ptr<io::DirectoryLock> lock_;
};

}  // namespace millrace::log
