#include "client/fetched_batch.h"

#include <algorithm>

#include "record/opened_batch.h"

namespace millrace::client {

Result<FetchedBatch> FetchedBatch::read(const TopicPartition& partition, const record::BatchView& batch,
                                        int64_t from, record::Codecs& codecs, size_t inflated_bytes_max) {
  constexpr size_t kRecordBytesMin = 7;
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
  kept->views.reserve(
      std::min(static_cast<size_t>(batch.record_count()), kept->bytes.size() / kRecordBytesMin));
  record::RecordReader reader(kept->bytes, batch.record_count());
  record::Record r;
  while (true) {
    TRY_ASSIGN(const bool more, reader.next(r));
    if (!more) break;
    if (r.offset_delta < 0 || r.offset_delta > batch.last_offset_delta()) continue;
    const int64_t offset = batch.base_offset().v + r.offset_delta;
    if (offset < from) continue;
    kept->views.push_back(
        {offset, record::OpenedBatch::record_timestamp(batch, r), r.key, r.value, r.headers});
  }
  return FetchedBatch{partition, batch.timestamp_type(), kept->views, kept,
                      kept->bytes.size() + kept->views.size() * sizeof(FetchedRecord)};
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
