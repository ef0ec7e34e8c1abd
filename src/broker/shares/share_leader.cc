#include "broker/shares/share_leader.h"

#include <algorithm>

#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "broker/shares/dead_letters.h"
#include "broker/shares/delayed_reader.h"
#include "broker/shares/share_read.h"
#include "broker/shares/share_state_channel.h"
#include "broker/tiering/remote_reads.h"
#include "share/timed_batch.h"

namespace millrace::broker {
namespace {

constexpr int64_t kStoreWaitMs = 5'000;    // an acknowledgement then gets request_timed_out
constexpr int64_t kShareRetryStepMs = 10;  // each failure makes the pause longer by this much
constexpr int kShareRetryStepsMax = 100;
constexpr int kSilentFailures = 30;  // about 5 s: coordinators that start or move are no reason to warn
constexpr uint64_t kShareComplaint = UINT64_MAX - 1;  // the kind of these warnings in LoopState::complaints
constexpr size_t kShareColdBytes = 1 << 20;  // also brings the records of the next fetches into the cache
constexpr size_t kShareColdBytesLeast = 64 * 1024;
constexpr int64_t kDeadLettersAtOnce = 500;
constexpr int64_t kDelayedTickMs = 1'000;  // timers do not follow the wall clock when it is set
constexpr int64_t kCopiesKeptMs = 30'000;  // these two count from the last fetch
constexpr int64_t kWaitingKeptMs = 600'000;

}  // namespace

// The partition owns its waiters, so this one must not own the ShareLeader.
class ShareLeader::Watch final : public partition::DataWaiter {
 public:
  Watch(io::Loop& home, std::function<void()> notify) : home_(home), notify_(std::move(notify)) {}
  io::Loop& loop() override { return home_; }
  void on_data(uint64_t) override { notify_(); }

 private:
  io::Loop& home_;
  const std::function<void()> notify_;
};

// Wraps a callback so that it does nothing after this object was closed or destroyed.
template <class F>
auto ShareLeader::while_open(F f) {
  return [weak = weak_from_this(), then = std::move(f)](auto... arguments) {
    if (const auto self = weak.lock(); self && !self->closed_) then(std::move(arguments)...);
  };
}

ShareLeader::ShareLeader(LoopState& state, share::StateKey key, PartitionRef partition,
                         std::shared_ptr<const ShareSettings> settings,
                         std::function<void(ShareLeader&)> on_ready)
    : state_(state),
      key_(std::move(key)),
      partition_(std::move(partition)),
      epoch_(partition_->leader_epoch()),
      settings_(std::move(settings)),
      on_ready_(std::move(on_ready)) {}

ShareLeader::~ShareLeader() {
  partition_->unwatch(watch_);
}

void ShareLeader::start() {
  watch_ = partition_->watch(std::make_shared<Watch>(*state_.loop, while_open([this] { step_soon(); })), 0);
  load();
}

void ShareLeader::configure(std::shared_ptr<const ShareSettings> settings) {
  settings_ = std::move(settings);
  if (records_) records_->set_limits(settings_->limits);
}

Now ShareLeader::now() const {
  return state_.broker.environment().clock->now();
}

bool ShareLeader::check() {
  if (!closed_ && !partition_->offsets({epoch_})) close();
  return !closed_;
}

void ShareLeader::close() {
  closed_ = true;
  state_.loop->post([self = shared_from_this()] {
    for (const Wait& wait : std::exchange(self->waits_, {})) wait.done(ErrorCode::request_timed_out);
    self->on_ready_(*self);
  });
}

bool ShareLeader::idle() const {
  if (records_ && !records_->delayed().empty() && now().mono_ms - asked_mono_ms_ < kWaitingKeptMs)
    return false;
  return !records_ || (records_->version() == stored_version_ && !archiving_ &&
                       records_->next_deadline_mono_ms() == kNoDeadline);
}

void ShareLeader::retry(const char* what, const Error& why, int& failures, std::function<void()> again) {
  if (!check()) return;
  failures = std::min(failures + 1, kShareRetryStepsMax);
  if (uint64_t held_back = 0;
      failures > kSilentFailures && state_.complaints.admit(kShareComplaint, now().mono_ms, held_back)) {
    state_.trace.warn("share group {}, {}: {}: {}", key_.group, partition_->name().text(), what,
                      why.message.empty() ? error_name(why.code) : std::string_view(why.message));
  }
  state_.loop->call_after(failures * kShareRetryStepMs, while_open(std::move(again)));
}

// --- loading ---

// Members get their partitions while the group coordinator still initializes the state, so a missing state is
// no final error.
void ShareLeader::load() {
  if (const auto offsets = partition_->offsets({epoch_});
      latest_ == kNoOffset && offsets && offsets->end_known)
    latest_ = readable_end(*offsets, settings_->isolation);
  ShareStateChannel::of(state_).ask(
      {share::StateOperation::read, key_, 0, epoch_}, while_open([this](share::StateReply reply) {
        if (!reply.state.valid()) reply.error = ErrorCode::corrupt;
        if (reply.error != ErrorCode::none)
          return retry("the state cannot be read", Error(reply.error), state_failures_, [this] { load(); });
        state_epoch_ = reply.state_epoch;
        if (reply.state.start == kNoOffset) return choose_start();
        on_loaded(reply.state);
      }));
}

void ShareLeader::choose_start() {
  const auto fail = [this](ErrorCode code) {
    retry("no start offset", Error(code), state_failures_, [this] { load(); });
  };
  const Result<partition::Offsets> offsets = partition_->offsets({epoch_});
  if (!offsets || latest_ == kNoOffset) return fail(ErrorCode::offset_not_available);
  const meta::OffsetReset& reset = settings_->offset_reset;
  if (reset.kind == meta::OffsetReset::Kind::latest) return on_loaded({latest_});
  if (reset.kind == meta::OffsetReset::Kind::earliest) return on_loaded({offsets->log_start});
  const int64_t since_ms = std::max<int64_t>(now().wall_ms - reset.duration_ms, 0);
  const auto search =
      std::make_shared<TimeSearch>(TimeSearch{partition_, since_ms, settings_->isolation, {epoch_}});
  const auto found = std::make_shared<Result<partition::TimestampAnswer>>(ErrorCode::unknown_server_error);
  const auto on_found = while_open([this, found, fail] {
    if (!found->ok()) return fail(found->code());
    on_loaded({(*found)->offset == kNoOffset ? latest_ : (*found)->offset});
  });
  const BrokerEnvironment& env = state_.broker.environment();
  search->search_remote(env, *state_.loop, kStoreWaitMs, [&env, loop = state_.loop, search, found, on_found] {
    env.disk->run_in(io::Lane::read, *loop, [search, found] { *found = search->finish(); }, on_found);
  });
}

// The write of confirm() stores a newly chosen start offset, also if no record is ever delivered.
void ShareLeader::on_loaded(const share::State& stored) {
  records_.emplace(stored, settings_->limits);
  state_failures_ = 0;
  confirm();
}

void ShareLeader::confirm() {
  if (!records_) return;
  records_->touch();
  needed_version_ = records_->version();
  step_soon();
}

// --- fetches ---

std::optional<Offset> ShareLeader::next_offset() const {
  return may_deliver() ? records_->next_offset() : std::nullopt;
}

DelayedReader& ShareLeader::delayed_reader() {
  if (delayed_) return *delayed_;
  DelayedReader::Owner owner{[this] { return settings_->isolation; }, [this] { step_soon(); },
                             [this](const Error& why, int& failures, std::function<void()> again) {
                               retry("delayed records cannot be read", why, failures, std::move(again));
                             }};
  delayed_ =
      std::make_shared<DelayedReader>(state_, partition_, epoch_, records_->delayed(), std::move(owner));
  return *delayed_;
}

// A record that is due does not wait for the minimum size of a fetch.
size_t ShareLeader::ready_bytes(size_t bytes_max) {
  partition_->rearm(watch_);
  const Now time = now();
  if (time.mono_ms - std::exchange(asked_mono_ms_, time.mono_ms) >= kCopiesKeptMs && delayed_) step_soon();
  return delayed_ && may_deliver() && delayed_->has_due(time) ? bytes_max : ready_bytes_in_order(bytes_max);
}

size_t ShareLeader::ready_bytes_in_order(size_t bytes_max) {
  const std::optional<Offset> from = next_offset();
  if (!from) return 0;
  Result<partition::Offsets> offsets = partition_->offsets({epoch_});
  if (offsets && *from >= readable_end(*offsets, settings_->isolation)) return 0;
  if (!offsets || bytes_max <= 1) return bytes_max;
  const auto fetched = partition_->fetch(*from, bytes_max, true, settings_->isolation, {epoch_}, *offsets);
  return !fetched || fetched->cold || fetched->more ? bytes_max : std::min(fetched->bytes, bytes_max);
}

Result<ShareDelivery> ShareLeader::acquire(share::Holder holder, share::Demand& demand, size_t bytes_max) {
  // The two kinds of records take turns, so that a backlog of one does not hold up the other.
  const bool had_turn = std::exchange(delivered_delayed_, false);
  if (delayed_ && delayed_->has_due(now()) && (!had_turn || ready_bytes_in_order(1) == 0)) {
    if (!check()) return ErrorCode::not_leader_or_follower;
    delivered_delayed_ = true;
    step_soon();
    return delayed_->deliver(holder, demand, bytes_max, now());
  }
  if (!next_offset()) return ShareDelivery();
  const Offset from = *next_offset();
  // Partition::fetch() checks that all bytes are cached, so it is asked for little more than is needed.
  const int64_t wanted = std::min(demand.records, settings_->limits.in_flight_max);
  const size_t bytes = std::min(bytes_max, 2 * static_cast<size_t>(wanted) * record_bytes_);
  partition::Offsets offsets;
  const Result<partition::Fetched> fetched =
      partition_->fetch(from, bytes, !demand.any, settings_->isolation, {epoch_}, offsets);
  if (fetched.code() == ErrorCode::offset_out_of_range && from < offsets.log_start) {
    records_->acquire(holder, from, offsets.log_start, {}, demand, now());  // archives the deleted records
    step_soon();
    return ShareDelivery();
  }
  if (fetched.code() == ErrorCode::offset_moved_to_tiered_storage) return ShareDelivery{{}, {}, true};
  if (!fetched) return check() ? fetched.code() : ErrorCode::not_leader_or_follower;
  const std::optional<ShareRead> read =
      fetched->cold ? std::nullopt : ShareRead::of_cached(from, *fetched, wanted);
  if (!read) return ShareDelivery{{}, {}, true};
  return acquire(holder, demand, *read);
}

bool ShareLeader::read_cold(size_t bytes_max, std::function<void(Result<ShareRead>)> done) {
  const auto budget = std::make_shared<ColdReadBudget::Share>();
  size_t bytes = std::min(bytes_max, kShareColdBytes);
  *budget = ColdReadBudget::take(state_.broker.cold_reads(false), bytes);
  if (!*budget) {
    bytes = std::min(bytes, kShareColdBytesLeast);
    *budget = ColdReadBudget::take(state_.broker.last_cold_reads(), bytes);
    if (!*budget) return false;
  }
  ASSERT(next_offset().has_value());
  const Offset from = *next_offset();
  read_either_tier(
      state_.broker.environment(), *state_.loop,
      {partition_, from, bytes, true, settings_->isolation, {epoch_}},
      [budget, from, then = std::move(done)](Result<partition::Fetched> fetched, const partition::Offsets&) {
        if (fetched.code() == ErrorCode::request_timed_out)
          fetched = partition::Fetched();  // the next fetch tries again
        if (!fetched) return then(fetched.error());
        budget->resize(fetched->bytes);
        then(ShareRead::of_cold(from, *fetched, budget->keep(Slice(std::move(fetched->verified)))));
      });
  return true;
}

ShareDelivery ShareLeader::acquire(share::Holder holder, share::Demand& demand, const ShareRead& read) {
  ShareDelivery out;
  if (!next_offset() || read.to() <= read.from()) return out;
  record_bytes_ = read.record_bytes();
  const std::optional<Offset> to = schedule(read);
  if (!to) return {{}, {}, true};
  out.acquired = records_->acquire(holder, read.from(), *to, read.batches(), demand, now());
  if (!out.acquired.empty()) out.records = read.records(out.acquired.front().first, out.acquired.back().last);
  step_soon();
  return out;
}

std::optional<Offset> ShareLeader::schedule(const ShareRead& read) {
  const Now time = now();
  const Offset first = records_->delayed().waiting().scanned_end();
  std::vector<share::Due> times;
  const auto add_times = [&](const record::BatchView& batch) {
    share::for_each_timed_record(batch, state_.codecs,
                                 [&](share::Due due, const auto& opened, const auto& record) {
                                   if (due.offset < first) return;
                                   times.push_back(due);
                                   delayed_reader().offer(due, opened, record, time);
                                 });
  };
  if (settings_->can_delay && partition_->config()->validation.has_delivery_times &&
      !read.for_each_batch(first, add_times))
    return std::nullopt;
  const Offset to = records_->schedule(times, read.to(), time);
  if (delayed_) delayed_->keep_offered_if_delayed();
  return to;
}

void ShareLeader::acknowledge(share::Holder holder, std::span<const share::Acknowledgement> acknowledgements,
                              bool may_renew, std::function<void(ErrorCode)> done) {
  ASSERT(!closed_);
  const ErrorCode code = records_ ? records_->acknowledge(holder, acknowledgements, may_renew, now())
                                  : ErrorCode::invalid_record_state;
  if (code != ErrorCode::none) return done(code);
  step_soon();
  when_stored(std::move(done));
}

void ShareLeader::release_all(share::Holder holder) {
  if (!records_) return;
  records_->release_all(holder, now());
  step_soon();
}

// --- the consequences of changes ---

void ShareLeader::step_soon() {
  if (!std::exchange(step_posted_, true)) state_.loop->post(while_open([this] { step(); }));
}

void ShareLeader::step() {
  step_posted_ = false;
  if (!check() || !records_) return;
  if (!writing_ && records_->version() > stored_version_) {
    writing_ = true;
    write(records_->take_changes(), records_->version());
  }
  if (!archiving_) write_dead_letters();
  int64_t due_ms = records_->next_deadline_mono_ms();
  if (records_->delayed().is_used()) {
    const Now time = now();
    delayed_reader().step(time, time.mono_ms - asked_mono_ms_ < kCopiesKeptMs);
    if (!records_->delayed().empty()) {
      const int64_t wait_ms = records_->delayed().next_due_ms(time.wall_ms) - time.wall_ms;
      due_ms = std::min(due_ms, time.mono_ms + std::min(wait_ms, kDelayedTickMs));
    }
  }
  if (due_ms < lock_timer_ms_) {
    if (lock_timer_ms_ != kNoDeadline) state_.loop->cancel(lock_timer_);
    lock_timer_ms_ = due_ms;
    lock_timer_ = state_.loop->call_after(std::max<int64_t>(due_ms - now().mono_ms, 0), while_open([this] {
                                            lock_timer_ms_ = kNoDeadline;
                                            records_->tick(now());
                                            step_soon();
                                          }));
  }
  on_ready_(*this);
}

void ShareLeader::when_stored(std::function<void(ErrorCode)> done) {
  if (records_->version() == stored_version_) return done(ErrorCode::none);
  waits_.push_back({records_->version(), now().mono_ms + kStoreWaitMs, std::move(done)});
}

void ShareLeader::end_waits() {
  while (!waits_.empty()) {
    const bool stored = waits_.front().version <= stored_version_;
    if (!stored && waits_.front().deadline_ms > now().mono_ms) return;
    const Wait wait = std::move(waits_.front());
    waits_.pop_front();
    wait.done(stored ? ErrorCode::none : ErrorCode::request_timed_out);
  }
}

void ShareLeader::write(const share::State& changes, uint64_t version) {
  const auto on_reply = [this, changes, version](const share::StateReply& reply) {
    if (reply.error == ErrorCode::none) {
      writing_ = false;
      state_failures_ = 0;
      stored_version_ = version;
      step_soon();
      end_waits();
    } else if (reply.error == ErrorCode::fenced_state_epoch ||
               reply.error == ErrorCode::fenced_leader_epoch || reply.error == ErrorCode::invalid_request) {
      close();
    } else {
      retry("the state cannot be written", Error(reply.error), state_failures_,
            [this, changes, version] { write(changes, version); });
    }
  };
  ShareStateChannel::of(state_).ask({share::StateOperation::write, key_, state_epoch_, epoch_, changes},
                                    while_open(on_reply));
}

// The state archiving is stored first, so that a record in the dead letter topic is never delivered again.
void ShareLeader::write_dead_letters() {
  const std::vector<share::DeadRange> dead = records_->dead_ranges(kDeadLettersAtOnce);
  archiving_ = !dead.empty();
  if (!archiving_) return;
  const auto on_written = while_open([this](const Result<std::vector<share::DeadRange>>& written) {
    if (!written) {
      return retry("dead letters cannot be written", written.error(), dead_letter_failures_,
                   [this] { write_dead_letters(); });
    }
    archiving_ = false;
    dead_letter_failures_ = 0;
    records_->archive(*written);
    step_soon();
  });
  when_stored([this, dead, on_written](ErrorCode code) {
    if (code != ErrorCode::none) return on_written(code);
    send_dead_letters(state_, key_.group, partition_, *settings_, dead, on_written);
  });
}

}  // namespace millrace::broker
