// The Disk implementation for the local file system.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "io/descriptor_cache.h"
#include "io/disk.h"
#include "io/worker_pool.h"

namespace millrace::io {

class Descriptor;

struct PosixDiskOptions {
  size_t descriptors_max = 8000;  // open at the same time, besides those in use
  size_t threads = 4;             // for run()
  // Time for fdatasync of 100 dirty files of 4 KiB each, ext4 on virtio: 1 thread 1571 ms, 4: 260, 8: 157,
  // 16: 81, 32: 95 (on a loaded machine; the file system's journal commits them together).
  size_t sync_threads = 16;
  size_t segment_threads = 64;  // threads start only when all others are busy
  size_t read_threads = 16;
  size_t write_threads = 16;
};

class PosixDisk final : public Disk {
 public:
  explicit PosixDisk(PosixDiskOptions options);
  /// Calls stop(). Files may outlive the disk.
  ~PosixDisk() override;

  void watch_failures(FailureWatch watch) override { descriptors_->watch_failures(std::move(watch)); }
  Result<std::shared_ptr<File>> open(const std::string& path, OpenMode mode) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& path) override;
  /// Also succeeds if there is nothing at `path`.
  Status remove_tree(const std::string& path) override;
  Status make_directories(const std::string& path) override;
  Status sync_directory(const std::string& path) override;
  Result<std::vector<DirectoryEntry>> list(const std::string& path) override;
  bool exists(const std::string& path) override;
  Result<uint64_t> free_bytes(const std::string& path) override;
  Result<uint64_t> total_bytes(const std::string& path) override;
  Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) override;
  /// Thread-safe; work starts in the order of the calls. `home` must exist until stop() has returned.
  void run(Loop& home, std::function<void()> work, std::function<void()> done) override;
  void run_in(Lane lane, Loop& home, std::function<void()> work, std::function<void()> done) override;

  /// syncfs() for the file system of `directory`, which must be locked; only the first call for a lock acts.
  /// If the kernel vouches for it, the next syncs of the open files below `directory` are free: then the result
  /// is true. Errors are left to the syncs of single files. Blocks.
  bool write_back(const std::string& directory);
  /// Behaves as if the process had died: written data stay as they are (in the page cache, perhaps unsynced),
  /// and nothing more is changed. Every later change fails with io_error and is reported as a failure of the
  /// medium. Used to kill one broker while its process continues. From any thread.
  void sever() { descriptors_->sever(); }
  /// Finishes the work given to run() and joins the threads; run() must not be called afterwards. Stop the
  /// disk before the loops, otherwise completions are lost.
  void stop();
  /// Number of work items given to run() that wait for a thread.
  size_t queued() const {
    return workers_.queued() + syncers_.queued() + readers_.queued() + writers_.queued();
  }
  size_t open_descriptors() const { return descriptors_->open_count(); }

 private:
  /// Returns a descriptor, or -1 with errno set.
  int open_directory(const std::string& path) const;
  WorkerPool& pool_of(Lane lane);
  void orphan(const std::string& name, bool below);
  /// As posix_error(), and reports failures of the medium to the callback set by watch_failures().
  Error failure(int number, std::string_view what, const std::string& path) const;

  std::shared_ptr<DescriptorCache> descriptors_;
  std::mutex locks_mutex_;
  std::map<std::string, std::weak_ptr<const Descriptor>> locks_;  // by normalised directory, for write_back()
  WorkerPool workers_;
  WorkerPool syncers_;
  WorkerPool segment_syncers_;
  WorkerPool readers_;
  WorkerPool writers_;
};

/// "a//b/./c/" -> "a/b/c".
std::string normalised(const std::string& path);

}  // namespace millrace::io
