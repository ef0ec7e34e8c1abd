#include "broker/tiering/tiering.h"

#include "base/strings/json_string.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr int64_t kReadProblemShownMs = 30'000;
constexpr int64_t kTierWarningMs = 30'000;

}  // namespace

Tiering::WithStore::WithStore(Tiering& owner, ControllerChannel& controller)
    : store(*owner.env_.object_store, *owner.env_.metrics),
      remote(store, *owner.env_.clock, owner.config_.tier_sizes.cache_bytes,
             [&owner](const Error& error) {
               const std::lock_guard lock(owner.mutex_);
               owner.read_problem_ = error.message;
               owner.read_problem_ms_ = owner.env_.clock->now().mono_ms;
             }),
      peers(*owner.env_.control_loop, store, owner.config_.node_id),
      collector(owner.env_, owner.config_, owner.views_, controller, peers) {}

Tiering::Tiering(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, const partition::Lease& lease)
    : env_(env),
      config_(config),
      views_(views),
      with_store_(env.object_store == nullptr ? nullptr : std::make_unique<WithStore>(*this, controller)),
      uploads_(env, config, views, controller, lease, with_store_ ? &with_store_->peers : nullptr) {
  register_metrics();
}

void Tiering::begin_stop() {
  stopping_ = true;
  uploads_.begin_stop();
  if (with_store_) with_store_->collector.begin_stop();
}

void Tiering::step() {
  if (stopping_) return;
  const meta::Image& image = views_.image();
  if (!views_.newest().tiered.empty() || !topics_.empty()) {
    std::map<std::string, TieredTopic> topics = uploads_.step();
    const std::lock_guard lock(mutex_);
    topics_.swap(topics);
  }
  if (with_store_) {
    with_store_->peers.step(image.cluster_id());
    with_store_->collector.step();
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
  const std::lock_guard lock(mutex_);
  return env_.clock->now().mono_ms - read_problem_ms_ < kReadProblemShownMs ? read_problem_ : "";
}

std::string Tiering::report() const {
  const std::lock_guard lock(mutex_);
  std::string text;
  for (const auto& [name, t] : topics_) {
    text += fmt::format(
        R"({{"topic":{},"partitions":{},"local_bytes":{},"remote_bytes":{},"waiting_bytes":{},"lag_ms":{},"problem":{}}})"
        "\n",
        json_quoted(name), t.partitions, t.local_bytes, t.remote_bytes, t.waiting_bytes, t.lag_ms,
        json_quoted(t.problem));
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
  env_.metrics->single_gauge("millrace_tier_failing",
                             "1 while uploads to the object store or reads from it fail.",
                             [this] { return problem().empty() ? 0.0 : 1.0; });
}

}  // namespace millrace::broker
