// What the metadata says about a partition of this broker, and the plan by which PartitionHost opens it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "log/directory/recovery_offsets.h"
#include "log/resting_log.h"
#include "partition/partition.h"

namespace millrace::broker {

/// The configuration and role that the metadata assigns to a partition.
struct PartitionSpec {
  partition::PartitionName name;
  Uuid topic_id;
  std::shared_ptr<const partition::PartitionConfig> config;
  partition::Partition::Leadership leadership;
  /// The metadata assigned the partition to this broker before this start. If a data directory is missing,
  /// the partition's data may be in it.
  bool existing = false;
  bool leads = true;  // false: opened as a follower that does not know its leader yet
  /// Other replicas have the data, and this one is neither in the ISR nor in the ELR: it may start empty. Also true
  /// for the leader of a partition that an operator has reset.
  bool expendable = false;
  /// Its data directory according to the metadata; zero: not recorded.
  Uuid directory = {};
  /// The broker has peers. If `directory` is not zero, this replica can then be in sync only while that is online.
  bool has_peers = false;
  bool awaits_comparison = false;  // see meta::Partition
  bool was_reset = false;          // at any time, by `millrace partition reset`
};

/// The offsets that another data directory has recorded for a partition that was moved by hand.
struct MovedOffsets {
  size_t from = 0;  // position in log.dirs
  log::CommitEntry entry;
};

/// Everything that PartitionHost::open() needs, so that many partitions can be opened at the same time.
struct OpenPlan {
  PartitionSpec spec;
  size_t directory = 0;  // position in log.dirs
  std::string path;
  /// Directories to rename before the open: they are damaged, or belong to another topic of this name.
  std::vector<std::string> stale;
  bool rebuild = false;  // discard the local data and copy them again from the leader
  bool create = false;
  bool clean = false;
  bool unconfirmed = false;  // the directory has the file log::kUnconfirmedCopyName
  /// The directory did not name its topic at the start, so its offsets could not follow it then if it was moved.
  bool identified_late = false;
  std::optional<MovedOffsets> moved;    // only with identified_late
  std::optional<log::RestingLog> rest;  // offsets of a log that may stay closed until it is needed
  Offset recovery_point{0};
  Offset log_start{0};
  Offset cleaned_end{0};
  bool log_start_exact = false;  // if true, a log that begins after log_start has lost segments
  Offset durable_end{0};         // records below this offset were recorded as synced
  Offset high_watermark{0};      // from the checkpoint
};

}  // namespace millrace::broker
