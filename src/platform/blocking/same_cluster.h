// A restored cluster has the topic ids and groups of the lost one, but other records after its restore point. So a position that a
// running process has in memory is valid only as long as the cluster's id stays the same.
#pragma once

#include "platform/blocking/session.h"

namespace millrace::blocking {

/// The id in the last metadata that the session has received; empty before the first.
std::string known_cluster_id(Session& session);

/// For one thread. The error of all functions is inconsistent_cluster_id.
class SameCluster {
 public:
  /// The first id that is not empty is the one that must stay.
  Status check(const std::string& cluster_id);
  /// Asks a broker. Call it before positions are stored. It is no error if no broker answers within a second.
  Status ask(Session& session);

 private:
  std::string first_id_;
};

}  // namespace millrace::blocking
