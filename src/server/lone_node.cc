#include "server/lone_node.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/binary/crc32c.h"
#include "io/local_file.h"
#include "io/posix_host.h"

namespace millrace::server {
namespace {

namespace fs = std::filesystem;

fs::path state_directory() {
  const fs::path state = io::environment_variable("XDG_STATE_HOME").value_or("");
  if (state.is_absolute()) return state / "millrace";
  const fs::path home = io::environment_variable("HOME").value_or("");
  return home.is_absolute() ? home / ".local/state/millrace" : fs::path();
}

/// Where the file system is mounted that holds `path`, or that would hold it if it were created.
fs::path mount_point_of(const fs::path& path) {
  std::error_code ignored;
  fs::path point;
  dev_t device = 0;
  for (fs::path at = fs::weakly_canonical(path, ignored);; at = at.parent_path()) {
    if (struct stat found{}; ::stat(at.c_str(), &found) == 0) {
      if (!point.empty() && found.st_dev != device) return point;
      point = at;
      device = found.st_dev;
    }
    if (!at.has_relative_path()) return point;
  }
}

}  // namespace

std::string default_directory_record(const std::vector<std::string>& log_dirs) {
  std::error_code ignored;
  const fs::path state = state_directory();
  const auto holds_state = [&](const std::string& data) {
    return !state.lexically_relative(fs::absolute(data, ignored)).string().starts_with("..");
  };
  if (state.empty() || std::ranges::any_of(log_dirs, holds_state)) return "";
  fs::create_directories(state, ignored);
  if (::access(state.c_str(), W_OK) != 0) return "";

  const std::string& first = log_dirs.front();
  const std::string record = (state / fmt::format("log-dirs-{:08x}", crc32c(as_bytes(first)))).string();
  const std::string mounts_file = record + ".mounts";
  std::string mounts;
  for (const std::string& data : log_dirs) mounts += mount_point_of(data).string() + "\n";
  const Result<std::string> mounts_before = io::read_local_file(mounts_file);
  const auto exists = [&](const std::string& data) { return fs::exists(fs::symlink_status(data, ignored)); };
  const auto has_data = [&](const std::string& data) {
    return fs::exists(fs::path(data) / "meta.properties", ignored);
  };
  // If the directories are gone but their disks are there, the user has removed them to begin anew.
  if (mounts_before.ok() && *mounts_before == mounts && std::ranges::none_of(log_dirs, exists))
    fs::remove(record, ignored);
  if (!fs::exists(record, ignored) || std::ranges::all_of(log_dirs, has_data))
    std::ofstream(mounts_file) << mounts;
  return record;
}

bool is_clock_synchronized() {
  timex query{};
  const int state = ::adjtimex(&query);
  return state >= 0 && state != TIME_ERROR;
}

}  // namespace millrace::server
