// A counter in the cluster that the sink increments after it has written. It shows that the cluster's disks were restored,
// which keeps the ids of the indices. Each counter is the version of a document in the index `millrace-sink-marks`.
#pragma once

#include "platform/connectors/elasticsearch/cluster.h"

namespace millrace::connectors::elasticsearch {

/// Returns the counter `name`, which is 0 at first. Unless it is below `earlier`, it is incremented if `was_written`.
/// Errors: those of the cluster, such as permission_denied.
Result<int64_t> advance_mark(Cluster& cluster, const std::string& name, int64_t earlier, bool was_written);

}  // namespace millrace::connectors::elasticsearch
