#include "log/segment/segment_writer.h"

#include <algorithm>
#include <array>
#include <vector>

#include "log/segment/segment.h"

namespace millrace::log {

namespace {

// Blocks are reserved ahead of the end. This makes appends a tenth cheaper, and more than that for large
// batches. With preallocate=true it begins with the first append; otherwise when the segment is large, an
// eighth of its size at a time.
constexpr uint64_t kReserveStepMin = 64 * 1024;
constexpr uint64_t kReserveStepMax = 16u << 20;
constexpr uint64_t kReserveFrom = 1u << 20;
constexpr uint64_t kReserveShare = 8;
// A sync of the segment takes two operations if its new blocks do not follow the old ones.
constexpr uint64_t kSyncedReserveStepMin = 1u << 20;

constexpr int64_t kSecondMs = 1'000;

constexpr std::string_view kPageTrialName = "page-trial.tmp";
constexpr std::array<uint8_t, 4096> kZeroPage{};

/// In one call, because the kernel chooses the size of a page by the size of the write.
Status write_zeros(io::File& file, uint64_t position, size_t count) {
  std::vector<ByteView> pieces(count / kZeroPage.size(), kZeroPage);
  pieces.emplace_back(kZeroPage.data(), count % kZeroPage.size());
  return file.write_at(position, pieces);
}

}  // namespace

// The page cache drops only whole pages. If a small range stays when it is to be dropped, it is part of a
// larger page. Unlike a measurement of time, this gives the same result on a busy machine.
bool has_large_pages(io::Disk& disk, const std::string& directory) {
  const std::string path = io::join_path(directory, kPageTrialName);
  const auto trial = [&]() -> Result<std::optional<size_t>> {
    TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::create));
    TRY(file->truncate(0));
    TRY(write_zeros(*file, 0, WriteOptions::kZerosBytes));
    TRY(file->sync());
    file->forget_cached(kZeroPage.size(), kZeroPage.size());
    uint8_t byte = 0;
    return file->read_at_cached(kZeroPage.size(), {&byte, 1});
  };
  const Result<std::optional<size_t>> stayed = trial();
  (void)disk.remove(path);  // if it stays, the next trial overwrites it
  return stayed.ok() && stayed->has_value();
}

Status SegmentWriter::write(Segment& segment, std::span<const ByteView> pieces, size_t bytes, Now now) {
  const bool busy = is_busy(bytes, now);
  if (busy && tail_files_ && segment.tail() == nullptr)
    segment.set_tail(tail_files_(segment.file(), segment.base_offset()));
  if (TailFile* const tail = segment.tail()) {
    TRY_ASSIGN(const bool taken, tail->append(segment.size_bytes(), pieces, bytes, busy));
    if (taken) return {};
  }
  reserve_ahead(segment, bytes);
  if (busy) write_zeros_ahead(segment, bytes);
  return segment.file()->write_at(segment.size_bytes(), pieces);
}

bool SegmentWriter::is_busy(size_t bytes, Now now) {
  if (const int64_t age_ms = now.mono_ms - second_began_ms_; age_ms >= kSecondMs) {
    busy_before_ = age_ms < 2 * kSecondMs && bytes_in_second_ >= options_.busy_bytes;
    second_began_ms_ = now.mono_ms;
    bytes_in_second_ = 0;
  }
  // One large batch does not make a log busy.
  return std::exchange(bytes_in_second_, bytes_in_second_ + bytes) >= options_.busy_bytes || busy_before_;
}

void SegmentWriter::reserve_ahead(Segment& segment, size_t bytes) {
  const uint64_t size = segment.size_bytes();
  if (!config_.preallocate && !synced_ && size < kReserveFrom) return;
  const uint64_t end = size + bytes;
  const auto segment_bytes = static_cast<uint64_t>(config_.segment_bytes);
  // Reserve before the last reserved block is used: on a full disk there are always some left. The step grows
  // with the segment, so that a thousand small partitions do not have a thousand large gaps.
  if (end + kReserveStepMin / 2 <= reserved_until_ || reserved_until_ >= segment_bytes) return;
  const uint64_t step = std::clamp(config_.preallocate ? size : size / kReserveShare,
                                   synced_ ? kSyncedReserveStepMin : kReserveStepMin, kReserveStepMax);
  reserved_until_ = std::max(end, std::min(end + step, segment_bytes));
  (void)segment.file()->reserve(reserved_until_);  // without space, the write fails instead
}

// A write as large as a piece makes large pages by itself.
void SegmentWriter::write_zeros_ahead(Segment& segment, size_t bytes) {
  const uint64_t piece = options_.zeros_bytes;
  const uint64_t end = segment.size_bytes() + bytes;
  if (bytes >= piece || end <= zeros_until_) return;
  const uint64_t until = (end + piece - 1) / piece * piece;
  if (until > static_cast<uint64_t>(config_.segment_bytes)) return;
  const uint64_t from = std::max({zeros_until_, segment.size_bytes(), until - piece});
  zeros_until_ = until;
  if (std::exchange(synced_, false)) return;
  (void)write_zeros(*segment.file(), from, static_cast<size_t>(until - from));  // the append may still fit
}

Status SegmentWriter::trim(Segment& segment) {
  if (reserved_until_ > 0 || padded() || segment.tail() != nullptr)
    TRY(segment.file()->truncate(segment.size_bytes()));
  reset();
  return {};
}

Status SegmentWriter::seal(Segment& segment) {
  if (segment.tail() == nullptr) return trim(segment);
  TRY(segment.tail()->seal(segment.size_bytes()));
  reset();
  return {};
}

}  // namespace millrace::log
