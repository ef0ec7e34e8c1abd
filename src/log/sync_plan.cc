#include "log/sync_plan.h"

namespace millrace::log {

Status SyncPlan::run(io::Disk& disk) const {
  for (const std::shared_ptr<io::File>& file : files) {
    Status status = file->sync();
    if (!status && status.code() != ErrorCode::not_found) return status;
  }
  const bool overtaken = epochs_on_disk && epochs_on_disk->load(std::memory_order_acquire) > epochs_version;
  for (const std::string& directory : directories) {
    // Replacing a file ends with a sync of its directory.
    if (!overtaken && !replacements.empty() && io::parent_path(replacements.front().first) == directory)
      continue;
    Status status = disk.sync_directory(directory);
    if (!status && status.code() != ErrorCode::not_found) return status;
  }
  for (const auto& [path, content] : replacements) {
    if (overtaken) break;
    Status status = disk.replace_file(path, as_bytes(content));
    if (!status && status.code() != ErrorCode::not_found) return status;
  }
  return {};
}

}  // namespace millrace::log
