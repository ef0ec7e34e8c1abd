#include "broker/monitoring/broker_metrics.h"

#include <algorithm>

#include "broker/quorum/quorum.h"
#include "broker/request/broker_config.h"
#include "broker/request/loop_state.h"
#include "broker/request/view_publisher.h"
#include "broker/storage/disk_watch.h"
#include "broker/storage/partition_host.h"
#include "wire/api_table.h"

namespace millrace::broker {

void register_cluster_metrics(MetricsRegistry& m, const BrokerConfig& config, const ViewPublisher& views) {
  using Samples = MetricsRegistry::Samples;
  m.single_gauge("millrace_topics", "Topics of the cluster.",
                 [&] { return static_cast<double>(views.image().topics().size()); });
  m.gauge("millrace_cluster_brokers", "Registered brokers. A fenced broker is stopped or unreachable.",
          [&](Samples& s) {
            s.push_back({{{"state", "active"}}, 0});
            s.push_back({{{"state", "fenced"}}, 0});
            views.image().brokers().for_each(
                [&](BrokerId, const meta::BrokerRef& b) { ++s[b->fenced ? 1 : 0].second; });
          });
  const auto partitions = [&](const char* name, const char* help, bool (*counts)(const meta::Partition&)) {
    m.single_gauge(name, help, [&views, counts] {
      size_t count = 0;
      views.image().topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
        for (const meta::Partition& p : topic->partitions) count += counts(p);
      });
      return static_cast<double>(count);
    });
  };
  partitions("millrace_cluster_partitions", "Partitions of the cluster.",
             [](const meta::Partition&) { return true; });
  partitions("millrace_cluster_leaderless_partitions", "Partitions without a leader.",
             [](const meta::Partition& p) { return p.leader == kNoBroker; });
  partitions("millrace_cluster_imbalanced_partitions",
             "Partitions that their preferred replica does not lead.",
             [](const meta::Partition& p) { return p.leader != p.replicas.front(); });
  partitions(
      "millrace_cluster_reassigning_partitions", "Partitions whose replicas are being moved.",
      [](const meta::Partition& p) { return !p.adding_replicas.empty() || !p.removing_replicas.empty(); });
  m.gauge("millrace_durability_fsync",
          "1 if topics are fsynced before acks=all is answered, unless they say otherwise.", [&](Samples& s) {
            s.push_back({{}, config.setting(views.image(), "log.durability") == "fsync" ? 1.0 : 0.0});
          });
}

void register_quorum_metrics(MetricsRegistry& m, const Quorum& quorum, const MetadataLedger& metadata) {
  m.single_gauge("millrace_active_controller", "1 if this node is the active controller.",
                 [&] { return metadata.leading() ? 1.0 : 0.0; });
  m.single_gauge("millrace_metadata_leader", "The node id of the metadata log's leader; -1 if none is known.",
                 [&] { return static_cast<double>(quorum.leader().v); });
  m.single_gauge("millrace_metadata_applied_index",
                 "The last entry of the metadata log that this node has applied.",
                 [&] { return static_cast<double>(metadata.published().v); });
  m.single_gauge("millrace_metadata_failed", "1 if this node cannot use its metadata log any more.",
                 [&] { return metadata.failed() ? 1.0 : 0.0; });
}

void register_storage_metrics(MetricsRegistry& m, const BrokerConfig& config, PartitionHost& host) {
  register_directory_metrics(m, [&] { return host.data_directories().states(); });
  for (const std::string& directory : config.log_dirs) {
    const Labels labels{{"directory", directory}};
    partition::SyncMetrics sync;
    sync.seconds =
        &m.histogram("millrace_sync_seconds",
                     "Time of one partition's group commit, through the journal or by fdatasync.", labels);
    sync.records =
        &m.counter("millrace_synced_records_total",
                   "Records made durable by group commit; by the count of syncs: records per sync.", labels);
    sync.batches =
        &m.counter("millrace_synced_batches_total", "Batches made durable by group commit.", labels);
    sync.damages = &m.counter("millrace_damaged_batches_total",
                              "Damaged batches found by reads; the broker's log has the details.", labels);
    Counter& paced_bytes = m.counter(
        "millrace_direct_written_bytes_total",
        "Bytes that went from the tail buffer straight to the disk, without a backlog in the page cache.",
        labels);
    Counter& buffer_waits = m.counter(
        "millrace_tail_buffer_waits_total",
        "Appends that had to wait for a write from the tail buffer, because the disk was too slow.", labels);
    Counter& throttles = m.counter(
        "millrace_disk_throttled_appends_total",
        "Appends without a sync whose producer was throttled, so that syncs of other topics stay fast.",
        labels);
    host.data_directories().set_metrics(directory, {sync, &paced_bytes, &buffer_waits, &throttles});
  }
}

LoopMetrics register_loop_metrics(MetricsRegistry& m) {
  LoopMetrics s;
  s.bytes_in = &m.counter("millrace_produced_bytes_total", "Record batch bytes accepted from producers.");
  s.bytes_out = &m.counter("millrace_fetched_bytes_total", "Record batch bytes sent to consumers.");
  s.replicated_bytes = &m.counter("millrace_replicated_bytes_total", "Record batch bytes sent to followers.");
  s.records_in = &m.counter("millrace_produced_records_total", "Records accepted from producers.");
  s.batches_in = &m.counter("millrace_produced_batches_total", "Record batches accepted from producers.");
  s.produce_rejected =
      &m.counter("millrace_produce_rejected_total", "Partitions in produce requests that returned an error.");
  s.denials = &m.counter("millrace_authorization_denials_total", "Operations that the authorizer denied.");
  s.fetch_rejected =
      &m.counter("millrace_fetch_rejected_total", "Partitions in fetch requests that returned an error.");
  s.requests_refused =
      &m.counter("millrace_requests_refused_total",
                 "Requests refused by closing the connection: unknown, unserved or unparsable.");
  for (const wire::ApiInfo& api : wire::all_apis()) {
    if (!api.served()) continue;
    ApiMetrics& a = s.apis[slot_of(api.key)];
    const Labels labels{{"api", std::string(api.name)}};
    a.requests = &m.counter("millrace_requests_total", "Requests answered.", labels);
    a.latency = &m.histogram("millrace_request_seconds",
                             "Time from the request's parsing to its reply, waits included.", labels);
  }
  return s;
}

PartitionChangeMetrics::PartitionChangeMetrics(MetricsRegistry& m)
    : shrinks_(m.counter("millrace_isr_shrinks_total",
                         "Times that the ISR of a partition led here lost replicas.")),
      expands_(m.counter("millrace_isr_expands_total",
                         "Times that the ISR of a partition led here gained replicas.")),
      elections_(m.counter("millrace_cluster_elections_total", "Times that a partition got a new leader.")),
      unclean_elections_(m.counter("millrace_cluster_unclean_elections_total",
                                   "Elections of a leader that may lack committed records.")) {}

void PartitionChangeMetrics::count(const meta::Image& before, const meta::Image& after,
                                   const meta::Delta& delta, BrokerId self) {
  const auto has_other = [](const std::vector<BrokerId>& isr, const std::vector<BrokerId>& than) {
    return std::ranges::any_of(isr, [&](BrokerId id) { return !std::ranges::contains(than, id); });
  };
  for (const auto& [topic, numbers] : delta.partitions) {
    for (const PartitionId number : numbers) {
      const meta::Partition* was = before.partition(topic, number);
      const meta::Partition* is = after.partition(topic, number);
      if (was == nullptr || is == nullptr) continue;
      if (is->leader != was->leader && is->leader != kNoBroker) elections_.add();
      if (is->leader_recovering && !was->leader_recovering) unclean_elections_.add();
      if (is->leader != self) continue;
      if (has_other(was->isr, is->isr)) shrinks_.add();
      if (has_other(is->isr, was->isr)) expands_.add();
    }
  }
}

}  // namespace millrace::broker
