// Prepares a run of the load generator from the user's options: the topic, its leaders, protocol versions and
// connections.
#pragma once

#include <string>

#include "cli/perf/perf_commands.h"

namespace millrace::cli::perf {

/// What was set up, for the report.
struct LoadScene {
  size_t partitions = 0;
  size_t brokers = 0;
  int32_t records_per_batch = 0;
  size_t batch_bytes = 0;    // size of a batch as stored in the log
  size_t payload_bytes = 0;  // keys and values of a batch, before compression
  std::string congestion;    // TCP congestion control algorithm of the generator's sockets
};

/// Creates the topic if that is requested, and connects every channel of `run`. Errors: those of the client,
/// and connect_and_log_in()'s.
Result<LoadScene> set_up(const PerfLoad& options, Session& session, LoadRun& run);

}  // namespace millrace::cli::perf
