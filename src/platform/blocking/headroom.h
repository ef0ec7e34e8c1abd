// How much more this process can get from the system. Each function measures, so the answer is soon out of date.
#pragma once

#include <cstdint>

namespace millrace::blocking {

/// How many more threads can start, up to `most`. It tries, because the limits of the user, the control group and the
/// address space all apply.
int64_t startable_threads(int64_t most);

/// How many more descriptors can be opened. Takes time in proportion to those that are open.
int64_t free_descriptors();

/// Bytes until nine tenths of a limit are used; negative beyond that. The last tenth is the reserve.
struct FreeMemory {
  int64_t resident = 0;       ///< of the machine or the control group, without files that the kernel can drop
  int64_t address_space = 0;  ///< of RLIMIT_AS and RLIMIT_DATA, which also count the stacks of threads
};
FreeMemory free_memory();

}  // namespace millrace::blocking
