// Chooses the data directory of a new partition, based on the number of partitions in each directory. A
// directory is named by its position in log.dirs. Used on the control loop.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "log/directory/checkpoints.h"

namespace millrace::broker {

class DataDirectories;

class PartitionPlacement {
 public:
  explicit PartitionPlacement(const DataDirectories& directories) : directories_(directories) {}

  /// Sets the number of partitions that were found in a directory at start-up.
  void set_count(size_t directory, size_t partitions);
  /// If this broker gets a replica of the partition later, the replica is created in this directory.
  void prefer(const log::TopicPartition& key, size_t directory);
  /// Returns the preferred directory, or else the one with the fewest partitions, if possible one with free
  /// space. Adds one to that directory's partition count. Error: kafka_storage_error if all directories are
  /// offline.
  Result<size_t> place(const log::TopicPartition& key);
  /// A partition has left the directory.
  void removed(size_t directory);
  /// A partition has moved between the directories that hold these paths.
  void moved(const std::string& from, const std::string& to);

 private:
  const DataDirectories& directories_;
  std::vector<size_t> counts_;
  std::map<log::TopicPartition, size_t> preferred_;
};

}  // namespace millrace::broker
