#include "io/posix_mapping.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstring>
#include <mutex>
#include <optional>
#include <utility>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "io/posix_error.h"

namespace millrace::io {
namespace {

// Signal handlers belong to the process, not to a broker.
thread_local sigjmp_buf* guard_of_thread = nullptr;  // layers: allow static: read by the signal handler
struct sigaction earlier_bus_action;                 // layers: allow static: set once, before the handler
std::once_flag bus_handler_installed;                // layers: allow static: one handler for the process

void on_bus_error(int number, siginfo_t* info, void* context) {
  const bool from_memory_access = info->si_code > 0;
  if (from_memory_access && guard_of_thread != nullptr)
    siglongjmp(*std::exchange(guard_of_thread, nullptr), 1);
  if ((earlier_bus_action.sa_flags & SA_SIGINFO) != 0)
    return earlier_bus_action.sa_sigaction(number, info, context);
  if (earlier_bus_action.sa_handler != SIG_DFL && earlier_bus_action.sa_handler != SIG_IGN)
    return earlier_bus_action.sa_handler(number);
  // After the return the access is repeated, and ends the process.
  (void)::sigaction(number, &earlier_bus_action, nullptr);
  if (!from_memory_access) (void)::raise(number);
}

void install_bus_handler() {
  struct sigaction action{};
  action.sa_sigaction = on_bus_error;
  action.sa_flags = SA_SIGINFO | SA_NODEFER;  // the jump does not restore the signal mask
  ASSERT(::sigaction(SIGBUS, &action, &earlier_bus_action) == 0);
}

/// Writes the file's first byte again, and returns where its block then lies on the device.
std::optional<uint64_t> place_after_write(int descriptor) {
  uint8_t byte = 0;
  if (::pread(descriptor, &byte, 1, 0) != 1 || ::pwrite(descriptor, &byte, 1, 0) != 1 ||
      ::fdatasync(descriptor) != 0)
    return std::nullopt;
  alignas(fiemap) std::array<uint8_t, sizeof(fiemap) + sizeof(fiemap_extent)> memory{};
  auto* const request = reinterpret_cast<fiemap*>(memory.data());
  request->fm_length = 1;
  request->fm_extent_count = 1;
  if (::ioctl(descriptor, FS_IOC_FIEMAP, request) != 0 || request->fm_mapped_extents != 1)
    return std::nullopt;
  const fiemap_extent& extent = request->fm_extents[0];
  if ((extent.fe_flags & (FIEMAP_EXTENT_UNKNOWN | FIEMAP_EXTENT_NOT_ALIGNED)) != 0) return std::nullopt;
  return extent.fe_physical;
}

// Copy-on-write file systems (btrfs, ZFS) need new blocks whenever a page was written back. On network file
// systems a store may wait for the server. overlayfs hides the type of the file system below it, so that one
// must show that a block stays in its place.
bool writes_in_place(int descriptor) {
  struct statfs status{};
  if (::fstatfs(descriptor, &status) != 0) return false;
  const auto type = status.f_type;
  if (type != OVERLAYFS_SUPER_MAGIC)
    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == TMPFS_MAGIC;
  const std::optional<uint64_t> first = place_after_write(descriptor);
  return first && first == place_after_write(descriptor);
}

constexpr std::string_view kNoPage = "the file system did not supply a mapped page";

/// Runs `access`, which must have no objects with destructors. False if it raised SIGBUS.
template <class Access>
[[gnu::noinline]] bool guarded(const Access& access) {
  sigjmp_buf failed;
  if (sigsetjmp(failed, 0) != 0) return false;
  guard_of_thread = &failed;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  access();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  guard_of_thread = nullptr;
  return true;
}

}  // namespace

Result<std::unique_ptr<Mapping>> PosixMapping::map(int descriptor, size_t size, std::string path,
                                                   std::shared_ptr<const DescriptorCache> cache) {
  if (!writes_in_place(descriptor))
    return Error(ErrorCode::invalid_argument,
                 path + ": files are mapped only on ext4 and XFS, also below overlayfs");
  const int own = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  void* const memory =
      own < 0 ? MAP_FAILED : ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, own, 0);
  if (memory == MAP_FAILED) {
    const int number = errno;
    if (own >= 0) ::close(own);
    return posix_error(number, "map", path);
  }
  (void)::madvise(memory, size, MADV_HUGEPAGE);  // a hint: fewer page faults and shorter lists for the device
  // Unless RLIMIT_MEMLOCK forbids it. A page that the kernel has dropped must be read again by the next store.
  (void)::mlock2(memory, size, MLOCK_ONFAULT);
  std::call_once(bus_handler_installed, install_bus_handler);
  return std::unique_ptr<Mapping>(
      new PosixMapping(own, {static_cast<uint8_t*>(memory), size}, std::move(path), std::move(cache)));
}

PosixMapping::~PosixMapping() {
  (void)::munmap(memory_.data(), memory_.size());
  ::close(descriptor_);
}

uint8_t* PosixMapping::at(uint64_t position, size_t length) const {
  ASSERT(position <= memory_.size() && length <= memory_.size() - position);
  return memory_.data() + position;
}

Error PosixMapping::failure(std::string_view what) const {
  Error error(ErrorCode::io_error, path_ + ": " + std::string(what));
  cache_->report(path_, error);
  return error;
}

Result<uint32_t> PosixMapping::store(uint64_t position, ByteView bytes, uint32_t crc) {
  TRY(cache_->unsevered(path_));
  uint8_t* const to = at(position, bytes.size());
  if (!guarded([&] { crc = copy_with_crc32c(bytes, to, crc); })) return failure(kNoPage);
  return crc;
}

Status PosixMapping::store_atomically(uint64_t position, uint64_t number) {
  TRY(cache_->unsevered(path_));
  ASSERT(position % sizeof(number) == 0);
  uint64_t stored = 0;
  store_be(reinterpret_cast<uint8_t*>(&stored), number);
  auto* const to = reinterpret_cast<uint64_t*>(at(position, sizeof(number)));
  if (!guarded([&] { __atomic_store_n(to, stored, __ATOMIC_RELEASE); })) return failure(kNoPage);
  return {};
}

Status PosixMapping::load(uint64_t position, MutableByteView out) const {
  const uint8_t* const from = at(position, out.size());
  if (!out.empty() && !guarded([&] { std::memcpy(out.data(), from, out.size()); })) return failure(kNoPage);
  return {};
}

// The range lies beyond the end, so nothing is waited for. The call reports errors of the whole file.
Status PosixMapping::check_write_back() const {
  constexpr off_t kBeyond = off_t{1} << 40;
  if (::sync_file_range(descriptor_, kBeyond, 1, SYNC_FILE_RANGE_WAIT_BEFORE) == 0 || errno == ENOSYS)
    return {};
  return failure("write back: " + posix_message(errno));
}

}  // namespace millrace::io
