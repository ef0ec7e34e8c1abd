#include "io/posix_host.h"

#include <fcntl.h>
#include <malloc.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <sstream>
#include <vector>

#include "base/strings/text.h"

namespace millrace::io {
namespace {

/// The content of a small file of the kernel (/proc, /sys); empty if the file does not exist.
std::string read_kernel_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return {};
  std::array<char, 4096> text{};
  const ssize_t got = ::read(fd, text.data(), text.size());
  ::close(fd);
  return {text.data(), static_cast<size_t>(std::max<ssize_t>(got, 0))};
}

/// The folders of this process's control groups for a controller, such as "cpu", and those of their parents.
std::vector<std::string> control_groups(const std::string& root, const std::string& controller) {
  std::vector<std::string> folders;
  // One line per hierarchy: number, controllers, group. cgroup v2 has one line, without controllers.
  std::istringstream lines(read_kernel_file(root + "/proc/self/cgroup"));
  for (std::string line; std::getline(lines, line);) {
    std::string_view group = line;
    (void)take_until(group, ':');  // the number is not needed
    const std::string_view controllers = take_until(group, ':');
    if (!controllers.empty() && !std::ranges::contains(split_list(controllers), controller)) continue;
    const std::string mount = root + "/sys/fs/cgroup" + (controllers.empty() ? "" : "/" + controller);
    for (; group.starts_with('/'); group = group.substr(0, group.rfind('/')))
      folders.push_back(mount + std::string(group));
    folders.push_back(mount);
  }
  return folders;
}

}  // namespace

std::optional<std::string> environment_variable(const std::string& name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const char* value = ::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

std::string environment_text(const std::string& name) {
  return environment_variable(name).value_or("");
}

std::string PosixHost::hostname() const {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "localhost";
  return name.data();
}

unsigned cpu_limit(const std::string& root) {
  int64_t least = UINT_MAX;
  for (const std::string& group : control_groups(root, "cpu")) {
    // Either the first file exists (cgroup v2), or the other two. Without a limit, the quota is "max" or -1.
    std::istringstream text(read_kernel_file(group + "/cpu.max") +
                            read_kernel_file(group + "/cpu.cfs_quota_us") +
                            read_kernel_file(group + "/cpu.cfs_period_us"));
    int64_t quota_us = 0;
    int64_t period_us = 0;
    if (text >> quota_us >> period_us && quota_us > 0 && period_us > 0)
      least = std::min(least, (quota_us - 1) / period_us + 1);
  }
  return static_cast<unsigned>(least);
}

unsigned PosixHost::cores() const {
  cpu_set_t mask;
  CPU_ZERO(&mask);
  // The call fails if the machine has more cores than cpu_set_t can hold.
  const long usable =
      ::sched_getaffinity(0, sizeof(mask), &mask) == 0 ? CPU_COUNT(&mask) : ::sysconf(_SC_NPROCESSORS_ONLN);
  return std::min(static_cast<unsigned>(std::max(1L, usable)), cpu_limit());
}

int64_t PosixHost::process_id() const {
  return ::getpid();
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

void keep_freed_memory() {
  constexpr int kOwnMappingFrom = 8 << 20;  // larger blocks return to the kernel when they are freed
  constexpr int kKeptMax = 32 << 20;        // free memory at the end of each heap
  (void)::mallopt(M_MMAP_THRESHOLD, kOwnMappingFrom);  // NOLINT(concurrency-mt-unsafe): before any thread
  (void)::mallopt(M_TRIM_THRESHOLD, kKeptMax);         // NOLINT(concurrency-mt-unsafe)
}

uint64_t PosixHost::descriptor_limit() const {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  return limit.rlim_cur;
}

uint64_t memory_bytes_max(const std::string& root) {
  uint64_t least = static_cast<uint64_t>(std::max(::sysconf(_SC_PHYS_PAGES), 1L)) *
                   static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  for (const std::string& group : control_groups(root, "memory")) {
    std::istringstream text(read_kernel_file(group + "/memory.max") +
                            read_kernel_file(group + "/memory.limit_in_bytes"));
    if (uint64_t limit = 0; text >> limit) least = std::min(least, limit);  // otherwise "max"
  }
  return least;
}

uint64_t PosixHost::resident_bytes() const {
  // Total, resident, ... in pages.
  const std::string text = read_kernel_file("/proc/self/statm");
  char* end = nullptr;
  (void)::strtoull(text.c_str(), &end, 10);  // the first number is skipped
  const uint64_t pages = ::strtoull(end, nullptr, 10);
  return pages * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

int64_t PosixHost::cpu_ns() const {
  timespec t{};
  if (::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) != 0) return 0;
  return static_cast<int64_t>(t.tv_sec) * 1'000'000'000 + t.tv_nsec;
}

}  // namespace millrace::io
