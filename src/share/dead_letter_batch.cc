#include "share/dead_letter_batch.h"

#include "record/batch_iterator.h"
#include "record/opened_batch.h"

namespace millrace::share {
namespace {

constexpr size_t kInflatedMax = 128u << 20;

}  // namespace

DeadLetterBatch::DeadLetterBatch(Source source, std::span<const DeadRange> dead, size_t bytes_max,
                                 int64_t timestamp_ms)
    : source_(std::move(source)), bytes_max_(bytes_max), timestamp_ms_(timestamp_ms) {
  for (const DeadRange& range : dead) {
    for (Offset at = range.first; at <= range.last; ++at)
      dead_.push_back({at, at, range.deliveries, range.rejected});
  }
}

// The offset of the next letter; INT64_MAX if there is none.
Offset DeadLetterBatch::next() const {
  const auto count = static_cast<size_t>(builder_.count());
  return count < dead_.size() ? dead_[count].first : Offset(INT64_MAX);
}

void DeadLetterBatch::add_copies(ByteView log) {
  record::Codecs codecs;
  record::BatchIterator batches(log);
  for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
    const Offset end = (*batch)->next_offset();
    if (next() >= end) continue;
    if (const auto opened = record::OpenedBatch::open(**batch, codecs, kInflatedMax)) {
      record::RecordReader reader = opened->reader();
      record::Record original;
      for (auto more = reader.next(original); more && *more; more = reader.next(original)) {
        const Offset offset = opened->offset_of(original);
        if (offset >= end) break;
        add_plain(offset);
        if (next() == offset) add(&original);
      }
    }
    add_plain(end);
  }
}

void DeadLetterBatch::add_plain(Offset end) {
  while (next() < end) add(nullptr);
}

void DeadLetterBatch::add(const record::Record* original) {
  const auto count = static_cast<size_t>(builder_.count());
  const std::string partition = std::to_string(source_.partition);
  const std::string offset = std::to_string(dead_[count].first.v);
  const std::string deliveries = std::to_string(dead_[count].deliveries);
  // Readers tell the two causes apart by these texts, so they are part of the format.
  const char* const cause =
      dead_[count].rejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.";
  const record::Header headers[] = {{as_bytes("__dlq.errors.topic"), as_bytes(source_.topic)},
                                    {as_bytes("__dlq.errors.partition"), as_bytes(partition)},
                                    {as_bytes("__dlq.errors.offset"), as_bytes(offset)},
                                    {as_bytes("__dlq.errors.group"), as_bytes(source_.group)},
                                    {as_bytes("__dlq.errors.delivery.count"), as_bytes(deliveries)},
                                    {as_bytes("__dlq.errors.message"), as_bytes(cause)}};
  const record::Record copied = original != nullptr ? *original : record::Record();
  std::vector<record::Header> all;
  for (const record::Header& header : copied.headers) all.push_back(header);
  all.append_range(headers);
  if (builder_.size() + record::BatchBuilder::record_size_max(copied.key, copied.value, all) <= bytes_max_) {
    builder_.append(timestamp_ms_, copied.key, copied.value, all);
  } else if (count == 0) {
    builder_.append(timestamp_ms_, std::nullopt, std::nullopt, headers);
  } else {
    dead_.resize(count);
  }
}

}  // namespace millrace::share
