// How many tasks the process can bear. A task that would take the last descriptors, threads or memory fails instead, so
// that the other tasks, the REST interface and a broker in the same process continue to work.
#pragma once

#include <cstdint>

#include "base/result.h"

namespace millrace::connect {

struct TaskAllowance {
  int64_t count = 0;
  Status refusal{};  ///< for the tasks beyond `count`: limit_exceeded, with the resource and the remedy
};

/// How many of `wanted` further tasks may start beside the `running` ones. Takes milliseconds.
TaskAllowance allow_tasks(int64_t wanted, int64_t running, bool is_beside_broker);

/// Error: limit_exceeded, if so little memory is left that running tasks must end.
Status check_memory();

}  // namespace millrace::connect
