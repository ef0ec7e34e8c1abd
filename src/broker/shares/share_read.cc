#include "broker/shares/share_read.h"

#include <algorithm>

#include "broker/fetch/region_payload.h"
#include "log/segment/batch_header.h"
#include "record/batch_iterator.h"

namespace millrace::broker {
namespace {

constexpr size_t kHeaderWindow = 2048;  // one read covers many small batches, and little of a large one

}  // namespace

std::optional<ShareRead> ShareRead::of_cached(Offset from, const partition::Fetched& fetched,
                                              int64_t records) {
  ShareRead read(from);
  if (fetched.regions.empty()) return read;
  read.region_ = fetched.regions.front();
  const io::FileRegion& region = *read.region_;
  Bytes scratch;
  log::BatchScanner scanner(*region.file, region.position, region.position + region.length, scratch,
                            kHeaderWindow, log::ReadMode::cached_only);
  while (read.batches_.empty() || read.to_ - from < records) {
    const Result<bool> more = scanner.next();
    if (!more || scanner.would_block()) return std::nullopt;  // the cold read reports any damage
    if (!*more) break;
    read.add(scanner.header(), fetched.aborted);
  }
  return read;
}

ShareRead ShareRead::of_cold(Offset from, const partition::Fetched& fetched, Slice bytes) {
  ShareRead read(from);
  read.memory_ = std::move(bytes);
  record::BatchIterator all(read.memory_.view());
  for (auto batch = all.next(); batch && *batch; batch = all.next())
    read.add(log::BatchHeader::of(**batch), fetched.aborted);
  return read;
}

void ShareRead::add(const log::BatchHeader& header, const std::vector<log::AbortedTxn>& aborted) {
  const bool is_aborted =
      header.is_transactional() && std::ranges::any_of(aborted, [&](const log::AbortedTxn& t) {
        return t.producer_id == header.producer_id && t.first_offset <= header.last_offset() &&
               header.base_offset <= t.last_offset;
      });
  if (header.has_records() && !header.is_control() && !is_aborted) {
    batches_.push_back({header.base_offset, header.last_offset()});
    places_.emplace_back(bytes_, bytes_ + header.size);
  }
  bytes_ += header.size;
  offsets_ += static_cast<size_t>(header.last_offset_delta) + 1;
  to_ = header.next_offset();
}

bool ShareRead::for_each_batch(Offset first,
                               const std::function<void(const record::BatchView&)>& visit) const {
  const auto skipped = static_cast<size_t>(
      std::ranges::lower_bound(batches_, first, {}, &share::LogBatch::last) - batches_.begin());
  if (skipped == batches_.size()) return true;
  const size_t begin = places_[skipped].first;
  Bytes copy(region_ ? places_.back().second - begin : 0);
  if (region_) {
    const auto got = region_->file->read_at_cached(region_->position + begin, copy);
    if (!got || *got != copy.size()) return false;
  }
  const ByteView bytes = region_ ? ByteView(copy) : memory_.view().subspan(begin);
  for (const auto& [from, to] : std::span(places_).subspan(skipped)) {
    if (const auto batch = record::BatchView::parse(bytes.subspan(from - begin, to - from))) visit(*batch);
  }
  return true;
}

Payload ShareRead::records(Offset first, Offset last) const {
  const auto place_of = [this](Offset offset) {
    const auto batch =
        std::ranges::find_if(batches_, [&](const share::LogBatch& b) { return b.last >= offset; });
    ASSERT(batch != batches_.end());
    return places_[static_cast<size_t>(batch - batches_.begin())];
  };
  const size_t begin = place_of(first).first;
  const size_t length = place_of(last).second - begin;
  if (!region_) return Payload(memory_.sub(begin, length));
  Payload out;
  append_region(out,
                std::make_shared<const io::FileRegion>(region_->file, region_->position + begin, length));
  return out;
}

}  // namespace millrace::broker
