#include "platform/blocking/headroom.h"

#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <vector>

#include "base/strings/text.h"
#include "io/posix_host.h"

namespace millrace::blocking {
namespace {

int64_t left_before_reserve(uint64_t limit, int64_t used) {
  return static_cast<int64_t>(std::min<uint64_t>(limit, INT64_MAX) / 10 * 9) - used;
}

uint64_t soft_limit(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  return ::getrlimit(resource, &limit) == 0 ? limit.rlim_cur : UINT64_MAX;
}

}  // namespace

int64_t startable_threads(int64_t most) {
  const auto pass = [](void* mutex) -> void* {
    const std::lock_guard passing(*static_cast<std::mutex*>(mutex));
    return nullptr;
  };
  std::mutex gate;
  std::vector<pthread_t> started;
  started.reserve(static_cast<size_t>(most));
  std::unique_lock closed(gate);
  for (pthread_t next{}; std::ssize(started) < most && ::pthread_create(&next, nullptr, pass, &gate) == 0;)
    started.push_back(next);
  closed.unlock();
  for (const pthread_t thread : started) ::pthread_join(thread, nullptr);
  return std::ssize(started);
}

int64_t free_descriptors() {
  auto left = static_cast<int64_t>(std::min<uint64_t>(soft_limit(RLIMIT_NOFILE), INT64_MAX));
  std::error_code failed;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", failed), end; !failed && entry != end;
       entry.increment(failed))
    --left;
  return failed == std::errc::too_many_files_open ? 0 : left;
}

FreeMemory free_memory() {
  int64_t anonymous = 0, mapped = 0, writable = 0;
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {  // as in "VmSize:\t  1234 kB"
    std::string_view rest = line;
    const std::string_view name = take_until(rest, ':');
    rest = trim(rest);
    const int64_t bytes = parse_integer(take_until(rest, ' '), 0, INT64_MAX >> 10).value_or(0) << 10;
    if (name == "RssAnon") anonymous = bytes;
    if (name == "VmSize") mapped = bytes;
    if (name == "VmData") writable = bytes;
  }
  return {.resident = left_before_reserve(io::memory_bytes_max(), anonymous),
          .address_space = std::min(left_before_reserve(soft_limit(RLIMIT_AS), mapped),
                                    left_before_reserve(soft_limit(RLIMIT_DATA), writable))};
}

}  // namespace millrace::blocking
