// Reads a segment file and continues after damage.
#include <fmt/format.h>

#include <algorithm>

#include "log/inspect/verify.h"

namespace millrace::log {

namespace {

constexpr size_t kWalkWindow = 512 * 1024;

/// Finds the first batch at or after `position` that has a correct checksum and offsets in [from_offset,
/// limit); `end` if there is none.
class NextSound {
 public:
  NextSound(const io::File& file, uint64_t end, Offset from_offset, Offset limit)
      : file_(file), end_(end), from_offset_(from_offset), limit_(limit) {}

  Result<bool> sound_at(uint64_t position) {
    BatchScanner scanner(file_, position, end_, scratch_, record::kBatchHeaderSize);
    const Result<bool> more = scanner.next();
    if (!more) return more.code() == ErrorCode::corrupt ? Result<bool>(false) : more;
    if (!*more) return false;
    const BatchHeader& h = scanner.header();
    if (h.base_offset < from_offset_ || h.next_offset() > limit_ || h.size > kBatchBytesMax) return false;
    return scanner.crc_matches();
  }

  Result<uint64_t> search(uint64_t position) {
    while (position + record::kBatchHeaderSize <= end_) {
      const auto want = static_cast<size_t>(std::min<uint64_t>(kWalkWindow, end_ - position));
      window_.resize(want);
      TRY_ASSIGN(const size_t got, file_.read_at(position, window_));
      if (got < record::kBatchHeaderSize) break;
      for (size_t i = 0; i + record::kBatchHeaderSize <= got; ++i) {
        if (window_[i + 16] != static_cast<uint8_t>(record::kMagic) || window_[i] != 0) continue;
        TRY_ASSIGN(const bool sound, sound_at(position + i));
        if (sound) return position + i;
      }
      position += got - record::kBatchHeaderSize + 1;
    }
    return end_;
  }

 private:
  const io::File& file_;
  uint64_t end_;
  Offset from_offset_;
  Offset limit_;
  Bytes scratch_;
  Bytes window_;
};

/// The text of an error without path and position.
std::string reason_of(const Error& error, const std::string& path) {
  std::string text = error.message;
  if (text.starts_with(path + ": ")) text = text.substr(path.size() + 2);
  if (const size_t at = text.find(" at position "); at != std::string::npos) text.resize(at);
  return text;
}

}  // namespace

Result<uint64_t> next_sound_batch(const io::File& file, uint64_t position, uint64_t end, Offset expected,
                                  Offset limit) {
  NextSound next(file, end, expected, limit);
  // If only the records are damaged, the batch length is still correct. It is tried first, because bytes
  // inside a batch may look like a batch.
  Bytes scratch;
  BatchScanner scanner(file, position, end, scratch, record::kBatchHeaderSize);
  const Result<bool> framed = scanner.next();
  if (!framed && framed.code() != ErrorCode::corrupt) return framed.error();
  if (framed && *framed) {
    if (scanner.next_position() == end) return end;
    TRY_ASSIGN(const bool sound, next.sound_at(scanner.next_position()));
    if (sound) return scanner.next_position();
  }
  return next.search(position + 1);
}

Result<SegmentWalk> walk_segment(io::Disk& disk, const std::string& path, Offset base, Offset limit,
                                 const std::function<void(const WalkedBatch&)>& each, Offset recorded_end) {
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::read));
  SegmentWalk walk;
  TRY_ASSIGN(walk.file_bytes, file->size());
  walk.end = base;
  Bytes scratch;
  uint64_t from = 0;
  while (from < walk.file_bytes) {
    BatchScanner scanner(*file, from, walk.file_bytes, scratch, kWalkWindow);
    std::string wrong;
    uint64_t wrong_at = 0;
    Offset floor = walk.end;  // beyond it if the next batch is in doubt, too
    while (wrong.empty()) {
      const Result<bool> more = scanner.next();
      if (!more) {
        if (more.code() != ErrorCode::corrupt) return more.error();
        wrong = reason_of(more.error(), path);
        wrong_at = scanner.next_position();
        break;
      }
      if (!*more) break;
      const BatchHeader& h = scanner.header();
      wrong_at = scanner.position();
      if (h.size > kBatchBytesMax) {
        wrong = fmt::format("a batch of {} bytes", h.size);
        break;
      }
      const bool follows_damage = from > 0 && wrong_at == from;
      TRY_ASSIGN(const bool crc_matches, scanner.crc_matches());
      if (!crc_matches) {
        wrong = "checksum does not match";
      } else if (h.next_offset() > limit) {
        wrong = fmt::format("offset {} reaches into the next segment, which begins at {}", h.last_offset().v,
                            limit.v);
      } else if (!follows_damage && h.is_moved_up(walk.end, recorded_end)) {
        wrong = fmt::format("offset {} lies beyond the end of the log, which is {}", h.last_offset().v,
                            recorded_end.v);
      } else if (const Status placed = scanner.check_offsets(floor, limit); !placed) {
        if (placed.code() != ErrorCode::corrupt) return placed.error();
        wrong = reason_of(placed.error(), path);
      } else {
        ++walk.batches;
        walk.records += static_cast<uint64_t>(h.record_count);
        walk.end = floor;
        if (each) {
          TRY_ASSIGN(const ByteView bytes, scanner.bytes());
          each({h, scanner.position(), bytes});
        }
      }
    }
    if (wrong.empty()) break;
    TRY_ASSIGN(const uint64_t resume, next_sound_batch(*file, wrong_at, walk.file_bytes, floor, limit));
    DamagedSpan span{wrong_at, resume - wrong_at, walk.end, kNoOffset, wrong};
    if (resume < walk.file_bytes) {
      BatchScanner found(*file, resume, walk.file_bytes, scratch, record::kBatchHeaderSize);
      TRY_ASSIGN(const bool more, found.next());
      if (more) span.next = found.header().base_offset;
    } else {
      TRY_ASSIGN(span.zeros_to_end, has_only_zeros(*file, wrong_at, walk.file_bytes));
    }
    if (walk.damaged.size() < kFindingsMax) walk.damaged.push_back(std::move(span));
    from = resume;
  }
  return walk;
}

}  // namespace millrace::log
