// KeyPlacement: notices that inputs whose records are not moved (Placement) can have equal keys in different partitions,
// because their producers use different hashes. The tasks of a sub-topology share what they have found.
#pragma once

#include "client/fetched_batch.h"
#include "platform/streams/task.h"

namespace millrace::streams {

struct Instance;

/// For one task.
class KeyPlacement {
 public:
  /// Tests the external inputs that are joined as they are partitioned, and those with Placement::tested.
  KeyPlacement(Instance& instance, size_t sub_topology);

  /// Hashes some keys of each table, which stand for the records that were read before the task was opened.
  void examine(TaskState& state, int32_t partition, int32_t partitions);

  /// Hashes the keys of the records that have views: the first 16 of a batch (see TaskSet), and so all keys of a
  /// small batch. Reports once if none of the usual hashes explains the keys so far. Errors: those of
  /// TaskOutput::report().
  Status check(const client::FetchedBatch& batch, size_t topic, int32_t partitions, TaskOutput& output);

 private:
  void share_findings();

  Instance& instance_;
  const size_t sub_topology_;
  std::map<size_t, size_t> window_bytes_;  // by topic, for those that are tested
  unsigned hashes_ = 0;                    // a bit for each that is still possible
  bool reported_ = false;
};

}  // namespace millrace::streams
