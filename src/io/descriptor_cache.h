// Keeps track of the files with an open descriptor, and of the current name of each open file.
//
// A PosixFile stays valid while its descriptor is closed: the descriptor is opened on demand and closed again
// when more than `limit` are open (second-chance order, close to LRU). A descriptor in use is pinned and
// never closed.
//
// Locks, in the order in which they may be taken: the names mutex (shared to open a descriptor by name,
// exclusive to change names), the file's open mutex, the ring mutex (the open descriptors). Using an open
// descriptor takes no lock.
#pragma once

#include <atomic>
#include <cstddef>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <vector>

#include "io/disk.h"
#include "io/worker_pool.h"

namespace millrace::io {

class PosixFile;

class DescriptorCache {
 public:
  /// At most `limit` descriptors (at least 1) stay open, or more if more are in use at the same time.
  explicit DescriptorCache(size_t limit) : limit_(limit == 0 ? 1 : limit) {}

  /// Sets the callback for disk failures (the "watch"). Call it while nothing else uses the disk. Files may
  /// outlive the disk and still call the watch.
  void watch_failures(FailureWatch watch) { failure_watch_ = std::move(watch); }
  /// Reports a failure to the watch.
  void report(const std::string& path, const Error& error) const {
    if (failure_watch_) failure_watch_(path, error);
  }

  /// From now on every change of the disk through these files fails. Thread-safe.
  void sever() { severed_.store(true, std::memory_order_release); }
  /// Called before each change to the disk. After sever(), returns io_error and reports the error to the
  /// watch.
  Status unsevered(const std::string& path) const {
    if (!severed_.load(std::memory_order_acquire)) return {};
    Error error(ErrorCode::io_error, path + ": the disk was taken offline");
    report(path, error);
    return error;
  }

  std::shared_mutex& names_mutex() { return names_mutex_; }
  // Call these with names_mutex() held exclusively. Files are found by their current name
  // (PosixFile::location_).
  void add_name(PosixFile& file);
  void erase_name(PosixFile& file);
  /// The files at `path`; with `below` also those inside the directory `path`.
  std::vector<PosixFile*> files_at(const std::string& path, bool below);

  /// Records the new `descriptor` of `file`, pinned once for the caller, and closes others above the limit.
  void opened(PosixFile& file, int descriptor);
  /// Forgets `file`, which then closes its descriptor itself.
  void forget(PosixFile& file);
  /// Closes one descriptor that is not in use. False if there is none.
  bool close_one();
  /// Descriptors open now.
  size_t open_count() const;

  /// Orphans are removed files whose descriptor stays open for readers that still hold them. Call these three
  /// with names_mutex() held exclusively.
  bool may_keep_orphan() const { return orphans_ < limit_ / 2 + 1; }
  void orphan_kept() { ++orphans_; }
  void orphan_gone() { --orphans_; }
  /// Closes the descriptor of a removed file on a separate thread. Closing frees the file's blocks, which
  /// takes seconds for a few gigabytes if the file system also discards (trims) them. The caller must hold no
  /// lock.
  void close_orphan(int descriptor);
  /// Waits until all descriptors given to close_orphan() are closed. Later calls of close_orphan() close in
  /// the calling thread. Call it before the last reference to this object is released.
  void stop_closing() { closer_.stop(); }

 private:
  /// Takes a descriptor that is not in use out of the ring, for the caller to close; -1 if there is none.
  /// Skips files with unsynced writes unless `also_unsynced`: the kernel reports a failed write-back only to
  /// descriptors that were open at that time.
  int evict(bool also_unsynced);
  int evict_any();

  const size_t limit_;
  FailureWatch failure_watch_;
  std::atomic<bool> severed_{false};
  std::shared_mutex names_mutex_;
  std::multimap<std::string, PosixFile*> names_;
  size_t orphans_ = 0;

  mutable std::mutex ring_mutex_;
  std::vector<PosixFile*> ring_;
  size_t hand_ = 0;

  WorkerPool closer_{1, "close"};
};

}  // namespace millrace::io
