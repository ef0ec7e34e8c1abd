// Replaces the C library's statx() in test programs that run under qemu-user. Version 7.2 passes on the kernel's
// STATX_DIOALIGN bit but not the alignments, which reads as a file system without direct writes.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

extern "C" int statx(int directory, const char* path, int flags, unsigned mask, struct statx* out) noexcept {
  return static_cast<int>(::syscall(SYS_statx, directory, path, flags, mask & ~STATX_DIOALIGN, out));
}
