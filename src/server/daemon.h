// `millrace server`, `registry` and `rest`: load the configuration, run a node and its services, or one
// service alone, until SIGTERM or SIGINT. SIGHUP reloads a node's certificates.
#pragma once

#include <string>
#include <vector>

#include "server/config/config.h"

namespace millrace::server {

struct DaemonOptions {
  std::string config_file;               // empty: defaults
  std::vector<std::string> settings;     // key=value; override file and environment
  const ServiceRole* service = nullptr;  // runs alone, instead of a node
};

/// Loads the file, this process's environment and the settings. Errors: as read_config_file(), load_config().
Result<ServerConfig> load_daemon_config(const DaemonOptions& options);

/// The process's exit code, see process_exit.h.
int run_daemon(const DaemonOptions& options);

}  // namespace millrace::server
