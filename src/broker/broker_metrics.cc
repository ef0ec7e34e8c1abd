#include "broker/broker_metrics.h"

#include "broker/broker_config.h"
#include "broker/disk_watch.h"
#include "broker/loop_state.h"
#include "broker/partition_host.h"
#include "broker/view_publisher.h"
#include "wire/api_table.h"

namespace millrace::broker {
namespace {

constexpr size_t kTopicSeriesMax = 2'000;  // metrics by topic: beyond it only their sum

size_t offline_partitions(const View& view, BrokerId self) {
  size_t offline = 0;
  view.image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    int32_t number = 0;
    for (const meta::Partition& state : topic->partitions) {
      const PartitionRef* p = view.partition(topic->id, number++);
      if (state.leader == self && (p == nullptr || !(*p)->offsets().ok())) ++offline;
    }
  });
  return offline;
}

}  // namespace

void register_partition_metrics(MetricsRegistry& m, const BrokerConfig& config, const ViewPublisher& views) {
  using Samples = MetricsRegistry::Samples;
  m.gauge("millrace_topics", "Topics of the cluster.",
          [&](Samples& s) { s.push_back({{}, static_cast<double>(views.image().topics().size())}); });
  m.gauge("millrace_partitions", "Partitions that this broker hosts.", [&](Samples& s) {
    size_t count = 0;
    views.newest().hosted.for_each([&](const Uuid&, const std::shared_ptr<const HostedTopic>& t) {
      for (const PartitionRef& p : t->partitions) count += p ? size_t{1} : size_t{0};
    });
    s.push_back({{}, static_cast<double>(count)});
  });
  m.gauge("millrace_offline_partitions", "Partitions that this broker should lead and does not serve.",
          [&](Samples& s) {
            s.push_back({{}, static_cast<double>(offline_partitions(views.newest(), config.node_id))});
          });
  m.gauge("millrace_damaged_ranges",
          "Places in closed segments that are known to be damaged, of partitions that have any.",
          [&](Samples& s) {
            for (const PartitionRef& p : views.newest().hosted_partitions()) {
              const size_t count = p->scrub().damaged_ranges();
              if (count == 0) continue;
              s.push_back({{{"partition", std::to_string(p->name().partition.v)}, {"topic", p->name().topic}},
                           static_cast<double>(count)});
            }
          });
  using Usage = partition::Partition::Usage;
  const auto over_partitions = [&](Samples& s, const std::function<double(const Usage&)>& value) {
    double sum = 0;
    for (const PartitionRef& p : views.newest().hosted_partitions()) sum += value(p->usage());
    s.push_back({{}, sum});
  };
  m.gauge("millrace_under_replicated_partitions", "Partitions led here whose ISR lacks a replica.",
          [over_partitions](Samples& s) {
            over_partitions(s, [](const Usage& u) { return u.under_replicated ? 1.0 : 0.0; });
          });
  m.gauge("millrace_under_min_isr_partitions", "Partitions led here that refuse acks=all.",
          [over_partitions](Samples& s) {
            over_partitions(s, [](const Usage& u) { return u.under_min_isr ? 1.0 : 0.0; });
          });
  m.gauge("millrace_isr_shrinks", "Times that an ISR shrank while it was led here.",
          [over_partitions](Samples& s) {
            over_partitions(s, [](const Usage& u) { return static_cast<double>(u.isr_shrinks); });
          });
  m.gauge("millrace_isr_expands", "Times that an ISR grew while it was led here.",
          [over_partitions](Samples& s) {
            over_partitions(s, [](const Usage& u) { return static_cast<double>(u.isr_expands); });
          });
  m.gauge("millrace_replica_lag_records", "Committed records that followers here do not have yet.",
          [over_partitions](Samples& s) {
            over_partitions(s, [](const Usage& u) { return static_cast<double>(u.replica_lag); });
          });
  m.gauge("millrace_log_bytes", "Bytes of the logs, by topic; of all topics (\"*\") if there are many.",
          [&](Samples& s) {
            const bool by_topic = views.image().topics().size() <= kTopicSeriesMax;
            uint64_t total = 0;
            views.image().topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
              const HostedTopic* hosted = views.newest().hosted_topic(topic->id);
              if (hosted == nullptr) return;
              uint64_t bytes = 0;
              for (const PartitionRef& p : hosted->partitions) {
                if (p) bytes += p->usage().bytes;
              }
              total += bytes;
              if (by_topic) s.push_back({{{"topic", name}}, static_cast<double>(bytes)});
            });
            if (!by_topic) s.push_back({{{"topic", "*"}}, static_cast<double>(total)});
          });
  m.gauge("millrace_durability_fsync",
          "1 if topics are fsynced before acks=all is answered, unless they say otherwise.", [&](Samples& s) {
            s.push_back({{}, config.setting(views.image(), "log.durability") == "fsync" ? 1.0 : 0.0});
          });
}

void register_storage_metrics(MetricsRegistry& m, const BrokerConfig& config, PartitionHost& host) {
  register_directory_metrics(m, [&] { return host.data_directories().states(); });
  for (const std::string& directory : config.log_dirs) {
    const Labels labels{{"directory", directory}};
    partition::SyncMetrics sync;
    sync.seconds =
        &m.histogram("millrace_sync_seconds",
                     "Time of one group commit: fdatasync of what one partition had dirty.", labels);
    sync.records =
        &m.counter("millrace_synced_records_total",
                   "Records made durable by group commit; by the count of syncs: records per sync.", labels);
    sync.batches =
        &m.counter("millrace_synced_batches_total", "Batches made durable by group commit.", labels);
    sync.damages = &m.counter("millrace_damaged_batches_total",
                              "Places in log files that reading found damaged; the log names them.", labels);
    host.data_directories().set_sync_metrics(directory, sync);
  }
}

LoopMetrics register_loop_metrics(MetricsRegistry& m) {
  LoopMetrics s;
  s.bytes_in = &m.counter("millrace_produced_bytes_total", "Record batch bytes accepted from producers.");
  s.bytes_out = &m.counter("millrace_fetched_bytes_total", "Record batch bytes sent to consumers.");
  s.records_in = &m.counter("millrace_produced_records_total", "Records accepted from producers.");
  s.batches_in = &m.counter("millrace_produced_batches_total", "Record batches accepted from producers.");
  s.produce_rejected =
      &m.counter("millrace_produce_rejected_total", "Produce requests' partitions answered with an error.");
  s.denials = &m.counter("millrace_authorization_denials_total", "Operations that the authorizer denied.");
  s.fetch_rejected =
      &m.counter("millrace_fetch_rejected_total", "Fetch requests' partitions answered with an error.");
  s.requests_refused =
      &m.counter("millrace_requests_refused_total",
                 "Requests refused by closing the connection: unknown, unserved or unparsable.");
  for (const wire::ApiInfo& api : wire::all_apis()) {
    if (!api.served()) continue;
    ApiMetrics& a = s.apis[static_cast<size_t>(api.key)];
    const Labels labels{{"api", std::string(api.name)}};
    a.requests = &m.counter("millrace_requests_total", "Requests answered.", labels);
    a.latency = &m.histogram("millrace_request_seconds",
                             "Time from the request's parsing to its reply, waits included.", labels);
  }
  return s;
}

}  // namespace millrace::broker
