// KeyPlacement: notices that the inputs of a join without a Placement have their keys in different partitions, because
// their producers use different hashes.
#pragma once

#include "client/fetched_batch.h"
#include "platform/streams/task.h"

namespace millrace::streams {

/// For one task.
class KeyPlacement {
 public:
  /// Tests nothing unless the task joins external inputs as they are partitioned.
  KeyPlacement(const Topology& topology, const SubTopology& sub);

  /// Hashes the keys of the records that have views: the first 16 of a batch (see TaskSet), and so all keys of a
  /// small batch. Reports once if none of the usual hashes explains the keys so far. Errors: those of
  /// TaskOutput::report().
  Status check(const client::FetchedBatch& batch, size_t topic, int32_t partitions, TaskOutput& output);

 private:
  std::map<size_t, size_t> window_bytes_;  // by topic, for those that are tested
  unsigned hashes_ = 0;                    // a bit for each that is still possible
};

}  // namespace millrace::streams
