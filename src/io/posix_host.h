// The Host implementation: this machine and this process, as the kernel describes them.
#pragma once

#include <optional>

#include "io/host.h"

namespace millrace::io {

/// Raises this process's limit of open descriptors to the allowed maximum; shells often set it to 1024.
void raise_descriptor_limit();

/// Makes the allocator keep some megabytes of freed memory. Reads from disk for clients use buffers of that
/// size. Getting each buffer from the kernel again would take longer than the rest of the read.
void keep_freed_memory();

/// Memory that this process may use: the machine's, or the limit of its control group if that is lower.
/// `root` is the folder that contains proc and sys.
uint64_t memory_bytes_max(const std::string& root = "");
/// The CPU quota of this process's control group in cores, rounded up; UINT_MAX if it has none.
unsigned cpu_limit(const std::string& root = "");

std::optional<std::string> environment_variable(const std::string& name);
/// As environment_variable(), but empty if the variable is not set.
std::string environment_text(const std::string& name);

class PosixHost final : public Host {
 public:
  std::string hostname() const override;
  /// Cores this process may run on (its affinity mask), at least 1 and at most cpu_limit().
  unsigned cores() const override;
  int64_t process_id() const override;
  uint64_t descriptor_limit() const override;
  uint64_t resident_bytes() const override;
  int64_t cpu_ns() const override;
};

}  // namespace millrace::io
