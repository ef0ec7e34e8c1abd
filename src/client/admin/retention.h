// Estimates how many records a change of a topic's retention or cleanup policy would delete.
#pragma once

#include "client/admin/configs.h"

namespace millrace::client {

/// The bytes of each partition by its id. A partition that is missing counts as too large for any retention.
using PartitionBytes = std::function<std::map<int32_t, int64_t>()>;

/// The offsets that become deletable at once; brokers delete whole segments, a little later. For retention.bytes it
/// assumes records of equal size. Switching compaction on, letting it delete sooner, or letting compacted records
/// expire counts all offsets.
/// Changes nothing. Errors: those of describe_configs() and log_offsets().
Result<int64_t> offsets_deleted_by(Session& session, const std::string& topic, const ConfigChanges& changes,
                                   const PartitionBytes& sizes);

}  // namespace millrace::client
