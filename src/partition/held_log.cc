#include "partition/held_log.h"

#include <fmt/format.h>

#include "partition/local_replica.h"
#include "record/batch_iterator.h"

namespace millrace::partition {

void HeldLog::set(const std::optional<LogHold>& hold) {
  const std::lock_guard lock(local_.mutex());
  log_.set_hold(hold);
}

Offsets HeldLog::offsets_locked() const {
  Offsets offsets = local_.offsets_locked();
  const LogHold* hold = log_.hold(local_.env().clock->now());
  if (hold == nullptr || !log_) return offsets;
  const Offset kept_start = std::max(hold->local_start, log_->segment_list().front().base_offset());
  offsets.local_start = std::min(offsets.local_start, kept_start);
  offsets.last_stable = std::max(log_->last_stable_offset(offsets.high_watermark), offsets.local_start);
  return offsets;
}

Result<Offsets> HeldLog::offsets(EpochCheck check) const {
  const std::lock_guard lock(local_.mutex());
  if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
  return offsets_locked();
}

Result<Fetched> HeldLog::read(Offset from, size_t bytes_max, EpochCheck check) {
  Fetched out;
  std::unique_ptr<log::Log> copy;
  {
    const std::lock_guard lock(local_.mutex());
    if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
    out.offsets = offsets_locked();
    if (!log_ || from < out.offsets.local_start) return ErrorCode::offset_out_of_range;
    copy = log_->copy();
    log_.verified().begin_unverified_read();
    log_.forget_verified();
  }
  const Status status = [&]() -> Status {
    copy->segment_list().set_log_start(out.offsets.local_start);
    TRY_ASSIGN(const log::ReadResult found,
               copy->reader().read_records(from, bytes_max, out.offsets.last_stable, true));
    if (found.empty()) return {};
    TRY_ASSIGN(out.verified, log::read_bytes(found));
    log::TxnScan scan(found.base_offset);
    for (record::BatchIterator batches(out.verified); batches.position() < out.verified.size();) {
      const auto batch = batches.next();
      if (!batch || !*batch || !(*batch)->crc_matches() || (*batch)->base_offset() < scan.end() ||
          (*batch)->next_offset() > found.next_offset)
        return Error(ErrorCode::kafka_storage_error,
                     fmt::format("the batch at offset {} is damaged", scan.end().v));
      scan.add(**batch);
    }
    TRY(scan.read_to_markers(*copy));
    out.aborted = scan.aborted();
    std::erase_if(out.aborted,
                  [&](const log::AbortedTxn& txn) { return txn.first_offset >= found.next_offset; });
    out.bytes = out.verified.size();
    return {};
  }();
  const std::lock_guard lock(local_.mutex());
  log_.verified().end_unverified_read();
  log_.forget_verified();
  if (!log_ || log_->version() != copy->version()) return ErrorCode::not_leader_or_follower;
  TRY(status);
  return out;
}

}  // namespace millrace::partition
