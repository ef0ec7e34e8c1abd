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
#include <sstream>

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

/// The lowest limit set by a control group ("/a/b") or one of its parents.
uint64_t least_limit(const std::string& root, std::string group, const std::string& file) {
  uint64_t least = UINT64_MAX;
  for (;;) {
    const std::string text = read_kernel_file(root + group + "/" + file);
    if (!text.empty() && text.front() >= '0' && text.front() <= '9')  // otherwise "max"
      least = std::min<uint64_t>(least, ::strtoull(text.c_str(), nullptr, 10));
    const size_t slash = group.rfind('/');
    if (slash == std::string::npos) return least;
    group.resize(slash);
  }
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

unsigned PosixHost::cores() const {
  cpu_set_t mask;
  CPU_ZERO(&mask);
  if (::sched_getaffinity(0, sizeof(mask), &mask) == 0)
    return std::max(1U, static_cast<unsigned>(CPU_COUNT(&mask)));
  // The machine has more cores than cpu_set_t can hold.
  return static_cast<unsigned>(std::max(1L, ::sysconf(_SC_NPROCESSORS_ONLN)));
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

uint64_t memory_bytes_max() {
  uint64_t least = static_cast<uint64_t>(std::max(::sysconf(_SC_PHYS_PAGES), 1L)) *
                   static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  // One line per hierarchy: number, controllers, group. cgroup v2 has one line, without controllers.
  std::istringstream lines(read_kernel_file("/proc/self/cgroup"));
  for (std::string line; std::getline(lines, line);) {
    const size_t group = line.find(":/");
    if (group == std::string::npos) continue;
    if (line.starts_with("0::")) {
      least = std::min(least, least_limit("/sys/fs/cgroup", line.substr(group + 1), "memory.max"));
    } else if (line.substr(0, group).ends_with(":memory")) {
      least = std::min(least,
                       least_limit("/sys/fs/cgroup/memory", line.substr(group + 1), "memory.limit_in_bytes"));
    }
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
