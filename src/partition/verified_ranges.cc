#include "partition/verified_ranges.h"

#include <algorithm>

namespace millrace::partition {
namespace {

// To check whether a range is in the page cache, one byte is read in each stride of this size. The last
// kSurelyCachedBytes that this process wrote are assumed to be in memory.
constexpr size_t kProbeStride = 64 * 1024;
constexpr uint64_t kSurelyCachedBytes = 1u << 20;

}  // namespace

bool VerifiedRanges::check_cached(const log::Log& log, const log::ReadResult& read) {
  if (cached(log, read)) return true;
  forget_neighbours(log, read);
  return false;
}

// Recently written data is assumed to be in the page cache; the rest is checked with one byte per stride.
bool VerifiedRanges::cached(const log::Log& log, const log::ReadResult& read) const {
  if (read.base_offset >= own_from_ && read.regions.size() == 1) {
    const log::SegmentInfo active = log.active_segment();
    const io::FileRegion& r = read.regions.front();
    // A read that the tail buffer serves can still bring the segment's pages from the disk.
    if (dynamic_cast<const log::TailFile*>(r.file.get()) == nullptr &&
        read.base_offset >= active.base_offset && r.position + kSurelyCachedBytes >= active.bytes)
      return true;
  }
  uint8_t byte = 0;
  for (const io::FileRegion& r : read.regions) {
    for (size_t at = 0; at < r.length; at += kProbeStride) {
      const auto got = r.file->read_at_cached(r.position + at, MutableByteView(&byte, 1));
      if (!got.ok() || !got->has_value()) return false;
    }
    const auto last = r.file->read_at_cached(r.position + r.length - 1, MutableByteView(&byte, 1));
    if (!last.ok() || !last->has_value()) return false;
  }
  return true;
}

// A read from the disk also loads its surroundings into the page cache: the rest of its first page, and the
// data that the system reads ahead. These are no longer verified.
void VerifiedRanges::forget_neighbours(const log::Log& log, const log::ReadResult& read) {
  const io::FileRegion& region = read.regions.front();
  uint8_t byte = 0;
  const auto first = region.file->read_at_cached(region.position, MutableByteView(&byte, 1));
  const bool first_page_cached = first.ok() && first->has_value();
  verified_.forget_from(first_page_cached ? read.base_offset : Offset(0));
  const Offset active = log.active_segment().base_offset;
  own_from_ = std::max(own_from_, read.base_offset < active ? active : log.log_end_offset());
}

void VerifiedRanges::forget(Offset log_end) {
  reset(std::max(own_from_, log_end));
}

void VerifiedRanges::truncate(Offset end) {
  reset(end);  // restoring the producer state has read earlier batches from the disk
}

void VerifiedRanges::reset(Offset log_end) {
  verified_ = {};
  own_from_ = log_end;
}

}  // namespace millrace::partition
