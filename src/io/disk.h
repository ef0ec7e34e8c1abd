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

class File;

/// A file in memory that is shared with the page cache (mmap). Stored bytes are like written ones: they
/// survive the end of the process, and are durable after File::sync. Thread-safe for ranges that do not
/// overlap. Errors of all calls: io_error, if a page could not be read or made writable.
class Mapping {
 public:
  virtual ~Mapping() = default;
  /// Copies `bytes` to `position`, and returns `crc` continued over them (CRC-32C, which costs nothing here).
  virtual Result<uint32_t> store(uint64_t position, ByteView bytes, uint32_t crc = 0) = 0;
  /// Stores a big-endian number at a multiple of 8, after all earlier stores. Even if the process is killed,
  /// the file has either the old or the new number.
  virtual Status store_atomically(uint64_t position, uint64_t number) = 0;
  virtual Status load(uint64_t position, MutableByteView out) const = 0;
  /// The memory itself, only as the source of a system call: a program that reads it can get SIGBUS.
  virtual ByteView view(uint64_t position, size_t length) const = 0;
  /// Fails if the kernel could not write a changed page back. The page may have its old content since.
  virtual Status check_write_back() const = 0;
};

/// A second handle of a file, whose writes bypass the page cache and are durable when they return (O_DIRECT and
/// O_DSYNC). Positions, lengths and memory addresses of its writes must be multiples of `block_bytes`. No other
/// write to the file may run meanwhile.
struct DirectFile {
  static constexpr size_t kBlockBytesMax = 4096;
  std::shared_ptr<File> file;
  size_t block_bytes = kBlockBytesMax;
};

/// Where the first `length` bytes of a range are at this moment: in `file`, at the same position, or, if that
/// is null, in `memory`. Use `memory` like Mapping::view(), and release it at once.
struct ByteSource {
  const File* file = nullptr;
  size_t length = 0;
  Slice memory{};
};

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
  /// Waits until the disk has taken the changes in this range, so that no sync has to wait behind them. They stay
  /// in the page cache, and are not durable yet. A failure counts as one of sync().
  virtual Status write_out(uint64_t /*position*/, size_t /*length*/) { return {}; }
  /// Hint that the page cache need not keep this range, as it was read only once. Unsynced writes are kept.
  virtual void forget_cached(uint64_t position, size_t length) const {
    (void)position;
    (void)length;
  }
  /// Reserves blocks up to `size` without changing the file's size, so that writes below `size` cannot fail for
  /// lack of space. False if there is no space, or if the file system cannot do it.
  virtual bool reserve(uint64_t size) = 0;
  virtual Result<uint64_t> size() const = 0;
  virtual const std::string& path() const = 0;

  /// For sending a range without copying it. The result covers at least one byte. Never blocks.
  virtual ByteSource source_of(uint64_t position, size_t length) const {
    (void)position;
    return {this, length};
  }
  /// Errors: invalid_argument (the file system has no direct writes), those of Disk::open.
  virtual Result<DirectFile> open_direct() { return ErrorCode::invalid_argument; }
  /// Maps the whole file, whose size must not change afterwards. Errors: invalid_argument (on this file system a
  /// store could fail although its blocks are reserved), io_error.
  virtual Result<std::unique_ptr<Mapping>> map() { return ErrorCode::invalid_argument; }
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
  segments,    // fdatasync of the new records in a segment: there may be a thousand at once
  read,        // reads that a client waits for
  write,       // writes of buffered records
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
  /// As run(), in the given lane. `done` may be empty. A disk without lanes has one queue for all work.
  virtual void run_in(Lane lane, Loop& home, std::function<void()> work, std::function<void()> done) {
    (void)lane;
    if (!done) done = [] {};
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
/// "a/b//" -> "a/b"; "/" stays.
std::string without_trailing_slash(std::string_view path);

}  // namespace millrace::io
