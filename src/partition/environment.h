// What a partition gets from its broker, apart from its data directory (log_home.h). The disk and the clock
// must outlive the partition.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "partition/replication/lease.h"

namespace millrace::partition {

struct PartitionEnvironment {
  io::Disk* disk = nullptr;
  const io::Clock* clock = nullptr;
  BrokerId self;
  Trace trace;
  /// Called when a file operation has failed permanently and the directory must be taken offline. Runs
  /// outside the lock, on any thread.
  std::function<void(const std::string& directory, const Error&)> on_storage_failure;
  std::shared_ptr<const Lease> lease;  // null: no other broker could lead
  /// Set to true when a compacted log closes a segment. May be null.
  std::shared_ptr<std::atomic<bool>> closed_compacted;
};

}  // namespace millrace::partition
