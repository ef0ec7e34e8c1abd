#include "io/posix_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "io/descriptor.h"
#include "io/posix_error.h"
#include "io/posix_file.h"

namespace millrace::io {

namespace {

constexpr const char* kLockName = ".lock";

class PosixDirectoryLock final : public DirectoryLock {
 public:
  // Closing the descriptor releases the lock. The lock file is never deleted: otherwise two processes could
  // lock two different files of the same name.
  explicit PosixDirectoryLock(std::shared_ptr<const Descriptor> descriptor)
      : descriptor_(std::move(descriptor)) {}

 private:
  std::shared_ptr<const Descriptor> descriptor_;
};

// Since Linux 5.8 syncfs() reports the failed writes of any file since its descriptor was opened, and since 5.17
// those of the file system's journal. Stacked and network file systems may not pass it on.
bool syncfs_reports_errors(int descriptor) {
  struct statfs status{};
  utsname system{};
  return ::fstatfs(descriptor, &status) == 0 &&
         (status.f_type == EXT4_SUPER_MAGIC || status.f_type == XFS_SUPER_MAGIC) && ::uname(&system) == 0 &&
         ::strverscmp(system.release, "5.17") >= 0;
}

int open_flags(OpenMode mode) {
  switch (mode) {
    case OpenMode::read:
      return O_RDONLY;
    case OpenMode::write:
      return O_RDWR;
    case OpenMode::create:
      return O_RDWR | O_CREAT;
    case OpenMode::create_new:
      return O_RDWR | O_CREAT | O_EXCL;
  }
  ASSERT(false);
}

}  // namespace

std::string normalised(const std::string& path) {
  return without_trailing_slash(std::filesystem::path(path).lexically_normal().string());
}

PosixDisk::PosixDisk(PosixDiskOptions options)
    : descriptors_(std::make_shared<DescriptorCache>(options.descriptors_max)),
      workers_(options.threads, "disk"),
      syncers_(options.sync_threads, "sync"),
      segment_syncers_(options.segment_threads, "segment"),
      readers_(options.read_threads, "read"),
      writers_(options.write_threads, "write") {}

Error PosixDisk::failure(int number, std::string_view what, const std::string& path) const {
  Error error = posix_error(number, what, path);
  if (is_medium_failure(number)) descriptors_->report(path, error);
  return error;
}

PosixDisk::~PosixDisk() {
  stop();
}

void PosixDisk::stop() {
  workers_.stop();
  readers_.stop();
  syncers_.stop();
  segment_syncers_.stop();
  writers_.stop();
  descriptors_->stop_closing();
}

Result<std::shared_ptr<File>> PosixDisk::open(const std::string& path, OpenMode mode) {
  if (mode == OpenMode::create || mode == OpenMode::create_new) TRY(descriptors_->unsevered(path));
  TRY_ASSIGN(std::shared_ptr<PosixFile> file, PosixFile::open(descriptors_, path, open_flags(mode)));
  return std::shared_ptr<File>(std::move(file));
}

Status PosixDisk::rename(const std::string& from, const std::string& to) {
  TRY(descriptors_->unsevered(from));
  const std::string source = normalised(from);
  const std::string target = normalised(to);
  const std::unique_lock names(descriptors_->names_mutex());
  if (source == target) return {};
  if (::access(source.c_str(), F_OK) != 0) return failure(errno, "rename", from);
  // Files that are open under the target's name lose this name. If the rename then fails, they can still be
  // used through the descriptor that stays open.
  for (PosixFile* file : descriptors_->files_at(target, false)) file->become_orphan();
  if (::rename(source.c_str(), target.c_str()) != 0) return failure(errno, "rename", from);
  for (PosixFile* file : descriptors_->files_at(source, true)) {
    descriptors_->erase_name(*file);
    file->location_ = target + file->location_.substr(source.size());
    descriptors_->add_name(*file);
  }
  return {};
}

Status PosixDisk::remove(const std::string& path) {
  TRY(descriptors_->unsevered(path));
  const std::string name = normalised(path);
  struct stat status{};
  if (::lstat(name.c_str(), &status) != 0) return failure(errno, "remove", path);
  if (S_ISDIR(status.st_mode)) return failure(EISDIR, "remove", path);
  orphan(name, false);
  if (::unlink(name.c_str()) != 0) return failure(errno, "remove", path);
  return {};
}

Status PosixDisk::remove_tree(const std::string& path) {
  TRY(descriptors_->unsevered(path));
  const std::string name = normalised(path);
  orphan(name, true);
  std::error_code failed;
  std::filesystem::remove_all(name, failed);
  if (failed) return failure(failed.value(), "remove", path);
  return {};
}

// Unlinking a large file takes long, so callers do it after this, without the names mutex.
void PosixDisk::orphan(const std::string& name, bool below) {
  const std::unique_lock names(descriptors_->names_mutex());
  for (PosixFile* file : descriptors_->files_at(name, below)) file->become_orphan();
}

Status PosixDisk::make_directories(const std::string& path) {
  TRY(descriptors_->unsevered(path));
  std::error_code failed;
  std::filesystem::create_directories(normalised(path), failed);
  if (failed) return failure(failed.value(), "make directory", path);
  return {};
}

// If no descriptor is free, closes that of a file, which is reopened when it is needed. Otherwise
// sync_directory could fail for lack of descriptors, and callers would treat that as a failing disk.
int PosixDisk::open_directory(const std::string& path) const {
  int directory = -1;
  while ((directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0) {
    const int number = errno;
    const bool out_of_descriptors = number == EMFILE || number == ENFILE;
    if (number == EINTR || (out_of_descriptors && descriptors_->close_one())) continue;
    errno = number;
    break;
  }
  return directory;
}

Status PosixDisk::sync_directory(const std::string& path) {
  TRY(descriptors_->unsevered(path));
  const Descriptor directory(open_directory(path));
  if (directory.get() < 0) return failure(errno, "open", path);
  if (::fsync(directory.get()) != 0) {
    // Whatever the reason, data that should be durable may be lost: never report a temporary error.
    const Error error(ErrorCode::io_error, "sync " + path + ": " + posix_message(errno));
    descriptors_->report(path, error);
    return error;
  }
  return {};
}

// It uses the lock's descriptor, which is older than all writes, so that no other program's syncfs() can take an
// error away. An error is reported only once; therefore a lock serves only once.
bool PosixDisk::write_back(const std::string& directory) {
  const std::string name = normalised(directory);
  std::shared_ptr<const Descriptor> lock;
  {
    const std::lock_guard guard(locks_mutex_);
    if (const auto entry = locks_.extract(name)) lock = entry.mapped().lock();
  }
  struct stat status{};
  if (!lock || !descriptors_->unsevered(directory).ok() || ::fstat(lock->get(), &status) != 0) return false;
  using enum PosixFile::WriteBack;
  const auto change_all = [&](PosixFile::WriteBack from, PosixFile::WriteBack to) {
    const std::unique_lock names(descriptors_->names_mutex());
    for (PosixFile* file : descriptors_->files_at(name, true)) {
      const std::lock_guard opening(file->open_mutex_);
      if (file->device_ == status.st_dev) file->change_write_back(from, to);  // a link may lead elsewhere
    }
  };
  change_all(none, running);
  // ext4 without a journal writes its last blocks after it has flushed the device's cache: fsync() flushes again.
  const bool durable =
      ::syncfs(lock->get()) == 0 && ::fsync(lock->get()) == 0 && syncfs_reports_errors(lock->get());
  change_all(running, durable ? done : none);
  return durable;
}

Result<std::vector<DirectoryEntry>> PosixDisk::list(const std::string& path) {
  const int descriptor = open_directory(path);
  DIR* directory = descriptor < 0 ? nullptr : ::fdopendir(descriptor);
  if (directory == nullptr) return failure(errno, "list", path);
  std::vector<DirectoryEntry> entries;
  int failed = 0;
  for (;;) {
    errno = 0;
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream
    const dirent* entry = ::readdir(directory);
    if (entry == nullptr) {
      failed = errno;
      break;
    }
    const std::string_view name(entry->d_name);
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN || entry->d_type == DT_LNK) {
      struct stat status{};
      is_directory = ::fstatat(::dirfd(directory), entry->d_name, &status, 0) == 0 && S_ISDIR(status.st_mode);
    }
    entries.push_back({.name = std::string(name), .is_directory = is_directory});
  }
  ::closedir(directory);
  if (failed != 0) return failure(failed, "list", path);
  std::ranges::sort(entries, {}, &DirectoryEntry::name);
  return entries;
}

bool PosixDisk::exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

Result<uint64_t> PosixDisk::free_bytes(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0) return failure(errno, "stat file system of", path);
  return static_cast<uint64_t>(status.f_bavail) * status.f_frsize;
}

Result<uint64_t> PosixDisk::total_bytes(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0) return failure(errno, "stat file system of", path);
  return static_cast<uint64_t>(status.f_blocks) * status.f_frsize;
}

Result<std::unique_ptr<DirectoryLock>> PosixDisk::lock_directory(const std::string& path) {
  const std::string name = join_path(path, kLockName);
  Descriptor descriptor(::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (descriptor.get() < 0) return failure(errno, "open", name);
  // An open-file-description lock belongs to this open file, so it also excludes other brokers in this
  // process.
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  if (::fcntl(descriptor.get(), F_OFD_SETLK, &lock) != 0) {
    if (errno == EAGAIN || errno == EACCES)
      return Error(ErrorCode::already_exists, path + " is in use by another process or broker");
    return failure(errno, "lock", name);
  }
  auto held = std::make_shared<const Descriptor>(descriptor.release());
  const std::lock_guard guard(locks_mutex_);
  std::erase_if(locks_, [](const auto& entry) { return entry.second.expired(); });
  locks_[normalised(path)] = held;
  return std::unique_ptr<DirectoryLock>(std::make_unique<PosixDirectoryLock>(std::move(held)));
}

void PosixDisk::run(Loop& home, std::function<void()> work, std::function<void()> done) {
  run_in(Lane::background, home, std::move(work), std::move(done));
}

WorkerPool& PosixDisk::pool_of(Lane lane) {
  switch (lane) {
    case Lane::background:
      return workers_;
    case Lane::sync:
      return syncers_;
    case Lane::segments:
      return segment_syncers_;
    case Lane::read:
      return readers_;
    case Lane::write:
      return writers_;
  }
  ASSERT(false);
}

void PosixDisk::run_in(Lane lane, Loop& home, std::function<void()> work, std::function<void()> done) {
  if (!done) return pool_of(lane).run(std::move(work));
  pool_of(lane).run([&home, work = std::move(work), done = std::move(done)]() mutable {
    work();
    work = nullptr;  // frees what the work captured before `done` is posted
    home.post(std::move(done));
  });
}

}  // namespace millrace::io
