#include "ledger/runner_base.h"

#include <algorithm>
#include <utility>

#include "ledger/partition_reader.h"

namespace millrace::ledger {

RunnerBase::RunnerBase(Environment environment, std::shared_ptr<partition::Partition> log)
    : env_(std::move(environment)), partition_(std::move(log)) {}

// --- loading and stopping ---

void RunnerBase::start() {
  ASSERT(!until_loaded_);
  until_loaded_.emplace();
  load_wait_ = env_.loop->call_after(kLoadWaitMs, [self = shared_from_this()] {
    self->load_wait_ = 0;
    self->end_load_wait();
  });
  begin_life();
}

void RunnerBase::end_load_wait() {
  if (load_wait_ != 0) env_.loop->cancel(std::exchange(load_wait_, 0));
  if (!until_loaded_) return;
  const auto requests = *std::exchange(until_loaded_, std::nullopt);
  for (const std::function<void()>& submit : requests) submit();
}

void RunnerBase::begin_life() {
  state_ = State::loading;
  ++life_;
  stored_.clear();
  make_machine();
  // The reader stops at the high watermark, but uncommitted records may still become part of the state: wait
  // until they are committed. A new leader gets its followers' fetches within milliseconds.
  const Result<partition::Offsets> offsets = partition_->offsets();
  if (!offsets.ok() || offsets->high_watermark >= offsets->log_end) return load();
  restart_later();
  loads_at_ = offsets->log_end;
  const auto tag = static_cast<uint64_t>(loads_at_.v);
  if (partition_->await_commit(loads_at_, shared_from_this(), tag))
    env_.loop->post([self = shared_from_this(), tag] { self->on_commit(tag, ErrorCode::none); });
}

void RunnerBase::load() {
  loads_at_ = kNoOffset;
  const auto reader = std::make_shared<PartitionReader>(*env_.disk, *env_.loop, partition_);
  const int64_t begun_ns = env_.clock->mono_ns();
  reader->run(
      [this, life = life_, unclean_epoch = partition_->as_follower().unclean_epoch()](const StoredRecord& r) {
        if (life != life_) return;
        apply(r.key, r.value, Now{env_.clock->now().mono_ms, r.timestamp_ms}, r.producer, r.user);
        if (r.leader_epoch < unclean_epoch) distrust(r.key);
      },
      [self = shared_from_this(), life = life_, begun_ns](const Status& status, uint64_t records) {
        if (life == self->life_) self->on_load_end(status, records, begun_ns);
      },
      [this, life = life_](ProducerId producer, bool committed) {
        if (life == life_) apply_marker(producer, committed);
      });
}

void RunnerBase::on_load_end(const Status& status, uint64_t records, int64_t begun_ns) {
  if (!status.ok()) {
    // Repeated every second while the partition cannot be read.
    uint64_t held_back = 0;
    if (complaints_.admit(env_.clock->now().mono_ms, held_back)) {
      const std::string& why = status.error().message;
      env_.trace.error("{}: loading failed: {}", partition_->name().text(),
                       why.empty() ? error_name(status.code()) : std::string_view(why));
    }
    return restart_later();
  }
  if (records > 0) {
    env_.trace.info("{}: {} records loaded in {} ms", partition_->name().text(), records,
                    (env_.clock->mono_ns() - begun_ns) / 1'000'000);
  }
  state_ = State::active;
  on_loaded();
  arm_tick();
  end_load_wait();
}

void RunnerBase::stop(ErrorCode why) {
  state_ = State::stopped;
  ++life_;
  if (timer_ != 0) env_.loop->cancel(std::exchange(timer_, 0));
  discard(why);
  end_load_wait();
}

void RunnerBase::fail(ErrorCode why) {
  if (!active()) return;  // the failed append has already completed a wait with an error
  env_.trace.warn("{}: an append failed ({}); the coordinator is loaded again", partition_->name().text(),
                  error_name(why));
  restart_later();  // before discard(), whose callbacks may submit new requests at once
  discard(coordinator_code(why));
}

void RunnerBase::discard(ErrorCode why) {
  batch_.reset();
  deferred_.clear();
  seen_ = committed_ = awaited_ = Offset(0);
  leadership_id_ = 0;
  abandon(why);
}

void RunnerBase::restart_later() {
  state_ = State::loading;
  loads_at_ = kNoOffset;
  env_.loop->call_after(kRestartMs, [self = shared_from_this(), life = ++life_] {
    if (life == self->life_) self->begin_life();
  });
}

ErrorCode RunnerBase::inactive_code() const {
  return state_ == State::stopped ? ErrorCode::not_coordinator : ErrorCode::coordinator_load_in_progress;
}

// --- appending ---

void RunnerBase::when_open(std::function<void(ErrorCode)> then) {
  const auto next = std::make_shared<std::function<void(ErrorCode)>>(std::move(then));
  const auto opened = [self = shared_from_this(), next](const Status& open) {
    --self->opening_;
    if (!self->active()) return (*next)(self->inactive_code());
    (*next)(open.ok() ? ErrorCode::none : coordinator_code(open.code()));
  };
  ++opening_;
  if (partition_->gate().wake(*env_.loop, opened)) opened({});
}

// The controller elects a replica of the ISR, which includes those that this leader has only proposed.
bool RunnerBase::may_have_successor() const {
  return std::ranges::any_of(partition_->as_leader().replica_states(),
                             [](const partition::ReplicaState& r) { return r.in_sync || r.joining; });
}

void RunnerBase::note_limit_refusal(std::string_view user) {
  limit_refusals_.fetch_add(1, std::memory_order_relaxed);
  uint64_t held_back = 0;
  if (!complaints_.admit(env_.clock->now().mono_ms, held_back)) return;
  env_.trace.warn("{}: requests of {} are refused: this user holds {} bytes and all users {}; {} is {}",
                  partition_->name().text(), user.empty() ? "User:ANONYMOUS" : user,
                  stored_.budget().held_by(user), stored_.budget().total(), bytes_max_key_, bytes_max_);
}

bool RunnerBase::collect(size_t bytes) {
  const std::shared_ptr<const partition::PartitionConfig> config = partition_->config();
  const size_t bytes_max =
      std::min(config->validation.max_message_bytes, static_cast<size_t>(config->log.segment_bytes));
  if (!batch_) batch_.emplace();
  if (batch_->size() + bytes > bytes_max) {
    if (batch_->empty()) batch_.reset();
    return false;
  }
  if (std::exchange(flush_scheduled_, true)) return true;
  env_.loop->at_end_of_tick([self = shared_from_this()] {
    self->flush_scheduled_ = false;
    self->flush();
  });
  return true;
}

ErrorCode RunnerBase::write_batch() {
  Bytes bytes = batch_->build();
  batch_.reset();
  const Result<partition::Appended> appended =
      partition_->append(bytes, true, *env_.loop, env_.clock->now(), partition::Origin::broker);
  if (!appended.ok()) return appended.code();
  if (!active()) return ErrorCode::request_timed_out;  // the log failed after the write
  seen_ = appended->last_offset + 1;
  if (leadership_id_ == 0) leadership_id_ = appended->leadership_id;
  for (auto it = deferred_.rbegin(); it != deferred_.rend() && it->committed_at == kUnwritten; ++it)
    it->committed_at = seen_;
  return ErrorCode::none;
}

Result<partition::Appended> RunnerBase::append_marker(const log::TxnMarker& marker) {
  flush();
  if (!active()) return inactive_code();
  Result<partition::Appended> appended = partition_->append_marker(marker, *env_.loop, env_.clock->now());
  if (appended.code() == ErrorCode::request_timed_out) fail(appended.code());
  if (appended.ok() && active()) {
    seen_ = appended->last_offset + 1;
    apply_marker(marker.content.producer_id, marker.content.commit);
    arm_tick();
  }
  return appended;
}

bool RunnerBase::was_refused(ErrorCode code) {
  return code == ErrorCode::not_enough_replicas || code == ErrorCode::no_space ||
         code == ErrorCode::record_list_too_large || code == ErrorCode::invalid_producer_epoch ||
         code == ErrorCode::concurrent_transactions || code == ErrorCode::policy_violation ||
         code == ErrorCode::invalid_txn_state;
}

// The mapping is Kafka's. Errors that Kafka does not have become retriable ones, because another coordinator,
// or this one after reloading, may succeed. Clients would treat unknown_server_error as final.
ErrorCode RunnerBase::coordinator_code(ErrorCode code) {
  switch (code) {
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::not_enough_replicas:
    case ErrorCode::not_enough_replicas_after_append:
    case ErrorCode::request_timed_out:
    case ErrorCode::concurrent_transactions:
    case ErrorCode::no_space:  // ends by itself when there is space again
      return ErrorCode::coordinator_not_available;
    case ErrorCode::record_list_too_large:
      return ErrorCode::invalid_commit_offset_size;
    case ErrorCode::invalid_producer_epoch:
    case ErrorCode::invalid_txn_state:
    case ErrorCode::policy_violation:
      return code;
    default:
      return ErrorCode::not_coordinator;
  }
}

// --- commits ---

void RunnerBase::on_commit(uint64_t tag, ErrorCode outcome) {
  const Offset at(static_cast<int64_t>(tag));
  if (state_ == State::loading && outcome == ErrorCode::none && loads_at_ == at) begin_life();
  if (!active()) return;
  if (outcome != ErrorCode::none) return fail(outcome);
  committed_ = std::max(committed_, at);
  advance();
}

bool RunnerBase::is_committed(Offset at) {
  if (at <= committed_) return true;
  if (at == kUnwritten || (awaited_ > committed_ && awaited_ <= at)) return false;
  awaited_ = at;
  if (!partition_->await_commit(at, shared_from_this(), static_cast<uint64_t>(at.v),
                                {.leadership_id = leadership_id_})) {
    return false;
  }
  committed_ = at;
  return true;
}

void RunnerBase::after_commit(std::function<void()> then) {
  deferred_.push_back({seen_, std::move(then)});
}

void RunnerBase::prune_after_commit(Offset end) {
  after_commit([this, end] {
    // After a failure the records stay until the next pruning.
    env_.disk->run(
        *env_.loop, [pruned = partition_, end] { (void)pruned->retention().delete_records(end); }, [] {});
  });
}

void RunnerBase::advance() {
  release();
  while (!deferred_.empty() && is_committed(deferred_.front().committed_at)) {
    const std::function<void()> then = std::move(deferred_.front().then);
    deferred_.pop_front();
    then();
  }
  if (active()) arm_tick();
}

// --- the timer ---

void RunnerBase::pause_ticks() {
  no_tick_before_ms_ = env_.clock->now().mono_ms + kRestartMs;
  if (timer_ != 0) env_.loop->cancel(std::exchange(timer_, 0));
}

void RunnerBase::arm_tick() {
  used_bytes_.store(stored_.budget().total(), std::memory_order_relaxed);  // every change ends here
  const int64_t due = next_deadline_mono_ms();
  const int64_t at = std::max(due, no_tick_before_ms_);
  if (due == kNoDeadline || (timer_ != 0 && at >= timer_at_)) return;
  if (timer_ != 0) env_.loop->cancel(timer_);
  timer_at_ = at;
  timer_ = env_.loop->call_after(std::max<int64_t>(at - env_.clock->now().mono_ms, 0),
                                 [self = shared_from_this()] { self->tick(); });
}

void RunnerBase::tick() {
  timer_ = 0;
  if (!active()) return;
  if (!must_open()) return run_tick();
  when_open([this](ErrorCode error) {
    if (error == ErrorCode::none) return run_tick();
    pause_ticks();
    advance();
  });
}

}  // namespace millrace::ledger
