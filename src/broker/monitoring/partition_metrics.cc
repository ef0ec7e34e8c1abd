// Metrics about the replicas on this broker. Each export reads all replicas once, on the control loop.
#include <algorithm>
#include <map>

#include "broker/monitoring/broker_metrics.h"
#include "broker/request/broker_config.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

/// The most series of one metric. Topics beyond it are summed up as topic="*"; partitions are left out.
constexpr size_t kReplicaSeriesMax = 2'000;

struct ReplicaSurvey {
  struct Totals {
    uint64_t hosted = 0, led = 0, offline = 0, under_replicated = 0, at_min_isr = 0, under_min_isr = 0;
    uint64_t lag = 0, segments = 0, commit_waits = 0, data_watches = 0;
  };
  struct OfTopic {
    std::string name;
    uint64_t bytes = 0, produced_bytes = 0, produced_records = 0, fetched_bytes = 0;
  };
  /// A last stable offset below the high watermark, and the first export that saw it.
  struct Blocked {
    Offset last_stable;
    int64_t since_mono_ms;
  };

  void read(const View& view, BrokerId self, int64_t mono_ms) {
    totals = {};
    damaged.clear();
    blocked_before = std::exchange(blocked, {});
    now_mono_ms = mono_ms;
    std::erase_if(topics, [&](const auto& t) { return !t.first.is_zero() && !view.image->topic(t.first); });
    for (auto& [id, sums] : topics) sums.bytes = 0;
    view.image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
      int32_t number = 0;
      for (const meta::Partition& state : topic->partitions) {
        const PartitionRef* p = view.partition(topic->id, number++);
        totals.offline += state.leader == self && (p == nullptr || !(*p)->offsets().ok());
        if (p != nullptr) add(**p, of_topic(*topic));
      }
    });
  }

  OfTopic& of_topic(const meta::Topic& topic) {
    const bool named = topics.size() < kReplicaSeriesMax || topics.contains(topic.id);
    OfTopic& sums = topics[named ? topic.id : Uuid()];
    if (sums.name.empty()) sums.name = named ? topic.name : "*";
    return sums;
  }

  void add(partition::Partition& p, OfTopic& sums) {
    const partition::Partition::Usage u = p.usage();
    const bool leads = u.role == partition::Partition::Role::leader;
    ++totals.hosted;
    totals.led += leads;
    totals.under_replicated += u.under_replicated;
    totals.at_min_isr += u.at_min_isr;
    totals.under_min_isr += u.under_min_isr;
    totals.lag += static_cast<uint64_t>(u.replica_lag);
    totals.segments += u.segments;
    totals.commit_waits += u.commit_waits;
    totals.data_watches += u.data_watches;
    sums.bytes += u.bytes;
    // The counts move to the topic, so that its counters do not fall when a replica leaves this broker.
    sums.produced_bytes += p.traffic().produced_bytes.take();
    sums.produced_records += p.traffic().produced_records.take();
    sums.fetched_bytes += p.traffic().fetched_bytes.take();

    const auto labels = [&p] {
      return Labels{{"partition", std::to_string(p.name().partition.v)}, {"topic", p.name().topic}};
    };
    if (const size_t ranges = p.scrub().damaged_ranges(); ranges > 0 && damaged.size() < kReplicaSeriesMax)
      damaged.emplace_back(labels(), static_cast<double>(ranges));
    if (leads && u.offsets.last_stable < u.offsets.high_watermark) {
      const auto known = blocked_before.find(labels());
      const bool same = known != blocked_before.end() && known->second.last_stable == u.offsets.last_stable;
      blocked.emplace(labels(), same ? known->second : Blocked{u.offsets.last_stable, now_mono_ms});
    }
  }

  Totals totals;
  std::map<Uuid, OfTopic> topics;  // the zero id stands for "*"
  MetricsRegistry::Samples damaged;
  std::map<Labels, Blocked> blocked, blocked_before;
  int64_t now_mono_ms = 0;
};

}  // namespace

void register_partition_metrics(const BrokerEnvironment& env, const BrokerConfig& config,
                                const ViewPublisher& views) {
  using Samples = MetricsRegistry::Samples;
  using Totals = ReplicaSurvey::Totals;
  using OfTopic = ReplicaSurvey::OfTopic;
  MetricsRegistry& m = *env.metrics;
  const auto survey = std::make_shared<ReplicaSurvey>();
  m.before_expose([&, survey] { survey->read(views.newest(), config.node_id, env.clock->now().mono_ms); });

  const auto total = [&](const char* name, const char* help, uint64_t Totals::* field) {
    m.single_gauge(name, help, [survey, field] { return static_cast<double>(survey->totals.*field); });
  };
  total("millrace_partitions", "Partitions that this broker hosts.", &Totals::hosted);
  total("millrace_leader_partitions", "Partitions that this broker leads.", &Totals::led);
  total("millrace_offline_partitions", "Partitions that this broker should lead and does not serve.",
        &Totals::offline);
  total("millrace_under_replicated_partitions", "Partitions led here whose ISR lacks a replica.",
        &Totals::under_replicated);
  total("millrace_at_min_isr_partitions", "Partitions led here whose ISR has exactly the minimum size.",
        &Totals::at_min_isr);
  total("millrace_under_min_isr_partitions", "Partitions led here that refuse acks=all.",
        &Totals::under_min_isr);
  total("millrace_replica_lag_records", "Committed records that followers here do not have yet.",
        &Totals::lag);
  total("millrace_log_segments", "Segments of all logs.", &Totals::segments);
  total("millrace_waiting_appends", "Appends that wait for replicas or for a sync.", &Totals::commit_waits);
  total("millrace_waiting_fetches", "Fetches that wait for records, counted once for each partition.",
        &Totals::data_watches);

  const auto by_topic = [survey](uint64_t OfTopic::* field) {
    return [survey, field](Samples& s) {
      for (const auto& [id, t] : survey->topics)
        s.push_back({{{"topic", t.name}}, static_cast<double>(t.*field)});
    };
  };
  m.gauge("millrace_log_bytes", "Size of the topic's logs on this broker.", by_topic(&OfTopic::bytes));
  m.computed_counter("millrace_topic_produced_bytes_total", "Record batch bytes accepted from producers.",
                     by_topic(&OfTopic::produced_bytes));
  m.computed_counter("millrace_topic_produced_records_total", "Records accepted from producers.",
                     by_topic(&OfTopic::produced_records));
  m.computed_counter("millrace_topic_fetched_bytes_total", "Record batch bytes sent to consumers.",
                     by_topic(&OfTopic::fetched_bytes));

  m.gauge("millrace_damaged_ranges",
          "Known damaged ranges in closed segments, for each partition that has any.",
          [survey](Samples& s) { s = survey->damaged; });
  m.gauge("millrace_open_transaction_seconds",
          "How long the same open transaction has been seen to block the last stable offset.",
          [survey](Samples& s) {
            for (const auto& [labels, b] : survey->blocked) {
              const int64_t ms = survey->now_mono_ms - b.since_mono_ms;
              if (ms > 0 && s.size() < kReplicaSeriesMax)
                s.emplace_back(labels, static_cast<double>(ms) / 1000);
            }
          });
}

}  // namespace millrace::broker
