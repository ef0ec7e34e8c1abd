// The names and descriptions of a broker's metrics. Call each function before the broker starts; the
// arguments must exist as long as the metrics are exported.
#pragma once

#include "base/metrics.h"

namespace millrace::broker {

class PartitionHost;
class ViewPublisher;
struct BrokerConfig;
struct LoopMetrics;

/// Gauges about topics and partitions. They are computed on the control loop, when they are exported.
void register_partition_metrics(MetricsRegistry& m, const BrokerConfig& config, const ViewPublisher& views);
/// Free space and syncs of each data directory.
void register_storage_metrics(MetricsRegistry& m, const BrokerConfig& config, PartitionHost& host);
/// The counters of one data loop.
LoopMetrics register_loop_metrics(MetricsRegistry& m);

}  // namespace millrace::broker
