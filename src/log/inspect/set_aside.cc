#include "log/inspect/set_aside.h"

#include <fmt/format.h>

#include "log/segment/file_names.h"

namespace millrace::log {
namespace {

constexpr size_t kAsideReadBytes = size_t{4} << 20;
constexpr uint64_t kAsideSegmentBytes = uint64_t{1} << 30;

Status write_segments(io::Disk& disk, const std::vector<ReadResult>& parts, const std::string& directory) {
  TRY(disk.make_directories(directory));
  for (auto part = parts.begin(); part != parts.end();) {
    const Offset base = part->base_offset;
    TRY_ASSIGN(const auto file,
               disk.open(io::join_path(directory, file_name(base, FileKind::log)), io::OpenMode::create_new));
    uint64_t size = 0;
    do {
      TRY_ASSIGN(const Bytes bytes, read_bytes(*part));
      TRY(file->write_at(size, bytes));
      size += bytes.size();
      ++part;
    } while (part != parts.end() && size < kAsideSegmentBytes && part->next_offset - base <= INT32_MAX);
    TRY(file->sync());
  }
  return disk.sync_directory(directory);
}

}  // namespace

Result<std::string> set_aside(io::Disk& disk, Log& log, const std::string& path, Offset from) {
  const Offset end = log.log_end_offset();
  std::vector<ReadResult> parts;
  uint64_t bytes = 0;
  for (Offset at = from; at < end; at = parts.back().next_offset) {
    TRY_ASSIGN(ReadResult part, log.reader().read(at, kAsideReadBytes, end, true));
    if (part.empty()) break;
    bytes += part.bytes;
    parts.push_back(std::move(part));
  }
  const std::string parent = io::parent_path(path);
  const std::string partial = stray_path(path, "partial");
  if (disk.exists(partial)) TRY(disk.remove_tree(partial));  // a crash has left it
  // The caller repeats a failed attempt, which must not fill the disk each time.
  TRY_ASSIGN(const uint64_t free, disk.free_bytes(parent));
  if (free < bytes) {
    return Error(
        ErrorCode::no_space,
        fmt::format("{} needs {} free bytes for a copy of the records that the leader lacks", parent, bytes));
  }

  const std::string label = fmt::format("{}-{}.epoch{}", from.v, end.v - 1, log.epochs().epoch_of(end - 1).v);
  std::string directory = stray_path(path, label);
  for (int n = 2; disk.exists(directory); ++n) directory = stray_path(path, fmt::format("{}.{}", label, n));
  Status written = write_segments(disk, parts, partial);
  if (written.ok()) written = disk.rename(partial, directory);
  if (!written.ok()) {
    (void)disk.remove_tree(partial);  // the log still has the records
    return written.error();
  }
  TRY(disk.sync_directory(parent));
  return directory;
}

}  // namespace millrace::log
