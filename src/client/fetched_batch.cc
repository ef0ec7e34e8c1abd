#include "client/fetched_batch.h"

#include <algorithm>

#include "record/record_cursor.h"

namespace millrace::client {

UnreadRecords::UnreadRecords(const record::BatchView& batch, ByteView bytes, int64_t from)
    : bytes_(bytes),
      count_(static_cast<uint32_t>(batch.record_count())),
      last_offset_delta_(batch.last_offset_delta()),
      base_offset_(batch.base_offset().v),
      from_(from),
      has_append_time_(batch.timestamp_type() == record::TimestampType::log_append_time) {
  base_timestamp_ = has_append_time_ ? batch.max_timestamp() : batch.base_timestamp();
}

[[gnu::flatten]] Result<std::span<const FetchedRecord>> UnreadRecords::read(std::span<FetchedRecord> views) {
  record::RecordCursor in(bytes_);
  FetchedRecord* next = views.data();
  uint32_t count = count_;
  for (; count > 0 && next != views.data() + views.size(); --count) {
    // Each length tells where the next record is, so the processor would wait for one after the other.
    for (const size_t ahead : {size_t{1024}, size_t{1088}})
      __builtin_prefetch(in.rest().data() + std::min(ahead, in.left()));
    int32_t length = 0;
    ByteView body;
    record::Record r;
    if (!in.varint(length) || !in.take(length, body) || !record::read_record_body(body, r)) break;
    if (r.offset_delta < 0 || r.offset_delta > last_offset_delta_ || base_offset_ + r.offset_delta < from_)
      continue;
    next->offset = base_offset_ + r.offset_delta;
    next->timestamp_ms =
        static_cast<int64_t>(static_cast<uint64_t>(base_timestamp_) +
                             static_cast<uint64_t>(has_append_time_ ? 0 : r.timestamp_delta));
    // In parts: a copy of a whole member would go through memory.
    r.key ? void(next->key.emplace(r.key->data(), r.key->size())) : next->key.reset();
    r.value ? void(next->value.emplace(r.value->data(), r.value->size())) : next->value.reset();
    next->headers = {{r.headers.encoded().data(), r.headers.encoded().size()}, r.headers.size()};
    ++next;
  }
  if (count == 0 ? in.left() != 0 : next != views.data() + views.size())
    return Error(ErrorCode::corrupt, "malformed record");
  bytes_ = in.rest();
  count_ = count;
  return std::span<const FetchedRecord>(views.data(), next);
}

Result<FetchedBatch> FetchedBatch::read(const TopicPartition& partition, const record::BatchView& batch,
                                        int64_t from, record::Codecs& codecs, size_t inflated_bytes_max,
                                        size_t views_max) {
  struct Storage {
    Bytes bytes;
    std::vector<FetchedRecord> views;
  };
  const auto kept = std::make_shared<Storage>();
  if (batch.codec_bits() == 0 || batch.records().empty()) {
    kept->bytes = to_bytes(batch.records());
  } else {
    TRY_ASSIGN(kept->bytes, codecs.decompress(batch.codec(), batch.records(), inflated_bytes_max));
  }
  const auto count = static_cast<uint32_t>(batch.record_count());
  if (count > kept->bytes.size() / record::kRecordSizeMin)
    return Error(ErrorCode::corrupt, "the record count is too large for the size of the batch");
  kept->views.resize(std::min<size_t>(count, views_max));
  UnreadRecords rest(batch, kept->bytes, from);
  TRY_ASSIGN(const auto views, rest.read(kept->views));
  return FetchedBatch{partition, batch.timestamp_type(), views, kept, kept->bytes.size() + views.size_bytes(),
                      rest};
}

std::vector<ConsumedRecord> copy_records(const std::vector<FetchedBatch>& batches) {
  const auto copy = [](const record::OptionalBytes& b) {
    return b ? std::optional(to_bytes(*b)) : std::nullopt;
  };
  std::vector<ConsumedRecord> out;
  for (const FetchedBatch& batch : batches) {
    for (const FetchedRecord& r : batch.records) {
      out.push_back({batch.where.topic,
                     batch.where.partition,
                     r.offset,
                     r.timestamp_ms,
                     batch.timestamp_type,
                     copy(r.key),
                     copy(r.value),
                     {}});
      for (const record::Header& h : r.headers)
        out.back().headers.emplace_back(as_text(h.key), copy(h.value));
    }
  }
  return out;
}

}  // namespace millrace::client
