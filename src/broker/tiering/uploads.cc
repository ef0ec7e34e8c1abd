#include "broker/tiering/uploads.h"

#include "broker/cluster/cluster_clock.h"
#include "broker/request/view_publisher.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/tier_commit.h"
#include "broker/tiering/timeline_keeper.h"
#include "meta/config_view.h"
#include "meta/topic_config.h"
#include "record/batch_iterator.h"
#include "tier/reconciliation.h"

namespace millrace::broker {
namespace {

constexpr int64_t kUploadBackoffMsMax = 30'000;
// Shorter failures are normal when leaders or the controller change.
constexpr int64_t kUploadProblemAfterMs = 5'000;
constexpr int64_t kCutWantedMs = 10'000;   // after the last request of a cut
constexpr int64_t kCutPatienceMs = 1'500;  // longer than the caches keep an error
constexpr size_t kCutsOfPartitionMax = 1'000;
constexpr int64_t kRefreshRetryMs = 60'000;

bool has_objects(const meta::TierRef& state) {
  return state && (state->cut || !state->manifest.key.empty());
}

// No checksum covers the leader epoch of a batch. With a wrong one, the store would seem to have another history than the log, and
// a backup would be replaced again and again. `batches` lie in [from, end). Returns the offset of one that was corrected.
std::optional<Offset> correct_epochs(MutableByteView batches, const partition::LogLookup& log, Offset from,
                                     Offset end) {
  const LeaderEpoch oldest = log.epoch_of(from);
  const bool has_one_epoch = oldest == log.epoch_of(end - 1);
  std::optional<Offset> corrected;
  record::BatchIterator all(batches);
  for (auto next = all.next(); next && *next; next = all.next()) {
    const record::BatchView& batch = **next;
    const LeaderEpoch epoch = batch.leader_epoch();
    if (epoch == kNoLeaderEpoch || (has_one_epoch && epoch == oldest)) continue;
    // A batch without records may span epochs.
    const LeaderEpoch lowest = log.epoch_of(batch.base_offset());
    const LeaderEpoch highest = log.epoch_of(batch.next_offset() - 1);
    if (highest == kNoLeaderEpoch || (lowest <= epoch && epoch <= highest)) continue;
    record::set_leader_epoch(batches.subspan(all.position() - batch.size()), highest);
    corrected = batch.base_offset();
  }
  return corrected;
}

tier::Callback<tier::LocalBatches> read_stable(const BrokerEnvironment& env, const PartitionRef& partition,
                                               LeaderEpoch epoch, Offset from, size_t bytes_max) {
  const auto work = [=, trace = env.trace]() -> Result<tier::LocalBatches> {
    partition::Offsets offsets;
    Result<partition::Fetched> read =
        partition->fetch_cold(from, bytes_max, true, partition::Isolation::read_committed, {epoch}, offsets);
    if (!read && from < std::max(offsets.log_start, offsets.local_start))
      read = partition->held().read(from, bytes_max, {epoch});
    TRY_ASSIGN(partition::Fetched fetched, std::move(read));
    if (const auto at = correct_epochs(fetched.verified, partition->lookup(), from, offsets.last_stable)) {
      // The epochs were looked up after the read, so the log must still have these records.
      TRY_ASSIGN(const partition::Offsets present, partition->offsets({epoch}));
      if (present.local_start > from) return ErrorCode::offset_out_of_range;
      trace.warn(
          "{}: the batch at offset {} does not have the leader epoch that the log knows for that offset, and "
          "is uploaded with the log's. Run `millrace verify disk`",
          partition->name().text(), at->v);
    }
    const partition::Backlog after = partition->lookup().upload_backlog(from);
    return tier::LocalBatches{
        {Slice(std::move(fetched.verified)), std::move(fetched.aborted)}, after.horizon, after.removals};
  };
  return tier::run_on_disk<tier::LocalBatches>(*env.disk, *env.control_loop, work);
}

}  // namespace

meta::BackupSettings backup_settings(const BrokerConfig& config, const meta::Image& image) {
  meta::BackupSettings settings =
      meta::backup_settings(meta::ConfigView(image, config.node_id, *config.settings));
  if (image.format_level() < meta::kFormatTiering) settings.interval_ms = -1;
  return settings;
}

bool makes_backups(const BrokerConfig& config, const meta::Image& image) {
  return backup_settings(config, image).are_on();
}

Uploads::Uploads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, const partition::Lease& lease, StorePeers* peers,
                 const TimelineKeeper* timelines)
    : env_(env),
      config_(config),
      views_(views),
      controller_(controller),
      lease_(lease),
      peers_(peers),
      timelines_(timelines) {}

// Only a later attempt shows that a failure has lasted, and the steps may be far apart.
bool Uploads::Led::keeps_failing() const {
  return !problem.empty() && failed_ms - failing_since_ms >= kUploadProblemAfterMs;
}

Offset Uploads::Led::held_start() const {
  Offset start(INT64_MAX);
  for (const auto& [cut, hold] : holds) start = std::min(start, hold.position.start);
  return start;
}

int64_t Uploads::setting(std::string_view key) const {
  return config_.setting_int(views_.image(), key);
}

Uploads::Use Uploads::use_of(const std::string& topic) const {
  if (meta::is_tiered(views_.image(), topic)) return Use::tier;
  return backups_.are_on() && meta::is_backed_up(views_.image(), topic) ? Use::backup : Use::none;
}

std::map<std::string, TieredTopic> Uploads::step() {
  const View& view = views_.newest();
  view_version_ = views_.version();
  const meta::DisputedTopics disputed(*view.image, meta::Deletion::retention);
  disputed_.clear();
  upload_interval_ms_ = setting("remote.log.upload.interval.ms");
  backups_ = peers_ != nullptr ? backup_settings(config_, *view.image) : meta::BackupSettings();
  const int64_t rate = setting("remote.log.manager.copy.max.bytes.per.second");
  if (std::exchange(rate_, rate) != rate) throttled_until_ms_ = 0;

  std::map<std::string, TieredTopic> topics;
  std::map<meta::TierKey, LedRef> before = std::exchange(led_, {});
  view.image->topics().for_each([&](const std::string& name, const meta::TopicRef& known) {
    const Use use = use_of(name);
    TieredTopic topic;
    if (use == Use::tier && disputed.contains(name)) disputed_.insert(name);
    for (int32_t next = 0; const meta::Partition& state : known->partitions) {
      const meta::TierKey key{known->id, PartitionId(next++)};
      if (state.leader != config_.node_id) continue;
      const PartitionRef* hosted = view.partition(known->id, key.partition.v);
      if (hosted == nullptr || (use == Use::none && (peers_ == nullptr || !has_objects(view.image->tier(
                                                                              known->id, key.partition)))))
        continue;
      LedRef& led = led_[key] = before[key];
      if (!led || led->partition != *hosted || led->epoch != state.leader_epoch || led->use != use) {
        led = std::make_shared<Led>(
            Led{*hosted, state.leader_epoch, (*hosted)->as_follower().start_of(state.leader_epoch), use});
        apply_holds(*led, Offset(0));
      }
      look(led, topic);
    }
    if (use != Use::none || !topic.problem.empty()) topics[name] = std::move(topic);
  });
  before.clear();
  std::erase_if(queue_, [](const auto& led) { return led.expired(); });
  start_next();
  return topics;
}

// The regular steps may be far apart.
void Uploads::catch_up() {
  if (view_version_ != views_.version()) step();
}

tier::CutPositions Uploads::note(uint64_t cut, const std::vector<Uuid>& topics) {
  catch_up();
  tier::CutPositions positions;
  for (const Uuid& id : topics) {
    for (auto at = led_.lower_bound({id, PartitionId(0)}); at != led_.end() && at->first.topic_id == id;
         ++at) {
      if (const Result<tier::CutPosition> position = position_of(*at->second, cut))
        positions[at->first] = *position;
    }
  }
  return positions;
}

Result<tier::CutPosition> Uploads::position_of(Led& led, uint64_t cut) const {
  const meta::TierKey key = tier_key_of(*led.partition);
  const meta::TierRef known = views_.image().tier(key.topic_id, key.partition);
  if (known && known->cut && led.partition->restore().missing_from(*known))
    return tier::CutPosition{
        known->start, {known->cut->stable, known->cut->end, known->cut->last_epoch, led.epoch}, true};

  if (!led.holds.contains(cut)) {
    TRY_ASSIGN(const partition::Offsets offsets, led.partition->offsets({led.epoch}));
    const Offset end = offsets.high_watermark;
    // After a recovery with older metadata, the last record is in neither tier until the leader has reconciled them
    // with the store. A cut with a guess at its epoch would wait in vain for an upload of that history.
    const bool lacks_last =
        led.use == Use::tier && known && !known->empty() && known->end < end && end <= offsets.local_start;
    if (!offsets.end_known || lacks_last || led.holds.size() >= kCutsOfPartitionMax)
      return ErrorCode::offset_not_available;
    const LeaderEpoch last_epoch =
        end > offsets.log_start ? led.partition->lookup().epoch_of(end - 1) : kNoLeaderEpoch;
    TRY_ASSIGN(const partition::Offsets after, led.partition->offsets({led.epoch}));
    if (after.local_start >= end && after.local_start > offsets.local_start)
      return ErrorCode::offset_not_available;
    led.holds[cut] = {{offsets.log_start, {offsets.last_stable, end, last_epoch, led.epoch}},
                      offsets.local_start,
                      led.partition->config()->log.compact_policy ? offsets.last_stable : Offset(0),
                      std::nullopt,
                      env_.clock->now().mono_ms + kCutWantedMs};
    apply_holds(led, Offset(0));
  }
  TRY_ASSIGN(const Progress progress, progress_of(led));
  const auto hold = led.holds.find(cut);
  if (hold == led.holds.end() || led.has_lost_object) return ErrorCode::offset_not_available;
  tier::CutPosition position = hold->second.position;
  if (progress.offsets.high_watermark > position.cut.end) position.cut.last_epoch = led.epoch;
  position.cut.end = progress.offsets.high_watermark;
  position.cut.stable = std::max(progress.offsets.last_stable, position.start);
  ASSERT(position.cut.stable <= position.cut.end);
  return position;
}

// A leader that was elected after the cut keeps what it still has.
tier::CutMessage Uploads::hurry(uint64_t cut, const tier::CutPositions& positions) {
  catch_up();
  tier::CutMessage reply{tier::CutMessage::Step::upload};
  TieredTopic wanted, unused;
  for (const auto& [key, led] : led_) {
    const auto position = positions.find(key);
    if (position == positions.end()) {
      if (led->holds.erase(cut) == 0) continue;
      apply_holds(*led, Offset(0));
      look(led, unused);
      continue;
    }
    const Result<Progress> before = progress_of(*led);
    if (!before || (!led->holds.contains(cut) && led->holds.size() >= kCutsOfPartitionMax)) continue;
    const Offset compactable_end =
        led->partition->config()->log.compact_policy ? position->second.cut.stable : Offset(0);
    Hold& hold =
        led->holds.try_emplace(cut, Hold{{}, before->offsets.local_start, compactable_end}).first->second;
    hold.position = position->second;
    // The store may be back, so a cut gets attempts of its own, and fails only by those.
    if (!hold.requested_ms) hold.requested_ms = env_.clock->now().mono_ms;
    const bool has_failed_since = led->failed_ms >= *hold.requested_ms + kCutPatienceMs;
    if (!has_failed_since) led->retry_at_ms = 0;
    hold.until_ms = env_.clock->now().mono_ms + kCutWantedMs;
    const Offset missing_end = std::min(before->offsets.local_start, hold.position.cut.end);
    if (hold.position.start < missing_end && (before->must_replace || before->state.end < missing_end))
      reply.positions.insert(*position);
    look(led, has_failed_since ? wanted : unused);
  }
  start_next();
  reply.problem = wanted.problem;
  return reply;
}

// The partition ends the hold by itself, because the steps may be far apart.
void Uploads::apply_holds(Led& led, Offset uploaded_end) const {
  if (led.holds.empty()) return led.partition->held().set(std::nullopt);
  partition::LogHold all{Offset(INT64_MAX), {}, Offset(INT64_MAX)};
  for (const auto& [cut, hold] : led.holds) {
    all.local_start = std::min(all.local_start, hold.local_start);
    all.compactable_end = std::min(all.compactable_end, hold.compactable_end);
    all.until_ms = std::max(all.until_ms, hold.until_ms + kCutWantedMs);
  }
  all.keep_from = std::max(all.local_start, uploaded_end);
  led.partition->held().set(all);
}

tier::CutPositions Uploads::reconciled(const std::vector<Uuid>& topics) {
  catch_up();
  tier::CutPositions ready;
  TieredTopic unused;
  for (const Uuid& id : topics) {
    const meta::Topic* topic = views_.image().topic(id);
    if (topic == nullptr) continue;
    for (int32_t next = 0; const meta::Partition& state : topic->partitions) {
      const meta::TierKey key{id, PartitionId(next++)};
      if (state.leader != config_.node_id) continue;
      const auto led = led_.find(key);
      if (led == led_.end() || led->second->knows_oldest || led->second->keeps_failing() ||
          !has_objects(views_.image().tier(id, key.partition)))
        ready[key].cut.leader_epoch = state.leader_epoch;
      else
        look(led->second, unused);
    }
  }
  start_next();
  return ready;
}

bool Uploads::renew(const tier::CutPositions& positions) {
  for (const auto& [key, position] : positions) {
    const auto found = led_.find(key);
    if (found == led_.end() || found->second->use != Use::backup) return false;
    found->second->has_lost_object = true;
  }
  step();
  return true;
}

bool Uploads::is_renewing(const meta::TierKey& key) const {
  const auto found = led_.find(key);
  return found != led_.end() && found->second->has_lost_object;
}

bool Uploads::delays_compaction(const partition::Partition& partition) const {
  const auto found = led_.find(tier_key_of(partition));
  return found != led_.end() && found->second->problem.empty() && found->second->is_queued;
}

Result<Uploads::Progress> Uploads::progress_of(Led& led) const {
  const meta::TierKey key = tier_key_of(*led.partition);
  const Now time = env_.clock->now();
  if (std::erase_if(led.holds, [&](const auto& entry) { return entry.second.until_ms <= time.mono_ms; }) > 0)
    apply_holds(led, Offset(0));
  Progress now{views_.image().tier(key.topic_id, key.partition)};
  TRY_ASSIGN(now.offsets, led.partition->held().offsets({led.epoch}));
  // The partition gets new settings a moment before the view has them.
  if (led.partition->config()->tiering.has_value() != (led.use == Use::tier) ||
      use_of(led.partition->name().topic) != led.use)
    return Error(ErrorCode::invalid_update_version, "its settings have changed");
  meta::TierState& state = now.state;
  const Offset local_start = now.offsets.local_start;
  if (now.known) state = *now.known;
  if (led.use == Use::tier && led.held_start() < state.start &&
      local_start <= std::max(state.end, led.held_start()))
    state.start = std::min(
        state.start, state.manifest.key.empty() ? std::max(led.held_start(), state.end) : led.held_start());
  now.backlog = led.partition->lookup().upload_backlog(state.covered_end());
  if (led.use != Use::tier && now.known) {
    led.has_same_history = led.has_same_history ||
                           (!state.empty() && state.end > local_start && state.end <= now.offsets.log_end &&
                            led.partition->lookup().epoch_of(state.end - 1) == state.epoch_of(state.end - 1));
    const bool continues =
        state.empty() ? state.start <= local_start : led.has_same_history && state.end >= local_start;
    // A restored log is uploaded again, so that its backup does not depend on the source's.
    now.must_replace = !continues || state.cut || led.has_lost_object;
  }
  if (led.use == Use::backup && now.backlog.horizon.compacted_end > Offset(0)) {
    now.cleaned_end = led.partition->usage().cleaned_end;
    // An older controller would drop the backup's age.
    const bool knows_age = views_.image().format_level() >= meta::kFormatTimelines;
    now.needs_refresh =
        led.holds.empty() && time.mono_ms >= led.refresh_at_ms && !now.must_replace &&
        tier::needs_refresh(state, {now.backlog.local_bytes, now.cleaned_end}, config_.tier_sizes.block_bytes,
                            time.wall_ms, knows_age ? backups_.retention_ms : INT64_MAX);
  }
  if (now.must_replace) now.backlog = led.partition->lookup().upload_backlog(Offset(0));
  now.backlog.from = now.must_replace ? local_start : std::max(local_start, state.covered_end());
  if (!led.holds.empty()) apply_holds(led, now.must_replace ? Offset(0) : state.end);
  return now;
}

void Uploads::look(const LedRef& led, TieredTopic& topic) {
  const Result<Progress> progress = progress_of(*led);
  if (!progress) return;
  const auto& [known, state, offsets, backlog, cleaned_end, must_replace, needs_refresh] = *progress;
  const int64_t now_ms = env_.clock->now().mono_ms;
  note_due_records(*led, *progress);
  const bool must_upload = led->due_end > backlog.from;
  const bool borrows = known && known->borrowed.needs_copying();

  ++topic.partitions;
  topic.borrowing += borrows ? 1u : 0u;
  topic.local_bytes += backlog.local_bytes;
  topic.remote_bytes += known ? known->bytes : 0;
  topic.waiting_bytes += backlog.estimated_bytes;
  if (must_upload) topic.lag_ms = std::max(topic.lag_ms, now_ms - led->due_since_ms);
  if (led->keeps_failing()) topic.problem = led->problem;

  if (led->is_queued || now_ms < led->retry_at_ms || lease_.session_over(now_ms)) return;
  // Until a new leader has committed in its epoch, the end of its log is not certain, and neither is a seal.
  const bool is_restored = known && known->cut;
  if ((is_restored || must_replace || needs_refresh) && !offsets.end_known) return;
  // If the metadata are older than the store, it may have the records below the local start. Only a run clears a problem.
  const bool is_unknown = !led->knows_oldest && (led->use == Use::tier || has_objects(known) ||
                                                 offsets.local_start > Offset(0) || !led->problem.empty());
  led->is_queued = is_unknown || must_upload || must_expire(*led, *progress) || must_replace ||
                   needs_refresh || is_restored || borrows || led->use == Use::none;
  if (led->is_queued) queue_.push_back(led);
}

// Each upload costs two requests, so few records wait unless they keep a segment on the disk.
void Uploads::note_due_records(Led& led, const Progress& progress) const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  const auto config = led.partition->config();
  const Offset stable_end = progress.offsets.last_stable;
  const partition::Backlog& backlog = progress.backlog;
  if (std::exchange(led.stable_end, stable_end) != stable_end) led.stable_since_ms = now_ms;
  if (backlog.from >= stable_end || (config->tiering && !config->tiering->uploads)) {
    led.waiting_since_ms.reset();
    led.due_end = Offset(0);
    return;
  }
  if (led.due_end > backlog.from) return;
  if (!led.waiting_since_ms) led.waiting_since_ms = now_ms;
  const bool is_idle = config->tiering && config->log.retention_ms >= 0 &&
                       now_ms - led.stable_since_ms >= config->log.retention_ms;
  const bool is_awaited = std::ranges::any_of(led.holds, [&](const auto& entry) {
    const Offset end = entry.second.position.cut.end;
    return entry.second.requested_ms && backlog.from < end && end <= stable_end;
  });
  if (backlog.has_closed_segment || backlog.estimated_bytes >= config_.tier_sizes.piece_bytes || is_idle ||
      is_awaited || now_ms - *led.waiting_since_ms >= upload_interval_ms_) {
    led.due_end = stable_end;
    led.due_since_ms = now_ms;
    led.waiting_since_ms.reset();
  }
}

// With the same precautions as the retention of local segments (housekeeping.cc).
tier::RetentionLimits Uploads::limits_of(const Led& led, const Progress& progress) const {
  if (led.use != Use::tier) return {.start = std::min(progress.offsets.log_start, led.held_start())};
  tier::RetentionLimits limits{.keep_from = led.held_start()};
  const Now now = env_.clock->now();
  const auto tiering = led.partition->config()->tiering;
  if (!tiering || disputed_.contains(led.partition->name().topic) || lease_.session_over(now.mono_ms))
    return limits;
  if (tiering->retention_ms >= 0 && env_.cluster_clock->trusted(now))
    limits.timestamp_min = now.wall_ms - tiering->retention_ms;
  if (tiering->retention_bytes >= 0) {
    const auto total = static_cast<uint64_t>(tiering->retention_bytes);
    limits.bytes_min = total - std::min(total, progress.backlog.committed_bytes_min);
  }
  return limits;
}

bool Uploads::must_expire(const Led& led, const Progress& progress) const {
  return led.oldest && progress.known && env_.clock->now().mono_ms >= led.retention_due_ms &&
         limits_of(led, progress).expires(*led.oldest, progress.state);
}

void Uploads::start_next() {
  while (!queue_.empty() && !stopping_ && env_.clock->now().mono_ms >= throttled_until_ms_ &&
         running_ < setting("remote.log.manager.copier.thread.pool.size")) {
    const LedRef led = queue_.front().lock();
    queue_.pop_front();
    if (!led) continue;
    Result<Progress> progress = progress_of(*led);
    Result<tier::LeaderContext> leader = progress ? context_of(*led, *progress) : progress.error();
    if (!leader) {
      note_failure(*led, leader.error());
      continue;
    }
    ++running_;
    tier::spawn(run(led, std::move(*progress), std::move(*leader)),
                [this, led](const Result<bool>& done) { finish(led, done); });
  }
}

Result<tier::LeaderContext> Uploads::context_of(const Led& led, const Progress& progress) {
  if (peers_ == nullptr) return Error(ErrorCode::invalid_config, "this broker has no remote.log.storage.url");
  const meta::TierKey key = tier_key_of(*led.partition);
  if (views_.image().partition(key.topic_id, key.partition) == nullptr)
    return ErrorCode::unknown_topic_or_partition;
  TRY(peers_->check(views_.image()));
  TRY_ASSIGN(const meta::TimelineId timeline, timelines_->for_writing());
  const auto tiering = led.partition->config()->tiering;
  const auto commit = [this, key, epoch = led.epoch, base = progress.state.sequence](meta::TierState next) {
    if (stopping_) return tier::Callback<>([](const tier::Done<void>& done) { done(ErrorCode::closed); });
    return commit_tier(controller_, *env_.control_loop,
                       {control::CommitTier::Change::replace,
                        {key.topic_id, key.partition, std::move(next)},
                        config_.node_id,
                        epoch,
                        base});
  };
  return tier::LeaderContext{.store = {*env_.control_loop, env_.remote->store},
                             .storage = *env_.remote,
                             .random = *env_.random,
                             .trace = env_.trace.named("tier"),
                             .sizes = config_.tier_sizes,
                             .name = led.partition->name().text(),
                             .cluster = views_.image().cluster_id(),
                             .key = key,
                             .timeline = timeline,
                             .state = progress.state,
                             .is_tiered = led.use == Use::tier,
                             .uploads = !tiering || tiering->uploads,
                             .local_start = progress.offsets.local_start,
                             .stable_end = progress.offsets.last_stable,
                             .limits = limits_of(led, progress),
                             .removals = progress.backlog.removals,
                             .cleaned_end = progress.cleaned_end,
                             .read = std::bind_front(read_stable, std::cref(env_), led.partition, led.epoch),
                             .commit = commit};
}

tier::Task<bool> Uploads::run(LedRef led, Progress progress, tier::LeaderContext leader) {
  const Now now = env_.clock->now();
  if (!led->is_reconciled) {
    const meta::Partition& partition = *views_.image().partition(leader.key.topic_id, leader.key.partition);
    tier::LeaderPast past{progress.known != nullptr, partition.unclean_epoch != kNoLeaderEpoch,
                          led->first_log_end, views_.image().timelines()};
    CO_TRY(co_await tier::reconcile(std::move(leader), std::move(past)));
    led->first_log_end.reset();
    co_return true;
  }
  if (led->use == Use::none) {
    meta::TierState dropped{.sequence = leader.state.sequence + 1};
    CO_TRY(co_await leader.commit(std::move(dropped)));
    co_return false;
  }

  // An upload that is due also takes the records that have come since.
  const bool is_due = led->due_end > progress.backlog.from || leader.state.cut;
  Result<tier::Uploaded> done = ErrorCode::unknown_server_error;
  if (leader.state.borrowed.needs_copying() && led->knows_oldest && !is_due && !must_expire(*led, progress)) {
    done = co_await tier::copy_borrowed(std::move(leader));
  } else {
    if (led->holds.empty()) led->retention_due_ms = now.mono_ms + setting("log.retention.check.interval.ms");
    const bool has_lost_object = led->has_lost_object;
    const tier::UploadKind kind = has_lost_object || progress.needs_refresh ? tier::UploadKind::renew
                                  : progress.must_replace                   ? tier::UploadKind::replace
                                  : is_due                                  ? tier::UploadKind::next
                                                                            : tier::UploadKind::none;
    done = co_await tier::upload(std::move(leader), kind, now.wall_ms);
    // If the log is damaged too, the old backup may have the only copy of some records, and restore points continue with it.
    if (has_lost_object && (done || done.code() == ErrorCode::kafka_storage_error))
      led->has_lost_object = false;
    if (progress.needs_refresh && !done) led->refresh_at_ms = env_.clock->now().mono_ms + kRefreshRetryMs;
    led->has_same_history = led->has_same_history || done.ok();
  }
  CO_TRY(done);
  led->oldest = done->oldest;
  led->knows_oldest = true;
  led->problem.clear();
  throttled_until_ms_ =
      std::max(throttled_until_ms_, now.mono_ms) + static_cast<int64_t>(done->bytes) * 1'000 / rate_;
  co_return done->bytes > 0;
}

// Posts its work, because an upload with nothing to do ends within start_next().
void Uploads::finish(const LedRef& led, const Result<bool>& may_continue) {
  env_.control_loop->post([this, led, may_continue] {
    --running_;
    led->is_queued = false;
    led->is_reconciled = may_continue.ok();
    if (!may_continue) note_failure(*led, may_continue.error());
    TieredTopic unused;
    if (may_continue && *may_continue) look(led, unused);
    start_next();
  });
}

// The pause grows with the duration of the failure.
void Uploads::note_failure(Led& led, const Error& error) {
  const int64_t now_ms = env_.clock->now().mono_ms;
  if (led.problem.empty()) led.failing_since_ms = now_ms;
  led.failed_ms = now_ms;
  led.problem = fmt::format("{} cannot be uploaded: {}", led.partition->name().text(),
                            error.message.empty() ? error_name(error.code) : error.message);
  led.retry_at_ms = now_ms + std::min((now_ms - led.failing_since_ms) / 4, kUploadBackoffMsMax);
  led.is_queued = led.knows_oldest = false;
}

}  // namespace millrace::broker
