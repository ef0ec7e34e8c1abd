// `millrace server`: load the configuration, run a node until SIGTERM or SIGINT. SIGHUP reloads the
// certificates.
#pragma once

#include <string>
#include <vector>

#include "server/config.h"

namespace millrace::server {

struct DaemonOptions {
  std::string config_file;            // empty: defaults
  std::vector<std::string> settings;  // key=value; override file and environment
};

/// Loads the file, this process's environment and the settings. Errors: as read_config_file(), load_config().
Result<ServerConfig> load_daemon_config(const DaemonOptions& options);

/// The process's exit code, see process_exit.h.
int run_daemon(const DaemonOptions& options);

}  // namespace millrace::server
