#include "partition/log_restore.h"

#include "log/compaction/cleaned_batch.h"
#include "partition/local_replica.h"
#include "partition/replication/log_truncation.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"

namespace millrace::partition {
namespace {

constexpr int64_t kOffsetsPerAppend = INT32_MAX / 2;

// Epochs of their own show after a crash whether the seal is complete.
LeaderEpoch epoch_of_aborts(const meta::Cut& cut) {
  return LeaderEpoch(cut.leader_epoch.v + 1);
}
LeaderEpoch epoch_of_seal(const meta::Cut& cut) {
  return LeaderEpoch(cut.leader_epoch.v + 2);
}

// A new log has no compaction horizon, so a gap in it would count as damage.
Status close_gap(log::Log& log, Offset end, LeaderEpoch next_epoch, Now now) {
  for (Offset at = log.log_end_offset(); at < end; at = log.log_end_offset()) {
    const LeaderEpoch epoch = log.size_bytes() > 0 ? log.epochs().epoch_of(at - 1) : next_epoch;
    TRY(log.append_as_follower(log::filler_batch(at, std::min(end, at + kOffsetsPerAppend), epoch, -1), now));
  }
  return {};
}

Status append_below_cut(log::Log& log, ByteView bytes, const meta::Cut& cut, Now now) {
  ByteView run;  // consecutive batches that are not written yet
  Offset next = log.log_end_offset();
  const auto write_run = [&]() -> Status {
    if (!run.empty()) TRY(log.append_as_follower(std::exchange(run, {}), now));
    return {};
  };
  for (record::BatchIterator batches(bytes); next < cut.end;) {
    TRY_ASSIGN(const std::optional<record::BatchView> batch, batches.next());
    if (!batch) break;
    if (batch->base_offset() != next || batch->next_offset() - log.log_end_offset() > kOffsetsPerAppend)
      TRY(write_run());
    // Compaction may have replaced batches on both sides of an upload's end by one without records.
    const bool fits = batch->base_offset() >= next && batch->next_offset() <= cut.end;
    if (!fits && batch->record_count() > 0 && batch->base_offset() < cut.end)
      return Error(ErrorCode::corrupt,
                   fmt::format("the batch at offset {} overlaps another one", batch->base_offset().v));
    if (!fits) TRY(write_run());
    if (run.empty())
      TRY(close_gap(log, fits ? batch->base_offset() : std::min(batch->next_offset(), cut.end),
                    std::min(batch->leader_epoch(), cut.leader_epoch), now));
    if (fits) run = {run.empty() ? batch->bytes().data() : run.data(), run.size() + batch->size()};
    next = std::max(next, batch->next_offset());
  }
  return write_run();
}

Status seal(log::Log& log, const meta::Cut& cut, Now now) {
  // A crash may have left the first markers.
  const size_t written = std::min(static_cast<size_t>(log.log_end_offset() - cut.end), cut.aborted.size());
  TRY(log.append_as_follower(sealing_batches(log, epoch_of_aborts(cut), epoch_of_seal(cut), cut.time_ms,
                                             std::span(cut.aborted).subspan(written)),
                             now));
  return {};
}

}  // namespace

Bytes sealing_batches(const log::Log& log, LeaderEpoch abort_epoch, LeaderEpoch seal_epoch, int64_t wall_ms,
                      std::span<const ProducerId> aborted) {
  Bytes all;
  Offset next = log.log_end_offset();
  const auto append = [&](Bytes batch, LeaderEpoch epoch) {
    record::set_base_offset(batch, std::exchange(next, next + 1));
    record::set_leader_epoch(batch, epoch);
    all.insert(all.end(), batch.begin(), batch.end());
  };
  // Their epochs are not known. The highest one fences nobody, because the seal makes the log forget it.
  for (const ProducerId producer : aborted)
    append(record::build_marker({producer, ProducerEpoch(INT16_MAX), /*commit=*/false}, wall_ms),
           abort_epoch);
  for (const log::ProducerEntry* producer : log.producers().sorted()) {
    if (producer->in_transaction())
      append(record::build_marker({producer->id, producer->epoch, /*commit=*/false}, wall_ms), abort_epoch);
  }
  append(record::build_control_batch(record::ControlType::seal, {}, wall_ms), seal_epoch);
  return all;
}

// A tiered log needs only the records whose transactions the object store does not settle as the cut does.
Offset LogRestore::start_locked(const meta::TierState& state) const {
  return log_.config()->tiering ? state.covered_end() : state.start;
}

std::optional<Offset> LogRestore::missing_from(const meta::TierState& state) const {
  const std::lock_guard lock(local_.mutex());
  if (!state.cut || start_locked(state) > state.cut->end) return std::nullopt;
  const replica::LocalLog local = local_.local_log_locked();
  if (local.ends.log_end > state.cut->end && local.last_epoch != epoch_of_aborts(*state.cut))
    return std::nullopt;
  return std::max(local.ends.log_end, start_locked(state));
}

Status LogRestore::append(const meta::TierState& state, LeaderEpoch epoch, ByteView batches) {
  const std::lock_guard files(local_.files_mutex());
  if (!missing_from(state)) return {};
  const Now now = local_.env().clock->now();
  std::unique_ptr<log::Log> taken;
  Offset start;
  {
    const std::lock_guard lock(local_.mutex());
    if (!local_.follower() || local_.follower()->epoch() != epoch || !log_ || log_.exchanging())
      return ErrorCode::not_leader_or_follower;
    TRY(log_.usable());
    start = start_locked(state);
    taken = log_.take_out();
  }
  LogTruncation truncation(local_, log_);
  const Status done = truncation.cut(std::move(taken), [&](log::Log& log, Offset& cut_at) -> Status {
    TRY_ASSIGN(const std::optional<record::BatchView> first, record::BatchIterator(batches).next());
    // The log start can lie within a batch.
    const Offset base = first ? std::min(first->base_offset(), start) : start;
    if (log.log_end_offset() < start ||
        (log.size_bytes() == 0 && log.log_end_offset() == start && base < start))
      TRY(truncation.restart(log, base, now, cut_at));
    TRY(append_below_cut(log, batches, *state.cut, now));
    if (log.log_start_offset() < start && start <= log.log_end_offset()) {
      TRY(truncation.flush(log));
      TRY(log.retention().advance_log_start(start));
      if (log_.home().recorder) TRY(log_.home().recorder->advance_start(log_.commit_key(), start));
    }
    return log.log_end_offset() < state.cut->end ? Status() : seal(log, *state.cut, now);
  });
  Notices notices;
  {
    const std::lock_guard lock(local_.mutex());
    if (!done.ok() && log_ && log_->failed()) local_.fail_locked(done.error(), notices);
    if (local_.follower()) local_.on_follower_log_locked(notices);
  }
  local_.notify(std::move(notices));
  return done;
}

}  // namespace millrace::partition
