#include "share/timed_batch.h"

#include <algorithm>

#include "record/builder.h"
#include "record/delivery_time.h"

namespace millrace::share {
namespace {

constexpr size_t kTimedBatchInflatedMax = 128u << 20;

}  // namespace

Bytes batch_of_one(const record::OpenedBatch& batch, const record::Record& record) {
  record::BatchBuilder builder({.base_offset = batch.offset_of(record),
                                .leader_epoch = batch.batch().leader_epoch(),
                                .timestamp_type = batch.batch().timestamp_type()});
  builder.append_copy(record, 0, batch.timestamp_of(record));
  Bytes bytes = builder.build();
  bytes.shrink_to_fit();
  return bytes;
}

void for_each_record_at(const record::BatchView& batch, record::Codecs& codecs, std::span<const Due> wanted,
                        const VisitRecord& visit) {
  auto next = std::ranges::lower_bound(wanted, batch.base_offset(), {}, &Due::offset);
  const auto is_done = [&] { return next == wanted.end() || next->offset > batch.last_offset(); };
  if (is_done()) return;
  const auto opened = record::OpenedBatch::open(batch, codecs, kTimedBatchInflatedMax);
  if (!opened) return;
  record::RecordReader reader = opened->reader();
  record::Record record;
  for (auto more = reader.next(record); more && *more && !is_done(); more = reader.next(record)) {
    const Offset offset = opened->offset_of(record);
    for (; next != wanted.end() && next->offset <= offset; ++next) {
      if (next->offset == offset) visit(*opened, record);
    }
  }
}

void for_each_timed_record(const record::BatchView& batch, record::Codecs& codecs,
                           const VisitTimedRecord& visit) {
  const auto opened = record::OpenedBatch::open(batch, codecs, kTimedBatchInflatedMax);
  if (!opened) return;
  record::RecordReader reader = opened->reader();
  record::Record record;
  Offset last = batch.base_offset() - 1;
  for (auto more = reader.next(record); more && *more; more = reader.next(record)) {
    if (record.headers.empty()) continue;
    const Offset offset = opened->offset_of(record);
    const std::optional<int64_t> time_ms = record::delivery_time_of(record);
    // Without validation, a producer can have written any offsets.
    if (!time_ms || offset <= last || offset > batch.last_offset()) continue;
    last = offset;
    visit({*time_ms, offset}, *opened, record);
  }
}

}  // namespace millrace::share
