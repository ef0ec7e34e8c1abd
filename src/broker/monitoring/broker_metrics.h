// The names and descriptions of a broker's metrics. Call each function before the broker starts; the
// arguments must exist as long as the metrics are exported.
#pragma once

#include "base/ids.h"
#include "base/monitoring/metrics.h"

namespace millrace::meta {
class Image;
struct Delta;
}  // namespace millrace::meta

namespace millrace::broker {

class MetadataLedger;
class PartitionHost;
class Quorum;
class ViewPublisher;
struct BrokerConfig;
struct BrokerEnvironment;
struct LoopMetrics;

/// The replicas on this broker (partition_metrics.cc). The metrics must be exported on the control loop.
void register_partition_metrics(const BrokerEnvironment& env, const BrokerConfig& config,
                                const ViewPublisher& views);
/// The whole cluster, according to this node's metadata.
void register_cluster_metrics(MetricsRegistry& m, const BrokerConfig& config, const ViewPublisher& views);
void register_quorum_metrics(MetricsRegistry& m, const Quorum& quorum, const MetadataLedger& metadata);
/// Free space and syncs of each data directory.
void register_storage_metrics(MetricsRegistry& m, const BrokerConfig& config, PartitionHost& host);
/// The counters of one data loop.
LoopMetrics register_loop_metrics(MetricsRegistry& m);

/// Counts elections and changes of ISRs by comparing successive metadata images.
class PartitionChangeMetrics {
 public:
  explicit PartitionChangeMetrics(MetricsRegistry& m);
  void count(const meta::Image& before, const meta::Image& after, const meta::Delta& delta, BrokerId self);

 private:
  Counter& shrinks_;
  Counter& expands_;
  Counter& elections_;
  Counter& unclean_elections_;
};

}  // namespace millrace::broker
