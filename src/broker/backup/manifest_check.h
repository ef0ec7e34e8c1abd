// A partition without new records needs no upload, so a cut does not notice that its manifest is lost. If a user waits for a restore
// point or a branch, the broker that makes it reads the manifests from the store. Runs on the control loop.
#pragma once

#include "broker/backup/cut_run.h"

namespace millrace::broker {

/// `deadline_ms` is monotonic. `done` runs later. Errors: kafka_storage_error (a manifest is missing or damaged),
/// request_timed_out, and those of the store.
void check_manifests(const BackupContext& context, tier::CutPositions positions, int64_t deadline_ms,
                     std::function<void(Status)> done);

}  // namespace millrace::broker
