// The resources that a process has used so far, read from the kernel: for the brokers under load, and for the
// load generator.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::cli::perf {

struct ProcessCost {
  int64_t cpu_ns = 0;   // the process's CPU clock
  int64_t user_ns = 0;  // user part, in ticks of 10 ms
  int64_t system_ns = 0;
  uint64_t switches = 0;  // context switches of the threads that still run
  uint64_t resident_bytes = 0;
  uint64_t resident_peak_bytes = 0;

  /// The difference to `before`; resident sizes are the present ones.
  ProcessCost since(const ProcessCost& before) const;
};

/// The content of a file below /proc; empty if it cannot be read.
std::string proc_file_text(const std::string& path);
/// Errors: not_found (no such process), io_error.
Result<ProcessCost> cost_of(int32_t pid);
Result<std::vector<ProcessCost>> costs_of(const std::vector<int32_t>& pids);

}  // namespace millrace::cli::perf
