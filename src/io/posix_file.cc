#include "io/posix_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "io/descriptor.h"
#include "io/posix_disk.h"
#include "io/posix_error.h"
#include "io/posix_mapping.h"

namespace millrace::io {
namespace {

// Pieces per pwritev; longer lists are written with several calls.
constexpr size_t kPiecesPerWrite = 256;
static_assert(kPiecesPerWrite <= IOV_MAX);

// cachestat(2), Linux 6.5; the C library of Debian 12 does not declare it yet.
constexpr long kCachestatNumber = 451;
struct CacheRange {
  uint64_t position;
  uint64_t length;
};
struct CacheState {
  uint64_t cached;
  uint64_t dirty;
  uint64_t writing_back;
  uint64_t evicted;
  uint64_t recently_evicted;
};

Error removed_error(const std::string& path) {
  return Error(ErrorCode::not_found, path + ": was removed");
}

Error no_direct_writes(const std::string& path) {
  return Error(ErrorCode::invalid_argument, path + ": the file system has no direct writes");
}

// Kernels before 6.1 do not report the alignment. Their file systems have no blocks larger than a page.
bool allows_direct_blocks(int descriptor) {
  struct statx status{};
  if (::statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) != 0 ||
      (status.stx_mask & STATX_DIOALIGN) == 0)
    return true;
  return status.stx_dio_offset_align > 0 &&
         std::max(status.stx_dio_offset_align, status.stx_dio_mem_align) <= DirectFile::kBlockBytesMax;
}

}  // namespace

PinnedDescriptor::~PinnedDescriptor() {
  if (file_ != nullptr) file_->unpin();
}

PosixFile::PosixFile(std::shared_ptr<DescriptorCache> cache, std::string path, std::string location,
                     int flags)
    : cache_(std::move(cache)),
      path_(std::move(path)),
      reopen_flags_((flags & (O_ACCMODE | O_DIRECT | O_DSYNC)) | O_CLOEXEC),
      location_(std::move(location)) {}

Result<std::shared_ptr<PosixFile>> PosixFile::open(std::shared_ptr<DescriptorCache> cache,
                                                   const std::string& path, int flags) {
  std::string location = normalised(path);
  const std::shared_ptr<PosixFile> file(new PosixFile(std::move(cache), path, std::move(location), flags));
  DescriptorCache& shared = *file->cache_;
  // Registered before it is opened, so that a rename in between also changes the name that is opened.
  {
    const std::unique_lock names(shared.names_mutex());
    shared.add_name(*file);
  }
  {
    const std::shared_lock names(shared.names_mutex());
    if (file->removed_) return removed_error(path);
    TRY_ASSIGN(const PinnedDescriptor pinned, file->pin_named(flags | O_CLOEXEC));
  }
  return file;
}

PosixFile::~PosixFile() {
  {
    const std::unique_lock names(cache_->names_mutex());
    if (orphan_) cache_->orphan_gone();
    if (!removed_) cache_->erase_name(*this);
  }
  cache_->forget(*this);
  if (orphan_) {
    cache_->close_orphan(descriptor_);
  } else if (descriptor_ >= 0) {
    ::close(descriptor_);
  }
}

Error PosixFile::error_of(int number, const char* what) const {
  Error error = posix_error(number, what, path_);
  // A failed read has lost nothing but the bytes that it asked for.
  const bool unreadable = std::string_view(what) == "read" && (number == EIO || number == EBADMSG);
  if (is_medium_failure(number))
    cache_->report(path_, unreadable ? Error(ErrorCode::corrupt, error.message) : error);
  return error;
}

PinnedDescriptor PosixFile::pin_if_open() const {
  uint32_t state = state_.load(std::memory_order_relaxed);
  while ((state & kClosed) == 0) {
    if (state_.compare_exchange_weak(state, state + 1, std::memory_order_acquire,
                                     std::memory_order_relaxed)) {
      if (!recently_used_.load(std::memory_order_relaxed))
        recently_used_.store(true, std::memory_order_relaxed);
      return {this, descriptor_};
    }
  }
  return {};
}

Result<PinnedDescriptor> PosixFile::pin() const {
  if (PinnedDescriptor open = pin_if_open()) return open;
  const std::shared_lock names(cache_->names_mutex());
  if (removed_) return removed_error(path_);
  return pin_named(reopen_flags_);
}

Result<PinnedDescriptor> PosixFile::pin_named(int flags) const {
  const std::lock_guard opening(open_mutex_);
  if (PinnedDescriptor open = pin_if_open()) return open;
  int descriptor = -1;
  while ((descriptor = ::open(location_.c_str(), flags, 0644)) < 0) {
    const int number = errno;
    const bool out_of_descriptors = number == EMFILE || number == ENFILE;
    if (number == EINTR || (out_of_descriptors && cache_->close_one())) continue;
    if (number == EINVAL && (flags & O_DIRECT) != 0) return no_direct_writes(path_);
    return error_of(number, "open");
  }
  struct stat status{};
  if (::fstat(descriptor, &status) != 0) {
    const int number = errno;
    ::close(descriptor);
    return error_of(number, "stat");
  }
  if (S_ISDIR(status.st_mode)) {
    ::close(descriptor);
    return error_of(EISDIR, "open");
  }
  const bool first_time = inode_ == 0;
  if (!first_time && (status.st_dev != device_ || status.st_ino != inode_)) {
    ::close(descriptor);
    Error error(ErrorCode::io_error, location_ + ": the file was replaced by another one");
    cache_->report(path_, error);
    return error;
  }
  device_ = status.st_dev;
  inode_ = status.st_ino;
  // Opening changes only the cache's bookkeeping, not the file's value; no PosixFile object is itself const.
  cache_->opened(const_cast<PosixFile&>(*this), descriptor);
  return PinnedDescriptor(this, descriptor);
}

void PosixFile::become_orphan() {
  ASSERT(!removed_);
  cache_->erase_name(*this);
  removed_ = true;
  if (!cache_->may_keep_orphan()) return;
  PinnedDescriptor kept = pin_if_open();
  if (!kept) {
    Result<PinnedDescriptor> opened = pin_named(reopen_flags_);
    if (!opened.ok()) return;
    kept = std::move(opened).value();
  }
  kept.keep_for_ever();
  orphan_ = true;
  cache_->orphan_kept();
}

Result<size_t> PosixFile::read_at(uint64_t position, MutableByteView out) const {
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  const std::expected<size_t, int> count = pread_all(descriptor.get(), position, out);
  if (!count) return error_of(count.error(), "read");
  return *count;
}

Result<std::optional<size_t>> PosixFile::read_at_cached(uint64_t position, MutableByteView out) const {
  const PinnedDescriptor descriptor = pin_if_open();
  if (!descriptor) return std::optional<size_t>();
  size_t done = 0;
  while (done < out.size()) {
    const iovec piece{out.data() + done, out.size() - done};
    const ssize_t got =
        ::preadv2(descriptor.get(), &piece, 1, static_cast<off_t>(position + done), RWF_NOWAIT);
    if (got == 0) break;
    if (got < 0) {
      if (errno == EINTR) continue;
      // EOPNOTSUPP: the file system does not support RWF_NOWAIT, so the read might block.
      if (errno == EAGAIN || errno == EOPNOTSUPP || errno == ENOSYS) return std::optional<size_t>();
      return error_of(errno, "read");
    }
    done += static_cast<size_t>(got);
  }
  return std::optional<size_t>(done);
}

void PosixFile::forget_cached(uint64_t position, size_t length) const {
  const PinnedDescriptor descriptor = pin_if_open();
  if (!descriptor) return;
  (void)::posix_fadvise(descriptor.get(), static_cast<off_t>(position), static_cast<off_t>(length),
                        POSIX_FADV_DONTNEED);
}

bool PosixFile::is_cached(uint64_t position, size_t length) const {
  if (length == 0) return true;
  const PinnedDescriptor descriptor = pin_if_open();
  if (!descriptor) return false;
  CacheRange range{position, length};
  CacheState state{};
  if (::syscall(kCachestatNumber, descriptor.get(), &range, &state, 0U) == 0) {
    const auto page_bytes = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));  // up to 64 KiB on ARM
    const uint64_t pages = (position + length - 1) / page_bytes - position / page_bytes + 1;
    return state.cached >= pages;
  }
  // An older kernel: check only the first, middle and last byte.
  for (const uint64_t probe : {position, position + length / 2, position + length - 1}) {
    uint8_t byte = 0;
    const iovec piece{&byte, 1};
    if (::preadv2(descriptor.get(), &piece, 1, static_cast<off_t>(probe), RWF_NOWAIT) < 0) return false;
  }
  return true;
}

Status PosixFile::write_at(uint64_t position, std::span<const ByteView> pieces) {
  TRY(cache_->unsevered(path_));
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  unsynced_.store(true, std::memory_order_relaxed);
  Status written = write_pieces(descriptor.get(), position, pieces);
  note_changed();
  return written;
}

void PosixFile::note_changed() {
  for (WriteBack state = write_back_; state == WriteBack::running || state == WriteBack::done;) {
    if (write_back_.compare_exchange_weak(state, WriteBack::none)) break;
  }
}

Status PosixFile::write_pieces(int descriptor, uint64_t position, std::span<const ByteView> pieces) {
  std::array<iovec, kPiecesPerWrite> vector;
  size_t next = 0;    // the first piece that is not completely written
  size_t offset = 0;  // bytes of it that are written
  while (next < pieces.size()) {
    size_t count = 0;
    size_t skip = offset;
    for (size_t i = next; i < pieces.size() && count < vector.size(); ++i) {
      const ByteView rest = pieces[i].subspan(skip);
      skip = 0;
      if (rest.empty()) continue;
      // pwritev only reads these buffers.
      vector[count++] = iovec{const_cast<uint8_t*>(rest.data()), rest.size()};
    }
    if (count == 0) break;
    const ssize_t got =
        ::pwritev(descriptor, vector.data(), static_cast<int>(count), static_cast<off_t>(position));
    if (got < 0) {
      if (errno == EINTR) continue;
      return error_of(errno, "write");
    }
    // On a full disk the first call returns a short count and the next one the error.
    if (got == 0) return Error(ErrorCode::io_error, "write " + path_ + ": nothing was written");
    position += static_cast<uint64_t>(got);
    auto written = static_cast<size_t>(got);
    while (written > 0) {
      const size_t rest = pieces[next].size() - offset;
      if (written < rest) {
        offset += written;
        break;
      }
      written -= rest;
      ++next;
      offset = 0;
    }
  }
  return {};
}

Status PosixFile::truncate(uint64_t size) {
  TRY(cache_->unsevered(path_));
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  unsynced_.store(true, std::memory_order_relaxed);
  int number = EINTR;
  while (number == EINTR) number = ::ftruncate(descriptor.get(), static_cast<off_t>(size)) == 0 ? 0 : errno;
  note_changed();
  return number == 0 ? Status() : error_of(number, "truncate");
}

Status PosixFile::sync() {
  TRY(cache_->unsevered(path_));
  if (sync_failed_.load(std::memory_order_relaxed))
    return Error(ErrorCode::io_error, "sync " + path_ + ": an earlier sync failed");
  if (is_written_back()) {
    unsynced_.store(false, std::memory_order_relaxed);
    return {};
  }
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  // Cleared before the sync, so that a write during the sync sets it again.
  unsynced_.store(false, std::memory_order_relaxed);
  if (::fdatasync(descriptor.get()) != 0) return sync_error(errno);
  return {};
}

// The kernel reports a failed write only once, here or in fdatasync.
Status PosixFile::write_out(uint64_t position, size_t length) {
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  if (::sync_file_range(descriptor.get(), static_cast<off_t>(position), static_cast<off_t>(length),
                        SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0 &&
      errno != ENOSYS)
    return sync_error(errno);
  return {};
}

// Lack of space (with delayed allocation) is a permanent failure here, too: the written data may be lost,
// and space that is freed later does not restore them.
Error PosixFile::sync_error(int number) {
  sync_failed_.store(true, std::memory_order_relaxed);
  Error error(ErrorCode::io_error, "sync " + path_ + ": " + posix_message(number));
  cache_->report(path_, error);
  return error;
}

bool PosixFile::reserve(uint64_t size) {
  if (!cache_->unsevered(path_).ok()) return false;
  const Result<PinnedDescriptor> descriptor = pin();
  return descriptor.ok() &&
         ::fallocate(descriptor.value().get(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size)) == 0;
}

Result<DirectFile> PosixFile::open_direct() {
  const int flags = O_WRONLY | O_DIRECT | O_DSYNC;
  write_back_ = WriteBack::never;
  std::shared_ptr<PosixFile> direct;
  {
    // Registered under this file's current name, so that both handles follow the same renames.
    const std::unique_lock names(cache_->names_mutex());
    if (removed_) return removed_error(path_);
    direct.reset(new PosixFile(cache_, path_, location_, flags));
    direct->write_back_ = WriteBack::never;
    cache_->add_name(*direct);
    const std::lock_guard opening(open_mutex_);
    direct->device_ = device_;
    direct->inode_ = inode_;
  }
  TRY_ASSIGN(const PinnedDescriptor descriptor, direct->pin());
  if (!allows_direct_blocks(descriptor.get())) return no_direct_writes(path_);
  return DirectFile{direct};
}

Result<std::unique_ptr<Mapping>> PosixFile::map() {
  write_back_ = WriteBack::never;
  TRY_ASSIGN(const uint64_t bytes, size());
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  return PosixMapping::map(descriptor.get(), static_cast<size_t>(bytes), path_, cache_);
}

Result<uint64_t> PosixFile::size() const {
  TRY_ASSIGN(const PinnedDescriptor descriptor, pin());
  struct stat status{};
  if (::fstat(descriptor.get(), &status) != 0) return error_of(errno, "stat");
  return static_cast<uint64_t>(status.st_size);
}

}  // namespace millrace::io
