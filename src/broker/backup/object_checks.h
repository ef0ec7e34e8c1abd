// Cheap checks that the store has the objects of a cut, for users who wait for a restore point, a branch or a restore. A partition
// without new records needs no upload, and a tiered one no download, so nothing else would notice a loss. Runs on the control loop.
#pragma once

#include "broker/backup/cut_run.h"

namespace millrace::broker {

/// Reads each manifest. `deadline_ms` is monotonic. Errors: kafka_storage_error (one is missing or damaged), request_timed_out,
/// and those of the store.
tier::Task<> check_manifests(const BackupContext& context, const ClusterCut& cut, int64_t deadline_ms);

/// Reads the manifest and the pages of `state`, and looks for its pieces in a listing.
tier::Task<> check_objects_exist(const BackupContext& context, meta::TierState state);

}  // namespace millrace::broker
