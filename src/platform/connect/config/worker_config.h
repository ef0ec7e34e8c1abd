// The settings of a worker (../options.h), read and checked.
#pragma once

#include "platform/connect/api/plugin.h"
#include "platform/connect/config/local_access.h"

namespace millrace::connect {

using Properties = service::Settings::Values;

struct InternalTopic {
  std::string name;
  int32_t partitions = 1;
  int64_t replication_factor = 3;
};

struct WorkerConfig {
  Plugins plugins;
  http::ServerConfig server;
  client::ClientProperties brokers;
  std::string advertised_host;
  int64_t advertised_port = 0;
  std::vector<std::string> administrators;

  std::string offset_file;  ///< set if the worker is standalone
  std::vector<std::string> connector_files;
  std::string group;
  InternalTopic config_topic;
  InternalTopic offset_topic;
  InternalTopic status_topic;
  int32_t session_timeout_ms = 0;
  int64_t heartbeat_interval_ms = 0;
  int64_t rebalance_delay_ms = 0;

  Properties converters;  ///< key.converter, key.converter.* and so on, with their whole names
  std::string registry_url;
  http::ClientConfig registry_login;
  Properties producer;  ///< the keys of the tasks' clients, without a prefix
  Properties consumer;
  std::string override_policy;
  LocalAccess access;

  bool exactly_once = false;
  bool creates_topics = true;
  bool tracks_topics = true;
  bool resets_topics = true;
  bool hides_secrets = false;  ///< in the responses of the REST interface
  int64_t flush_interval_ms = 0;
  int64_t stop_timeout_ms = 0;
  size_t sink_bytes_max = 0;
  int64_t tasks_max = 0;

  bool standalone() const { return !offset_file.empty(); }
};

/// Adds the converters, transforms and predicates to `connectors`. Error: invalid_config.
Result<WorkerConfig> read_worker_config(const service::Settings& settings,
                                        std::vector<ConnectorPlugin> connectors);

}  // namespace millrace::connect
