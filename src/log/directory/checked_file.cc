#include "log/directory/checked_file.h"

#include <fmt/format.h>

#include "base/binary/crc32c.h"

namespace millrace::log {

namespace {

constexpr size_t kCheckedBytesMax = 256u << 20;
constexpr std::string_view kChecksumWord = "crc32c";

std::string checksum_line(ByteView content, ByteView before) {
  return fmt::format("{0} {1:08x} {2:08x} {0}", kChecksumWord, crc32c(content), crc32c(before));
}

/// The empty text if the file has no checksum.
Result<std::string> read_checksum_line(io::Disk& disk, const std::string& path) {
  const size_t size = checksum_line({}, {}).size();
  const Result<Bytes> file = disk.read_file(path + ".tmp", size);
  if (file.code() == ErrorCode::not_found || file.code() == ErrorCode::limit_exceeded) return std::string();
  if (!file.ok()) return file.error();
  const std::string_view line = as_text(*file);
  const bool ours = line.size() == size && (line.starts_with(kChecksumWord) || line.ends_with(kChecksumWord));
  return ours ? std::string(line) : std::string();
}

Status write_synced(io::Disk& disk, const std::string& path, ByteView content) {
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::create));
  TRY(file->truncate(0));
  TRY(file->write_at(0, content));
  return file->sync();
}

}  // namespace

Result<Bytes> read_checked_file(io::Disk& disk, const std::string& path) {
  Result<Bytes> content = disk.read_file(path, kCheckedBytesMax);
  if (!content.ok() && content.code() != ErrorCode::not_found) return content;
  TRY_ASSIGN(const std::string line, read_checksum_line(disk, path));
  const std::string found = fmt::format("{:08x}", crc32c(content.ok() ? ByteView(*content) : ByteView()));
  if (line.empty() || line.contains(found)) return content;
  return Error(ErrorCode::corrupt,
               fmt::format("{}: {} its checksum in {}.tmp", path,
                           content.ok() ? "does not match" : "is missing, but has", path));
}

Result<bool> has_checksum(io::Disk& disk, const std::string& path) {
  TRY_ASSIGN(const std::string line, read_checksum_line(disk, path));
  return !line.empty();
}

Status replace_checked_file(io::Disk& disk, const std::string& path, ByteView content) {
  const Result<Bytes> old = read_checked_file(disk, path);
  if (old.code() == ErrorCode::io_error) return old.error();
  // Damaged content must stay invalid.
  const ByteView before = old.ok()                             ? ByteView(*old)
                          : old.code() == ErrorCode::not_found ? ByteView()
                                                               : content;
  const std::string next = path + ".next.tmp", next_checksum = path + ".checksum.tmp";
  TRY(write_synced(disk, next, content));
  TRY(write_synced(disk, next_checksum, as_bytes(checksum_line(content, before))));
  TRY(disk.rename(next_checksum, path + ".tmp"));
  TRY(disk.rename(next, path));
  return disk.sync_directory(io::parent_path(path));
}

}  // namespace millrace::log
