// `millrace dev`: runs one or several brokers in this process until SIGTERM or SIGINT. Other processes of the
// same user send it commands that kill, pause or isolate single brokers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/dev/dev_commands.h"

namespace millrace::server {

inline constexpr uint16_t kDevPort = 9092;

struct DevOptions {
  int brokers = 1;
  uint16_t port = kDevPort;           // of broker 1
  std::string directory;              // empty: a temporary one
  std::vector<std::string> settings;  // key=value, for every broker
};

/// The process's exit code, see process_exit.h.
int run_dev(const DevOptions& options);
/// Sends a command to the `millrace dev` that runs in `directory` (empty: the one started last). Returns the
/// exit code: 0 done; 1 refused or failed; 3 no such process runs.
int send_dev_command(const DevCommand& command, const std::string& directory);

}  // namespace millrace::server
