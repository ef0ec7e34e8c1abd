// The callbacks that a change of one partition causes: collected under its lock, and run by
// LocalReplica::notify() after the lock is released.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "partition/waiters.h"

namespace millrace::partition {

struct Notices {
  std::vector<CommitWaits::Fired> commits;
  std::vector<DataWatches::Watch> data;
  std::optional<Error> storage_failure;
  std::shared_ptr<DataWaiter> fetcher;  // must report newly synced records to the leader
  uint64_t fetcher_tag = 0;
};

}  // namespace millrace::partition
