// The rules that keep a node from being open by accident: which listeners may start, and which files may hold
// secrets. Part of loading the configuration.
#pragma once

#include <string>
#include <vector>

#include "server/config/config.h"

namespace millrace::server {

struct SecurityFindings {
  std::vector<std::string> faults;  // the node must not start
  std::vector<std::string> warnings;
};

/// Sets Listener::tls and ServerConfig::exposures, and checks all listeners.
void secure_listeners(ServerConfig& config, SecurityFindings& findings);

/// Whether KAFKA_LISTENERS or KAFKA_ADVERTISED_LISTENERS names the listener. That counts as consent to weak
/// security, because compose files that were written for Kafka cannot have Millrace's keys.
bool is_named_for_kafka(const ServerConfig& config, const Listener& listener);

/// A file with a secret that every user can read is a fault. It is only a warning if an environment variable
/// names the file, because container runtimes mount secrets with such modes.
void check_secret_file(const std::string& path, ConfigSource named_by, SecurityFindings& findings);

}  // namespace millrace::server
