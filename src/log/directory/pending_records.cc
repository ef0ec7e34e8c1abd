#include "log/directory/pending_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <tuple>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "log/inspect/verify.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr std::string_view kPendingPrefix = "pending-";
constexpr size_t kPendingHead = 22;
constexpr size_t kPendingPieceHead = 20;
constexpr size_t kPendingBytesMax = size_t{4} << 30;

Bytes encode_pending(const PendingRecords& records) {
  size_t size = kPendingHead + records.partition.size();
  for (const PendingRecords::Piece& piece : records.pieces) size += kPendingPieceHead + piece.bytes.size();
  Bytes out(size);
  std::ranges::copy(records.topic_id.bytes, &out[4]);
  store_be(&out[20], static_cast<uint16_t>(records.partition.size()));
  uint8_t* at = std::ranges::copy(as_bytes(records.partition), out.data() + kPendingHead).out;
  for (const PendingRecords::Piece& piece : records.pieces) {
    store_be(at, piece.segment.v);
    store_be(at + 8, piece.position);
    store_be(at + 16, static_cast<uint32_t>(piece.bytes.size()));
    at = std::ranges::copy(piece.bytes, at + kPendingPieceHead).out;
  }
  store_be(out.data(), crc32c(ByteView(out).subspan(4)));
  return out;
}

std::optional<PendingRecords> parse_pending(ByteView file) {
  if (file.size() < kPendingHead || load_be<uint32_t>(file.data()) != crc32c(file.subspan(4)))
    return std::nullopt;
  PendingRecords out;
  std::copy_n(&file[4], out.topic_id.bytes.size(), out.topic_id.bytes.begin());
  const size_t name = load_be<uint16_t>(&file[20]);
  if (name > file.size() - kPendingHead) return std::nullopt;
  out.partition = as_text(file.subspan(kPendingHead, name));
  if (!parse_partition_directory(out.partition)) return std::nullopt;
  for (ByteView rest = file.subspan(kPendingHead + name); !rest.empty();) {
    if (rest.size() < kPendingPieceHead) return std::nullopt;
    const Offset segment(load_be<int64_t>(rest.data()));
    const auto position = load_be<uint64_t>(&rest[8]);
    const size_t length = load_be<uint32_t>(&rest[16]);
    rest = rest.subspan(kPendingPieceHead);
    if (length > rest.size() || segment.v < 0 || position > INT32_MAX) return std::nullopt;
    out.pieces.push_back({segment, position, to_bytes(rest.first(length))});
    rest = rest.subspan(length);
  }
  return out;
}

/// What to write in place of the bytes that are `present`: `piece`, with the leader epochs that the segment has. Nullopt
/// if that would change a valid batch. `epochs`: the positions of those fields, ascending.
std::optional<Bytes> fit_to_segment(const PendingRecords::Piece& piece, ByteView present,
                                    const SegmentWalk& walk, const std::vector<uint64_t>& epochs) {
  Bytes out = piece.bytes;
  for (size_t i = 0; i < present.size(); ++i) {
    const uint64_t at = piece.position + i;
    const auto holds = [at](const DamagedSpan& s) { return s.position <= at && at < s.position + s.bytes; };
    if (present[i] == out[i] || std::ranges::any_of(walk.damaged, holds)) continue;
    const auto next = std::ranges::upper_bound(epochs, at);
    if (next == epochs.begin() || at >= next[-1] + sizeof(LeaderEpoch)) return std::nullopt;
    out[i] = present[i];
  }
  return out;
}

/// `pieces` are of one segment, ordered by position.
Status restore_segment(io::Disk& disk, const std::string& path, std::span<const PendingRecords::Piece> pieces,
                       Restored& out) {
  if (!disk.exists(path)) return {};  // it was removed after all of it was on disk
  std::vector<uint64_t> epochs;
  const auto note_epoch = [&](const WalkedBatch& batch) {
    epochs.push_back(batch.position + kEpochPosition);
  };
  TRY_ASSIGN(const SegmentWalk walk,
             walk_segment(disk, path, pieces.front().segment, Offset(INT64_MAX), note_epoch));
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::write));
  for (; !pieces.empty(); pieces = pieces.subspan(1)) {
    const PendingRecords::Piece& piece = pieces.front();
    TRY_ASSIGN(const uint64_t size, file->size());
    if (piece.position > size) break;
    Bytes present(static_cast<size_t>(std::min<uint64_t>(piece.bytes.size(), size - piece.position)));
    TRY(file->read_at(piece.position, present));
    const std::optional<Bytes> bytes = fit_to_segment(piece, present, walk, epochs);
    if (!bytes) break;
    TRY(file->write_at(piece.position, *bytes));
    out.bytes += piece.bytes.size();
  }
  for (const PendingRecords::Piece& piece : pieces) out.bytes_left_out += piece.bytes.size();
  return file->sync();
}

}  // namespace

bool is_pending_name(std::string_view name) {
  return name.starts_with(kPendingPrefix) && !name.ends_with(".tmp");
}

std::optional<CommitKey> pending_key(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  if (!is_pending_name(name)) return std::nullopt;
  const size_t dash = name.rfind('-');
  const Result<Uuid> topic_id = Uuid::parse(name.substr(kPendingPrefix.size(), dash - kPendingPrefix.size()));
  const std::optional<int32_t> partition = parse_integer<int32_t>(name.substr(dash + 1));
  if (!topic_id.ok() || !partition) return std::nullopt;
  return CommitKey{*topic_id, PartitionId(*partition)};
}

Result<bool> was_moved_away(io::Disk& disk, const std::string& directory) {
  if (!disk.exists(directory)) return true;
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk.list(directory));
  return std::ranges::none_of(entries,
                              [](const auto& e) { return e.name.ends_with(suffix_of(FileKind::log)); });
}

Status keep_pending(io::Disk& disk, const std::string& data_directory, const PendingRecords& records) {
  const std::optional<PartitionName> name = parse_partition_directory(records.partition);
  ASSERT(name.has_value());
  const std::string path =
      io::join_path(data_directory,
                    fmt::format("{}{}-{}", kPendingPrefix, records.topic_id.to_string(), name->partition.v));
  Result<PendingRecords> all = read_pending(disk, path);
  if (all.code() == ErrorCode::not_found || all.code() == ErrorCode::corrupt)
    return disk.replace_file(path, encode_pending(records));
  if (!all.ok()) return std::move(all).error();
  all->pieces.insert(all->pieces.end(), records.pieces.begin(), records.pieces.end());
  return disk.replace_file(path, encode_pending(*all));
}

Result<PendingRecords> read_pending(io::Disk& disk, const std::string& path) {
  TRY_ASSIGN(const Bytes file, disk.read_file(path, kPendingBytesMax));
  std::optional<PendingRecords> records = parse_pending(file);
  if (records) return std::move(*records);
  return Error(ErrorCode::corrupt,
               path +
                   " is damaged. It has the newest records of a partition: remove the file "
                   "to continue without them");
}

std::string Restored::text_of_loss(std::string_view directory, std::string_view file) const {
  return fmt::format(
      "{} was replaced or repaired after a crash. {} bytes of the records that were written last do not "
      "fit it, and are not restored from {}",
      directory, bytes_left_out, file);
}

Result<Restored> restore_pending(io::Disk& disk, PendingRecords records, const std::string& directory) {
  std::vector<PendingRecords::Piece>& pieces = records.pieces;
  std::ranges::stable_sort(pieces, {}, [](const auto& p) { return std::tuple(p.segment, p.position); });
  Restored restored;
  for (auto first = pieces.begin(), end = first; first != pieces.end(); first = end) {
    end = std::find_if(first, pieces.end(), [&](const auto& p) { return p.segment != first->segment; });
    const std::string path = io::join_path(directory, file_name(first->segment, FileKind::log));
    TRY(restore_segment(disk, path, {first, end}, restored));
  }
  return restored;
}

}  // namespace millrace::log
