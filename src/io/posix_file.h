// A file whose descriptor may be closed and reopened (see descriptor_cache.h).
//
// Renames and removals through PosixDisk are tracked. A renamed file is reopened under its new name. A
// removed file keeps its descriptor (opened first if necessary) until the last handle is destroyed, so that
// readers of a deleted segment can finish. Removed files may use half of the descriptor limit. Beyond that,
// operations on a newly removed file fail with not_found. If another program renamed or replaced a file, its
// inode differs when it is reopened (io_error).
#pragma once

#include <sys/types.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "io/descriptor_cache.h"
#include "io/disk.h"

namespace millrace::io {

/// Keeps the descriptor of a PosixFile open as long as this object exists. Hold it only for the length of a
/// call, never while waiting; the file must outlive it.
class PinnedDescriptor {
 public:
  PinnedDescriptor() = default;
  PinnedDescriptor(PinnedDescriptor&& other) noexcept
      : file_(std::exchange(other.file_, nullptr)), descriptor_(std::exchange(other.descriptor_, -1)) {}
  PinnedDescriptor& operator=(PinnedDescriptor&& other) noexcept {
    std::swap(file_, other.file_);
    std::swap(descriptor_, other.descriptor_);
    return *this;
  }
  ~PinnedDescriptor();

  explicit operator bool() const { return file_ != nullptr; }
  int get() const { return descriptor_; }

 private:
  friend class PosixFile;
  /// Never releases the pin: the descriptor stays open until the file object is destroyed.
  void keep_for_ever() { file_ = nullptr; }
  PinnedDescriptor(const PosixFile* file, int descriptor) : file_(file), descriptor_(descriptor) {}

  const PosixFile* file_ = nullptr;
  int descriptor_ = -1;
};

class PosixFile final : public File {
 public:
  ~PosixFile() override;

  /// Opens `path` with open(2)'s `flags` and registers it in `cache`.
  static Result<std::shared_ptr<PosixFile>> open(std::shared_ptr<DescriptorCache> cache,
                                                 const std::string& path, int flags);

  Result<size_t> read_at(uint64_t position, MutableByteView out) const override;
  /// Also returns nullopt if the descriptor is closed, as opening it may block.
  Result<std::optional<size_t>> read_at_cached(uint64_t position, MutableByteView out) const override;
  Status write_at(uint64_t position, std::span<const ByteView> pieces) override;
  using File::write_at;
  Status truncate(uint64_t size) override;
  /// After one failure every later call fails too: the kernel discards what it could not write.
  Status sync() override;
  Status write_out(uint64_t position, size_t length) override;
  void forget_cached(uint64_t position, size_t length) const override;
  bool reserve(uint64_t size) override;
  Result<uint64_t> size() const override;
  Result<DirectFile> open_direct() override;
  Result<std::unique_ptr<Mapping>> map() override;
  /// The path given to open(), also after a rename.
  const std::string& path() const override { return path_; }

  /// The descriptor, opened if necessary.
  Result<PinnedDescriptor> pin() const;
  /// The descriptor if it is open; never blocks.
  PinnedDescriptor pin_if_open() const;
  /// Whether all of [position, position + length) is in the page cache, as far as that can be determined
  /// without waiting. False if the descriptor is closed.
  bool is_cached(uint64_t position, size_t length) const;
  /// Whether PosixDisk::write_back() has made the file durable since its last change. sync() is then free.
  bool is_written_back() const { return write_back_ == WriteBack::done; }

 private:
  friend class DescriptorCache;
  friend class PinnedDescriptor;
  friend class PosixDisk;

  enum class WriteBack : uint8_t {
    none,
    running,
    done,
    never,  // the file can be changed through another handle or a mapping
  };
  static constexpr uint32_t kClosed = 0x8000'0000U;

  PosixFile(std::shared_ptr<DescriptorCache> cache, std::string path, std::string location, int flags);

  /// Pins the descriptor and opens it first if it is closed. The caller holds names_mutex(), shared or
  /// exclusive.
  Result<PinnedDescriptor> pin_named(int flags) const;
  void unpin() const { state_.fetch_sub(1, std::memory_order_release); }
  void change_write_back(WriteBack from, WriteBack to) { write_back_.compare_exchange_strong(from, to); }
  /// Call it after a change, even a failed one: a syncfs() that began earlier may have missed it.
  void note_changed();
  Error sync_error(int number);
  Status write_pieces(int descriptor, uint64_t position, std::span<const ByteView> pieces);
  Error error_of(int number, const char* what) const;
  /// Called when the file's name is removed or replaced: forgets the name and keeps the descriptor open if
  /// possible. The caller holds names_mutex() exclusively.
  void become_orphan();

  const std::shared_ptr<DescriptorCache> cache_;
  const std::string path_;
  const int reopen_flags_;

  // Guarded by names_mutex().
  std::string location_;  // the current path, normalised
  bool removed_ = false;
  bool orphan_ = false;  // removed; a pin that is never released keeps the descriptor open

  mutable std::mutex open_mutex_;  // one opener at a time
  mutable dev_t device_ = 0;       // identity of the file when it was first opened; guarded by open_mutex_
  mutable ino_t inode_ = 0;

  // The number of pins, or kClosed when there is no descriptor. The cache's ring mutex guards the change from
  // 0 pins to kClosed, and descriptor_.
  mutable std::atomic<uint32_t> state_{kClosed};
  mutable std::atomic<bool> recently_used_{false};
  mutable int descriptor_ = -1;
  size_t ring_index_ = SIZE_MAX;  // guarded by the ring mutex
  std::atomic<bool> unsynced_{false};
  std::atomic<bool> sync_failed_{false};
  std::atomic<WriteBack> write_back_{WriteBack::none};
};

}  // namespace millrace::io
