#include "broker/tiering/tiering.h"

#include "base/strings/hex.h"
#include "broker/cluster/controller_channel.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr int64_t kReadProblemShownMs = 30'000;
constexpr int64_t kTierWarningMs = 30'000;

// The key of an object has the id of the topic that wrote it, which for a branch may be one of its sources.
bool names_object_of(std::string_view message, const meta::Image& image, const std::string& name) {
  const meta::Topic* topic = image.topic(name);
  if (topic == nullptr || message.empty()) return false;
  const auto is_named = [&](const Uuid& id) { return message.find(hex_of(id.bytes)) != message.npos; };
  for (size_t i = 0; i < topic->partitions.size(); ++i) {
    const meta::TierRef state = image.tier(topic->id, PartitionId(static_cast<int32_t>(i)));
    if (state && std::ranges::any_of(state->borrowed.topics, is_named)) return true;
  }
  return is_named(topic->id);
}

}  // namespace

Tiering::WithStore::WithStore(Tiering& owner, ControllerChannel& controller, Peers& nodes)
    : store(*owner.env_.object_store, *owner.env_.metrics),
      remote(store, *owner.env_.clock, owner.config_.tier_sizes.cache_bytes,
             [&owner](const Error& error) {
               owner.env_.control_loop->post([&owner, message = error.message] {
                 owner.read_problem_ = message;
                 owner.read_problem_ms_ = owner.env_.clock->now().mono_ms;
               });
             }),
      peers(*owner.env_.control_loop, store, owner.config_.node_id),
      collector(owner.env_, owner.config_, owner.views_, controller, peers),
      points({owner.env_, owner.config_, owner.views_, controller, nodes,
              [&owner](const tier::CutMessage& request) { return owner.on_cut_request(request); },
              [&controller](control::CommitPoints request, BackupContext::CommitDone done) {
                controller.ask(std::move(request), std::move(done));
              }},
             peers) {}

Tiering::Tiering(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, Peers& peers, ImageApplier& applier,
                 const partition::Lease& lease)
    : env_(env),
      config_(config),
      views_(views),
      with_store_(env.object_store == nullptr ? nullptr
                                              : std::make_unique<WithStore>(*this, controller, peers)),
      uploads_(env, config, views, controller, lease, with_store_ ? &with_store_->peers : nullptr),
      downloads_(env, config, views, applier) {
  register_metrics();
}

void Tiering::begin_stop() {
  stopping_ = true;
  uploads_.begin_stop();
  downloads_.begin_stop();
  if (!with_store_) return;
  with_store_->collector.begin_stop();
  with_store_->points.begin_stop();
}

void Tiering::refresh() {
  refreshed_at_ = views_.image().applied_index();
  if (!with_store_ && views_.image().tiers().empty() && views_.newest().tiered.empty())
    return topics_.clear();
  topics_ = uploads_.step();
  downloads_.report(topics_);
}

void Tiering::step() {
  if (stopping_) return;
  const meta::Image& image = views_.image();
  refresh();
  if (with_store_) {
    with_store_->peers.step(image.cluster_id());
    with_store_->collector.step();
    with_store_->points.step();
    with_store_->remote.blocks->set_rate(
        config_.setting_int(image, "remote.log.manager.fetch.max.bytes.per.second"));
    with_store_->remote.blocks->expire();
    with_store_->remote.manifests->expire();
  }
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (const std::string text = problem(); !text.empty() && now_ms >= next_warning_ms_) {
    env_.trace.named("tier").warn("{}", text);
    next_warning_ms_ = now_ms + kTierWarningMs;
  }
  env_.control_loop->call_after(config_.setting_int(image, "remote.log.manager.task.interval.ms"),
                                [this] { step(); });
}

std::string Tiering::problem() const {
  for (const auto& [name, topic] : topics_) {
    if (!topic.problem.empty()) return topic.problem;
  }
  if (with_store_ && !with_store_->peers.status())
    return "the object store cannot be used: " + with_store_->peers.status().error().message;
  if (with_store_ && !with_store_->points.problem().empty()) return with_store_->points.problem();
  return recent_read_problem();
}

std::string Tiering::recent_read_problem() const {
  return env_.clock->now().mono_ms - read_problem_ms_ < kReadProblemShownMs ? read_problem_ : "";
}

std::string Tiering::report() {
  if (refreshed_at_ && *refreshed_at_ != views_.image().applied_index() && !stopping_) refresh();
  const std::string read_problem = recent_read_problem();
  std::string text;
  for (const auto& [name, t] : topics_) {
    std::string problem = t.problem;
    if (problem.empty() && names_object_of(read_problem, views_.image(), name)) problem = read_problem;
    std::ranges::replace(problem, '\n', ' ');
    text += fmt::format("{} {} {} {} {} {} {} {} {}\n", name, t.partitions, t.local_bytes, t.remote_bytes,
                        t.waiting_bytes, t.restoring, t.borrowing, t.lag_ms, problem);
  }
  return text;
}

void Tiering::register_metrics() {
  const auto per_topic = [this](const char* name, const char* help, auto member, double scale) {
    env_.metrics->gauge(name, help, [this, member, scale](MetricsRegistry::Samples& samples) {
      for (const auto& [topic, sums] : topics_)
        samples.push_back({{{"topic", topic}}, static_cast<double>(sums.*member) * scale});
    });
  };
  per_topic("millrace_tier_remote_bytes",
            "Bytes in the object store, of the partitions that this broker leads.",
            &TieredTopic::remote_bytes, 1);
  per_topic("millrace_tier_upload_lag_bytes",
            "Estimated bytes of these partitions that are not yet uploaded.", &TieredTopic::waiting_bytes, 1);
  per_topic("millrace_tier_upload_lag_seconds", "The longest time for which an upload has been due.",
            &TieredTopic::lag_ms, 0.001);
  env_.metrics->gauge("millrace_backup_age_seconds",
                      "The age of the newest restore point, or else the time since this broker's start.",
                      [this](MetricsRegistry::Samples& samples) {
                        if (with_store_ && makes_backups(config_, views_.image()))
                          samples.push_back({{}, static_cast<double>(with_store_->points.age_ms()) / 1'000});
                      });
  env_.metrics->single_gauge("millrace_tier_failing",
                             "1 while uploads, reads from the object store or restore points fail.",
                             [this] { return problem().empty() ? 0.0 : 1.0; });
}

}  // namespace millrace::broker
