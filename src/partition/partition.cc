#include "partition/partition.h"

#include <algorithm>

#include "base/plants.h"
#include "partition/partition_notices.h"
#include "record/batch_iterator.h"

namespace millrace::partition {
namespace {

// After an append a sync starts within this time, whatever its acks.
constexpr int64_t kSyncDelayMs = 10;
// To check whether a range is in the page cache, one byte is read in each stride of this size. The last
// kSurelyCachedBytes that this process wrote are assumed to be there.
constexpr size_t kProbeStride = 64 * 1024;
constexpr uint64_t kSurelyCachedBytes = 1u << 20;
constexpr size_t kRetiredAtOnce = 8;                 // segments renamed in one go, with the lock held
constexpr uint64_t kJournaledBytesMax = 128u << 10;  // more is faster to sync in the segment itself
constexpr size_t kDamagesMax = 1'000;                // damaged places that are remembered

size_t effective_min_insync(const PartitionConfig& config, size_t replicas) {
  return std::min(static_cast<size_t>(config.min_insync_replicas), replicas);
}

// Returns the result of the first append if the batch is a duplicate (sent again because its response was
// lost). Even when the disk is full, the producer must not get an error that means "nothing was appended".
std::optional<Appended> appended_before(const log::Log& log, ByteView batch) {
  const Result<record::BatchView> view = record::BatchView::parse(batch);
  if (!view.ok()) return std::nullopt;
  const log::BatchHeader header = log::BatchHeader::of(*view);
  if (!header.has_producer() || header.is_control()) return std::nullopt;
  const log::ProducerVerdict verdict =
      log::ProducerState::judge(header, log.producers().find(header.producer_id));
  if (verdict.error != ErrorCode::none || !verdict.duplicate_of) return std::nullopt;
  return Appended{verdict.duplicate_of->first_offset(),
                  verdict.duplicate_of->last_offset,
                  verdict.duplicate_of->timestamp,
                  log.log_start_offset(),
                  true,
                  false,
                  false,
                  0};
}

/// Moves the members that belong to the data directory out of the environment.
std::vector<std::unique_ptr<const LogHome>> first_home(Partition::Environment& e, std::string directory) {
  std::vector<std::unique_ptr<const LogHome>> homes;
  homes.push_back(
      std::make_unique<const LogHome>(LogHome{std::move(directory), std::move(e.directory_state),
                                              std::move(e.journal), std::move(e.shared_sync), e.sync}));
  return homes;
}

}  // namespace

Partition::Partition(Environment environment, PartitionName name, Uuid topic_id, std::string directory,
                     std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
                     Offset high_watermark)
    : homes_(first_home(environment, std::move(directory))),
      home_(homes_.back().get()),
      env_(std::move(environment)),
      name_(std::move(name)),
      topic_id_(topic_id),
      config_(std::move(config)),
      log_(std::move(log)),
      known_mark_(std::clamp(high_watermark, log_->log_start_offset(), log_->log_end_offset())),
      own_from_(log_->log_end_offset()) {
  ASSERT(log_ != nullptr && config_ != nullptr);
}

Partition::Partition(Environment environment, PartitionName name, Uuid topic_id, std::string directory,
                     std::shared_ptr<const PartitionConfig> config, const log::RestingLog& rest,
                     Offset high_watermark)
    : homes_(first_home(environment, std::move(directory))),
      home_(homes_.back().get()),
      env_(std::move(environment)),
      name_(std::move(name)),
      topic_id_(topic_id),
      config_(std::move(config)),
      rest_(std::make_unique<log::RestingLog>(rest)),
      resting_(true),
      asleep_(true),
      known_mark_(std::clamp(high_watermark, rest.log_start, rest.log_end)),
      own_from_(rest.log_end),
      used_(false),
      changed_(false) {
  ASSERT(config_ != nullptr);
}

Partition::~Partition() = default;

std::shared_ptr<const PartitionConfig> Partition::config() const {
  const std::lock_guard lock(mutex_);
  return config_;
}

void Partition::configure(std::shared_ptr<const PartitionConfig> config, size_t replicas) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    config_ = std::move(config);
    replicas_ = replicas;
    if (log_) log_->configure(config_->log);
    if (leader_ && leader_->set_min_insync(effective_min_insync(*config_, replicas_)))
      on_mark_locked(notices);
    on_ends_locked(notices);
  }
  tell(std::move(notices));
}

void Partition::stop(ErrorCode why) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    end_tenure_locked(notices);
    follower_.reset();
    stopped_ = why;
  }
  tell(std::move(notices));
}

void Partition::take_waits_locked(Notices& notices) {
  for (CommitWaits* waits : {&commit_waits_, &flush_waits_, &flush_commit_waits_, &late_waits_})
    waits->take_all(planted(Plant::wrong_code_after_append) ? ErrorCode::not_leader_or_follower
                                                            : ErrorCode::request_timed_out,
                    notices.commits);
}

bool Partition::anybody_waits_locked() const {
  return !commit_waits_.empty() || !flush_waits_.empty() || !flush_commit_waits_.empty() ||
         !late_waits_.empty();
}

ErrorCode Partition::serving_locked(EpochCheck check) const {
  const bool follows = follower_ && check.from_follower;
  if (stopped_ != ErrorCode::none && !follows) return stopped_;
  if (offline()) return ErrorCode::kafka_storage_error;
  ASSERT(follows || leader_.has_value());
  if (check.current == kNoLeaderEpoch) return ErrorCode::none;
  const LeaderEpoch epoch = follows ? follower_->epoch() : leader_->epoch();
  if (check.current < epoch) return ErrorCode::fenced_leader_epoch;
  if (check.current > epoch) return ErrorCode::unknown_leader_epoch;
  return ErrorCode::none;
}

Offsets Partition::offsets_locked() const {
  Offsets o;
  o.log_start = log_start_locked();
  o.log_end = log_end_locked();
  o.high_watermark = leader_     ? leader_->high_watermark()
                     : follower_ ? follower_->high_watermark()
                                 : known_mark_;
  o.end_known = leader_ && leader_->knows_committed_end();
  o.high_watermark = std::max(o.high_watermark, o.log_start);
  // If an open transaction began below the log start offset, the last stable offset is the log start offset.
  o.last_stable = std::max(
      log_ ? log_->last_stable_offset(o.high_watermark) : std::min(rest_->last_stable, o.high_watermark),
      o.log_start);
  return o;
}

Result<Appended> Partition::append(std::span<const MutableByteView> batches, bool acks_all, io::Loop& loop,
                                   Now now, Origin origin) {
  ASSERT(!batches.empty());
  Status room;
  if (home().state) room = home().state->may_append(origin);
  Notices notices;
  Result<Appended> result = ErrorCode::unknown_server_error;
  {
    const std::lock_guard lock(mutex_);
    if (!room.ok() && offline()) return room.error();  // more specific than `stopped_`
    if (stopped_ != ErrorCode::none) return stopped_;
    if (in_doubt_locked(now.mono_ms)) {
      return Error(ErrorCode::not_leader_or_follower,
                   "the controller has not been heard of: another may lead");
    }
    if (!room.ok()) {
      if (batches.size() > 1) return room.error();
      std::optional<Appended> before = log_ ? appended_before(*log_, batches.front()) : std::nullopt;
      if (!before) return room.error();
      before->tenure = tenure_;
      return *before;
    }
    // The log was closed (at rest) since the caller checked: nothing was appended, and the client tries
    // again.
    if (!log_) return ErrorCode::not_leader_or_follower;
    used_ = true;
    if (exchanging_) return Error(ErrorCode::not_enough_replicas, "the log changes its data directory");
    if (acks_all && !leader_->enough_in_sync()) {
      return Error(ErrorCode::not_enough_replicas, "fewer replicas in sync than min.insync.replicas");
    }
    Result<log::AppendResult> appended = log_->append_as_leader(batches, leader_->epoch(), now);
    if (appended.ok()) {
      result = Appended{appended->base_offset,
                        appended->last_offset,
                        appended->timestamp,
                        appended->log_start_offset,
                        appended->duplicate,
                        false,
                        false,
                        tenure_};
      const int64_t unsynced = log_->log_end_offset() - log_->durable_end();
      result->flush = unsynced >= config_->flush_messages && log_->durable_end() <= appended->last_offset;
      if (!appended->duplicate) {
        batches_appended_ += appended->batches;
        changed_ = true;
        note_roll_locked(*appended);
        request_sync_locked(loop, (config_->fsync && acks_all) || result->flush);
        on_ends_locked(notices);
        if (log_->failed()) fail_locked(Error(ErrorCode::kafka_storage_error, "the log has failed"), notices);
      } else if (result->flush) {
        request_sync_locked(loop, true);
      }
      if (leader_ && !log_->failed()) result->committed = leader_->high_watermark() > appended->last_offset;
    } else {
      result = appended.error();
      // Nothing was appended, and the partly written batch was removed. A smaller batch may fit.
      if (appended.code() == ErrorCode::no_space && home().state) home().state->note_no_space();
      if (log_->failed()) fail_locked(appended.error(), notices);
      if (!log_->failed() && log_->sync().cut_unsynced()) request_sync_locked(loop, true);
      // After a power failure the records could reappear, because their removal may not be on disk: it is
      // unknown whether they survive.
      if (log_->failed() || log_->appender().append_in_doubt())
        result = Error(ErrorCode::request_timed_out, appended.error().message);
    }
  }
  tell(std::move(notices));
  return result;
}

// Updates the log end and durable end after an append, a sync or a configuration change, and collects the
// callbacks that this causes.
void Partition::on_ends_locked(Notices& notices) {
  if (follower_) on_follower_log_locked(notices);
  if (!leader_ || !log_) return;  // all records of a log at rest are committed
  const Offset end = log_->log_end_offset();
  if (!replica_watches_.empty() && end > leader_->local().log_end) replica_watches_.take_armed(notices.data);
  flush_waits_.take_up_to(log_->durable_end(), notices.commits);
  flush_commit_waits_.move_up_to(log_->durable_end(), commit_waits_);
  commit_waits_.take_up_to(leader_->high_watermark(), notices.commits);
  if (leader_->on_local(
          {end, config_->fsync ? std::max(log_->durable_end(), leader_->local().durable_end) : end})) {
    on_mark_locked(notices);
  }
  late_waits_.take_up_to(std::min(leader_->high_watermark(), log_->durable_end()), notices.commits);
  late_waits_.take_up_to(log_->durable_end(), notices.commits, ErrorCode::request_timed_out);
}

// The high watermark has advanced.
void Partition::on_mark_locked(Notices& notices) {
  if (log_) log_->on_high_watermark(leader_->high_watermark());
  commit_waits_.take_up_to(leader_->high_watermark(), notices.commits);
  data_watches_.take_armed(notices.data);
  replica_watches_.take_armed(notices.data);
}

bool Partition::await_commit(Offset committed_at, std::shared_ptr<CommitWaiter> waiter, uint64_t tag,
                             Awaited what) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (stopped_ == ErrorCode::none && (what.tenure == 0 || what.tenure == tenure_)) {
      const bool flushed = !what.flushed || durable_end_locked() >= committed_at;
      const bool committed = !what.committed || leader_->high_watermark() >= committed_at;
      if (flushed && committed) return true;
      CommitWaits& waits = flushed ? commit_waits_ : what.committed ? flush_commit_waits_ : flush_waits_;
      waits.add(committed_at, std::move(waiter), tag);
      return false;
    }
    notices.commits.push_back({std::move(waiter), tag, ErrorCode::request_timed_out});
  }
  tell(std::move(notices));
  return false;
}

bool Partition::stop_waiting_for_replicas(Offset committed_at, const CommitWaiter& waiter, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  const bool stored = !config_->fsync || durable_end_locked() >= committed_at;
  CommitWaits over;
  if (commit_waits_.move_one(committed_at, waiter, tag, stored ? over : late_waits_)) return stored;
  (void)flush_commit_waits_.move_one(committed_at, waiter, tag, late_waits_);
  return false;  // also if its callback is already on its way
}

void Partition::note_roll_locked(const log::AppendResult& appended) {
  if (appended.rolled && config_->log.compact_policy && env_.closed_compacted)
    env_.closed_compacted->store(true, std::memory_order_relaxed);
}

// Appends of one tick share one sync, which starts at the end of the tick. Records that no request waits for
// are synced a little later, together with further appends.
void Partition::request_sync_locked(io::Loop& loop, bool somebody_waits) {
  if (!somebody_waits) {
    set_sync_timer_locked(loop);
  } else if (sync_running_) {
    sync_wanted_ = true;
  } else if (!sync_scheduled_) {
    sync_scheduled_ = true;
    count_sync_locked();
    loop.at_end_of_tick(
        [self = shared_from_this(), &loop] { self->begin_sync(loop, log::SyncScope::records); });
  }
}

void Partition::set_sync_timer_locked(io::Loop& loop) {
  const int64_t delay_ms = config_->fsync ? std::min(kSyncDelayMs, config_->flush_ms) : config_->flush_ms;
  if (delay_ms >= sync_timer_ms_) return;  // INT64_MAX: no timer, the checkpoint syncs them
  sync_timer_ms_ = delay_ms;
  loop.call_after(delay_ms, [self = shared_from_this(), &loop] {
    {
      const std::lock_guard lock(self->mutex_);
      self->sync_timer_ms_ = INT64_MAX;
      if (self->durable_end_locked() >= self->log_end_locked()) return;
    }
    self->begin_sync(loop, log::SyncScope::records);
  });
}

struct Partition::Sync {
  log::SyncPlan plan;
  bool checkpoint = false;
  bool journaled = false;
  uint64_t batches = 0;  // batches_appended_ when it was planned
  Status outcome;
  int64_t took_ns = 0;
};

void Partition::begin_sync(io::Loop& loop, log::SyncScope scope) {
  auto sync = std::make_shared<Sync>();
  sync->checkpoint = scope == log::SyncScope::everything;
  Notices notices;
  const auto plan = [&] {
    if (!sync->checkpoint) sync_scheduled_ = false;
    if (!log_ || log_->closed() || exchanging_) return false;  // these sync everything themselves
    if (sync->checkpoint ? checkpoint_running_ : sync_running_) {
      if (!sync->checkpoint) sync_wanted_ = true;
      return false;
    }
    Result<log::SyncPlan> made = log_->sync().plan_sync(scope);
    if (log_->failed()) {
      // Waiting requests are completed; there are no more syncs.
      if (!sync->checkpoint)
        fail_locked(Error(ErrorCode::kafka_storage_error, "the log has failed"), notices);
      return false;
    }
    if (!made.ok()) {
      env_.trace.warn("{}: the indexes could not be written: {}", name_.text(), made.error().message);
      return false;
    }
    if (!sync->checkpoint) sync_wanted_ = false;
    sync->plan = std::move(*made);
    sync->batches = batches_appended_;
    if (sync->plan.empty()) {
      log_->sync().synced(sync->plan, {});  // already synced: only updates the ends
      note_durable_locked();
      on_ends_locked(notices);
      return false;
    }
    (sync->checkpoint ? checkpoint_running_ : sync_running_) = true;
    return true;
  };
  bool alone = false;
  {
    const std::lock_guard lock(mutex_);
    const bool begun = plan();
    count_sync_locked();
    alone = begun && !sync_together_locked(loop, sync);
  }
  tell(std::move(notices));
  if (alone) sync_alone(loop, sync);
}

void Partition::count_sync_locked() {
  const bool busy = sync_scheduled_ || sync_running_;
  if (!home().shared_sync || std::exchange(sync_counted_, busy) == busy) return;
  busy ? home().shared_sync->enter() : home().shared_sync->exit();
}

// Called under the same lock as the planning, so that a later truncation finds the request in the journal.
bool Partition::sync_together_locked(io::Loop& loop, const std::shared_ptr<Sync>& sync) {
  const log::Stretch& records = sync->plan.records;
  if (sync->checkpoint || out_of_journal_ || !home().shared_sync || !home().shared_sync->crowded() ||
      records.file == nullptr || records.to - records.from > kJournaledBytesMax)
    return false;
  SharedSync::Request request;
  request.loop = &loop;
  request.partition = log::partition_directory_name(name_.topic, name_.partition);
  request.topic_id = topic_id();
  request.records = records;
  // Weak: the partition owns the SharedSync, which owns the request.
  const std::weak_ptr<Partition> weak = weak_from_this();
  request.done = [weak, sync, &loop](const Status& outcome) {
    const std::shared_ptr<Partition> self = weak.lock();
    if (!self) return;
    sync->outcome = outcome;
    sync->journaled = true;
    self->end_sync(loop, *sync);
  };
  request.alone = [weak, sync, &loop] {
    if (const std::shared_ptr<Partition> self = weak.lock()) self->sync_alone(loop, sync);
  };
  request.settle = [weak]() -> Status {
    const std::shared_ptr<Partition> self = weak.lock();
    if (!self) return {};  // the partition was removed
    Notices notices;
    Status synced = self->sync_own_files(notices);
    self->tell(std::move(notices));
    return synced;
  };
  home().shared_sync->add(std::move(request));
  return true;
}

void Partition::sync_alone(io::Loop& loop, const std::shared_ptr<Sync>& sync) {
  // A checkpoint is not urgent and must not delay group commit.
  env_.disk->run_in(
      sync->checkpoint ? io::Lane::background : io::Lane::sync, loop,
      [self = shared_from_this(), sync] {
        const int64_t begun_ns = self->env_.clock->mono_ns();
        const std::lock_guard files(self->files_mutex_);
        // After remove() a new partition of the same name may use these paths.
        if (!self->removed_) sync->outcome = sync->plan.run(*self->env_.disk);
        sync->took_ns = self->env_.clock->mono_ns() - begun_ns;
      },
      [self = shared_from_this(), sync, &loop] { self->end_sync(loop, *sync); });
}

void Partition::end_sync(io::Loop& loop, const Sync& sync) {
  Notices notices;
  bool again = false;
  {
    const std::lock_guard lock(mutex_);
    (sync.checkpoint ? checkpoint_running_ : sync_running_) = false;
    if (sync.outcome.code() == ErrorCode::closed) {
      // Cancelled because the log is being closed or removed: the disk is healthy.
      count_sync_locked();
      return;
    }
    // If the directory has failed meanwhile, nothing more is acknowledged.
    Status outcome = sync.outcome.ok() ? usable() : sync.outcome;
    if (planted(Plant::ignore_failed_sync)) outcome = Status();
    changed_ = true;
    const Offset before = log_ ? log_->durable_end() : Offset(0);
    const bool retry = planted(Plant::retry_failed_sync) && !outcome.ok();
    if (log_ && sync.journaled && outcome.ok()) {
      log_->sync().journaled(sync.plan);
    } else if (log_ && !retry) {
      log_->sync().synced(sync.plan, outcome);
    }
    if (log_ && outcome.ok()) {
      if (home().sync.seconds != nullptr && !sync.checkpoint && !sync.journaled)
        home().sync.seconds->observe_ns(sync.took_ns);
      if (home().sync.records != nullptr && log_->durable_end() > before)
        home().sync.records->add(static_cast<uint64_t>(log_->durable_end() - before));
      if (sync.batches > batches_synced_) {
        if (home().sync.batches != nullptr) home().sync.batches->add(sync.batches - batches_synced_);
        batches_synced_ = sync.batches;
      }
    }
    if (!log_) {
      sync_wanted_ = false;  // closed or truncated meanwhile, which syncs everything
    } else if (outcome.ok() || outcome.code() == ErrorCode::no_space) {
      note_durable_locked();
      on_ends_locked(notices);
      const bool waited_for = (config_->fsync && !commit_waits_.empty()) || !flush_waits_.empty() ||
                              !flush_commit_waits_.empty() || !late_waits_.empty();
      again =
          !sync_running_ && (log_->sync().cut_unsynced() ||
                             ((sync_wanted_ || waited_for) && log_->durable_end() < log_->log_end_offset()));
    } else if (retry) {
      again = true;
    } else {
      // Never retried: the kernel may have dropped the pages and would report success.
      fail_locked(outcome.error(), notices);
    }
    if (!again) count_sync_locked();
  }
  tell(std::move(notices));
  if (again) begin_sync(loop, log::SyncScope::records);
}

void Partition::checkpoint(io::Loop& loop) {
  if (resting_.load(std::memory_order_acquire)) return;
  begin_sync(loop, log::SyncScope::everything);
}

void Partition::note_durable_locked() {
  if (log_ && home().journal && !log_->failed() && !removed_)
    home().journal->note(commit_key(), log_->durable_end(), log_->log_start_offset());
}

bool Partition::is_journaled() const {
  return home().shared_sync &&
         home().shared_sync->holds(log::partition_directory_name(name_.topic, name_.partition));
}

// --- a log that was taken out ---

std::unique_ptr<log::Log> Partition::lend_locked() {
  rest_ = std::make_unique<log::RestingLog>(log_->outline());
  return std::move(log_);
}

void Partition::take_back_locked(std::unique_ptr<log::Log> log) {
  log_ = std::move(log);
  rest_.reset();
  resting_.store(false, std::memory_order_release);
  asleep_.store(waking_ != nullptr, std::memory_order_release);
  log_->configure(config_->log);  // it may have changed meanwhile
  changed_ = true;
}

// With a full disk the partition can still serve: only the records are synced, and the small files are
// written at the next checkpoint.
Status Partition::flush(log::Log& log) const {
  TRY(usable());
  Status flushed = log.sync().flush();
  return flushed.code() == ErrorCode::no_space ? sync_records(log) : flushed;
}

Status Partition::sync_records(log::Log& log) const {
  TRY_ASSIGN(const log::SyncPlan plan, log.sync().plan_sync(log::SyncScope::records));
  Status synced = plan.run(*env_.disk);
  if (synced.ok()) synced = usable();  // another sync may have got the error
  log.sync().synced(plan, synced);
  return synced;
}

Status Partition::give_up_from(log::Log& log, Offset end, std::optional<Offset> new_start) const {
  if (is_journaled()) {
    TRY(sync_records(log));
    TRY(home().shared_sync->leave(log::partition_directory_name(name_.topic, name_.partition), {}));
  }
  const Offset promised = std::max({log.durable_end(), log.recovery_point(), log.log_start_offset()});
  if (!home().journal || (end >= promised && !new_start)) return {};
  return home().journal->lower(commit_key(), end, new_start);
}

Status Partition::truncate(log::Log& log, Offset offset, Now now, Offset& cut_at) const {
  if (offset >= log.log_end_offset()) return {};
  // The whole batch is removed, so the new end may be below `offset`.
  Offset end{0};
  if (offset >= log.log_start_offset()) {
    TRY_ASSIGN(const log::ReadResult holds, log.reader().read(offset, 1, log.log_end_offset(), true));
    end = std::min(offset, holds.base_offset);
  } else if (const Offset first = log.segments().front().base_offset; offset >= first) {
    end = first;
  }
  TRY(give_up_from(log, end));
  TRY(log.truncate_to(offset, now));
  cut_at = log.log_end_offset();
  return {};
}

Status Partition::restart(log::Log& log, Offset offset, Now now, Offset& cut_at) const {
  // The segments are removed one by one, the last first, so the durable end is lowered to 0 until the new
  // segment exists. The new log start is written to disk before that: otherwise, after a crash, the log would
  // seem to lack its first segments.
  TRY(give_up_from(log, Offset(0), offset));
  TRY(log.truncate_fully_and_start_at(offset, now));
  cut_at = offset;
  return {};
}

Status Partition::cut(std::unique_ptr<log::Log> log, const CutWork& work) {
  Offset cut_at = log->log_end_offset();
  Status done = work(*log, cut_at);
  // A sync that was requested meanwhile found no log: do it here.
  if (done.ok() && (log->durable_end() < log->log_end_offset() || log->sync().cut_unsynced()))
    done = sync_records(*log);
  const std::lock_guard lock(mutex_);
  verified_.forget_from(cut_at);
  own_from_ = std::min(own_from_, cut_at);
  known_mark_ = std::min(known_mark_, cut_at);
  ++cuts_;
  take_back_locked(std::move(log));
  note_durable_locked();
  return done;
}

Status Partition::cut_alone(const CutWork& work) {
  const std::lock_guard files(files_mutex_);
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(mutex_);
    ASSERT(!leader_);
    if (!log_ || log_->failed() || log_->closed()) return Error(ErrorCode::kafka_storage_error, name_.text());
    log = lend_locked();
  }
  const Status done = cut(std::move(log), work);
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (follower_) on_follower_log_locked(notices);
  }
  tell(std::move(notices));
  return done;
}

Status Partition::truncate_to(Offset offset, Now now) {
  return cut_alone([&](log::Log& log, Offset& cut_at) { return truncate(log, offset, now, cut_at); });
}

Status Partition::restart_at(Offset offset, Now now) {
  return cut_alone([&](log::Log& log, Offset& cut_at) { return restart(log, offset, now, cut_at); });
}

void Partition::fail_locked(const Error& error, Notices& notices) {
  // One failure causes many errors: only the first is reported.
  if (!failure_told_) notices.storage_failure = error;
  failure_told_ = true;
  end_tenure_locked(notices);
  follower_.reset();
  stopped_ = ErrorCode::kafka_storage_error;
}

void Partition::tell(Notices notices) {
  for (CommitWaits::Fired& f : notices.commits) {
    io::Loop& loop = f.waiter->loop();
    if (loop.is_here()) {
      f.waiter->on_commit(f.tag, f.outcome);
    } else {
      loop.post([f = std::move(f)] { f.waiter->on_commit(f.tag, f.outcome); });
    }
  }
  for (DataWatches::Watch& w : notices.data) {
    w.waiter->loop().post([w = std::move(w)] { w.waiter->on_data(w.tag); });
  }
  if (notices.fetcher) {
    io::Loop& loop = notices.fetcher->loop();
    loop.post([f = std::move(notices.fetcher), tag = notices.fetcher_tag] { f->on_data(tag); });
  }
  if (notices.storage_failure) {
    env_.trace.error("{}: {}; the partition is offline", name_.text(), notices.storage_failure->message);
    if (env_.on_storage_failure) env_.on_storage_failure(home().path, *notices.storage_failure);
  }
}

namespace {

Offset visible_end(Isolation isolation, const Offsets& offsets) {
  if (isolation == Isolation::replica || planted(Plant::read_uncommitted_end)) return offsets.log_end;
  if (isolation != Isolation::read_committed) return offsets.high_watermark;
  if (planted(Plant::read_past_last_stable)) return std::min(offsets.last_stable + 1, offsets.log_end);
  return offsets.last_stable;
}

}  // namespace

// Reads records below the visible end. The result is empty if there are none.
Result<log::ReadResult> Partition::read_locked(Offset from, size_t bytes_max, bool at_least_one,
                                               Isolation isolation, EpochCheck check, log::ReadMode mode,
                                               Offsets& offsets) {
  if (const ErrorCode code = serving_locked(check); code != ErrorCode::none) return code;
  if (isolation != Isolation::replica && in_doubt_locked(env_.clock->now().mono_ms))
    return ErrorCode::not_leader_or_follower;
  offsets = offsets_locked();
  if (from > offsets.log_end) {
    // A follower may lack records that the leader has already shown to the consumer. So may a leader that was
    // replaced by another one.
    const bool may_be_behind =
        !leader_ || (env_.standing && env_.standing->session_over(env_.clock->now().mono_ms));
    return Error(may_be_behind ? ErrorCode::offset_not_available : ErrorCode::offset_out_of_range, "");
  }
  if (from < offsets.log_start) return Error(ErrorCode::offset_out_of_range, "");
  const bool all = follower_ && planted(Plant::follower_serves_end);
  const Offset bound = all ? offsets.log_end : visible_end(isolation, offsets);
  if (from >= bound || bytes_max == 0) return log::ReadResult{};
  if (!log_) {
    log::ReadResult at_rest;
    at_rest.would_block = true;
    return at_rest;
  }
  used_ = true;
  Result<log::ReadResult> read = log_->reader().read_records(from, bytes_max, bound, at_least_one, mode);
  if (!read.ok() && read.code() == ErrorCode::corrupt) return damaged_locked(read.error().message);
  return read;
}

bool Partition::may_send_locked(const log::ReadResult& read) {
  if (!cached_locked(read)) {
    forget_neighbours_locked(read);
    return false;
  }
  return read.base_offset >= own_from_ || verified_.covers(read.base_offset, read.next_offset);
}

// A read from the disk also loads its surroundings into the page cache: the rest of its first page, and the
// data that the system reads ahead. These are no longer verified.
void Partition::forget_neighbours_locked(const log::ReadResult& read) {
  const io::FileRegion& region = read.regions.front();
  uint8_t byte = 0;
  const auto first = region.file->read_at_cached(region.position, MutableByteView(&byte, 1));
  const bool first_page_cached = first.ok() && first->has_value();
  verified_.forget_from(first_page_cached ? read.base_offset : Offset(0));
  const Offset active = log_->active_segment().base_offset;
  own_from_ = std::max(own_from_, read.base_offset < active ? active : log_->log_end_offset());
}

void Partition::take_over_locked(const log::Log& copy) {
  forget_verified_locked();
  log_->take_over(copy);
}

void Partition::forget_verified_locked() {
  verified_ = {};
  if (log_) own_from_ = std::max(own_from_, log_->log_end_offset());
}

// Recently written data is assumed to be in the page cache; the rest is checked with one byte per stride.
bool Partition::cached_locked(const log::ReadResult& read) const {
  if (read.base_offset >= own_from_ && read.regions.size() == 1) {
    const log::SegmentInfo active = log_->active_segment();
    const io::FileRegion& r = read.regions.front();
    if (read.base_offset >= active.base_offset && r.position + kSurelyCachedBytes >= active.bytes)
      return true;
  }
  uint8_t byte = 0;
  for (const io::FileRegion& r : read.regions) {
    for (size_t at = 0; at < r.length; at += kProbeStride) {
      const auto got = r.file->read_at_cached(r.position + at, MutableByteView(&byte, 1));
      if (!got.ok() || !got->has_value()) return false;
    }
    const auto last = r.file->read_at_cached(r.position + r.length - 1, MutableByteView(&byte, 1));
    if (!last.ok() || !last->has_value()) return false;
  }
  return true;
}

// Each damaged place is logged once (damaged_locked); the partition continues to serve its healthy records.
void Partition::mark_damaged() {
  damaged_.store(true, std::memory_order_relaxed);
  if (home().state) home().state->note_damage();
}

Error Partition::damaged_locked(const std::string& what) {
  if (damages_.size() < kDamagesMax && damages_.insert(what).second) {
    if (home().sync.damages != nullptr) home().sync.damages->add();
    mark_damaged();
    env_.trace.error("{}: damaged: {}; readers of it get KAFKA_STORAGE_ERROR", name_.text(), what);
  }
  return Error(ErrorCode::kafka_storage_error, what);
}

Result<Fetched> Partition::fetch(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                                 EpochCheck check, Offsets& offsets) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(log::ReadResult read, read_locked(from, bytes_max, at_least_one, isolation, check,
                                               log::ReadMode::cached_only, offsets));
  Fetched out;
  out.offsets = offsets;
  if (read.would_block) forget_verified_locked();
  const bool lacks_aborted = isolation == Isolation::read_committed && !read.empty() &&
                             !log_->reader().knows_aborted_transactions(read.base_offset);
  out.cold = read.would_block || lacks_aborted || (!read.empty() && !may_send_locked(read));
  if (out.cold) return out;
  out.bytes = read.bytes;
  const Offset visible = visible_end(isolation, offsets);
  // An empty result means that the next batch is larger than `bytes_max`, or, with `at_least_one`, that there
  // is no batch.
  out.more = read.empty() ? !at_least_one && from < visible : read.next_offset < visible;
  out.closed_segment = out.more && !read.empty() && read.base_offset < log_->active_segment().base_offset;
  if (isolation == Isolation::read_committed && !read.empty()) {
    TRY_ASSIGN(out.aborted, log_->reader().aborted_transactions(read.base_offset, read.next_offset));
  }
  for (io::FileRegion& r : read.regions)
    out.regions.push_back(std::make_shared<const io::FileRegion>(std::move(r)));
  return out;
}

Result<Fetched> Partition::fetch_cold(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                                      EpochCheck check, Offsets& offsets) {
  if (must_wake_to_read(from)) TRY(open());
  const bool committed = isolation == Isolation::read_committed;
  log::ReadResult read;
  std::vector<log::AbortedTxn> aborted;
  std::unique_ptr<log::Log> copy;  // if index data was not in the page cache
  log::Log::Version version;
  Offset bound;
  {
    const std::lock_guard lock(mutex_);
    TRY_ASSIGN(read, read_locked(from, bytes_max, at_least_one, isolation, check, log::ReadMode::cached_only,
                                 offsets));
    // The log was closed (at rest) or taken out at this moment: the client tries again.
    if (!log_ && read.would_block) return ErrorCode::not_leader_or_follower;
    if (log_) version = log_->version();
    if (read.would_block) {
      forget_verified_locked();
    } else if (!read.empty() && !cached_locked(read)) {
      forget_neighbours_locked(read);
    }
    if (read.would_block ||
        (committed && !read.empty() && !log_->reader().knows_aborted_transactions(from))) {
      copy = log_->copy();
      bound = visible_end(isolation, offsets);
    } else if (committed && !read.empty()) {
      TRY_ASSIGN(aborted, log_->reader().aborted_transactions(read.base_offset, read.next_offset));
    }
  }
  if (copy) {
    Status found = [&]() -> Status {
      TRY_ASSIGN(read, copy->reader().read_records(from, bytes_max, bound, at_least_one));
      if (!committed || read.empty()) return {};
      TRY_ASSIGN(aborted, copy->reader().aborted_transactions(read.base_offset, read.next_offset));
      return {};
    }();
    const std::lock_guard lock(mutex_);
    if (!log_ || log_->version() != version) return ErrorCode::not_leader_or_follower;
    take_over_locked(*copy);
    if (found.code() == ErrorCode::corrupt) return damaged_locked(found.error().message);
    TRY(found);
  }
  Fetched out;
  out.offsets = offsets;
  if (read.empty()) return out;
  Result<Bytes> bytes = log::read_bytes(read);
  const io::FileRegion& region = read.regions.front();
  size_t healthy = 0;
  std::string damage;
  Offset expected = read.base_offset;
  if (bytes.ok()) {
    record::BatchIterator batches(*bytes);
    while (damage.empty()) {
      const auto next = batches.next();
      if (next.ok() && !*next) break;
      if (!next.ok()) {
        damage = next.error().message;
      } else if (!(*next)->crc_matches() && !planted(Plant::serve_damaged)) {
        damage = "checksum does not match";
      } else if ((*next)->base_offset() < expected || (*next)->next_offset() > read.next_offset ||
                 (healthy == 0 && (*next)->base_offset() != expected)) {
        damage = "offset out of order";  // the checksum does not cover the offset
      } else {
        healthy = batches.position();
        expected = (*next)->next_offset();
      }
    }
    if (damage.empty() && batches.torn_bytes() != 0) damage = "batch is not whole";
  } else {
    damage = bytes.error().message;
  }
  {
    const std::lock_guard lock(mutex_);
    // The log was truncated during the read: the data may no longer belong to it, and an error is no sign of
    // damage.
    if (!log_ || log_->version() != version) return ErrorCode::not_leader_or_follower;
    if (healthy > 0 && unverified_reads_ == 0) verified_.add(read.base_offset, expected);
    if (!damage.empty()) {
      const Error error = damaged_locked(region.file->path() + ": " + damage + " at position " +
                                         std::to_string(region.position + healthy));
      if (healthy == 0) return error;
    }
  }
  out.aborted = std::move(aborted);
  out.verified = std::move(*bytes);
  out.verified.resize(healthy);
  out.bytes = healthy;
  return out;
}

DataWatches::Id Partition::watch(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  return data_watches_.add(std::move(waiter), tag);
}

DataWatches::Id Partition::watch_as_replica(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  return replica_watches_.add(std::move(waiter), tag);
}

void Partition::rearm(DataWatches::Id id) {
  const std::lock_guard lock(mutex_);
  (id % 2 == 0 ? data_watches_ : replica_watches_).rearm(id);
}

void Partition::unwatch(DataWatches::Id id) {
  const std::lock_guard lock(mutex_);
  (id % 2 == 0 ? data_watches_ : replica_watches_).remove(id);
}

Result<Offsets> Partition::offsets(EpochCheck check) const {
  const std::lock_guard lock(mutex_);
  if (const ErrorCode code = serving_locked(check); code != ErrorCode::none) return code;
  return offsets_locked();
}

LeaderEpoch Partition::leader_epoch() const {
  const std::lock_guard lock(mutex_);
  return leader_ ? leader_->epoch() : follower_ ? follower_->epoch() : kNoLeaderEpoch;
}

// Searches a copy of the log without the lock, so that a log of many segments or a slow disk delays no other
// caller.
Result<Partition::TimestampAnswer> Partition::search(EpochCheck check, const Search& find) {
  TRY(open());
  std::unique_ptr<log::Log> copy;
  Offsets offsets;
  {
    const std::lock_guard lock(mutex_);
    if (const ErrorCode code = serving_locked(check); code != ErrorCode::none) return code;
    if (!log_) return ErrorCode::not_leader_or_follower;
    used_ = true;
    offsets = offsets_locked();
    copy = log_->copy();
    ++unverified_reads_;
    forget_verified_locked();
  }
  const Result<std::optional<log::TimestampOffset>> found = find(*copy, offsets);
  const std::lock_guard lock(mutex_);
  --unverified_reads_;
  forget_verified_locked();
  if (const ErrorCode code = serving_locked(check); code != ErrorCode::none) return code;
  if (!log_ || log_->version() != copy->version()) return ErrorCode::not_leader_or_follower;  // truncated
  log_->take_over(*copy);
  if (!found.ok()) return found.error();
  TimestampAnswer answer;
  if (*found) answer = {(*found)->offset, (*found)->timestamp, (*found)->leader_epoch};
  return answer;
}

Result<Partition::TimestampAnswer> Partition::offset_for_timestamp(int64_t timestamp_ms, Isolation isolation,
                                                                   EpochCheck check) {
  return search(check, [&](log::Log& copy, const Offsets& o) {
    return copy.reader().offset_for_timestamp(
        timestamp_ms, isolation == Isolation::read_committed ? o.last_stable : o.high_watermark);
  });
}

Result<Partition::TimestampAnswer> Partition::offset_of_max_timestamp(Isolation isolation, EpochCheck check) {
  return search(check, [&](log::Log& copy, const Offsets& o) {
    Result<std::optional<log::TimestampOffset>> found =
        copy.reader().offset_of_max_timestamp(o.high_watermark);
    // As in Kafka: if the record belongs to an open transaction, no older one is returned instead.
    if (found.ok() && *found && isolation == Isolation::read_committed && (*found)->offset >= o.last_stable)
      found->reset();
    return found;
  });
}

LeaderEpoch Partition::epoch_of(Offset offset) const {
  const std::lock_guard lock(mutex_);
  if (log_) return log_->epochs().epoch_of(offset);
  if (rest_->log_start == rest_->log_end) return leader_ ? leader_->epoch() : kNoLeaderEpoch;
  if (offset >= rest_->last_epoch_start) return rest_->last_epoch;
  return offset == rest_->log_start ? rest_->first_epoch : kNoLeaderEpoch;
}

Result<std::optional<Partition::EpochEnd>> Partition::end_offset_for_epoch(LeaderEpoch epoch,
                                                                           EpochCheck check) const {
  using Known = std::optional<EpochEnd>;
  const std::lock_guard lock(mutex_);
  if (const ErrorCode code = serving_locked(check); code != ErrorCode::none) return code;
  if (!leader_) return ErrorCode::not_leader_or_follower;  // followers serve reads, but cannot answer this
  if (epoch == leader_->epoch()) return Known(EpochEnd{epoch, log_end_locked()});
  if (log_) return Known(log_->end_offset_for_epoch(epoch));
  if (epoch > leader_->epoch()) return Known(EpochEnd{});
  // The last epoch with records ends where the current leader epoch, still without records, begins.
  if (rest_->last_epoch == kNoLeaderEpoch) return Known(EpochEnd{epoch, rest_->log_end});
  if (epoch >= rest_->last_epoch) return Known(EpochEnd{rest_->last_epoch, rest_->log_end});
  return Known();
}

Result<std::vector<Partition::ActiveProducer>> Partition::producers() {
  std::vector<ActiveProducer> found;
  {
    const std::lock_guard lock(mutex_);
    if (const ErrorCode code = serving_locked({}); code != ErrorCode::none) return code;
    if (rest_ && !rest_->on_disk()) return found;
  }
  TRY(open());
  {
    const std::lock_guard lock(mutex_);
    if (const ErrorCode code = serving_locked({}); code != ErrorCode::none) return code;
    if (!log_) return ErrorCode::not_leader_or_follower;
    found.reserve(log_->producers().size());
    log_->producers().for_each([&](const log::ProducerEntry& p) {
      found.push_back(
          {p.id, p.epoch, p.last_sequence(), p.last_timestamp, p.coordinator_epoch, p.txn_first_offset});
    });
  }
  std::sort(found.begin(), found.end(),
            [](const ActiveProducer& a, const ActiveProducer& b) { return a.id < b.id; });
  return found;
}

Result<Offset> Partition::delete_records(Offset before) {
  TRY(open());
  Offset start;
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (stopped_ != ErrorCode::none) return stopped_;
    if (in_doubt_locked(env_.clock->now().mono_ms)) return ErrorCode::not_leader_or_follower;
    TRY(usable());
    const Offsets o = offsets_locked();
    if (before == Offset(-1)) before = o.high_watermark;
    if (before < Offset(0) || before > o.log_end) {
      return Error(ErrorCode::offset_out_of_range, "beyond the log end " + std::to_string(o.log_end.v));
    }
    // Records that are not committed yet can be deleted only later: the client tries again.
    if (before > o.high_watermark) {
      return Error(ErrorCode::request_timed_out,
                   "beyond the high watermark " + std::to_string(o.high_watermark.v));
    }
    if (!log_) return ErrorCode::not_leader_or_follower;
    if (exchanging_) return ErrorCode::not_leader_or_follower;
    if (before > o.log_start) TRY(log_->retention().advance_log_start(before));
    used_ = changed_ = true;
    start = log_->log_start_offset();
    replica_watches_.take_armed(notices.data);
  }
  tell(std::move(notices));
  if (home().journal) TRY(home().journal->advance_start(commit_key(), start));
  return start;
}

void Partition::keep_house(Now now, bool urgent) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (hosting_locked() != ErrorCode::none || offline()) return;
    if (rest_ && !retention_due_locked(now)) return;
  }
  if (!open().ok()) return;  // open() has logged the reason
  const Status retained = retain(now, notices);
  std::vector<std::string> removals;
  bool idle = false;
  {
    const std::lock_guard lock(mutex_);
    if (!retained.ok() && hosting_locked() == ErrorCode::none) {
      env_.trace.error("{}: retention: {}", name_.text(), retained.error().message);
      if (log_ && log_->failed()) fail_locked(retained.error(), notices);
    }
    if (log_ && !log_->closed() && !offline()) removals = log_->files().take_removals(now, urgent);
    idle = log_ && !std::exchange(used_, false) && stopped_ == ErrorCode::none;
    if (follower_ && log_) on_follower_log_locked(notices);
  }
  tell(std::move(notices));
  // Safe without the lock: even if the partition was removed and created again meanwhile, no log uses files
  // with these names.
  (void)log::remove_files(*env_.disk, removals, env_.trace);
  if (idle) lay_to_rest();
}

bool Partition::take_changed() {
  const std::lock_guard lock(mutex_);
  return std::exchange(changed_, false);
}

Status Partition::sync_own_files(Notices& notices) {
  const std::lock_guard files(files_mutex_);
  return removed_ ? Status() : sync_held(log::SyncScope::records, notices);
}

Status Partition::sync_held(log::SyncScope scope, Notices& notices) {
  log::SyncPlan plan;
  {
    const std::lock_guard lock(mutex_);
    if (!log_) return {};  // at rest: everything is synced
    TRY_ASSIGN(plan, log_->sync().plan_sync(scope));
  }
  Status synced = plan.run(*env_.disk);
  const std::lock_guard lock(mutex_);
  if (synced.ok()) synced = usable();  // another sync may have got the error
  log_->sync().synced(plan, synced);
  if (!synced.ok() && log_->failed()) fail_locked(synced.error(), notices);
  TRY(synced);
  note_durable_locked();
  on_ends_locked(notices);
  return {};
}

// Finds the expired segments in a copy of the log, makes the new log start offset durable without the lock,
// and then removes the segments.
Status Partition::retain(Now now, Notices& notices) {
  std::unique_ptr<log::Log> copy;
  Offset high_watermark;
  {
    const std::lock_guard lock(mutex_);
    if (hosting_locked() != ErrorCode::none || offline() || !log_ || log_->failed()) return {};
    (void)log_->producer_history().expire_producers(now);
    high_watermark = offsets_locked().high_watermark;
    copy = log_->copy();
  }
  TRY_ASSIGN(log::ExpiredSegments expired, copy->retention().find_expired(now, high_watermark));
  bool replay = false;
  {
    const std::lock_guard lock(mutex_);
    if (!log_) return {};
    take_over_locked(*copy);
    if (expired.empty()) return {};
    replay = !log_->retention().knows_producers_at(expired.end);
  }
  if (replay) {
    TRY_ASSIGN(expired.producers, copy->producer_history().producers_at(expired.end, now.mono_ms));
  }
  log::Retention retention;
  log::Log::Version version;
  {
    const std::lock_guard lock(mutex_);
    if (replay) forget_verified_locked();
    if (hosting_locked() != ErrorCode::none || offline() || !log_ || exchanging_) return {};
    version = log_->version();
    if (version != copy->version()) return {};
    TRY_ASSIGN(retention, log_->retention().plan_retention(expired, now));
    if (retention.empty()) return {};
  }
  TRY(sync_own_files(notices));
  {
    const std::lock_guard files(files_mutex_);
    if (removed_) return {};
  }
  if (home().journal) TRY(home().journal->advance_start(commit_key(), retention.log_start));
  for (size_t retired = kRetiredAtOnce; retired == kRetiredAtOnce;) {
    const std::lock_guard files(files_mutex_);
    const std::lock_guard lock(mutex_);
    if (hosting_locked() != ErrorCode::none || offline() || !log_ || log_->version() != version) return {};
    // The files are renamed with the lock held, so that readers that open the log's files by name find them.
    TRY_ASSIGN(const log::DeletedSegments deleted,
               log_->retention().retire_below(retention, now, kRetiredAtOnce));
    retired = deleted.base_offsets.size();
    changed_ = changed_ || !deleted.empty();
    replica_watches_.take_armed(notices.data);  // the log start has advanced
  }
  return {};
}

Status Partition::close() {
  const std::lock_guard files(files_mutex_);
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(mutex_);
    ASSERT(!leader_);
    if (log_ && !log_->closed()) log = lend_locked();
  }
  if (home().shared_sync)
    home().shared_sync->cancel(log::partition_directory_name(name_.topic, name_.partition),
                               Error(ErrorCode::closed, name_.text()));
  if (!log) return {};
  if (!log->failed() && !offline()) return put_to_rest(std::move(log));
  Status closed = log->close(false);
  const std::lock_guard lock(mutex_);
  take_back_locked(std::move(log));
  return closed;
}

Status Partition::remove(const std::string& tombstone_directory) {
  const std::lock_guard files(files_mutex_);
  std::unique_ptr<log::Log> log;
  bool on_disk = false;
  {
    const std::lock_guard lock(mutex_);
    removed_ = true;
    ASSERT(!leader_);
    if (log_) log = lend_locked();  // for good: it is not put back
    on_disk = rest_->on_disk();
  }
  // Done after `removed_` is set: a sync that ended before may have recorded the partition again.
  if (home().journal) home().journal->forget(commit_key());
  if (is_journaled())
    TRY(home().shared_sync->leave(log::partition_directory_name(name_.topic, name_.partition),
                                  Error(ErrorCode::closed, name_.text())));
  if (log) return log->rename_for_removal(tombstone_directory);
  // A failed first append may have left a directory.
  if (!on_disk && !env_.disk->exists(log_directory())) return {};
  TRY(env_.disk->rename(log_directory(), tombstone_directory));
  return env_.disk->sync_directory(home().path);
}

Partition::Usage Partition::usage() const {
  const std::lock_guard lock(mutex_);
  Usage u;
  u.bytes = log_ ? log_->size_bytes() : rest_->bytes;
  u.segments = log_ ? log_->segment_count() : rest_->segments;
  u.offsets = offsets_locked();
  // While the log is being truncated, its durable end is reported as 0.
  const Offset known_end = resting_.load(std::memory_order_relaxed) ? rest_->log_end : Offset(0);
  u.recovery_point = log_ ? log_->recovery_point() : known_end;
  u.durable_end = log_ ? log_->durable_end() : known_end;
  u.commit_waits =
      commit_waits_.size() + flush_waits_.size() + flush_commit_waits_.size() + late_waits_.size();
  u.data_watches = data_watches_.size() + replica_watches_.size();
  u.cleaned_end = log_ ? log_->compactor().cleaned_end() : rest_->cleaned_end;
  u.damages = damages_.size();
  u.isr_shrinks = isr_shrinks_;
  u.isr_expands = isr_expands_;
  if (leader_) {
    u.role = Role::leader;
    u.under_replicated = leader_->isr().size() < replicas_;
    u.under_min_isr = !leader_->enough_in_sync();
  } else if (follower_) {
    u.role = Role::follower;
    u.replica_lag = std::max<int64_t>(follower_->leader_high_watermark() - u.offsets.log_end, 0);
  }
  return u;
}

}  // namespace millrace::partition
