// What the leaders report about their topics in the object store.
#pragma once

#include <map>

#include "client/session.h"

namespace millrace::client {

/// The members are those of broker::TieredTopic, for all partitions that have a live leader.
struct TierSums {
  int64_t partitions = 0;
  int64_t local_bytes = 0;
  int64_t remote_bytes = 0;
  int64_t waiting_bytes = 0;
  int64_t lag_ms = 0;
  int64_t restoring = 0;
  int64_t borrowing = 0;
  std::vector<std::string> problems;  ///< those of uploads and reads begin with the name of their partition

  /// Empty if there is none.
  std::string first_problem() const { return problems.empty() ? "" : problems.front(); }
};

/// The topics that are tiered, backed up or being restored, by name. Errors: those of read_report().
Result<std::map<std::string, TierSums>> read_tier_status(Session& session);

}  // namespace millrace::client
