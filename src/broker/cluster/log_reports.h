// Describes this broker's logs of the partitions that cannot be served, for its heartbeats. The controller compares
// them in an unclean election (control/partitions/unclean_recovery.h). Used on the control loop.
#pragma once

#include <set>
#include <vector>

#include "broker/request/view.h"
#include "control/broker_requests.h"

namespace millrace::broker {

class PartitionHost;

class LogReports {
 public:
  LogReports(BrokerId self, const PartitionHost& host) : self_(self), host_(host) {}

  /// Call it when these topics have changed in `view`.
  void on_applied(const View& view, const std::vector<Uuid>& topics);
  /// The reports for one heartbeat. If there are very many, consecutive calls return consecutive parts. `view` must
  /// have the registration of this process, because the partitions get their roles only then.
  std::vector<control::LogReport> next(const View& view);

 private:
  control::LogReport report(const View& view, const control::PartitionKey& key) const;

  const BrokerId self_;
  const PartitionHost& host_;
  std::set<control::PartitionKey> unserved_;
  control::PartitionKey last_reported_{};
};

}  // namespace millrace::broker
