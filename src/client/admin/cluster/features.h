// The feature levels of a cluster (KIP-584).
#pragma once

#include "client/session.h"

namespace millrace::client {

struct FeatureLevels {
  int64_t in_force = 0;
  int64_t highest = 0;                 // that any running broker supports
  std::vector<int32_t> older_brokers;  // the running brokers that do not support `highest`
};

/// By name. Fails if a running broker does not answer.
Result<std::map<std::string, FeatureLevels>> describe_features(Session& session);
/// Errors: invalid_update_version, and the controller's other codes.
Status upgrade_feature(Session& session, std::string_view feature, int16_t level, bool validate_only = false);
/// For commands that another broker would accept, without their effect.
Result<bool> is_millrace(Session& session);

}  // namespace millrace::client
