// Estimates how many records a change of topics' retention or cleanup policy would delete.
#pragma once

#include "client/admin/topics/configs.h"

namespace millrace::client {

/// The offsets that become deletable at once; brokers delete whole segments, a little later. For retention.bytes it
/// assumes records of equal size. Switching compaction on, letting it delete sooner, or letting compacted records
/// expire counts all offsets.
/// The result is by topic, and leaves out those that lose nothing. Changes nothing. Errors: those of describe_configs()
/// and log_offsets().
Result<std::map<std::string, int64_t>> offsets_deleted_by(Session& session, const ChangesByTopic& changes);

}  // namespace millrace::client
