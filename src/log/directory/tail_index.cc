#include "log/directory/tail_index.h"

#include <algorithm>
#include <span>
#include <tuple>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/binary/zeros.h"
#include "log/directory/data_directory.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/recovery_offsets.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kTailPlaceFixed = 42;  // bytes of an entry between its extent and the partition's name
constexpr size_t kTailIndexBytesMax = 64u << 20;
constexpr uint32_t kTailPieceBytesMax = 16u << 20;

std::optional<TailEntry> parse_tail_entry(ByteView bytes) {
  TailEntry e;
  e.bytes = load_be<uint32_t>(bytes.data());
  e.crc = load_be<uint32_t>(&bytes[4]);
  const ByteView place = bytes.subspan(kTailExtentBytes);
  const size_t name = load_be<uint16_t>(&place[40]);
  if (e.bytes == 0 || e.bytes > kTailPieceBytesMax || name > place.size() - kTailPlaceFixed)
    return std::nullopt;
  e.buffer_position = load_be<uint64_t>(place.data());
  std::copy_n(&place[8], e.segment.topic_id.bytes.size(), e.segment.topic_id.bytes.begin());
  e.segment.base_offset = Offset(load_be<int64_t>(&place[24]));
  e.position = load_be<uint64_t>(&place[32]);
  e.segment.partition = as_text(place.subspan(kTailPlaceFixed, name));
  e.place_crc = crc32c(place.first(kTailPlaceFixed + name));
  const bool possible = parse_partition_directory(e.segment.partition) && e.segment.base_offset.v >= 0 &&
                        e.position <= uint64_t{INT32_MAX} - e.bytes && e.buffer_position <= INT64_MAX / 2;
  return possible ? std::optional(std::move(e)) : std::nullopt;
}

auto segment_key(const TailEntry& e) {
  return std::tie(e.segment.partition, e.segment.topic_id, e.segment.base_offset);
}

/// Null if the segment is gone, or if its directory now belongs to another topic.
Result<std::shared_ptr<io::File>> open_named(io::Disk& disk, const std::string& data_directory,
                                             const SegmentName& segment) {
  const std::string directory = io::join_path(data_directory, segment.partition);
  const auto metadata = read_partition_metadata(disk, directory);
  const Uuid named = metadata.ok() && *metadata ? (*metadata)->topic_id : segment.topic_id;
  if (named != segment.topic_id && !is_flipped(named, segment.topic_id)) return std::shared_ptr<io::File>();
  Result<std::shared_ptr<io::File>> file =
      disk.open(io::join_path(directory, file_name(segment.base_offset, FileKind::log)), io::OpenMode::write);
  if (file.code() == ErrorCode::not_found) return std::shared_ptr<io::File>();
  return file;
}

/// The bytes of an entry; empty if they do not verify.
Result<Bytes> read_piece(const io::File& buffer, const TailEntry& e) {
  Bytes piece(e.bytes);
  TRY_ASSIGN(const size_t got, buffer.read_at(e.buffer_position, piece));
  return got == piece.size() && e.verifies(piece) ? std::move(piece) : Bytes();
}

/// Returns the number of bytes written. Stops at the first piece that does not continue the segment: the
/// machine lost power, or another program has written to the segment since.
Result<uint64_t> continue_segment(const io::File& buffer, std::span<const TailEntry> entries,
                                  io::File& segment) {
  uint64_t restored = 0;
  for (const TailEntry& e : entries) {
    TRY_ASSIGN(const Bytes piece, read_piece(buffer, e));
    if (piece.empty()) continue;
    TRY_ASSIGN(const uint64_t size, segment.size());
    if (e.position > size) break;
    Bytes present(static_cast<size_t>(std::min<uint64_t>(piece.size(), size - e.position)));
    if (!segment.read_at(e.position, present)) present.clear();  // the piece replaces an unreadable sector
    const auto differs = std::mismatch(present.begin(), present.end(), piece.begin()).first;
    const auto same = static_cast<size_t>(differs - present.begin());
    if (!is_all_zeros(ByteView(present).subspan(same))) break;
    TRY(segment.write_at(e.position + same, ByteView(piece).subspan(same)));
    restored += piece.size() - same;
  }
  return restored;
}

/// Whether the files of the segment's partition were moved away. A power cut can take those of a log that was never
/// synced, but not its directory.
Result<bool> must_wait(io::Disk& disk, const std::string& data_directory, const SegmentName& segment) {
  const std::string directory = io::join_path(data_directory, segment.partition);
  TRY_ASSIGN(const bool away, was_moved_away(disk, directory));
  const std::string commit_file = io::join_path(data_directory, kCommitFileName);
  if (!away || !disk.exists(directory)) return away;
  if (!disk.exists(commit_file)) return false;
  TRY_ASSIGN(const Bytes content, disk.read_file(commit_file, kCommitFileMaxBytes));
  const CommitKey key{segment.topic_id, parse_partition_directory(segment.partition)->partition};
  return offset_in(CommitFile::replay(content).ends, key) > Offset(0);
}

/// `entries` are of one segment, whose partition directory was moved away.
Status keep_tail(io::Disk& disk, const std::string& data_directory, const io::File& buffer,
                 std::span<const TailEntry> entries) {
  const SegmentName& segment = entries.front().segment;
  PendingRecords pending{segment.partition, segment.topic_id, {}};
  for (const TailEntry& e : entries) {
    TRY_ASSIGN(Bytes piece, read_piece(buffer, e));
    if (!piece.empty()) pending.pieces.push_back({segment.base_offset, e.position, std::move(piece)});
  }
  return pending.pieces.empty() ? Status() : keep_pending(disk, data_directory, pending);
}

}  // namespace

Bytes encode_tail_place(uint64_t buffer_position, const SegmentName& segment, uint64_t position) {
  Bytes place(kTailPlaceFixed + segment.partition.size());
  ASSERT(kTailExtentBytes + place.size() <= kTailEntryBytes);
  store_be(place.data(), buffer_position);
  std::ranges::copy(segment.topic_id.bytes, &place[8]);
  store_be(&place[24], segment.base_offset.v);
  store_be(&place[32], position);
  store_be(&place[40], static_cast<uint16_t>(segment.partition.size()));
  std::ranges::copy(as_bytes(segment.partition), place.data() + kTailPlaceFixed);
  return place;
}

bool TailEntry::verifies(ByteView piece) const {
  return piece.size() == bytes && crc32c(piece, place_crc) == crc;
}

std::vector<TailEntry> parse_tail_index(ByteView index) {
  std::vector<TailEntry> entries;
  for (; index.size() >= kTailEntryBytes; index = index.subspan(kTailEntryBytes)) {
    if (std::optional<TailEntry> e = parse_tail_entry(index.first(kTailEntryBytes)))
      entries.push_back(std::move(*e));
  }
  std::ranges::sort(entries, [](const TailEntry& a, const TailEntry& b) {
    return std::tuple_cat(segment_key(a), std::tie(a.position, a.buffer_position)) <
           std::tuple_cat(segment_key(b), std::tie(b.position, b.buffer_position));
  });
  return entries;
}

// After a clean stop the segments have everything, whichever program stopped.
Result<std::vector<TailEntry>> read_tail_index(io::Disk& disk, const std::string& data_directory) {
  const std::string path = io::join_path(data_directory, kTailIndexName);
  if (!disk.exists(path) || disk.exists(io::join_path(data_directory, kCleanMarkerName)))
    return std::vector<TailEntry>();
  TRY_ASSIGN(const Bytes index, disk.read_file(path, kTailIndexBytesMax));
  return parse_tail_index(index);
}

Result<uint64_t> restore_tails(io::Disk& disk, const std::string& data_directory) {
  TRY_ASSIGN(const std::vector<TailEntry> entries, read_tail_index(disk, data_directory));
  const std::string path = io::join_path(data_directory, kTailBufferName);
  uint64_t restored = 0;
  if (!entries.empty() && disk.exists(path)) {
    TRY_ASSIGN(const std::shared_ptr<io::File> buffer, disk.open(path, io::OpenMode::read));
    for (auto first = entries.begin(), end = first; first != entries.end(); first = end) {
      end = std::find_if(first, entries.end(),
                         [&](const TailEntry& e) { return segment_key(e) != segment_key(*first); });
      TRY_ASSIGN(const bool away, must_wait(disk, data_directory, first->segment));
      if (away) {
        TRY(keep_tail(disk, data_directory, *buffer, {first, end}));
        continue;
      }
      TRY_ASSIGN(const std::shared_ptr<io::File> segment, open_named(disk, data_directory, first->segment));
      if (segment == nullptr) continue;
      TRY_ASSIGN(const uint64_t bytes, continue_segment(*buffer, {first, end}, *segment));
      restored += bytes;
    }
  }
  TRY(remove_tail_buffer(disk, data_directory));
  return restored;
}

Status remove_tail_buffer(io::Disk& disk, const std::string& data_directory) {
  const std::string index = io::join_path(data_directory, kTailIndexName);
  const std::string buffer = io::join_path(data_directory, kTailBufferName);
  if (!disk.exists(index) && !disk.exists(buffer)) return {};
  // The buffer is removed last, so that a start after a kill in between still syncs the directory.
  TRY(disk.remove_if_exists(index));
  TRY(disk.sync_directory(data_directory));
  return disk.remove_if_exists(buffer);
}

}  // namespace millrace::log
