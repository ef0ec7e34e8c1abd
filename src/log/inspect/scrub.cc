#include "log/inspect/scrub.h"

#include <fmt/format.h>

#include <algorithm>

#include "log/inspect/verify.h"
#include "log/segment/file_names.h"
#include "log/segment/tail_file.h"

namespace millrace::log {

namespace {

constexpr size_t kScrubIndexBytesMax = 64u << 20;
constexpr size_t kScrubPiece = 256 * 1024;

/// Reads a file without changing the page cache: bytes that had to come from the disk are dropped from the
/// cache after the read.
class PassingFile final : public io::File {
 public:
  explicit PassingFile(const io::File& file) : file_(file) {}

  Result<size_t> read_at(uint64_t position, MutableByteView out) const override {
    if (is_buffered(file_, position, out.size())) file_.forget_cached(position, out.size());
    const Result<std::optional<size_t>> cached = file_.read_at_cached(position, out);
    if (cached && *cached && **cached == out.size()) return out.size();
    TRY_ASSIGN(const size_t got, file_.read_at(position, out));
    file_.forget_cached(position, got);
    return got;
  }
  Result<std::optional<size_t>> read_at_cached(uint64_t position, MutableByteView out) const override {
    return file_.read_at_cached(position, out);
  }
  using File::write_at;
  Status write_at(uint64_t, std::span<const ByteView>) override { return ErrorCode::invalid_argument; }
  Status truncate(uint64_t) override { return ErrorCode::invalid_argument; }
  Status sync() override { return ErrorCode::invalid_argument; }
  bool reserve(uint64_t) override { return false; }
  Result<uint64_t> size() const override { return file_.size(); }
  const std::string& path() const override { return file_.path(); }

 private:
  const io::File& file_;
};

}  // namespace

SegmentScrub::SegmentScrub(io::Disk& disk, ScrubTarget target)
    : disk_(disk), target_(std::move(target)), expected_(target_.base) {}

void SegmentScrub::load_indexes() {
  loaded_ = true;
  const auto content = [&](FileKind kind) {
    const std::string path = io::join_path(target_.directory, file_name(target_.base, kind));
    Result<Bytes> bytes = disk_.read_file(path, kScrubIndexBytesMax);
    // An absent file is rebuilt when it is needed. Zeros at the end are reserved space.
    if (!bytes) return Bytes();
    size_t used = bytes->size();
    while (used > 0 && (*bytes)[used - 1] == 0) --used;
    const size_t entry = kind == FileKind::offset_index ? OffsetIndex::kEntrySize : TimeIndex::kEntrySize;
    bytes->resize(std::min(bytes->size(), (used + entry - 1) / entry * entry));
    return std::move(*bytes);
  };
  Result<OffsetIndex> offsets = OffsetIndex::parse(content(FileKind::offset_index), target_.size);
  if (offsets) {
    offsets_ = std::move(*offsets);
  } else {
    blame_index("the offset index: " + offsets.error().message);
  }
  Result<TimeIndex> times = TimeIndex::parse(content(FileKind::time_index));
  if (times) {
    times_ = std::move(*times);
  } else {
    blame_index("the time index: " + times.error().message);
  }
}

void SegmentScrub::blame_index(std::string what) {
  if (index_problem_.empty()) index_problem_ = target_.file->path() + ": " + std::move(what);
}

Result<bool> SegmentScrub::step(size_t bytes_max) {
  if (!loaded_) load_indexes();
  const PassingFile file(*target_.file);
  const uint64_t stop = position_ + std::max<size_t>(bytes_max, 1);
  while (position_ < target_.size && position_ < stop) {
    BatchScanner scanner(file, position_, target_.size, scratch_, kScrubPiece);
    std::string wrong;
    while (wrong.empty() && position_ < stop) {
      const Result<bool> more = scanner.next();
      if (!more && more.code() != ErrorCode::corrupt) return more.error();
      if (!more) {
        wrong = more.error().message;
      } else if (!*more) {
        break;
      } else {
        Status sound = scanner.verify();
        if (sound) sound = scanner.check_offsets(expected_, target_.next_base);
        if (sound.code() == ErrorCode::corrupt) {
          wrong = sound.error().message;
        } else {
          TRY(sound);
          see(scanner.header(), position_);
          position_ = scanner.next_position();
        }
      }
    }
    if (wrong.empty()) continue;
    TRY_ASSIGN(const uint64_t next,
               next_sound_batch(file, position_, target_.size, expected_, target_.next_base));
    wrong += fmt::format(" (offset {}, {} bytes)", expected_.v, next - position_);
    damaged_.push_back({target_.base, position_, next, std::move(wrong)});
    position_ = next;
  }
  if (position_ < target_.size) return false;
  Bytes().swap(scratch_);
  finish();
  return true;
}

void SegmentScrub::see(const BatchHeader& h, uint64_t position) {
  if (pending_ && h.last_offset() >= *pending_) {
    if (h.last_offset() > *pending_)
      blame_index(fmt::format("the offset index names offset {}", pending_->v));
    pending_.reset();
  }
  while (next_offset_entry_ < offsets_.size()) {
    const OffsetIndex::Entry& e = offsets_.entries()[next_offset_entry_];
    const auto at = static_cast<uint64_t>(static_cast<uint32_t>(e.position));
    if (at > position) break;
    ++next_offset_entry_;
    const Offset named = target_.base + e.relative_offset;
    if (at < position || named < h.last_offset()) {
      blame_index(fmt::format("the offset index names offset {} at position {}", named.v, at));
    } else if (named > h.last_offset()) {
      pending_ = named;
    }
  }
  max_timestamp_ = std::max(max_timestamp_, h.indexed_timestamp());
  while (next_time_entry_ < times_.size()) {
    const TimeIndex::Entry e = times_.entry(next_time_entry_);
    const Offset named = target_.base + e.relative_offset;
    if (named > h.last_offset()) break;
    ++next_time_entry_;
    if (named < h.base_offset || e.timestamp != max_timestamp_) {
      blame_index(fmt::format("the time index names timestamp {} at offset {}", e.timestamp, named.v));
    }
  }
}

void SegmentScrub::finish() {
  if (!damaged_.empty()) {
    index_problem_.clear();  // there is nothing reliable to compare the index with
    return;
  }
  if (pending_ || next_offset_entry_ < offsets_.size()) blame_index("the offset index goes beyond the end");
  if (next_time_entry_ < times_.size()) blame_index("the time index goes beyond the end");
}

}  // namespace millrace::log
