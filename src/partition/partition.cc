#include "partition/partition.h"

#include <algorithm>
#include <utility>

#include "record/batch_iterator.h"

namespace millrace::partition {
namespace {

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

// A transaction that was open at an unclean election may have lost its marker. The producer's next transaction
// would then continue it, and commit records that were aborted. This error makes the producer abort instead.
Status check_open_transactions(const log::Log& log, std::span<const MutableByteView> batches,
                               LeaderEpoch unclean_epoch) {
  for (const ByteView batch : batches) {
    TRY_ASSIGN(const record::BatchView view, record::BatchView::parse(batch));
    const log::BatchHeader header = log::BatchHeader::of(view);
    const log::ProducerEntry* known =
        header.is_transactional() ? log.producers().find(header.producer_id) : nullptr;
    if (known == nullptr || !known->in_transaction()) continue;
    const Offset first = std::max(known->txn_first_offset, log.log_start_offset());
    if (log.epochs().epoch_of(first) >= unclean_epoch) continue;
    return Error(ErrorCode::invalid_txn_state,
                 "the transaction was open during an unclean election or a recovery, and must be aborted");
  }
  return {};
}

int64_t charge_disk(const PartitionLog& log, std::span<const MutableByteView> batches) {
  size_t bytes = 0;
  for (const MutableByteView batch : batches) bytes += batch.size();
  return log.home().tail_buffer ? log.home().tail_buffer->charge(bytes, log.config()->fsync) : 0;
}

// A log at rest cannot tell, and makes the coordinator try again.
bool ends_own_transaction(const PartitionLog& log, const log::TxnMarker* marker) {
  if (marker == nullptr || !log.config()->ends_own_transactions) return false;
  const log::ProducerEntry* producer = log ? log->producers().find(marker->content.producer_id) : nullptr;
  return !log || (producer != nullptr && producer->in_transaction());
}

}  // namespace

Partition::Partition(Environment environment, PartitionName name, Uuid topic_id, LogHome home,
                     std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
                     Offset high_watermark)
    : Partition(std::move(environment), std::move(name), topic_id, std::move(home), std::move(config),
                std::move(log), {}, high_watermark) {
  ASSERT(!log_.at_rest());
}

Partition::Partition(Environment environment, PartitionName name, Uuid topic_id, LogHome home,
                     std::shared_ptr<const PartitionConfig> config, const log::RestingLog& rest,
                     Offset high_watermark)
    : Partition(std::move(environment), std::move(name), topic_id, std::move(home), std::move(config),
                nullptr, rest, high_watermark) {}

Partition::Partition(Environment&& environment, PartitionName name, Uuid topic_id, LogHome home,
                     std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
                     const log::RestingLog& rest, Offset high_watermark)
    : log_(std::move(name), topic_id, std::move(home), std::move(config), std::move(log), rest),
      local_(*this, std::move(environment), log_, high_watermark) {}

std::shared_ptr<const PartitionConfig> Partition::config() const {
  const std::lock_guard lock(local_.mutex());
  return log_.config();
}

void Partition::configure(std::shared_ptr<const PartitionConfig> config, size_t replicas) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (const meta::TierRef& old = log_.config()->tier;
        old && (!config->tier || config->tier->end < old->end))
      local_.note_tier_reset_locked();
    log_.configure(std::move(config));
    if (local_.set_replicas_locked(replicas)) local_.on_high_watermark_locked(notices);
    local_.on_ends_locked(notices);
  }
  local_.notify(std::move(notices));
}

uint32_t Partition::tier_resets() const {
  const std::lock_guard lock(local_.mutex());
  return local_.tier_resets();
}

// --- role ---

void Partition::stop(ErrorCode why) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    local_.stop_locked(why, notices);
  }
  local_.notify(std::move(notices));
}

Partition::Role Partition::role() const {
  const std::lock_guard lock(local_.mutex());
  return local_.leader() ? Role::leader : local_.follower() ? Role::follower : Role::none;
}

LeaderEpoch Partition::leader_epoch() const {
  const std::lock_guard lock(local_.mutex());
  return local_.epoch_locked();
}

bool Partition::waits_for_room() const {
  if (!log_.at_rest() || log_.offline()) return false;
  const std::lock_guard lock(local_.mutex());
  return !local_.leader() && !local_.follower() && local_.stopped() == ErrorCode::not_leader_or_follower;
}

bool Partition::in_doubt(Now now) const {
  if (!local_.env().lease || !local_.env().lease->session_over(now.mono_ms)) return false;
  const std::lock_guard lock(local_.mutex());
  return local_.in_doubt_locked(now.mono_ms);
}

// --- produce ---

Result<Appended> Partition::append_marker(const log::TxnMarker& marker, io::Loop& loop, Now now) {
  Bytes bytes = record::build_marker(marker.content, now.wall_ms);
  const MutableByteView batch(bytes);
  return append_checked({&batch, 1}, &marker, true, loop, now, Origin::broker);
}

// The lock is held from the duplicate check through the write.
Result<Appended> Partition::append_checked(std::span<const MutableByteView> batches,
                                           const log::TxnMarker* marker, bool acks_all, io::Loop& loop,
                                           Now now, Origin origin) {
  ASSERT(!batches.empty());
  Status room;
  if (log_.home().state) room = log_.home().state->may_append(origin);
  Notices notices;
  Result<Appended> result = ErrorCode::unknown_server_error;
  {
    const std::lock_guard lock(local_.mutex());
    if (!room.ok() && log_.offline()) return room.error();  // more specific than stopped()
    if (local_.stopped() != ErrorCode::none) return local_.stopped();
    if (local_.in_doubt_locked(now.mono_ms)) {
      return Error(ErrorCode::not_leader_or_follower,
                   "the controller is unreachable, so another broker may be the leader");
    }
    if (log_.config()->mirror && !ends_own_transaction(log_, marker))
      return refusal_of_mirror(*log_.config()->mirror);
    if (!room.ok()) {
      if (batches.size() > 1) return room.error();
      std::optional<Appended> before = log_ ? appended_before(*log_, batches.front()) : std::nullopt;
      if (!before) return room.error();
      before->leadership_id = local_.leadership_id();
      before->log_start_offset = log_.config()->log_start(before->log_start_offset);
      return *before;
    }
    // The log was closed (at rest) since the caller checked: nothing was appended, and the client tries
    // again.
    if (!log_) return ErrorCode::not_leader_or_follower;
    log_.mark_used();
    if (log_.exchanging())
      return Error(ErrorCode::not_enough_replicas, "the log is moving between directories");
    if (acks_all && !local_.leader()->enough_in_sync()) {
      return Error(ErrorCode::not_enough_replicas, "fewer replicas in sync than min.insync.replicas");
    }
    if (marker != nullptr) {
      const log::ProducerEntry* known = log_->producers().find(marker->content.producer_id);
      TRY(log_->txn_guard().check_marker(*marker, local_.leader()->epoch(), known));
    }
    if (marker == nullptr && following_.unclean_epoch() != kNoLeaderEpoch)
      TRY(check_open_transactions(*log_, batches, following_.unclean_epoch()));
    Result<log::AppendResult> appended = log_->append_as_leader(batches, local_.leader()->epoch(), now);
    if (appended.ok()) {
      if (marker != nullptr) log_->txn_guard().on_marker(*marker);
      result = Appended{appended->base_offset,
                        appended->last_offset,
                        appended->timestamp,
                        log_.config()->log_start(appended->log_start_offset),
                        appended->duplicate,
                        false,
                        false,
                        local_.leadership_id()};
      const int64_t unsynced = log_->log_end_offset() - log_->durable_end();
      result->flush =
          unsynced >= log_.config()->flush_messages && log_->durable_end() <= appended->last_offset;
      if (!appended->duplicate) {
        commit_.count_batches_locked(appended->batches);
        log_.mark_changed();
        local_.note_roll_locked(*appended);
        result->throttle_ms = charge_disk(log_, batches);
        commit_.request_sync_locked(loop, (log_.config()->fsync && acks_all) || result->flush);
        local_.on_ends_locked(notices);
        if (log_->failed())
          local_.fail_locked(Error(ErrorCode::kafka_storage_error, "the log has failed"), notices);
      } else if (result->flush) {
        commit_.request_sync_locked(loop, true);
      }
      if (local_.leader() && !log_->failed())
        result->committed = local_.leader()->high_watermark() > appended->last_offset;
    } else {
      result = appended.error();
      // Nothing was appended, and the partly written batch was removed. A smaller batch may fit.
      if (appended.code() == ErrorCode::no_space && log_.home().state) log_.home().state->note_no_space();
      if (log_->failed()) local_.fail_locked(appended.error(), notices);
      if (!log_->failed() && log_->sync().cut_unsynced()) commit_.request_sync_locked(loop, true);
      // After a power failure the records could reappear, because their removal may not be on disk: it is
      // unknown whether they survive.
      if (log_->failed() || log_->appender().append_in_doubt())
        result = Error(ErrorCode::request_timed_out, appended.error().message);
    }
  }
  local_.notify(std::move(notices));
  return result;
}

bool Partition::await_commit(Offset committed_at, std::shared_ptr<CommitWaiter> waiter, uint64_t tag,
                             Awaited what) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.stopped() == ErrorCode::none &&
        (what.leadership_id == 0 || what.leadership_id == local_.leadership_id())) {
      const bool flushed = !what.flushed || log_.durable_end() >= committed_at;
      const bool committed = !what.committed || local_.leader()->high_watermark() >= committed_at;
      if (flushed && committed) return true;
      local_.waits().add(committed_at, std::move(waiter), tag,
                         {.committed = what.committed, .flushed = !flushed});
      return false;
    }
    notices.commits.push_back({std::move(waiter), tag, ErrorCode::request_timed_out});
  }
  local_.notify(std::move(notices));
  return false;
}

bool Partition::stop_waiting_for_replicas(Offset committed_at, const CommitWaiter& waiter, uint64_t tag) {
  const std::lock_guard lock(local_.mutex());
  const bool stored = !log_.config()->fsync || log_.durable_end() >= committed_at;
  return local_.waits().stop_waiting_for_replicas(committed_at, waiter, tag, stored);
}

// --- fetch ---

DataWatches::Id Partition::watch(std::shared_ptr<DataWaiter> waiter, uint64_t tag) {
  const std::lock_guard lock(local_.mutex());
  return local_.watches().add_consumer(std::move(waiter), tag);
}

void Partition::rearm(DataWatches::Id id) {
  const std::lock_guard lock(local_.mutex());
  local_.watches().rearm(id);
}

void Partition::unwatch(DataWatches::Id id) {
  const std::lock_guard lock(local_.mutex());
  local_.watches().remove(id);
}

Result<Offsets> Partition::offsets(EpochCheck check) const {
  const std::lock_guard lock(local_.mutex());
  if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
  return local_.offsets_locked();
}

// --- the log's files ---

Status Partition::close() {
  const std::lock_guard files(local_.files_mutex());
  std::unique_ptr<log::Log> log;
  {
    const std::lock_guard lock(local_.mutex());
    ASSERT(!local_.leader());
    if (log_ && !log_->closed()) log = log_.take_out();
  }
  if (log_.home().shared_sync)
    log_.home().shared_sync->cancel(log_.directory_name(), Error(ErrorCode::closed, log_.name().text()));
  if (!log) return {};
  if (!log->failed() && !log_.offline()) return rest_.put_to_rest(std::move(log));
  // After an error the next start completes the segments.
  if (log_.home().tail_buffer) (void)log_.home().tail_buffer->leave(log_.directory_name());
  Status closed = log->close(false);
  const std::lock_guard lock(local_.mutex());
  log_.put_back(std::move(log));
  return closed;
}

std::optional<log::RestingLog> Partition::resting() const {
  const std::lock_guard lock(local_.mutex());
  if (!log_.at_rest()) return std::nullopt;
  return log_.outline();
}

Status Partition::remove(const std::string& tombstone_directory) {
  const std::lock_guard files(local_.files_mutex());
  std::unique_ptr<log::Log> log;
  bool on_disk = false;
  {
    const std::lock_guard lock(local_.mutex());
    log_.mark_removed();
    ASSERT(!local_.leader());
    if (log_) log = log_.take_out();  // for good: it is not put back
    on_disk = log_.outline().on_disk();
  }
  if (log_.home().state) log_.home().state->forget_unreadable(log_.directory_name());
  // Done after mark_removed(): a sync that ended before may have recorded the partition again.
  if (log_.home().recorder) log_.home().recorder->forget(log_.commit_key());
  TRY(log_.home().release(log_.directory_name()));
  if (log) return log->rename_for_removal(tombstone_directory);
  // A failed first append may have left a directory.
  if (!on_disk && !local_.env().disk->exists(log_.path())) return {};
  TRY(local_.env().disk->rename(log_.path(), tombstone_directory));
  return local_.env().disk->sync_directory(log_.home().path);
}

Offset Partition::keep_house(Now now, bool urgent, log::RetentionScope scope, Offset confirmed_end) {
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (local_.hosting_locked() != ErrorCode::none || log_.offline()) return kNoOffset;
    if (urgent) log_.set_hold(std::nullopt);
    if (!log_ && !retention().due_locked(now)) return kNoOffset;
  }
  if (!open().ok()) return kNoOffset;  // open() has logged the reason
  following_.drop_outdated_copy();
  const Result<Offset> retained = retention().retain(now, scope, confirmed_end, notices);
  std::vector<std::string> removals;
  bool idle = false;
  {
    const std::lock_guard lock(local_.mutex());
    if (!retained.ok() && local_.hosting_locked() == ErrorCode::none) {
      local_.env().trace.error("{}: retention: {}", log_.name().text(), retained.error().message);
      if (log_ && log_->failed()) local_.fail_locked(retained.error(), notices);
    }
    if (log_ && !log_->closed() && !log_.offline()) removals = log_->files().take_removals(now, urgent);
    idle = confirmed_end == kNoOffset && log_ && !log_.take_used() && local_.stopped() == ErrorCode::none &&
           log_.hold(now) == nullptr;
    if (local_.follower() && log_) local_.on_follower_log_locked(notices);
  }
  local_.notify(std::move(notices));
  // Safe without the lock: even if the partition was removed and created again meanwhile, no log uses files
  // with these names.
  (void)log::remove_files(*local_.env().disk, removals, local_.env().trace);
  if (idle) rest_.lay_to_rest();
  return retained ? *retained : kNoOffset;
}

bool Partition::damaged() const {
  const std::lock_guard lock(local_.mutex());
  return log_.damaged();
}

Partition::Usage Partition::usage() const {
  const std::lock_guard lock(local_.mutex());
  Usage u;
  u.bytes = log_ ? log_->size_bytes() : log_.outline().bytes;
  u.segments = log_ ? log_->segment_count() : log_.outline().segments;
  u.offsets = local_.offsets_locked();
  // While the log is being truncated, its durable end is reported as 0.
  const Offset known_end = log_.at_rest() ? log_.outline().log_end : Offset(0);
  u.recovery_point = log_ ? log_->recovery_point() : known_end;
  u.durable_end = log_ ? log_->durable_end() : known_end;
  u.commit_waits = local_.waits().size();
  u.data_watches = local_.watches().size();
  u.cleaned_end = log_ ? log_->compactor().cleaned_end() : log_.outline().cleaned_end;
  u.damages = reads_.damages_locked();
  if (local_.leader()) {
    u.role = Role::leader;
    u.under_replicated = local_.leader()->isr().size() < local_.replicas();
    u.at_min_isr = local_.leader()->just_enough_in_sync();
    u.under_min_isr = !local_.leader()->enough_in_sync();
  } else if (local_.follower()) {
    u.role = Role::follower;
    u.replica_lag = std::max<int64_t>(local_.follower()->leader_high_watermark() - u.offsets.log_end, 0);
  }
  return u;
}

}  // namespace millrace::partition
