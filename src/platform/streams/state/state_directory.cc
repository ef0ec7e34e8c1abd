#include "platform/streams/state/state_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <mutex>
#include <set>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "io/posix_error.h"
#include "platform/streams/state/rocks_backend.h"

namespace millrace::streams {
namespace {

constexpr std::string_view kStateVersion = "1";
constexpr std::string_view kStateFile = "millrace-state.properties";

std::vector<std::string> subdirectories_of(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end; at.increment(error))
    if (at->is_directory(error)) names.push_back(at->path().filename());
  std::sort(names.begin(), names.end());
  return names;
}

Result<std::string> state_path_below(std::string_view parent, std::string_view name) {
  if (name.empty() || name == "." || name == ".." || name == kStateFile ||
      name.find_first_of(std::string_view("/\0", 2)) != name.npos)
    return Error(ErrorCode::invalid_argument, fmt::format("'{}' is not a valid name of a directory", name));
  return fmt::format("{}/{}", parent, name);
}

/// Files that disappear meanwhile count as empty.
uintmax_t bytes_below(const std::filesystem::path& path) {
  uintmax_t sum = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(path, error), end; !error && at != end;
       at.increment(error)) {
    std::error_code no_file;
    if (const uintmax_t size = at->file_size(no_file); !no_file) sum += size;
  }
  return sum;
}

class LockedStateDirectory final : public StateDirectory {
 public:
  LockedStateDirectory(std::string path, const StateLimits& limits)
      : path_(std::move(path)), file_(fmt::format("{}/{}", path_, kStateFile)), limits_(limits) {}
  ~LockedStateDirectory() override {
    ASSERT(in_use_.empty());
    if (descriptor_ >= 0) ::close(descriptor_);
  }

  Status lock() {
    std::error_code error;
    if (std::filesystem::create_directories(path_, error))
      std::filesystem::permissions(path_, std::filesystem::perms::owner_all, error);
    if (error) return io::posix_error(error.value(), "create the state directory", path_);
    // The usual place is below /tmp, where another user could have prepared it.
    struct stat about = {};
    if (::lstat(path_.c_str(), &about) != 0) return io::posix_error(errno, "read", path_);
    if (about.st_uid != ::geteuid() && about.st_uid != 0)
      return refusal(ErrorCode::permission_denied, "belongs to another user", "change its owner");
    // Directories that no task needs are deleted, so a directory with other content is never taken over.
    if (!std::filesystem::exists(file_, error) && !applications().empty())
      return refusal(ErrorCode::invalid_argument, "has files of another program", "empty it");
    descriptor_ = ::open(file_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (descriptor_ < 0) return io::posix_error(errno, "open", file_);
    if (::flock(descriptor_, LOCK_EX | LOCK_NB) == 0) return {};
    if (errno != EWOULDBLOCK) return io::posix_error(errno, "lock", file_);
    return refusal(ErrorCode::already_exists, "is in use by another process", "stop that process");
  }

  Status check_or_write_identity(std::string_view service_id) {
    const std::string expected = fmt::format("version={}\nservice.id={}\n", kStateVersion, service_id);
    TRY_ASSIGN(const std::string found, io::read_local_file(file_));
    if (found == expected) return {};
    if (found.empty()) {
      if (::write(descriptor_, expected.data(), expected.size()) != std::ssize(expected) ||
          ::fsync(descriptor_) != 0)
        return io::posix_error(errno, "write", file_);
      return {};
    }
    std::string_view rest = found;
    take_prefix(rest, "version=");
    const std::string_view version = take_until(rest, '\n');
    take_prefix(rest, "service.id=");
    return refusal(ErrorCode::invalid_argument,
                   version == kStateVersion
                       ? fmt::format("belongs to the service '{}', not to '{}'",
                                     bounded_text(take_until(rest, '\n')), service_id)
                       : fmt::format("has format version {}, but this program reads version {}",
                                     bounded_text(version), kStateVersion),
                   "delete it (state is restored from the changelog topics)");
  }

  Result<std::unique_ptr<TaskState>> open_task(std::string_view application, std::string_view task,
                                               std::vector<StoreSpec> specs, StateOptions options) override {
    if (specs.empty()) return TaskState::in_memory({}, std::move(options));
    TRY_ASSIGN(const std::string path, task_path(application, task));
    auto state = open_at(path, specs, options);
    if (state.code() != ErrorCode::corrupt) return state;
    return open_at(path, specs, options);  // the first attempt has deleted the database
  }

  std::vector<std::string> applications() const override {
    std::vector<std::string> names = subdirectories_of(path_);
    std::erase(names, "lost+found");
    return names;
  }
  std::vector<std::string> tasks(std::string_view application) const override {
    const Result<std::string> path = state_path_below(path_, application);
    return path ? subdirectories_of(*path) : std::vector<std::string>();
  }
  Status remove_task(std::string_view application, std::string_view task) override {
    TRY_ASSIGN(const std::string path, task_path(application, task));
    return remove(path);
  }
  service::Budget& shared_cache() override { return shared_cache_; }
  Status remove_application(std::string_view application) override {
    TRY_ASSIGN(const std::string path, state_path_below(path_, application));
    return remove(path);
  }

 private:
  Error refusal(ErrorCode code, std::string_view reason, std::string_view remedy) const {
    return Error(code, fmt::format("the state directory {} {}: set state.dir (for SQL: "
                                   "ksql.streams.state.dir) to another directory, or {}",
                                   path_, reason, remedy));
  }

  Result<std::string> task_path(std::string_view application, std::string_view task) const {
    TRY_ASSIGN(const std::string parent, state_path_below(path_, application));
    return state_path_below(parent, task);
  }

  Result<std::unique_ptr<TaskState>> open_at(const std::string& path, const std::vector<StoreSpec>& specs,
                                             const StateOptions& options) {
    std::call_once(rocks_loaded_, [&] { rocks_ = load_rocksdb(limits_.block_cache_bytes); });
    if (!rocks_) return rocks_.error();
    TRY(reserve(path));
    const auto close_backend = [this, path](StateBackend* backend) {
      delete backend;
      release(path);
    };
    const auto has_room = [this, path, transient = options.transient] { return check_room(path, transient); };
    return TaskState::open({open_rocks_backend(*rocks_, path, has_room).release(), close_backend}, specs,
                           options);
  }

  Status check_room(const std::filesystem::path& task, bool transient) const {
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(path_, error);
    if (error) return io::posix_error(error.value(), "read the free space of", path_);
    const uintmax_t reserve = limits_.free_bytes_min >= 0 ? static_cast<uintmax_t>(limits_.free_bytes_min)
                                                          : std::min(uintmax_t{2} << 30, space.capacity / 10);
    // A transient query needs twice the reserve, so it fails before the persistent ones do.
    if (space.available / (transient ? 2 : 1) < reserve)
      return Error(
          ErrorCode::no_space,
          fmt::format("the disk of the state directory has only {} bytes free (ksql.state.free.bytes.min)",
                      space.available));
    if (!transient || bytes_below(task.parent_path()) <= static_cast<uintmax_t>(limits_.transient_bytes_max))
      return {};
    return Error(ErrorCode::no_space,
                 fmt::format("the query's state exceeds {} bytes (ksql.query.transient.max.bytes.state): "
                             "create a table instead",
                             limits_.transient_bytes_max));
  }

  Status remove(const std::string& path) {
    TRY(reserve(path));
    std::error_code error;
    std::filesystem::remove_all(path, error);
    release(path);
    if (error) return io::posix_error(error.value(), "remove", path);
    return {};
  }

  /// Gives the caller the sole use of a directory and of everything below it.
  Status reserve(const std::string& path) {
    const std::string prefix = path + '/';
    const std::lock_guard guard(mutex_);
    for (const std::string& other : in_use_)
      if (other.starts_with(prefix) || prefix.starts_with(other))
        return Error(ErrorCode::already_exists, fmt::format("the state in {} is still in use", other));
    in_use_.insert(prefix);
    return {};
  }
  void release(const std::string& path) {
    const std::lock_guard guard(mutex_);
    in_use_.erase(path + '/');
  }

  const std::string path_;
  const std::string file_;
  const StateLimits limits_;
  service::Budget shared_cache_{limits_.shared_cache_bytes};
  int descriptor_ = -1;
  std::once_flag rocks_loaded_;
  Result<std::shared_ptr<RocksSettings>> rocks_ = ErrorCode::not_found;
  std::mutex mutex_;  // protects in_use_
  std::set<std::string> in_use_;
};

}  // namespace

Result<std::unique_ptr<StateDirectory>> StateDirectory::open(const std::string& path,
                                                             std::string_view service_id,
                                                             const StateLimits& limits) {
  auto directory = std::make_unique<LockedStateDirectory>(path, limits);
  TRY(directory->lock());
  TRY(directory->check_or_write_identity(service_id));
  return std::unique_ptr<StateDirectory>(std::move(directory));
}

}  // namespace millrace::streams
