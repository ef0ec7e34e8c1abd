#include "platform/connectors/spooldir/completion.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>

namespace millrace::connectors::spooldir {
namespace {

constexpr int64_t kSettlingMs = 1'000;
/// For a file whose writers cannot be seen.
constexpr int64_t kUnseenWriterMs = 60'000;

enum class Writers : uint8_t { none, some, unknown };

/// Linux refuses a lease on a file that is open for writing. Only the file's owner may ask for one.
Writers writers_of(int descriptor) {
  struct statfs system{};
  const auto is = [&system](uint32_t kind) { return static_cast<uint32_t>(system.f_type) == kind; };
  // Other machines write to these, and their leases mean something else.
  if (::fstatfs(descriptor, &system) != 0 || is(NFS_SUPER_MAGIC) || is(CIFS_SUPER_MAGIC) ||
      is(SMB2_SUPER_MAGIC) || is(FUSE_SUPER_MAGIC) || is(CEPH_SUPER_MAGIC) || is(V9FS_MAGIC))
    return Writers::unknown;
  // A writer that opens the file during the lease causes a signal. SIGIO would end the process; SIGURG is ignored.
  if (::fcntl(descriptor, F_SETSIG, SIGURG) != 0) return Writers::unknown;
  if (::fcntl(descriptor, F_SETLEASE, F_RDLCK) != 0)
    return errno == EAGAIN ? Writers::some : Writers::unknown;
  ::fcntl(descriptor, F_SETLEASE, F_UNLCK);
  return Writers::none;
}

}  // namespace

Completion completion_of(int descriptor, int64_t now_ms, bool trusts_age) {
  const Writers writers = writers_of(descriptor);
  struct stat facts{};
  if (writers == Writers::some || ::fstat(descriptor, &facts) != 0) return Completion::unfinished;
  // A write sets both times. If they differ, the file was renamed or given its attributes after the last write.
  const bool was_handed_over =
      facts.st_ctim.tv_sec != facts.st_mtim.tv_sec || facts.st_ctim.tv_nsec != facts.st_mtim.tv_nsec;
  if (trusts_age || was_handed_over) return Completion::complete;
  const int64_t age_ms = std::abs(now_ms - (facts.st_ctim.tv_sec * 1000 + facts.st_ctim.tv_nsec / 1'000'000));
  if (writers == Writers::unknown)
    return age_ms < kUnseenWriterMs ? Completion::unfinished : Completion::complete;
  return age_ms < kSettlingMs ? Completion::settling : Completion::complete;
}

}  // namespace millrace::connectors::spooldir
