#include "broker/mirror/source_batches.h"

#include <fmt/format.h>
#include "log/compaction/cleaned_batch.h"
#include "record/batch_iterator.h"

namespace millrace::broker {
namespace {

constexpr int64_t kOffsetsPerTake = INT32_MAX;
constexpr int64_t kSourceGapMax = int64_t{1} << 40;  // each 2^31 offsets of a gap need a segment

Status check_source_batch(const record::BatchView& batch, Offset next, LeaderEpoch local_epoch) {
  const auto wrong = [&](ErrorCode code, std::string_view why) {
    return Error(code, fmt::format("the source's batch at offset {} {}", batch.base_offset().v, why));
  };
  if (!batch.crc_matches()) return wrong(ErrorCode::corrupt_message, "has a wrong checksum");
  if (batch.base_offset() < Offset(0) || batch.base_offset() - next > kSourceGapMax ||
      batch.last_offset_delta() < 0)
    return wrong(ErrorCode::corrupt_message, "has impossible offsets");
  if (batch.next_offset() <= next || (batch.base_offset() < next && batch.record_count() > 0))
    return wrong(ErrorCode::offset_out_of_range, "overlaps the copy, so the source has replaced records");
  if (batch.leader_epoch() >= local_epoch)
    return wrong(ErrorCode::unknown_leader_epoch, "waits for a higher leader epoch here");
  return {};
}

}  // namespace

Result<ByteView> SourceBatches::take() {
  const Offset first = end_.next;
  const Offset limit = first + kOffsetsPerTake;
  ByteView unchanged = rest_.first(0);  // follows `changed_`; usually it is the whole result
  changed_.clear();
  const auto add_changed = [&](ByteView batch) {
    for (const ByteView part : {unchanged, batch}) changed_.insert(changed_.end(), part.begin(), part.end());
    unchanged = rest_.first(0);
  };
  while (end_.next < limit) {
    const auto parsed = record::BatchIterator(rest_).next();
    if (parsed && !*parsed) break;
    const Status checked = parsed ? check_source_batch(**parsed, end_.next, local_epoch_) : parsed.error();
    if (!checked && end_.next > first) break;  // the next call reports it
    TRY(checked);

    const record::BatchView& batch = **parsed;
    // Replication needs epochs that never fall. The checksum does not cover them.
    const LeaderEpoch epoch = std::max({batch.leader_epoch(), end_.last_epoch, LeaderEpoch(0)});
    if (batch.base_offset() != end_.next) {
      const Offset gap_end =
          std::min(limit, batch.base_offset() > end_.next ? batch.base_offset() : batch.next_offset());
      if (gap_end == batch.next_offset()) rest_ = rest_.subspan(batch.size());
      add_changed(log::filler_batch(end_.next, gap_end, epoch, -1));
      was_compacted_ = true;
      end_ = {gap_end, epoch};
      continue;
    }
    if (batch.next_offset() > limit && end_.next > first) break;
    rest_ = rest_.subspan(batch.size());
    if (epoch == batch.leader_epoch()) {
      unchanged = {unchanged.data(), unchanged.size() + batch.size()};
    } else {
      add_changed(batch.bytes());
      record::set_leader_epoch(MutableByteView(changed_).last(batch.size()), epoch);
    }
    was_compacted_ = was_compacted_ || batch.record_count() <= batch.last_offset_delta();
    end_ = {batch.next_offset(), epoch};
  }
  if (changed_.empty()) return unchanged;
  add_changed({});
  return ByteView(changed_);
}

}  // namespace millrace::broker
