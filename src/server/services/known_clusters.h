// The clusters that the services of one process have used since their start.
//
// A restored cluster has the topic ids, groups and schema ids of the lost one, but gives new meanings to all offsets and
// ids after its restore point. So nothing that a running service has in memory may reach it.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "base/result.h"

namespace millrace::server {

/// Thread-safe.
class KnownClusters {
 public:
  /// `on_replaced` is called once, by the first check() that finds another cluster.
  explicit KnownClusters(std::function<void()> on_replaced) : on_replaced_(std::move(on_replaced)) {}

  /// A client::ClusterCheck: the first id that is found through `bootstrap` must stay. An empty id never counts as a
  /// replacement. Errors: inconsistent_cluster_id, closed (no id), limit_exceeded (too many different bootstrap servers).
  Status check(const std::string& bootstrap, const std::string& cluster_id);
  /// Says which cluster was replaced; empty if none was.
  std::string replacement() const;

 private:
  const std::function<void()> on_replaced_;
  mutable std::mutex mutex_;
  std::map<std::string, std::string> ids_;  // by bootstrap servers
  std::string replacement_;
};

}  // namespace millrace::server
