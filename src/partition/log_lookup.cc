#include "partition/log_lookup.h"

#include <algorithm>

#include "partition/local_replica.h"
#include "partition/log_rest.h"

namespace millrace::partition {

// Searches a copy of the log without the lock, so that a log of many segments or a slow disk delays no other
// caller.
Result<TimestampAnswer> LogLookup::search(EpochCheck check, const Search& find) {
  TRY(rest_.open());
  std::unique_ptr<log::Log> copy;
  Offsets offsets;
  {
    const std::lock_guard lock(local_.mutex());
    if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
    if (!log_) return ErrorCode::not_leader_or_follower;
    log_.mark_used();
    offsets = local_.offsets_locked();
    copy = log_->copy();
    // The retention of the object store may be ahead.
    (void)copy->retention().advance_log_start(offsets.log_start);
    log_.verified().begin_unverified_read();
    log_.forget_verified();
  }
  const Result<std::optional<log::TimestampOffset>> found = find(*copy, offsets);
  const std::lock_guard lock(local_.mutex());
  log_.verified().end_unverified_read();
  log_.forget_verified();
  if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
  if (!log_ || log_->version() != copy->version()) return ErrorCode::not_leader_or_follower;  // truncated
  log_->take_over(*copy);
  if (!found.ok()) return found.error();
  TimestampAnswer answer;
  if (*found) answer = {(*found)->offset, (*found)->timestamp, (*found)->leader_epoch};
  return answer;
}

Result<TimestampAnswer> LogLookup::offset_for_timestamp(int64_t timestamp_ms, Isolation isolation,
                                                        EpochCheck check) {
  return search(check, [&](log::Log& copy, const Offsets& o) {
    return copy.reader().offset_for_timestamp(
        timestamp_ms, isolation == Isolation::read_committed ? o.last_stable : o.high_watermark);
  });
}

Result<TimestampAnswer> LogLookup::offset_of_max_timestamp(Isolation isolation, EpochCheck check) {
  return search(check, [&](log::Log& copy, const Offsets& o) {
    Result<std::optional<log::TimestampOffset>> found =
        copy.reader().offset_of_max_timestamp(o.high_watermark);
    // As in Kafka: if the record belongs to an open transaction, no older one is returned instead.
    if (found.ok() && *found && isolation == Isolation::read_committed && (*found)->offset >= o.last_stable)
      found->reset();
    return found;
  });
}

LeaderEpoch LogLookup::epoch_of(Offset offset) const {
  const std::lock_guard lock(local_.mutex());
  if (const meta::TierRef& tier = log_.config()->tier; tier && offset < log_.start())
    return tier->epoch_of(offset);
  if (log_) return log_->epochs().epoch_of(offset);
  if (log_.outline().log_start == log_.outline().log_end)
    return local_.leader() ? local_.leader()->epoch() : kNoLeaderEpoch;
  if (offset >= log_.outline().last_epoch_start) return log_.outline().last_epoch;
  return offset == log_.outline().log_start ? log_.outline().first_epoch : kNoLeaderEpoch;
}

Result<std::optional<log::EpochEnd>> LogLookup::end_offset_for_epoch(LeaderEpoch epoch,
                                                                     EpochCheck check) const {
  using Known = std::optional<log::EpochEnd>;
  const std::lock_guard lock(local_.mutex());
  if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
  if (!local_.leader())
    return ErrorCode::not_leader_or_follower;  // followers serve reads, but cannot answer this
  if (epoch == local_.leader()->epoch()) return Known(log::EpochEnd{epoch, log_.end()});
  if (const meta::TierRef& tier = log_.config()->tier; tier && !tier->empty()) {
    const auto next = std::ranges::upper_bound(tier->epochs, epoch, {}, &meta::TierState::Epoch::epoch);
    if (next != tier->epochs.end() && next->start <= log_.start())
      return Known(log::EpochEnd{next == tier->epochs.begin() ? epoch : std::prev(next)->epoch, next->start});
  }
  if (epoch > local_.leader()->epoch()) return Known(log::EpochEnd{});
  // A mirror appends in the epochs of its source, so the leader's own epoch may have no entry.
  if (log_) return Known(log_->end_offset_for_epoch(std::min(epoch, log_->epochs().latest_epoch())));
  // The last epoch with records ends where the current leader epoch, still without records, begins.
  if (log_.outline().last_epoch == kNoLeaderEpoch) return Known(log::EpochEnd{epoch, log_.outline().log_end});
  if (epoch >= log_.outline().last_epoch)
    return Known(log::EpochEnd{log_.outline().last_epoch, log_.outline().log_end});
  return Known();
}

Result<std::vector<ActiveProducer>> LogLookup::producers() {
  std::vector<ActiveProducer> found;
  {
    const std::lock_guard lock(local_.mutex());
    if (const ErrorCode code = local_.serving_locked({}); code != ErrorCode::none) return code;
    if (!log_ && !log_.outline().on_disk()) return found;
  }
  TRY(rest_.open());
  {
    const std::lock_guard lock(local_.mutex());
    if (const ErrorCode code = local_.serving_locked({}); code != ErrorCode::none) return code;
    if (!log_) return ErrorCode::not_leader_or_follower;
    found.reserve(log_->producers().size());
    log_->producers().for_each([&](const log::ProducerEntry& p) {
      found.push_back({p.id, p.epoch, p.last_sequence(), p.last_timestamp, p.coordinator_epoch,
                       p.txn_first_offset, p.last_offset()});
    });
  }
  std::ranges::sort(found, {}, &ActiveProducer::id);
  return found;
}

Bytes LogLookup::tiered_producers() const {
  const std::lock_guard lock(local_.mutex());
  if (!log_ || log_.config()->log_start(log_.start()) >= log_.start()) return {};
  const log::ProducerState below = log_->producers().sequences_below(log_.start());
  return below.size() == 0 ? Bytes() : below.encode_snapshot();
}

Backlog LogLookup::upload_backlog(Offset uploaded_end) const {
  const std::lock_guard lock(local_.mutex());
  const Offsets offsets = local_.offsets_locked();
  Backlog out{std::max(offsets.local_start, uploaded_end)};
  out.removals = log_.cuts();
  const auto add = [&](Offset begin, Offset end, uint64_t bytes) {
    out.local_bytes += bytes;
    if (end <= std::max(begin, out.from)) return;
    const double part =
        static_cast<double>(end - std::max(begin, out.from)) / static_cast<double>(end - begin);
    out.estimated_bytes += static_cast<uint64_t>(part * static_cast<double>(bytes));
    if (log_ && begin >= out.from && end <= offsets.high_watermark) out.committed_bytes_min += bytes;
  };
  if (log_) {
    for (const auto& segment : log_->segment_list())
      add(segment->base_offset(), segment->next_offset(), segment->size_bytes());
    out.horizon = log_->compactor().horizon();
    out.has_closed_segment = log_->segment_count() > 1 && out.from < log_->active_segment().base_offset;
  } else {
    add(offsets.local_start, offsets.log_end, log_.outline().bytes);
    out.has_closed_segment = log_.outline().segments > 1 && out.from < log_.outline().oldest_end;
  }
  return out;
}

}  // namespace millrace::partition
