#include "log/directory/journal_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "log/directory/data_directory.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/tail_index.h"
#include "log/segment/file_names.h"
#include "record/batch.h"

namespace millrace::log {

namespace {

constexpr size_t kHead = 17;
constexpr size_t kPlace = 32;  // topic id, segment, position
constexpr uint64_t kRoomAhead = 64 * 1024;
constexpr size_t kRoomStep = 128 * 1024;
constexpr size_t kJournalBytesMax = size_t{1} << 30;
enum FrameKind : uint8_t { kBegins = 0, kRecords = 1, kLeft = 2 };

struct Frame {
  uint64_t life = 0;
  uint8_t kind = 0;
  std::string_view partition;
  Uuid topic_id;
  Offset segment = kNoOffset;
  uint64_t position = 0;
  ByteView records;
};

/// The first frame in `bytes` and its size; nullopt if there is none. `crc`: in and out, of the last frame.
std::optional<std::pair<Frame, size_t>> parse_frame(ByteView bytes, uint32_t& crc) {
  if (bytes.size() < kHead) return std::nullopt;
  const size_t length = load_be<uint32_t>(&bytes[4]);
  if (length > bytes.size() - kHead) return std::nullopt;
  const uint32_t found = crc32c(bytes.subspan(4, kHead - 4 + length), crc);
  if (load_be<uint32_t>(bytes.data()) != found) return std::nullopt;
  crc = found;
  Frame f;
  f.life = load_be<uint64_t>(&bytes[8]);
  f.kind = bytes[16];
  ByteView rest = bytes.subspan(kHead, length);
  if (f.kind != kBegins) {
    if (rest.size() < 2 || rest.size() - 2 < load_be<uint16_t>(rest.data())) return std::nullopt;
    const size_t name = load_be<uint16_t>(rest.data());
    f.partition = as_text(rest.subspan(2, name));
    rest = rest.subspan(2 + name);
  }
  if (f.kind == kRecords) {
    if (rest.size() < kPlace) return std::nullopt;
    std::copy_n(rest.begin(), f.topic_id.bytes.size(), f.topic_id.bytes.begin());
    f.segment = Offset(static_cast<int64_t>(load_be<uint64_t>(&rest[16])));
    f.position = load_be<uint64_t>(&rest[24]);
    f.records = rest.subspan(kPlace);
  }
  return std::pair(f, kHead + length);
}

bool is_sound(const Frame& f) {
  return parse_partition_directory(f.partition) && f.segment.v >= 0 && f.position <= INT32_MAX &&
         f.records.size() <= INT32_MAX - f.position;
}

/// The content of a journal's files. The frames point into `files`.
struct Journal {
  std::array<Bytes, kJournalFiles> files;
  std::map<std::string, std::vector<Frame>, std::less<>> partitions;  // frames in the order of writing
  size_t oldest = 0;                                                  // number of the file that began first
  std::set<std::string> unidentified;  // those of `partitions` whose directory has no readable topic id
  bool exists = false;
};

Result<Journal> load(io::Disk& disk, const std::string& data_directory) {
  Journal journal;
  std::vector<std::pair<uint64_t, size_t>> lives;  // with the file numbers
  for (size_t i = 0; i < kJournalFiles; ++i) {
    Result<Bytes> file =
        disk.read_file(io::join_path(data_directory, journal_file_name(i)), kJournalBytesMax);
    if (!file.ok() && file.code() == ErrorCode::not_found) continue;
    if (!file.ok()) return std::move(file).error();
    journal.exists = true;
    journal.files[i] = std::move(*file);
    uint32_t crc = 0;
    const auto first = parse_frame(journal.files[i], crc);
    if (first && first->first.kind == kBegins) lives.emplace_back(first->first.life, i);
  }
  std::sort(lives.begin(), lives.end());
  if (!lives.empty()) journal.oldest = lives.front().second;
  if (disk.exists(io::join_path(data_directory, kCleanMarkerName))) return journal;
  for (const auto& [life, i] : lives) {
    ByteView rest = journal.files[i];
    uint32_t crc = 0;
    while (const auto next = parse_frame(rest, crc)) {
      const Frame& f = next->first;
      if (f.life != life) break;
      if (f.kind == kLeft) {
        if (const auto at = journal.partitions.find(f.partition); at != journal.partitions.end())
          journal.partitions.erase(at);
      } else if (f.kind == kRecords && is_sound(f)) {
        journal.partitions[std::string(f.partition)].push_back(f);
      }
      rest = rest.subspan(next->second);
    }
  }
  // Drops frames of another topic: the directory was moved in or created after they were written. A directory
  // without a readable topic id counts as the right one.
  for (auto& [partition, frames] : journal.partitions) {
    const auto metadata = read_partition_metadata(disk, io::join_path(data_directory, partition));
    const bool has_id = metadata.ok() && *metadata;
    if (!has_id) journal.unidentified.insert(partition);
    const Uuid named = has_id ? (*metadata)->topic_id : frames.back().topic_id;
    std::erase_if(frames,
                  [&](const Frame& f) { return f.topic_id != named && !is_flipped(named, f.topic_id); });
  }
  std::erase_if(journal.partitions, [](const auto& entry) { return entry.second.empty(); });
  return journal;
}

PendingRecords pending_of(const std::string& partition, const std::vector<Frame>& frames) {
  PendingRecords pending{partition, frames.back().topic_id, {}};
  for (const Frame& f : frames) pending.pieces.push_back({f.segment, f.position, to_bytes(f.records)});
  return pending;
}

/// The directory is about to receive records, so its partition.metadata must name their topic.
Status name_topic(io::Disk& disk, const std::string& directory, const Uuid& topic_id) {
  const auto metadata = read_partition_metadata(disk, directory);
  if (metadata.ok() && *metadata && (*metadata)->topic_id == topic_id) return {};
  if (!metadata.ok() && !is_metadata_damage(metadata.code())) return metadata.error();
  return write_partition_metadata(disk, directory, topic_id);
}

/// Writes records back to their segments. Skips a missing segment: it was removed after all of it was on
/// disk.
Status put_back(io::Disk& disk, const std::string& directory, const std::vector<Frame>& frames,
                uint64_t& bytes) {
  std::map<Offset, std::shared_ptr<io::File>> segments;
  for (const Frame& f : frames) {
    auto [at, first] = segments.try_emplace(f.segment);
    if (first) {
      Result<std::shared_ptr<io::File>> file =
          disk.open(io::join_path(directory, file_name(f.segment, FileKind::log)), io::OpenMode::write);
      if (!file.ok() && file.code() != ErrorCode::not_found) return file.error();
      if (file.ok()) at->second = std::move(*file);
    }
    if (at->second == nullptr) continue;
    TRY(at->second->write_at(f.position, f.records));
    bytes += f.records.size();
  }
  for (const auto& [base, file] : segments) {
    if (file != nullptr) TRY(file->sync());
  }
  return {};
}

}  // namespace

std::string journal_file_name(size_t number) {
  return fmt::format("record-journal-{}", number);
}

Result<std::unique_ptr<JournalFile>> JournalFile::create(io::Disk& disk, const std::string& data_directory,
                                                         size_t number, uint64_t life) {
  TRY_ASSIGN(std::shared_ptr<io::File> file,
             disk.open(io::join_path(data_directory, journal_file_name(number)), io::OpenMode::create));
  TRY(file->truncate(0));
  Result<io::DirectFile> direct = file->open_direct();
  if (!direct.ok() && direct.code() != ErrorCode::invalid_argument) return std::move(direct).error();
  std::unique_ptr<JournalFile> journal(
      new JournalFile(std::move(file), direct.ok() ? std::move(*direct) : io::DirectFile()));
  TRY(journal->begin(life));
  TRY(journal->make_room(journal->size_));
  TRY(disk.sync_directory(data_directory));
  return journal;
}

size_t JournalFile::begin_frame(uint8_t kind, std::string_view partition) {
  const size_t at = next_.size();
  next_.resize(at + kHead + 2 + partition.size());
  uint8_t* const frame = next_.data() + at;
  frame[16] = kind;
  store_be(frame + kHead, static_cast<uint16_t>(partition.size()));
  std::ranges::copy(as_bytes(partition), frame + kHead + 2);
  return at;
}

void JournalFile::end_frame(size_t at) {
  uint8_t* const frame = next_.data() + at;
  store_be(frame + 4, static_cast<uint32_t>(next_.size() - at - kHead));
  store_be(frame + 8, life_);
  last_crc_ = crc32c(next_.view().subspan(at + 4), last_crc_);
  store_be(frame, last_crc_);
}

Status JournalFile::add(std::string_view partition, const Uuid& topic_id, const Stretch& records) {
  const size_t at = begin_frame(kRecords, partition);
  const size_t place = next_.size();
  const auto length = static_cast<size_t>(records.to - records.from);
  next_.resize(place + kPlace + length);
  std::ranges::copy(topic_id.bytes, next_.data() + place);
  store_be(next_.data() + place + 16, static_cast<uint64_t>(records.segment.v));
  store_be(next_.data() + place + 24, records.from);
  const Result<size_t> got = records.file->read_at(records.from, next_.view().subspan(place + kPlace));
  if (!got.ok() || *got != length) {
    next_.resize(at);
    // The journal is intact. If the whole device has failed, the disk has reported that.
    if (got.code() == ErrorCode::io_error) return Error(ErrorCode::corrupt, got.error().message);
    return got.ok() ? Error(ErrorCode::corrupt, records.file->path() + ": shorter than what was written")
                    : got.error();
  }
  // The frame's own checksum would cover up a bit that flipped in this read.
  if (records.is_intact != nullptr && !records.is_intact(next_.view().subspan(place + kPlace))) {
    next_.resize(at);
    return Error(ErrorCode::corrupt_message, records.file->path() + ": the records were read with damage");
  }
  end_frame(at);
  has_records_ = true;
  return {};
}

void JournalFile::add_left(std::string_view partition) {
  end_frame(begin_frame(kLeft, partition));
}

Status JournalFile::commit() {
  const uint64_t end = size_ + next_.size() - partial_block(size_);
  Status written = make_room(end);
  if (written.code() == ErrorCode::no_space && !has_records_) written = {};  // the reserved space is enough
  if (written.ok()) written = write_frames();
  if (written.ok()) {
    size_ = end;
    written_crc_ = last_crc_;
    next_.keep_last(partial_block(size_));
  } else {
    next_.resize(partial_block(size_));
  }
  last_crc_ = written_crc_;
  has_records_ = false;
  return written;
}

Status JournalFile::write_frames() {
  if (!direct_.file) {
    TRY(file_->write_at(size_, next_.view()));
    return sync();
  }
  const size_t used = next_.size();
  next_.resize(static_cast<size_t>(whole_blocks(used)));
  std::ranges::fill(next_.view().subspan(used), uint8_t{0});
  Status written = direct_.file->write_at(size_ - partial_block(size_), next_.view());
  next_.resize(used);
  return written;
}

uint64_t JournalFile::whole_blocks(uint64_t size) const {
  return partial_block(size) == 0 ? size : size - partial_block(size) + direct_.block_bytes;
}

// Reserves space ahead of the end, so that many partitions can still leave the journal when the disk is full.
// A write into such blocks also changes nothing else in the file system, which makes its sync faster.
Status JournalFile::make_room(uint64_t end) {
  if (written_ >= end + kRoomAhead) return {};
  const uint64_t from = std::max(written_, whole_blocks(end));
  io::AlignedBytes zeros;
  zeros.resize(kRoomStep);
  std::ranges::fill(zeros.view(), uint8_t{0});
  TRY((direct_.file ? direct_.file : file_)->write_at(from, zeros.view()));
  written_ = from + kRoomStep;
  return {};
}

// After a failed sync the state of the disk is unknown, so no_space is reported as io_error.
Status JournalFile::sync() {
  Status synced = file_->sync();
  if (synced.code() == ErrorCode::no_space) return Error(ErrorCode::io_error, synced.error().message);
  return synced;
}

// The frame lies in one sector, so the disk has either the old life or the new one. It is not written directly:
// the zeros that fill its block could reach the disk without it, and cut the old life short.
Status JournalFile::begin(uint64_t life) {
  Bytes head(kHead);
  store_be(&head[8], life);
  const uint32_t crc = crc32c(ByteView(head).subspan(4));
  store_be(head.data(), crc);
  TRY(file_->write_at(0, head));
  TRY(sync());
  life_ = life;
  size_ = kHead;
  next_.resize(partial_block(size_));
  std::copy_n(head.begin(), next_.size(), next_.data());
  last_crc_ = written_crc_ = crc;
  return {};
}

Result<Redone> complete_segments(io::Disk& disk, const std::string& data_directory,
                                 std::optional<std::string_view> adopted) {
  TRY_ASSIGN(const Journal journal, load(disk, data_directory));
  Redone done;
  for (const auto& [partition, frames] : journal.partitions) {
    const std::string directory = io::join_path(data_directory, partition);
    TRY_ASSIGN(const bool away, was_moved_away(disk, directory));
    if (away) {
      TRY(keep_pending(disk, data_directory, pending_of(partition, frames)));
      continue;
    }
    // Several directories may have been copied in at once. One without a topic id is recognised by its content.
    if (partition == adopted || (adopted && journal.unidentified.contains(partition))) {
      TRY_ASSIGN(const Restored restored, restore_pending(disk, pending_of(partition, frames), directory));
      if (partition != adopted && restored.bytes > 0)
        TRY(name_topic(disk, directory, frames.back().topic_id));
      continue;
    }
    TRY(name_topic(disk, directory, frames.back().topic_id));
    const uint64_t before = done.bytes;
    TRY(put_back(disk, directory, frames, done.bytes));
    if (done.bytes > before) ++done.partitions;
  }
  if (journal.exists) TRY(remove_journal(disk, data_directory, journal.oldest));
  TRY_ASSIGN(done.tail_bytes, restore_tails(disk, data_directory));
  return done;
}

Result<std::map<std::string, Offset>> read_journal(io::Disk& disk, const std::string& data_directory) {
  TRY_ASSIGN(const Journal journal, load(disk, data_directory));
  std::map<std::string, Offset> out;
  for (const auto& [partition, frames] : journal.partitions) {
    const Result<record::BatchView> first = record::BatchView::parse(frames.front().records);
    if (first.ok()) out[partition] = first->base_offset();
  }
  return out;
}

Status remove_journal(io::Disk& disk, const std::string& data_directory, size_t oldest) {
  for (size_t i = 0; i < kJournalFiles; ++i) {
    const size_t number = (oldest + i) % kJournalFiles;
    const Status removed = disk.remove(io::join_path(data_directory, journal_file_name(number)));
    if (!removed.ok() && removed.code() != ErrorCode::not_found) return removed;
    if (removed.ok()) TRY(disk.sync_directory(data_directory));
  }
  return {};
}

}  // namespace millrace::log
