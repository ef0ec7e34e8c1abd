#include "io/posix_host.h"

#include <unistd.h>

#include <climits>
#include <filesystem>
#include <fstream>

#include "io/posix_clock.h"
#include "io/posix_random.h"
#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::io {

TEST_CASE("the host's facts are plausible", "[posix_host]") {
  const PosixHost host;
  CHECK_FALSE(host.hostname().empty());
  CHECK(host.cores() >= 1);
  CHECK(host.process_id() == ::getpid());
  CHECK(host.descriptor_limit() >= 64);
  CHECK(host.resident_bytes() > 1024 * 1024);
  CHECK(host.cpu_ns() > 0);
  CHECK(memory_bytes_max() > host.resident_bytes());
  CHECK(memory_bytes_max() <=
        static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)));
}

TEST_CASE("the lowest limit of a control group and its parents counts", "[posix_host]") {
  const TempDirectory folder;
  const std::string root = folder.path();
  const auto write = [&](const std::string& name, const char* text) {
    std::filesystem::create_directories(std::filesystem::path(root + name).parent_path());
    std::ofstream(root + name) << text << "\n";
  };
  write("/proc/self/cgroup", "0::/pod/broker");
  write("/sys/fs/cgroup/pod/broker/cpu.max", "max 100000");
  CHECK(cpu_limit(root) == UINT_MAX);
  write("/sys/fs/cgroup/pod/cpu.max", "250000 100000");
  CHECK(cpu_limit(root) == 3);
  write("/sys/fs/cgroup/cpu.max", "5000 50000");
  CHECK(cpu_limit(root) == 1);
  write("/sys/fs/cgroup/pod/broker/memory.max", "max");
  write("/sys/fs/cgroup/pod/memory.max", "1000000");
  CHECK(memory_bytes_max(root) == 1'000'000);

  write("/proc/self/cgroup", "4:memory:/broker\n3:cpuset:/other\n2:cpu,cpuacct:/broker");
  write("/sys/fs/cgroup/cpu/broker/cpu.cfs_period_us", "100000");
  write("/sys/fs/cgroup/cpu/broker/cpu.cfs_quota_us", "-1");
  CHECK(cpu_limit(root) == UINT_MAX);
  write("/sys/fs/cgroup/cpu/broker/cpu.cfs_quota_us", "200000");
  CHECK(cpu_limit(root) == 2);
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "2000000");
  CHECK(memory_bytes_max(root) == 2'000'000);
}

TEST_CASE("the clock runs forward and in milliseconds", "[posix_clock]") {
  const PosixClock clock;
  const int64_t ns = clock.mono_ns();
  const Now now = clock.now();
  CHECK(now.mono_ms >= ns / 1'000'000);
  CHECK(now.mono_ms <= clock.mono_ns() / 1'000'000);
  CHECK(now.wall_ms > 1'600'000'000'000);  // 2020
  CHECK(now.wall_ms < 10'000'000'000'000);
}

TEST_CASE("random bytes fill all that was asked for", "[posix_random]") {
  PosixRandom random;
  // More than one getrandom call is sure to give at once.
  Bytes bytes(1000, 0);
  random.fill(bytes);
  size_t zeros_at_end = 0;
  while (zeros_at_end < bytes.size() && bytes[bytes.size() - 1 - zeros_at_end] == 0) ++zeros_at_end;
  CHECK(zeros_at_end < 20);
  CHECK(random.next_u64() != random.next_u64());
  CHECK_FALSE(random.uuid() == random.uuid());
  random.fill({});
}

}  // namespace millrace::io
