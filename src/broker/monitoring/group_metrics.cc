#include "broker/monitoring/group_metrics.h"

#include <algorithm>
#include <map>

#include "broker/groups/group_shards.h"
#include "broker/request/broker_config.h"
#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/view_publisher.h"
#include "wire/messages/describe_share_group_offsets.h"
#include "wire/messages/list_offsets.h"

namespace millrace::broker {

struct GroupMetrics::Figures {
  MetricsRegistry::Samples counts, states, committed, lags, omitted, rebalances, expired;
};

// Moves from loop to loop, and is used by one at a time: reads each coordinator on the coordinator's loop, then
// asks the partitions' leaders from the loop `home`.
class GroupMetrics::Survey : public std::enable_shared_from_this<Survey> {
 public:
  using Done = std::function<void(std::shared_ptr<const Figures>)>;

  Survey(const View& view, LoopState& home, size_t series_max, Done done)
      : runners_(local_runners<GroupRunner>(view, CoordinatorType::group)),
        image_(view.image),
        home_(home),
        room_(series_max),
        done_(std::move(done)) {}

  // Visits all coordinators twice, so that groups with members get their series before the empty groups.
  void visit(size_t turn) {
    if (turn == 2 * runners_.size()) return home_.loop->post([self = shared_from_this()] { self->ask(); });
    GroupRunner& runner = *runners_[turn % runners_.size()];
    runner.loop().post([self = shared_from_this(), &runner, turn] {
      if (runner.active()) self->read(runner, turn >= self->runners_.size());
      self->visit(turn + 1);
    });
  }

 private:
  static constexpr size_t kGroupIdBytesMax = 255;
  static constexpr int64_t kAnswerTimeoutMs = 3'000;

  static Labels labels_of(const std::string& group_id, const std::string& topic, int32_t number) {
    return {{"group", group_id}, {"partition", std::to_string(number)}, {"topic", topic}};
  }

  // Takes room for `series` more series of a group. If there is none, counts the group as omitted.
  bool admit(const std::string& group_id, size_t series) {
    if (group_id.size() > kGroupIdBytesMax || series > room_) {
      ++omitted_;
      return false;
    }
    room_ -= series;
    return true;
  }

  void read(const GroupRunner& runner, bool empty_groups) {
    const group::GroupShard& shard = *runner.machine();
    const group::OffsetStore& offsets = shard.store().offsets();
    shard.for_each_group(
        [&](const std::string& id, group::GroupType type, const group::GroupSummary& summary) {
          if (summary.empty != empty_groups) return;
          Labels labels{{"state", std::string(summary.state)}, {"type", std::string(type_name(type))}};
          ++counts_[labels];
          if (!admit(id, 1 + 2 * offsets.count(id))) return;
          labels.emplace(labels.begin(), "group", id);
          out_.states.emplace_back(std::move(labels), 1);
          if (type == group::GroupType::share) share_groups_.groups.emplace_back().group_id = id;
          if (const auto* topics = offsets.topics_of(id)) read_offsets(id, *topics);
        });
    if (empty_groups) return;
    const Labels labels{{"offsets_partition", std::to_string(runner.partition().name().partition.v)}};
    out_.rebalances.emplace_back(labels, static_cast<double>(shard.counters().rebalances_started));
    out_.expired.emplace_back(labels, static_cast<double>(shard.counters().members_expired));
  }

  void read_offsets(const std::string& group_id, const group::OffsetStore::Topics& topics) {
    for (const auto& [name, partitions] : topics) {
      const meta::Topic* topic = image_->topic(name);
      if (topic == nullptr) continue;
      for (const auto& [number, c] : partitions) {
        const bool current = c.topic_id.is_zero() || c.topic_id == topic->id;
        if (!current || c.offset < 0 || static_cast<size_t>(number) >= topic->partitions.size()) continue;
        commits_[{name, number}].push_back(out_.committed.size());
        out_.committed.emplace_back(labels_of(group_id, name, number), static_cast<double>(c.offset));
      }
    }
  }

  void ask() {
    std::map<BrokerId, wire::ListOffsetsRequest> by_leader;
    for (const auto& [at, rows] : commits_) {
      auto& topics =
          by_leader[image_->topic(at.first)->partitions[static_cast<size_t>(at.second)].leader].topics;
      if (topics.empty() || topics.back().name != at.first) topics.emplace_back().name = at.first;
      topics.back().partitions.push_back({.partition_index = at.second, .timestamp = -1});
    }
    for (auto& [leader, request] : by_leader) {
      request.replica_id = -1;
      send(leader, 6, request);
    }
    for (auto& asked : share_groups_.groups) asked.topics.reset();  // all topics
    if (!share_groups_.groups.empty()) send(home_.broker.config().node_id, 1, share_groups_);
    if (unanswered_ == 0) finish();
  }

  // Without an answer the lag is unknown, and has no series.
  template <class Asked>
  void send(BrokerId to, int16_t version, const Asked& request) {
    ++unanswered_;
    requests_of(home_).send(to, version, request, kAnswerTimeoutMs,
                            [self = shared_from_this()](const Result<typename Asked::Response>& response) {
                              if (response.ok()) self->add_lags(*response);
                              if (--self->unanswered_ == 0) self->finish();
                            });
  }

  void add_lags(const wire::ListOffsetsResponse& ends) {
    for (const auto& topic : ends.topics) {
      for (const auto& p : topic.partitions) {
        if (p.error_code != 0 || p.offset < 0) continue;
        for (const size_t row : commits_[{topic.name, p.partition_index}]) {
          const auto& [labels, offset] = out_.committed[row];
          out_.lags.emplace_back(labels, std::max(static_cast<double>(p.offset) - offset, 0.0));
        }
      }
    }
  }

  void add_lags(const wire::DescribeShareGroupOffsetsResponse& response) {
    for (const auto& g : response.groups) {
      size_t partitions = 0;
      for (const auto& topic : g.topics) partitions += topic.partitions.size();
      if (!admit(g.group_id, 2 * partitions)) continue;
      for (const auto& topic : g.topics) {
        for (const auto& p : topic.partitions) {
          if (p.error_code != 0 || p.lag < 0) continue;
          const Labels labels = labels_of(g.group_id, topic.topic_name, p.partition_index);
          out_.committed.emplace_back(labels, static_cast<double>(p.start_offset));
          out_.lags.emplace_back(labels, static_cast<double>(p.lag));
        }
      }
    }
  }

  void finish() {
    out_.counts.assign(counts_.begin(), counts_.end());
    out_.omitted.push_back({{}, omitted_});
    done_(std::make_shared<const Figures>(std::move(out_)));
  }

  const std::vector<std::shared_ptr<GroupRunner>> runners_;
  const std::shared_ptr<const meta::Image> image_;
  LoopState& home_;
  size_t room_;  // series that may still be added
  const Done done_;
  Figures out_;
  std::map<Labels, double> counts_;
  double omitted_ = 0;
  std::map<std::pair<std::string, int32_t>, std::vector<size_t>> commits_;  // indexes into out_.committed
  wire::DescribeShareGroupOffsetsRequest share_groups_;
  size_t unanswered_ = 0;
};

GroupMetrics::GroupMetrics(const BrokerEnvironment& env, const BrokerConfig& config,
                           const ViewPublisher& views)
    : env_(env), config_(config), views_(views) {
  constexpr int64_t kWantedMs = 600'000;  // longer than any usual scrape interval
  MetricsRegistry& m = *env.metrics;
  m.before_expose([this] { wanted_until_mono_ms_ = env_.clock->now().mono_ms + kWantedMs; });
  const auto from = [this](MetricsRegistry::Samples Figures::* field) {
    return [this, field](MetricsRegistry::Samples& s) {
      if (figures_) s = (*figures_).*field;
    };
  };
  m.gauge("millrace_groups", "Groups that this broker coordinates.", from(&Figures::counts));
  m.gauge("millrace_group_state", "1 for the current state of each group.", from(&Figures::states));
  m.gauge("millrace_group_committed_offset", "The committed offset; of a share group, the start offset.",
          from(&Figures::committed));
  m.gauge("millrace_group_lag_records", "Offsets between the committed offset and the high watermark.",
          from(&Figures::lags));
  m.gauge("millrace_groups_omitted",
          "Groups without lag metrics: beyond metrics.group.series.max, or with an id above 255 bytes.",
          from(&Figures::omitted));
  m.computed_counter("millrace_group_rebalances_total", "Rebalances that classic and consumer groups began.",
                     from(&Figures::rebalances));
  m.computed_counter("millrace_group_expired_members_total", "Members that were removed after a timeout.",
                     from(&Figures::expired));
  const auto of_runners = [this](auto figure) {
    return [this, figure](MetricsRegistry::Samples& s) {
      for (const CoordinatorType type : {CoordinatorType::group, CoordinatorType::transaction}) {
        for (const RunnerRef& runner : local_runners<ledger::RunnerBase>(views_.newest(), type)) {
          const auto& name = runner->partition().name();
          if (const auto value = ((*runner).*figure)(); value > 0)
            s.emplace_back(Labels{{"partition", std::to_string(name.partition.v)}, {"topic", name.topic}},
                           static_cast<double>(value));
        }
      }
    };
  };
  m.gauge("millrace_coordinator_used_bytes",
          "Bytes that count towards group.coordinator.max.bytes or transaction.coordinator.max.bytes.",
          of_runners(&ledger::RunnerBase::used_bytes));
  m.computed_counter("millrace_coordinator_limit_refusals_total",
                     "Requests whose records did not fit into their user's share of these limits.",
                     of_runners(&ledger::RunnerBase::limit_refusals));
}

void GroupMetrics::step(int64_t now_mono_ms) {
  if (now_mono_ms > wanted_until_mono_ms_) return figures_.reset();
  const meta::Image& image = views_.image();
  if (surveying_ || now_mono_ms < began_mono_ms_ + config_.setting_int(image, "metrics.group.interval.ms"))
    return;
  surveying_ = true;
  began_mono_ms_ = now_mono_ms;
  const auto series_max = static_cast<size_t>(config_.setting_int(image, "metrics.group.series.max"));
  const auto publish = [this](const std::shared_ptr<const Figures>& figures) {
    env_.control_loop->post([this, figures] {
      figures_ = figures;
      surveying_ = false;
    });
  };
  std::make_shared<Survey>(views_.newest(), views_.loop_state(0), series_max, publish)->visit(0);
}

}  // namespace millrace::broker
