#include "broker/tiering/uploads.h"

#include "broker/cluster/cluster_clock.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "meta/retention_defaults.h"
#include "meta/topic_config.h"
#include "tier/object_names.h"

namespace millrace::broker {
namespace {

constexpr int64_t kUploadBackoffMsMax = 30'000;
// Shorter failures are normal when leaders or the controller change.
constexpr int64_t kUploadProblemAfterMs = 5'000;

void read_stable(const BrokerEnvironment& env, const PartitionRef& partition, LeaderEpoch epoch, Offset from,
                 size_t bytes_max, std::function<void(Result<tier::Batches>)> done) {
  const auto read = std::make_shared<Result<partition::Fetched>>(ErrorCode::unknown_server_error);
  env.disk->run(
      *env.control_loop,
      [=] {
        partition::Offsets offsets;
        *read = partition->fetch_cold(from, bytes_max, true, partition::Isolation::read_committed, {epoch},
                                      offsets);
      },
      [read, done = std::move(done)] {
        if (!*read) return done(read->error());
        done(tier::Batches{Slice(std::move((*read)->verified)), std::move((*read)->aborted)});
      });
}

}  // namespace

Uploads::Uploads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, const partition::Lease& lease, StorePeers* peers)
    : env_(env), config_(config), views_(views), controller_(controller), lease_(lease), peers_(peers) {}

int64_t Uploads::setting(std::string_view key) const {
  return config_.setting_int(views_.image(), key);
}

std::map<std::string, TieredTopic> Uploads::step() {
  const View& view = views_.newest();
  const meta::DisputedTopics disputed(*view.image, meta::Deletion::retention);
  disputed_.clear();
  upload_interval_ms_ = setting("remote.log.upload.interval.ms");
  const int64_t rate = setting("remote.log.manager.copy.max.bytes.per.second");
  if (std::exchange(rate_, rate) != rate) throttled_until_ms_ = 0;

  std::map<std::string, TieredTopic> topics;
  std::map<meta::TierKey, LedRef> before = std::exchange(led_, {});
  view.tiered.for_each([&](const Uuid& id, const std::string& name) {
    TieredTopic& topic = topics[name];
    if (disputed.contains(name)) disputed_.insert(name);
    for (int32_t next = 0; const meta::Partition& state : view.image->topic(id)->partitions) {
      const meta::TierKey key{id, PartitionId(next++)};
      const PartitionRef* hosted = view.partition(id, key.partition.v);
      if (state.leader != config_.node_id || hosted == nullptr) continue;
      LedRef& led = led_[key] = before[key];
      if (!led || led->partition != *hosted || led->epoch != state.leader_epoch)
        led = std::make_shared<Led>(
            Led{*hosted, state.leader_epoch, (*hosted)->as_follower().start_of(state.leader_epoch)});
      look(led, topic);
    }
  });
  before.clear();
  std::erase_if(queue_, [](const auto& led) { return led.expired(); });
  start_next();
  return topics;
}

void Uploads::look(const LedRef& led, TieredTopic& topic) {
  const Result<partition::Offsets> offsets = led->partition->offsets({led->epoch});
  const auto config = led->partition->config();
  if (!offsets || !config->tiering) return;
  const int64_t now_ms = env_.clock->now().mono_ms;
  const partition::Backlog backlog = led->partition->lookup().upload_backlog();
  note_due_records(*led, *offsets, backlog);
  const bool must_upload = led->due_end > backlog.from;

  ++topic.partitions;
  topic.local_bytes += backlog.local_bytes;
  topic.remote_bytes += config->tier ? config->tier->bytes : 0;
  topic.waiting_bytes += backlog.estimated_bytes;
  if (must_upload) topic.lag_ms = std::max(topic.lag_ms, now_ms - led->due_since_ms);
  if (!led->problem.empty() && now_ms - led->failing_since_ms >= kUploadProblemAfterMs)
    topic.problem = led->problem;

  if (led->is_queued || now_ms < led->retry_at_ms || lease_.session_over(now_ms)) return;
  const bool must_expire = led->oldest && config->tier && now_ms >= led->retention_due_ms &&
                           limits_of(*led, backlog).expires(*led->oldest, *config->tier);
  led->is_queued = !led->knows_oldest || must_upload || must_expire;
  if (led->is_queued) queue_.push_back(led);
}

// Each upload costs two requests, so few records wait unless they keep a segment on the disk.
void Uploads::note_due_records(Led& led, const partition::Offsets& offsets,
                               const partition::Backlog& backlog) const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  const auto config = led.partition->config();
  if (std::exchange(led.stable_end, offsets.last_stable) != offsets.last_stable) led.stable_since_ms = now_ms;
  if (backlog.from >= offsets.last_stable || !config->tiering || !config->tiering->uploads) {
    led.waiting_since_ms.reset();
    led.due_end = Offset(0);
    return;
  }
  if (led.due_end > backlog.from) return;
  if (!led.waiting_since_ms) led.waiting_since_ms = now_ms;
  const bool is_idle =
      config->log.retention_ms >= 0 && now_ms - led.stable_since_ms >= config->log.retention_ms;
  if (backlog.has_closed_segment || backlog.estimated_bytes >= config_.tier_sizes.piece_bytes || is_idle ||
      now_ms - *led.waiting_since_ms >= upload_interval_ms_) {
    led.due_end = offsets.last_stable;
    led.due_since_ms = now_ms;
    led.waiting_since_ms.reset();
  }
}

// With the same precautions as the retention of local segments (housekeeping.cc).
tier::RetentionLimits Uploads::limits_of(const Led& led, const partition::Backlog& backlog) const {
  tier::RetentionLimits limits;
  const Now now = env_.clock->now();
  const auto tiering = led.partition->config()->tiering;
  if (!tiering || disputed_.contains(led.partition->name().topic) || lease_.session_over(now.mono_ms))
    return limits;
  if (tiering->retention_ms >= 0 && env_.cluster_clock->trusted(now))
    limits.timestamp_min = now.wall_ms - tiering->retention_ms;
  if (tiering->retention_bytes >= 0) {
    const auto total = static_cast<uint64_t>(tiering->retention_bytes);
    limits.bytes_min = total - std::min(total, backlog.committed_bytes_min);
  }
  return limits;
}

void Uploads::start_next() {
  while (!queue_.empty() && !stopping_ && env_.clock->now().mono_ms >= throttled_until_ms_ &&
         running_ < setting("remote.log.manager.copier.thread.pool.size")) {
    const LedRef led = queue_.front().lock();
    queue_.pop_front();
    if (!led) continue;
    if (Result<tier::LeaderContext> leader = context_of(*led)) {
      run(led, std::move(*leader));
    } else {
      note_failure(*led, leader.error());
    }
  }
}

Result<tier::LeaderContext> Uploads::context_of(const Led& led) {
  if (peers_ == nullptr) return Error(ErrorCode::invalid_config, "this broker has no remote.log.storage.url");
  const PartitionRef& partition = led.partition;
  const meta::TierKey key{partition->topic_id(), partition->name().partition};
  const meta::Partition* assignment = views_.image().partition(key.topic_id, key.partition);
  if (assignment == nullptr) return ErrorCode::unknown_topic_or_partition;
  TRY(peers_->check(assignment->isr));
  TRY_ASSIGN(const partition::Offsets offsets, partition->offsets({led.epoch}));
  const meta::TierRef known = partition->config()->tier;
  const meta::TierState state = known ? *known : meta::TierState();
  return tier::LeaderContext{
      .loop = *env_.control_loop,
      .storage = *env_.remote,
      .random = *env_.random,
      .trace = env_.trace.named("tier"),
      .sizes = config_.tier_sizes,
      .name = partition->name().text(),
      .folder = tier::partition_folder(views_.image().cluster_id(), key.topic_id, key.partition),
      .topic_id = key.topic_id,
      .partition = key.partition,
      .epoch = led.epoch,
      .state = state,
      .local_start = offsets.local_start,
      .read = std::bind_front(read_stable, std::cref(env_), partition, led.epoch),
      .commit = [this, key, epoch = led.epoch, base = state.sequence](const meta::TierState& next,
                                                                      std::function<void(Status)> done) {
        if (stopping_) return done(ErrorCode::closed);
        commit_tier(controller_, *env_.control_loop,
                    {config_.node_id, epoch, base, {key.topic_id, key.partition, next}}, std::move(done));
      }};
}

void Uploads::run(const LedRef& led, tier::LeaderContext leader) {
  ++running_;
  if (!led->is_reconciled) {
    return tier::reconcile(std::move(leader), led->partition->config()->tier != nullptr, led->first_log_end,
                           [this, led](const Status& status) { finish(led, status, true); });
  }
  const Now now = env_.clock->now();
  const partition::Backlog backlog = led->partition->lookup().upload_backlog();
  led->retention_due_ms = now.mono_ms + setting("log.retention.check.interval.ms");
  // An upload that is due also takes the records that have come since.
  const Offset end = led->due_end > backlog.from ? led->stable_end : Offset(0);
  tier::upload(std::move(leader), limits_of(*led, backlog), end, now.wall_ms,
               [this, led, now](const Result<tier::Uploaded>& done) {
                 if (!done) return finish(led, done.error(), false);
                 led->oldest = done->oldest;
                 led->knows_oldest = true;
                 led->problem.clear();
                 throttled_until_ms_ = std::max(throttled_until_ms_, now.mono_ms) +
                                       static_cast<int64_t>(done->bytes) * 1'000 / rate_;
                 finish(led, {}, done->bytes > 0);
               });
}

// Posts its work, because an upload with nothing to do ends within start_next().
void Uploads::finish(const LedRef& led, const Status& status, bool may_continue) {
  env_.control_loop->post([this, led, status, may_continue] {
    --running_;
    led->is_queued = false;
    led->is_reconciled = status.ok();
    if (!status) note_failure(*led, status.error());
    TieredTopic unused;
    if (status && may_continue) look(led, unused);
    start_next();
  });
}

// The pause grows with the duration of the failure.
void Uploads::note_failure(Led& led, const Error& error) {
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (led.problem.empty()) led.failing_since_ms = now_ms;
  led.problem = fmt::format("{} cannot be uploaded: {}", led.partition->name().text(),
                            error.message.empty() ? error_name(error.code) : error.message);
  led.retry_at_ms = now_ms + std::min((now_ms - led.failing_since_ms) / 4, kUploadBackoffMsMax);
  led.is_queued = led.knows_oldest = false;
}

}  // namespace millrace::broker
