#include "log/directory/directory_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "log/directory/data_directory.h"

namespace millrace::log {
namespace {

constexpr std::string_view kNewDirectoryMark = "accepted-as-new";
constexpr size_t kDirectoryRecordBytesMax = 1 << 20;

using RecordedDirectories = std::map<std::string, Uuid>;  // by path

Result<RecordedDirectories> read_directory_record(io::Disk& disk, const std::string& record) {
  RecordedDirectories out;
  const Result<Bytes> content = disk.read_file(record, kDirectoryRecordBytesMax);
  if (content.code() == ErrorCode::not_found) return out;
  if (!content.ok()) return content.error();
  for (std::string_view rest = as_text(*content); !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t blank = line.find(' ');
    const Result<Uuid> id = Uuid::parse(line.substr(0, blank));
    if (!id.ok() || blank == std::string_view::npos) {
      return Error(
          ErrorCode::corrupt,
          record + " (log.dirs.record.file) is damaged: check that all disks are mounted, and remove it");
    }
    out[std::string(line.substr(blank + 1))] = *id;
  }
  return out;
}

Result<Uuid> read_directory_id(io::Disk& disk, const std::string& directory) {
  TRY_ASSIGN(const Bytes text,
             disk.read_file(io::join_path(directory, "meta.properties"), kDirectoryRecordBytesMax));
  TRY_ASSIGN(const MetaProperties meta, parse_meta_properties(as_text(text)));
  return meta.directory_id;
}

}  // namespace

Status check_recorded_directories(io::Disk& disk, const std::string& record,
                                  const std::vector<std::string>& log_dirs) {
  if (record.empty()) return {};
  TRY_ASSIGN(const RecordedDirectories known, read_directory_record(disk, record));
  const auto is_present = [&](const Uuid& id) {
    return std::ranges::any_of(log_dirs, [&](const std::string& path) {
      const Result<Uuid> found = read_directory_id(disk, path);
      return found.ok() && *found == id;
    });
  };
  const auto is_empty = [&](const std::string& path) {
    return read_directory_id(disk, path).code() == ErrorCode::not_found || was_emptied(disk, path);
  };
  for (const std::string& path : log_dirs) {
    if (disk.exists(io::join_path(path, kNewDirectoryMark))) continue;
    const bool empty = is_empty(path);
    auto expected = known.find(io::without_trailing_slash(path));
    // The path may be another spelling of a recorded one, or a symbolic link to it.
    if (expected == known.end() && empty) {
      expected = std::ranges::find_if(known, [&](const auto& entry) {
        return std::ranges::count(log_dirs, entry.first, io::without_trailing_slash) == 0 &&
               !is_present(entry.second) && is_empty(entry.first);
      });
    }
    if (expected == known.end()) continue;
    const Result<Uuid> id = read_directory_id(disk, path);
    // Two disks of the node may have changed places.
    if (!empty &&
        (!id.ok() || std::ranges::any_of(known, [&](const auto& entry) { return entry.second == *id; })))
      continue;
    return Error(
        ErrorCode::inconsistent_cluster_id,
        fmt::format("{0} {1}, but {2} says that {3} held data directory {4}. Its disk is probably not "
                    "mounted: mount it and start the node again. If the disk was replaced or emptied on "
                    "purpose, run `millrace disk accept-new {0}` first. The same holds for a backup from "
                    "before the disk was replaced, after `millrace disk accept-backup`",
                    path,
                    empty ? "is empty or has lost its files" : "holds data directory " + id->to_string(),
                    record, expected->first, expected->second.to_string()));
  }
  return {};
}

Status record_directories(io::Disk& disk, const std::string& record,
                          const std::vector<std::string>& log_dirs) {
  if (record.empty()) return {};
  TRY_ASSIGN(const RecordedDirectories before, read_directory_record(disk, record));
  RecordedDirectories now = before;
  std::vector<std::string> readable;
  for (const std::string& path : log_dirs) {
    const Result<Uuid> id = read_directory_id(disk, path);
    if (!id.ok()) continue;  // the directory is offline, and keeps its line
    now[io::without_trailing_slash(path)] = *id;
    readable.push_back(path);
  }
  std::string text;
  for (const auto& [path, id] : now) text += fmt::format("{} {}\n", id.to_string(), path);
  if (const Status written = now == before ? Status() : disk.replace_file(record, as_bytes(text));
      !written.ok())
    return Error(written.code(), "log.dirs.record.file: " + written.error().message);
  for (const std::string& path : readable) {
    const std::string mark = io::join_path(path, kNewDirectoryMark);
    if (disk.exists(mark)) TRY(disk.remove(mark));
  }
  return {};
}

Status mark_new_directory(io::Disk& disk, const std::string& directory) {
  TRY(disk.make_directories(directory));
  return disk.replace_file(io::join_path(directory, kNewDirectoryMark), {});
}

}  // namespace millrace::log
