// The replication part of Partition: changes of role, followers' fetches at the leader, and the leader's
// answers at a follower. The classes in replica/ make the decisions; this file applies them to the log, under
// the lock.
#include <algorithm>

#include "base/contains.h"
#include "base/plants.h"
#include "partition/partition.h"
#include "partition/partition_notices.h"
#include "record/batch_iterator.h"

namespace millrace::partition {
namespace {

// A follower in the ISR that has not been caught up for this time may follow another leader: it normally
// fetches at least once per replica.fetch.wait.max.ms, half a second.
constexpr int64_t kFollowedWithinMs = 2'000;
// How often a fetcher that is held back checks whether it may continue.
constexpr int64_t kHeldStepMs = 5;
// While the log is being truncated, a new fetcher checks at this interval whether that is done.
constexpr int64_t kCutLookMs = 10;

replica::Assignment assignment_of(const Partition::Leadership& l) {
  replica::Assignment a;
  a.partition_epoch = l.partition_epoch;
  a.isr = l.isr;
  a.replicas = l.brokers;
  if (a.replicas.empty()) {
    for (const BrokerId id : l.isr) a.replicas.push_back({id, replica::kNoBrokerEpoch, true});
  }
  return a;
}

// Checks the leader's records before anything is written. Nothing: there is no complete batch. An incomplete
// batch at the end is dropped from `records`; the next fetch returns it whole.
Result<std::optional<replica::FetchedRange>> judge_records(ByteView& records) {
  std::optional<replica::FetchedRange> range;
  record::BatchIterator batches(records);
  while (true) {
    TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
    if (!batch) break;
    if (!batch->crc_matches()) return Error(ErrorCode::corrupt_message, "checksum does not match");
    if (!range) {
      range = replica::FetchedRange{batch->base_offset(), batch->next_offset(), batch->leader_epoch(),
                                    batch->leader_epoch()};
      continue;
    }
    if (batch->base_offset() < range->next_offset || batch->leader_epoch() < range->last_epoch)
      return Error(ErrorCode::corrupt_message, "offsets or epochs out of order");
    range->next_offset = batch->next_offset();
    range->last_epoch = batch->leader_epoch();
  }
  records = records.first(batches.position());
  return range;
}

}  // namespace

// --- roles ---

Status Partition::lead(const Leadership& leadership) {
  // With other replicas the log must stay open, because they fetch from it.
  if (leadership.replicas > 1) TRY(open(true));
  const auto refusal_locked = [&]() -> Status {
    const LeaderEpoch known = leader_ ? leader_->epoch() : follower_ ? follower_->epoch() : kNoLeaderEpoch;
    if (leadership.epoch >= known && contains(leadership.isr, env_.self)) return {};
    return Error(ErrorCode::not_leader_or_follower,
                 name_.text() + ": epoch " + std::to_string(leadership.epoch.v) + " is over, or not its own");
  };
  // Held so that a running checkpoint cannot overwrite the leader epochs that are synced here with older
  // ones.
  const std::lock_guard files(files_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (leader_ && leader_->epoch() == leadership.epoch) return {};
    TRY(refusal_locked());
  }
  Notices notices;
  Status outcome;
  if (!planted(Plant::lead_without_sync)) {
    outcome = sync_held(log::SyncScope::everything, notices);
    // With a full disk the partition can still serve: the small files are written at the next checkpoint.
    if (outcome.code() == ErrorCode::no_space) outcome = sync_held(log::SyncScope::records, notices);
  }
  {
    const std::lock_guard lock(mutex_);
    if (outcome.ok()) outcome = usable();
    if (!outcome.ok()) {
      fail_locked(outcome.error(), notices);
    } else if (outcome = refusal_locked(); outcome.ok()) {
      begin_leading_locked(leadership, notices);
    }
  }
  tell(std::move(notices));
  if (!outcome.ok() || planted(Plant::lead_without_sync)) return outcome;
  // The partition already serves. Once the new epoch is on disk, the recovery point can advance with the
  // records.
  Notices later;
  outcome = sync_held(log::SyncScope::everything, later);
  tell(std::move(later));
  return outcome.code() == ErrorCode::no_space ? Status() : outcome;
}

// Records that were appended since the sync in lead() are not durable yet. They lie above the durable end, so
// another sync follows.
void Partition::begin_leading_locked(const Leadership& leadership, Notices& notices) {
  if (leader_) known_mark_ = std::max(known_mark_, leader_->high_watermark());
  if (follower_) known_mark_ = std::max(known_mark_, follower_->high_watermark());
  follower_.reset();
  cut_.reset();
  replicas_ = leadership.replicas;
  if (log_) log_->begin_epoch(leadership.epoch);
  const replica::LeaderSettings settings{
      std::min(static_cast<size_t>(config_->min_insync_replicas), replicas_), leadership.lag_time_max_ms};
  const bool synced = config_->fsync && !planted(Plant::lead_without_sync);
  // A single replica commits its durable records; otherwise replica::Leader waits for the rest of the ISR.
  leader_.emplace(env_.self, leadership.epoch, assignment_of(leadership), settings,
                  replica::Ends{log_end_locked(), synced ? durable_end_locked() : log_end_locked()},
                  std::max(known_mark_, log_start_locked()), env_.clock->now());
  told_isr_ = leader_->isr();
  stopped_ = ErrorCode::none;
  note_durable_locked();
  on_ends_locked(notices);
  on_mark_locked(notices);
}

bool Partition::on_assignment(const Leadership& leadership) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (!leader_ || leader_->epoch() != leadership.epoch) return false;
    bool moved = leader_->on_assignment(assignment_of(leadership), env_.clock->now());
    leader_->set_lag_time_max_ms(leadership.lag_time_max_ms);
    if (replicas_ != leadership.replicas) {
      replicas_ = leadership.replicas;
      if (leader_->set_min_insync(std::min(static_cast<size_t>(config_->min_insync_replicas), replicas_)))
        moved = true;
    }
    note_isr_locked();
    if (moved) on_mark_locked(notices);
  }
  tell(std::move(notices));
  return true;
}

void Partition::follow(LeaderEpoch epoch, BrokerId leader) {
  if (needs_opening()) return;
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (leader_ && epoch <= leader_->epoch()) return;
    if (stopped_ != ErrorCode::none && stopped_ != ErrorCode::not_leader_or_follower) return;
    if (offline() || (log_ && log_->failed())) return;
    end_tenure_locked(notices);
    stopped_ = ErrorCode::not_leader_or_follower;
    if (!follower_) {
      follower_.emplace(local_log_locked(), std::max(known_mark_, log_start_locked()));
      if (log_) log_->on_high_watermark(follower_->high_watermark());
    }
    if (follower_->on_leader(epoch, leader, env_.clock->now())) cut_.reset();
    fetcher_told_ = false;
  }
  tell(std::move(notices));
}

// The records of waiting produce requests were appended and may or may not survive, so the only correct error
// is request_timed_out.
void Partition::end_tenure_locked(Notices& notices) {
  if (leader_) known_mark_ = std::max(known_mark_, leader_->high_watermark());
  if (leader_) ++tenure_;
  leader_.reset();
  take_waits_locked(notices);
  data_watches_.take_armed(notices.data);
  replica_watches_.take_armed(notices.data);
}

Partition::Role Partition::role() const {
  const std::lock_guard lock(mutex_);
  return leader_ ? Role::leader : follower_ ? Role::follower : Role::none;
}

bool Partition::waits_for_room() const {
  if (!needs_opening() || offline()) return false;
  const std::lock_guard lock(mutex_);
  return !leader_ && !follower_ && stopped_ == ErrorCode::not_leader_or_follower;
}

bool Partition::in_doubt(Now now) const {
  if (!env_.standing || !env_.standing->session_over(now.mono_ms)) return false;
  const std::lock_guard lock(mutex_);
  return in_doubt_locked(now.mono_ms);
}

// While the whole ISR fetches from this leader, no other leader was elected: its followers would fetch from
// that one. If the ISR has no other member, no other replica can be elected.
bool Partition::in_doubt_locked(int64_t now_mono_ms) const {
  if (!leader_ || !env_.standing || !env_.standing->session_over(now_mono_ms)) return false;
  const std::vector<BrokerId> isr = leader_->isr();
  return std::any_of(isr.begin(), isr.end(), [&](BrokerId id) {
    if (id == env_.self) return false;
    // The replica may fetch other partitions from this broker, but this one from a newer leader.
    const std::optional<int64_t> here = leader_->last_caught_up_mono_ms(id);
    return !env_.standing->hears(id, now_mono_ms) || (here && now_mono_ms - *here > kFollowedWithinMs);
  });
}

// --- leader ---

replica::FetchOutcome Partition::on_replica_fetch(const replica::FollowerFetch& fetch, Now now,
                                                  bool& proposes) {
  Notices notices;
  replica::FetchOutcome outcome;
  {
    const std::lock_guard lock(mutex_);
    ErrorCode code = serving_locked({});
    if (code == ErrorCode::none && !log_) code = ErrorCode::not_leader_or_follower;
    if (code != ErrorCode::none) {
      outcome.error = code;
      return outcome;
    }
    const bool before = leader_->proposal_pending();
    outcome = leader_->on_fetch(fetch, log_->log_start_offset(), log_->epochs(), now);
    proposes = !before && leader_->proposal_pending();
    if (outcome.high_watermark_advanced) on_mark_locked(notices);
  }
  tell(std::move(notices));
  return outcome;
}

std::optional<replica::IsrProposal> Partition::tick(Now now) {
  Notices notices;
  std::optional<replica::IsrProposal> proposal;
  {
    const std::lock_guard lock(mutex_);
    if (!leader_) return std::nullopt;
    if (leader_->tick(now, log_start_locked())) on_mark_locked(notices);
    proposal = leader_->take_proposal();
    // The records of waiting produce requests were appended and may or may not survive.
    const bool doubted = in_doubt_locked(now.mono_ms);
    if (doubted) take_waits_locked(notices);
    if (doubted && !doubted_) data_watches_.take_armed(notices.data);
    doubted_ = doubted;
  }
  tell(std::move(notices));
  return proposal;
}

void Partition::on_isr_answer(const replica::IsrAnswer& answer, Now now) {
  Notices notices;
  {
    const std::lock_guard lock(mutex_);
    if (!leader_) return;
    if (leader_->on_answer(answer, now)) on_mark_locked(notices);
    note_isr_locked();
  }
  tell(std::move(notices));
}

void Partition::note_isr_locked() {
  std::vector<BrokerId> isr = leader_->isr();
  if (isr == told_isr_) return;
  for (const BrokerId id : told_isr_)
    if (!contains(isr, id)) {
      ++isr_shrinks_;
      break;
    }
  for (const BrokerId id : isr)
    if (!contains(told_isr_, id)) {
      ++isr_expands_;
      break;
    }
  std::string text;
  for (const BrokerId id : isr) text += (text.empty() ? "" : ", ") + std::to_string(id.v);
  env_.trace.info("{}: in sync are now {}", name_.text(), text);
  told_isr_ = std::move(isr);
}

std::vector<ReplicaState> Partition::replica_states() const {
  const std::lock_guard lock(mutex_);
  std::vector<ReplicaState> out;
  if (!leader_) return out;
  const int64_t now_ms = env_.clock->now().mono_ms;
  const std::vector<BrokerId> isr = leader_->isr();
  for (const BrokerId id : leader_->known_replicas()) {
    ReplicaState& r = out.emplace_back();
    r.id = id;
    r.in_sync = contains(isr, id);
    if (const auto ends = leader_->ends_of(id)) {
      r.log_end = ends->log_end;
      r.durable_end = ends->durable_end;
    }
    if (const auto at = leader_->last_caught_up_mono_ms(id)) r.behind_ms = std::max<int64_t>(now_ms - *at, 0);
  }
  return out;
}

Result<Offset> Partition::log_start_of_isr() const {
  const std::lock_guard lock(mutex_);
  if (!leader_) return stopped_ == ErrorCode::none ? ErrorCode::not_leader_or_follower : stopped_;
  return leader_->log_start_of_isr(log_start_locked());
}

// --- follower ---

replica::LocalLog Partition::local_log_locked() const {
  replica::LocalLog local;
  local.log_start = log_start_locked();
  local.ends.log_end = log_end_locked();
  local.ends.durable_end =
      config_->fsync ? std::min(durable_end_locked(), local.ends.log_end) : local.ends.log_end;
  if (local.log_start < local.ends.log_end)
    local.last_epoch = log_ ? log_->epochs().epoch_of(local.ends.log_end - 1) : rest_->last_epoch;
  return local;
}

void Partition::on_follower_log_locked(Notices& notices) {
  if (!log_) return;
  if (follower_->on_local(local_log_locked())) {
    log_->on_high_watermark(follower_->high_watermark());
    data_watches_.take_armed(notices.data);
  }
  known_mark_ = std::min(follower_->high_watermark(), log_->log_end_offset());
  if (fetcher_ && !fetcher_told_ && follower_->durable_end_untold()) {
    fetcher_told_ = true;
    notices.fetcher = fetcher_;
    notices.fetcher_tag = fetcher_tag_;
  }
}

void Partition::set_fetcher(std::shared_ptr<DataWaiter> fetcher, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  fetcher_ = std::move(fetcher);
  fetcher_tag_ = tag;
  fetcher_told_ = false;
  if (follower_) follower_->give_up_fetch();
}

void Partition::sync_tail(io::Loop& loop) {
  const std::lock_guard lock(mutex_);
  if (log_ && config_->fsync && log_->durable_end() < log_->log_end_offset()) request_sync_locked(loop, true);
}

std::optional<replica::FetchPosition> Partition::next_fetch(Now now, const DataWaiter* asker) {
  const std::lock_guard lock(mutex_);
  if (!follower_ || offline() || cut_ || fetch_held_ || !log_ || fetcher_.get() != asker) return std::nullopt;
  fetcher_told_ = false;
  return follower_->next_fetch(now);
}

int64_t Partition::next_fetch_mono_ms() const {
  const std::lock_guard lock(mutex_);
  if (fetch_held_) return env_.clock->now().mono_ms + kHeldStepMs;
  if (!follower_ || cut_) return kNoDeadline;
  return log_ ? follower_->next_deadline_mono_ms() : env_.clock->now().mono_ms + kCutLookMs;
}

std::optional<replica::FetchPosition> Partition::owed_durable_end(const DataWaiter* asker) {
  const std::lock_guard lock(mutex_);
  if (fetcher_.get() != asker) return std::nullopt;
  fetcher_told_ = false;
  return follower_ ? follower_->tell_durable_end() : std::nullopt;
}

Partition::Followed Partition::on_replica_answer(const ReplicaAnswer& answer, io::Loop& loop, Now now,
                                                 ErrorCode& problem) {
  problem = ErrorCode::none;
  replica::FetchAnswer told{answer.number, answer.leader_epoch,   answer.error,    answer.diverging,
                            std::nullopt,  answer.high_watermark, answer.log_start};
  ByteView records = answer.records;
  if (told.error == ErrorCode::none && !told.diverging) {
    const auto judged = judge_records(records);
    if (judged.ok()) {
      told.records = *judged;
    } else {
      told.error = ErrorCode::corrupt_message;
    }
  }
  Notices notices;
  Followed outcome = Followed::done;
  {
    const std::lock_guard lock(mutex_);
    if (!follower_ || !log_ || log_->failed() || log_->closed()) return Followed::done;
    changed_ = true;
    const replica::Step step = follower_->on_answer(told, log_->epochs(), now);
    problem = step.problem;
    if (step.lost_committed) {
      env_.trace.error("{}: the leader of epoch {} has lost committed records; they are cut here, too",
                       name_.text(), follower_->epoch().v);
    }
    if (step.truncate_to || step.reset_to) {
      cut_ = std::make_unique<Cut>();
      cut_->step = step;
      cut_->epoch = follower_->epoch();
      if (step.append) cut_->records = to_bytes(records);
      outcome = Followed::cut;
    } else {
      Status done;
      if (step.append) {
        const Result<log::AppendResult> appended =
            exchanging_ ? Error(ErrorCode::kafka_storage_error, "the log changes its data directory")
                        : append_followed(*log_, records, now);
        if (appended.ok()) {
          ++batches_appended_;
          note_roll_locked(*appended);
          request_sync_locked(loop, config_->fsync);  // producers wait at the leader for this
        } else {
          done = appended.error();
        }
      }
      if (done.ok() && step.advance_log_start) {
        done = log_->retention().advance_log_start(*step.advance_log_start);
        // The leader gets the new log start offset only after it is on disk.
        if (done.ok()) note_durable_locked();
        if (done.ok() && home().journal) {
          cut_ = std::make_unique<Cut>();
          outcome = Followed::start_moved;
        }
      }
      if (!done.ok()) {
        problem = done.code();
        if (log_->failed()) {
          fail_locked(done.error(), notices);
        } else {
          follower_->on_failed_step(now);
        }
      }
      if (follower_) on_follower_log_locked(notices);
      // Consumers that read from this follower are also notified if only the high watermark advanced.
      if (follower_ && !step.append && step.problem == ErrorCode::none) {
        log_->on_high_watermark(follower_->high_watermark());
        data_watches_.take_armed(notices.data);
      }
    }
  }
  tell(std::move(notices));
  return outcome;
}

Result<log::AppendResult> Partition::append_followed(log::Log& log, ByteView records, Now now) const {
  TRY(usable());
  Result<log::AppendResult> appended = log.append_as_follower(records, now);
  if (appended.code() == ErrorCode::no_space && home().state) home().state->note_no_space();
  return appended;
}

// The new log start offset, if recording it is the only pending work.
std::optional<Offset> Partition::take_moved_start() {
  const std::lock_guard lock(mutex_);
  if (!cut_ || cut_->step.truncate_to || cut_->step.reset_to || !log_) return std::nullopt;
  cut_.reset();
  return log_->log_start_offset();
}

void Partition::cut_log(Now now) {
  Notices notices;
  if (const std::optional<Offset> start = take_moved_start()) {
    if (const Status noted = home().journal->advance_start(commit_key(), *start); !noted.ok())
      env_.trace.warn("{}: its new start is not on disk: {}", name_.text(), noted.error().message);
    return;
  }
  const std::lock_guard files(files_mutex_);
  std::unique_ptr<Cut> told;
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(mutex_);
    told = std::move(cut_);
    if (!told || !follower_ || !log_ || log_->failed() || follower_->epoch() != told->epoch) return;
    log = lend_locked();
  }
  const replica::Step& step = told->step;
  Offset before, after;
  LeaderEpoch ended_in;
  const auto work = [&](log::Log& l, Offset& cut_at) -> Status {
    before = l.log_end_offset();
    ended_in = l.epochs().latest_epoch();
    TRY(step.reset_to ? restart(l, *step.reset_to, now, cut_at)
                      : truncate(l, *step.truncate_to, now, cut_at));
    if (step.append) {
      TRY(append_followed(l, told->records, now));
      TRY(flush(l));
      if (step.advance_log_start) {
        TRY(l.retention().advance_log_start(*step.advance_log_start));
        if (home().journal) TRY(home().journal->advance_start(commit_key(), l.log_start_offset()));
      }
    }
    after = l.log_end_offset();
    return {};
  };
  const Status done = cut(std::move(log), work);
  {
    const std::lock_guard lock(mutex_);
    if (done.ok()) {
      env_.trace.info("{}: cut from {}, in epoch {}, to {}, as the leader of epoch {} has it", name_.text(),
                      before.v, ended_in.v, after.v, told->epoch.v);
    } else {
      env_.trace.error("{}: could not be cut: {}", name_.text(), done.error().message);
      if (log_ && log_->failed()) {
        fail_locked(done.error(), notices);
      } else if (follower_) {
        follower_->on_failed_step(now);
      }
    }
    if (follower_) on_follower_log_locked(notices);
  }
  tell(std::move(notices));
}

}  // namespace millrace::partition
