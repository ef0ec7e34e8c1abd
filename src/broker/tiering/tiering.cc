#include "broker/tiering/tiering.h"

#include "broker/tiering/tier_commit.h"

namespace millrace::broker {
namespace {

constexpr int64_t kTierWarningMs = 30'000;
constexpr int64_t kStoreHangMs = 60'000;
constexpr int64_t kPeersStepMsMax = 1'000;

std::string in_one_line(std::string text) {
  std::ranges::replace(text, '\n', ' ');
  return text;
}

}  // namespace

Tiering::WithStore::WithStore(Tiering& owner, ControllerChannel& controller, Peers& nodes)
    : store(*owner.env_.object_store, *owner.env_.clock, *owner.env_.metrics),
      remote(store, *owner.env_.clock, owner.config_.tier_sizes.cache_bytes,
             [&owner](const std::string& key, const Error& error) {
               owner.env_.control_loop->post([&owner, key, message = error.message] {
                 owner.read_problems_.add(key, message, owner.env_.clock->now().mono_ms);
               });
             }),
      peers(owner.env_, store, nodes, owner.config_.node_id),
      timelines(owner.env_, owner.config_, owner.views_, controller, peers),
      collector(owner.env_, owner.config_, owner.views_, controller, peers, timelines),
      checks(owner.env_, owner.config_, owner.views_, controller),
      context{owner.env_,
              owner.config_,
              owner.views_,
              controller,
              nodes,
              [&owner](const tier::CutMessage& request) { return owner.on_cut_request(request); },
              [&owner, &controller](control::CommitPoints request) {
                return commit_points(controller, owner.views_, std::move(request));
              }} {}

Tiering::Tiering(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, Peers& peers, ImageApplier& applier,
                 const partition::Lease& lease)
    : env_(env),
      config_(config),
      views_(views),
      with_store_(env.object_store == nullptr ? nullptr
                                              : std::make_unique<WithStore>(*this, controller, peers)),
      uploads_(env, config, views, controller, lease, with_store_ ? &with_store_->peers : nullptr,
               with_store_ ? &with_store_->timelines : nullptr),
      downloads_(env, config, views, applier) {
  register_metrics();
}

void Tiering::begin_stop() {
  stopping_ = true;
  uploads_.begin_stop();
  downloads_.begin_stop();
  if (!with_store_) return;
  with_store_->collector.begin_stop();
  with_store_->checks.begin_stop();
  with_store_->context.stopping = true;
}

tier::FindReply Tiering::on_find_request(const tier::FindRequest& request) {
  if (!with_store_) return {.problem = "it has no remote.log.storage.url"};
  return stopping_
             ? tier::FindReply()
             : with_store_->peers.on_request(views_.image(), request, with_store_->timelines.owes_claim());
}

void Tiering::refresh() {
  refreshed_at_ = views_.image().applied_index();
  if (!with_store_ && views_.image().tiers().empty() && views_.newest().tiered.empty())
    return topics_.clear();
  topics_ = uploads_.step();
  downloads_.report(topics_);
  if (with_store_) with_store_->checks.report(topics_);
}

void Tiering::step() {
  if (stopping_) return;
  const meta::Image& image = views_.image();
  refresh();
  if (with_store_) {
    with_store_->points.step();
    with_store_->remote.blocks->set_rate(
        config_.setting_int(image, "remote.log.manager.fetch.max.bytes.per.second"));
    with_store_->remote.blocks->expire();
    with_store_->remote.manifests->expire();
  }
  const int64_t now_ms = env_.clock->now().mono_ms;
  read_problems_.expire(now_ms);
  if (const std::string text = problem(); !text.empty() && now_ms >= next_warning_ms_) {
    env_.trace.named("tier").warn("{}", text);
    next_warning_ms_ = now_ms + kTierWarningMs;
  }
  env_.control_loop->call_after(config_.setting_int(image, "remote.log.manager.task.interval.ms"),
                                [this] { step(); });
}

// All uploads wait for these steps after a broker's start, so they do not follow a long interval such as Kafka's default.
void Tiering::step_store() {
  if (stopping_ || !with_store_) return;
  with_store_->peers.step(views_.image());
  with_store_->collector.step();
  with_store_->timelines.step();
  with_store_->store.step();
  const int64_t interval_ms = config_.setting_int(views_.image(), "remote.log.manager.task.interval.ms");
  env_.control_loop->call_after(std::min(interval_ms, kPeersStepMsMax), [this] { step_store(); });
}

std::string Tiering::store_problem() const {
  if (!with_store_) return {};
  if (const int64_t wait_ms = with_store_->store.longest_wait_ms(); wait_ms >= kStoreHangMs)
    return fmt::format("the object store has not answered a request for {} seconds", wait_ms / 1'000);
  return with_store_->peers.problem(views_.image());
}

// Several can be lasting, such as a foreign timeline and the lack of a setting after a restore of the disks.
std::string Tiering::problem() const {
  std::string text;
  for (const auto& [name, topic] : topics_) {
    if (text.empty()) text = topic.problem;
  }
  if (text.empty()) text = store_problem();
  if (text.empty() && with_store_) text = with_store_->points.problem();
  if (text.empty()) text = read_problems_.latest();
  if (!with_store_) return text;
  std::string of_deletion = with_store_->timelines.problem();
  if (text.empty() && of_deletion.empty()) of_deletion = with_store_->collector.problem();
  if (text.empty() && of_deletion.empty()) of_deletion = with_store_->peers.removal_problem();
  if (text.contains(of_deletion)) return text;
  return text.empty() ? of_deletion : text + ". Also, " + of_deletion;
}

std::string Tiering::report() {
  if (refreshed_at_ && *refreshed_at_ != views_.image().applied_index() && !stopping_) refresh();
  // An operator who believed a read problem alone would delete records that are intact in the right store.
  const Status shared = with_store_ ? with_store_->peers.check(views_.image()) : Status();
  const std::string warning =
      shared ? "" : ". Do not give up these records yet, because " + shared.error().message;
  const std::string of_store = store_problem();
  std::string text;
  for (const auto& [name, t] : topics_) {
    const std::string& reason = t.problem.empty() && t.partitions > 0 ? of_store : t.problem;
    text += fmt::format("{} {} {} {} {} {} {} {} {}\n", name, t.partitions, t.local_bytes, t.remote_bytes,
                        t.waiting_bytes, t.restoring, t.borrowing, t.lag_ms, in_one_line(reason));
    for (const std::string& problem : read_problems_.of_topic(views_.image(), name))
      text += fmt::format("{} 0 0 0 0 0 0 0 {}\n", name, in_one_line(problem + warning));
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
  env_.metrics->single_gauge(
      "millrace_tier_failing",
      "1 while uploads, reads from the object store, restore points or deletions fail.",
      [this] { return problem().empty() ? 0.0 : 1.0; });
}

}  // namespace millrace::broker
