// Partition directories that an operator moved while the broker was down. A data directory has more of a
// partition than its directory: the newest records after a crash (log/directory/pending_records.h), and its offsets in
// the commit file and the checkpoints. At a start these follow the partition to the data directory that has
// it now. If none has it, they wait for a later start.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "log/directory/commit_file.h"
#include "log/directory/data_directory.h"
#include "meta/image.h"

namespace millrace::broker {

class DataDirectories;
class RecordedOffsets;
struct MovedOffsets;
struct OpenPlan;
struct PartitionSpec;

class MovedPartitions {
 public:
  MovedPartitions(io::Disk& disk, DataDirectories& directories, RecordedOffsets& recorded, Trace trace)
      : disk_(disk), directories_(directories), recorded_(recorded), trace_(std::move(trace)) {}

  /// `listings`: the contents of each data directory, by position in log.dirs. Empty partition directories
  /// are removed from it and from the disk. A directory that fails goes offline.
  /// Blocking; call once, before a partition is opened. Errors: those of DataDirectories::give_up.
  Status follow(std::vector<log::DirectoryListing>& listings);
  /// Checks a partition that was not found. Error: corrupt, if records of it are pending.
  Status check_none_pending(const PartitionSpec& spec) const;
  /// Does for one partition what follow() could not, because its directory was not identified yet: restores its pending
  /// records and moves its offsets. Call it before the log is opened. Blocking, any thread. Errors: those of reading and
  /// writing.
  Status follow_late(const OpenPlan& plan) const;
  /// Removes the pending records of a replica that is rebuilt. Blocking, any thread.
  Status drop_pending(const log::CommitKey& key) const;
  /// The files with pending records of partitions that this broker does not have in `image`.
  std::vector<std::string> unwanted(const meta::Image& image) const;

 private:
  struct Place {
    size_t directory = 0;
    const log::PartitionDirectory* partition = nullptr;
  };
  /// The data directories that are online and have a directory of this partition.
  std::vector<Place> places_of(const std::vector<log::DirectoryListing>& listings,
                               const log::TopicPartition& key, const Uuid& topic_id) const;
  void remove_empty(std::vector<log::DirectoryListing>& listings) const;
  /// Makes `to`, the only data directory that has the partition, the only one whose commit file has offsets of it.
  /// `failed` is called with a directory that cannot be written; if it returns ok, that directory is left out.
  Status move_offsets(size_t to, const std::string& path, const log::CommitKey& key,
                      const std::optional<MovedOffsets>& moved,
                      const std::function<Status(size_t, const Error&)>& failed) const;
  Status restore(const std::vector<log::DirectoryListing>& listings, size_t from, const std::string& path);
  Status remove_file(const std::string& path) const;

  io::Disk& disk_;
  DataDirectories& directories_;
  RecordedOffsets& recorded_;
  Trace trace_;
  std::vector<std::pair<log::CommitKey, std::string>> waiting_;  // with the path; constant after follow()
};

}  // namespace millrace::broker
