#include "log/log_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "log/segment/file_names.h"
#include "log/segment/segment.h"
#include "log/sync_plan.h"

namespace millrace::log {

Status LogDirectory::rename_for_removal(const std::string& new_path) {
  TRY(disk_.rename(path_, new_path));
  closed_ = true;
  pending_.clear();  // removed with the directory
  path_ = new_path;
  return {};
}

Status LogDirectory::usable() const {
  if (closed_) return Error(ErrorCode::closed, fmt::format("{} is closed", path_));
  if (failed_) {
    return Error(ErrorCode::kafka_storage_error,
                 fmt::format("{} failed earlier and takes no more writes", path_));
  }
  return {};
}

void LogDirectory::note_created() {
  parent_dirty_ = true;
  ++names_version_;
}

void LogDirectory::fill_in(SyncPlan& plan) const {
  plan.names_version = names_version_;
  plan.files = unsynced_;
  if (names_version_ != names_synced_) plan.directories.push_back(path_);
  if (parent_dirty_) plan.directories.push_back(io::parent_path(path_));
}

void LogDirectory::synced(const SyncPlan& plan) {
  std::erase_if(unsynced_, [&](const std::shared_ptr<io::File>& file) {
    return std::ranges::contains(plan.files, file);
  });
  names_synced_ = std::max(names_synced_, plan.names_version);
  parent_dirty_ = parent_dirty_ && plan.directories.empty();
}

Status LogDirectory::retire(const Segment& segment, int64_t due_mono_ms) {
  PendingRemoval removal;
  removal.due_mono_ms = due_mono_ms;
  for (const FileKind kind : kSegmentFileKinds) {
    const std::string path = segment.path_of(kind);
    const std::string to = path + std::string(kDeletedSuffix);
    Status renamed = disk_.rename(path, to);
    if (!renamed) {
      if (renamed.code() == ErrorCode::not_found) continue;  // a lost segment is no failure of the disk
      return renamed;
    }
    removal.paths.push_back(to);
  }
  ++names_version_;
  pending_.push_back(std::move(removal));
  return {};
}

std::vector<std::string> LogDirectory::take_removals(Now now, bool all) {
  std::vector<std::string> paths;
  std::erase_if(pending_, [&](PendingRemoval& removal) {
    if (!all && removal.due_mono_ms > now.mono_ms) return false;
    std::move(removal.paths.begin(), removal.paths.end(), std::back_inserter(paths));
    return true;
  });
  return paths;
}

size_t LogDirectory::remove_pending(Now now, bool all) {
  return remove_files(disk_, take_removals(now, all), trace_);
}

size_t remove_files(io::Disk& disk, const std::vector<std::string>& paths, const Trace& trace) {
  size_t removed = 0;
  for (const std::string& path : paths) {
    const Status status = disk.remove(path);
    if (status) {
      ++removed;
    } else if (status.code() != ErrorCode::not_found) {
      trace.warn("{}: not removed; the next open tries again: {}", path, status.error().message);
    }
  }
  return removed;
}

}  // namespace millrace::log
