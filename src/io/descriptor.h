// File descriptors, for code that makes its own system calls.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <expected>
#include <utility>

#include "base/bytes.h"

namespace millrace::io {

/// Owns a file descriptor, or -1.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

/// Fills `out`, unless the file ends first. Returns the number of bytes, or errno.
inline std::expected<size_t, int> pread_all(int descriptor, uint64_t position, MutableByteView out) {
  size_t done = 0;
  while (done < out.size()) {
    const ssize_t got =
        ::pread(descriptor, out.data() + done, out.size() - done, static_cast<off_t>(position + done));
    if (got == 0) break;
    if (got < 0) {
      if (errno == EINTR) continue;
      return std::unexpected(errno);
    }
    done += static_cast<size_t>(got);
  }
  return done;
}

}  // namespace millrace::io
