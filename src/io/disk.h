// The only interface to files. Calls block and may come from any thread. Operations that may take long (open,
// roll, sync, uncached reads, recovery) belong inside run(): it runs them on a small thread pool and posts
// the completion to the caller's loop. In the simulator the operation and its completion both run on that
// loop, at a time that the simulator chooses.
//
// Durability: written bytes are durable after File::sync (fdatasync); a create, rename or remove is durable
// after sync_directory of the parent directory. A failed sync is never retried: the caller takes the
// directory offline.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "io/loop.h"

namespace millrace::io {

/// An open file. Positional reads and writes only; safe from several threads at once, except that the caller
/// must serialise writes and truncation. The descriptor behind it may be closed and reopened.
class File {
 public:
  virtual ~File() = default;
  /// Reads up to out.size() bytes at `position`; fewer only at the end of the file. Errors: io_error.
  virtual Result<size_t> read_at(uint64_t position, MutableByteView out) const = 0;
  /// As read_at, but reads only from the page cache (RWF_NOWAIT); nullopt if the read would block.
  virtual Result<std::optional<size_t>> read_at_cached(uint64_t position, MutableByteView out) const = 0;
  /// Writes all pieces, gathered, at `position`. After an error the content from `position` on is undefined:
  /// the caller must truncate before it appends anything else. Errors: no_space, io_error.
  virtual Status write_at(uint64_t position, std::span<const ByteView> pieces) = 0;
  Status write_at(uint64_t position, ByteView bytes) {
    return write_at(position, std::span<const ByteView>(&bytes, 1));
  }
  virtual Status truncate(uint64_t size) = 0;
  /// fdatasync. After a failure, everything written since the last successful sync may be lost for good.
  virtual Status sync() = 0;
  /// Hint that the page cache need not keep this range, as it was read only once. Unsynced writes are kept.
  virtual void forget_cached(uint64_t position, size_t length) const {
    (void)position;
    (void)length;
  }
  /// Reserves blocks up to `size` without changing the file's size; best effort.
  virtual void reserve(uint64_t size) = 0;
  virtual Result<uint64_t> size() const = 0;
  virtual const std::string& path() const = 0;
};

/// A byte range of a file as part of a Payload: `net` sends it from the page cache.
struct FileRegion final : ForeignBytes {
  std::shared_ptr<const File> file;
  uint64_t position = 0;
  size_t length = 0;

  FileRegion(std::shared_ptr<const File> f, uint64_t p, size_t n)
      : file(std::move(f)), position(p), length(n) {}
  size_t size() const override { return length; }
};

enum class OpenMode : uint8_t {
  read,        // must exist
  write,       // must exist, read and write
  create,      // read and write, created if absent
  create_new,  // read and write, must not exist (already_exists)
};

struct DirectoryEntry {
  std::string name;
  bool is_directory = false;
};

/// A lane is a class of blocking disk work. Each lane has its own queue, so that work in one lane never waits
/// behind work in another.
enum class Lane : uint8_t {
  background,  // recovery, retention, compaction, checkpoints: may take long
  sync,        // fdatasync that a reply waits for, and recording how far logs are synced
  read,        // reads that a client waits for
};

class DirectoryLock {
 public:
  virtual ~DirectoryLock() = default;  // releases the lock
};

/// Called when an operation fails because of the storage device or its file system. `path` is the path given
/// to the operation.
using FailureWatch = std::function<void(const std::string& path, const Error& error)>;

class Disk {
 public:
  virtual ~Disk() = default;

  /// `watch` is called for every permanent failure: an input/output error, a file system that disappeared or
  /// became read-only (not: no space, no such name, no free descriptors). It runs on the thread that met the
  /// failure, possibly under locks: it may record the failure and post to a loop, but must not use the disk.
  /// Set it while nothing else uses the disk.
  virtual void watch_failures(FailureWatch watch) { (void)watch; }

  /// Errors: not_found, already_exists, no_space, io_error.
  virtual Result<std::shared_ptr<File>> open(const std::string& path, OpenMode mode) = 0;
  virtual Status rename(const std::string& from, const std::string& to) = 0;  // replaces `to`
  virtual Status remove(const std::string& path) = 0;                         // file; not_found if absent
  virtual Status remove_tree(const std::string& path) = 0;
  virtual Status make_directories(const std::string& path) = 0;
  virtual Status sync_directory(const std::string& path) = 0;
  /// Entries sorted by name, without "." and "..".
  virtual Result<std::vector<DirectoryEntry>> list(const std::string& path) = 0;
  virtual bool exists(const std::string& path) = 0;
  /// Bytes free for this process on the file system that holds `path`.
  virtual Result<uint64_t> free_bytes(const std::string& path) = 0;
  virtual Result<uint64_t> total_bytes(const std::string& path) = 0;
  /// Locks the directory, also against other processes, until the result is destroyed; already_exists if it
  /// is locked.
  virtual Result<std::unique_ptr<DirectoryLock>> lock_directory(const std::string& path) = 0;

  /// Runs `work` on a thread that may block, then posts `done` to `home`. Uses the background lane.
  virtual void run(Loop& home, std::function<void()> work, std::function<void()> done) = 0;
  /// As run(), in the given lane. A disk without lanes has one queue for all work.
  virtual void run_in(Lane lane, Loop& home, std::function<void()> work, std::function<void()> done) {
    (void)lane;
    run(home, std::move(work), std::move(done));
  }

  /// As remove(), but a missing file is no error.
  Status remove_if_exists(const std::string& path);
  /// Reads a whole file of at most `max_bytes` (limit_exceeded otherwise).
  Result<Bytes> read_file(const std::string& path, size_t max_bytes);
  /// Writes `path`.tmp, syncs it, renames it over `path` and syncs the directory: after a crash the file has
  /// either the old or the new content.
  Status replace_file(const std::string& path, ByteView content);
};

/// "a/b" + "c" -> "a/b/c".
std::string join_path(std::string_view directory, std::string_view name);
/// The directory part of a path ("." if there is none).
std::string parent_path(std::string_view path);

}  // namespace millrace::io
