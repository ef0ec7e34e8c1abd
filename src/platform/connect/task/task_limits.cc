#include "platform/connect/task/task_limits.h"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>

#include "io/posix_host.h"
#include "platform/blocking/headroom.h"

namespace millrace::connect {
namespace {

// What a task is expected to take. Its loop has three descriptors, and the others are for brokers and its target. Its
// threads are its own, the loop's and the resolver's. A sink buffers up to 4 MB of records.
constexpr int64_t kTaskDescriptors = 8;
constexpr int64_t kTaskThreads = 3;
constexpr int64_t kTaskResidentBytes = 4 << 20;
constexpr int64_t kTaskAddressBytes = kTaskThreads * (8 << 20) + kTaskResidentBytes;
/// For the pools of the REST interface and of a broker's disks, which grow on demand.
constexpr int64_t kReservedThreads = 16;

Error shortage(std::string_view what, std::string_view remedy) {
  return Error(
      ErrorCode::limit_exceeded,
      fmt::format("the worker has too {} for this task. {}, lower tasks.max or add a worker, and then "
                  "restart the task",
                  what, remedy));
}

Error memory_shortage() {
  return shortage("little memory", "Give the process more memory");
}

}  // namespace

TaskAllowance allow_tasks(int64_t wanted, int64_t running, bool is_beside_broker) {
  TaskAllowance allowance{.count = wanted};
  const auto limit_to = [&](int64_t count, Error why) {
    if (count < allowance.count) allowance = {std::max<int64_t>(count, 0), std::move(why)};
  };
  // Tasks open their descriptors later, so they have a fixed share. server/node.cc divides the rest of a broker's.
  const auto limit = static_cast<int64_t>(std::min<uint64_t>(io::PosixHost().descriptor_limit(), INT32_MAX));
  const int64_t share = is_beside_broker ? limit / 6 : limit / 4 * 3;
  limit_to(std::min(share / kTaskDescriptors - running,
                    (blocking::free_descriptors() - limit / 8) / kTaskDescriptors),
           shortage("few file descriptors",
                    fmt::format("Raise the limit of {} open files (LimitNOFILE, ulimit -n)", limit)));

  const blocking::FreeMemory memory = blocking::free_memory();
  limit_to(std::min(memory.resident / kTaskResidentBytes, memory.address_space / kTaskAddressBytes),
           memory_shortage());
  if (allowance.count == 0) return allowance;

  const int64_t threads = blocking::startable_threads(allowance.count * kTaskThreads + kReservedThreads);
  limit_to((threads - kReservedThreads) / kTaskThreads,
           shortage("few threads", "Raise the limit of threads (TasksMax, ulimit -u)"));
  return allowance;
}

Status check_memory() {
  const auto is_short = [] {
    const blocking::FreeMemory memory = blocking::free_memory();
    return std::min(memory.resident, memory.address_space) < 0;
  };
  if (!is_short()) return {};
  ::malloc_trim(0);  // the allocator may still have the memory of tasks that have ended
  return is_short() ? memory_shortage() : Status();
}

}  // namespace millrace::connect
