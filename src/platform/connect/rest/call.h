// One request to the REST interface of a worker, and the functions that answer. They may block.
#pragma once

#include <nlohmann/json.hpp>

#include "platform/connect/worker.h"
#include "platform/http/routes.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {

/// An error becomes {"error_code", "message"}: 400 for invalid_argument, 403 permission_denied, 404 not_found,
/// 409 already_exists, 503 for one that may pass, and 500 for the others.
using Answer = Result<http::Response>;

struct Call {
  Worker& worker;
  const http::Request& request;

  const WorkerConfig& config() const { return worker.parts().config; }
  ConfigStore& configs() const { return worker.parts().configs; }
  /// The path's {connector}.
  std::string name() const { return request.param("connector"); }
  /// With every change that any worker has acknowledged. Errors: not_found, and those of ConfigStore::current().
  Result<StoredConnector> connector() const;
  /// As connector(), but asks no broker if this worker has the connector: a status is needed most when they are unreachable.
  Result<StoredConnector> known_connector() const;
  /// Error: invalid_argument, if the settings have a problem.
  Result<ConnectorConfig> valid_config(const StoredConnector& stored) const;
  /// Whether the caller has asked for secrets. make_routes() lets only those do so who may change connectors.
  bool shows_secrets() const { return request.flag("secrets"); }
  /// Gives `settings` the stored secrets of the connector that they name. Errors: those of restore_secrets().
  Status restore_secrets(Properties& settings) const;
  /// Error: invalid_argument.
  Result<serde::Json> body() const;
};

http::Response json_response(const serde::Json& json, int status = 200);

// connectors.cc
Answer list_connectors(const Call& call);
Answer create_connector(const Call& call);
Answer get_connector(const Call& call);
Answer delete_connector(const Call& call);
Answer get_connector_config(const Call& call);
Answer put_connector_config(const Call& call);
Answer patch_connector_config(const Call& call);
Answer get_connector_status(const Call& call);
Answer get_tasks(const Call& call);
Answer get_task_status(const Call& call);
Answer restart_connector(const Call& call);
Answer restart_task(const Call& call);
Answer pause_connector(const Call& call);
Answer resume_connector(const Call& call);
Answer stop_connector(const Call& call);
Answer get_active_topics(const Call& call);
Answer reset_active_topics(const Call& call);

// offsets.cc (KIP-875)
Answer get_offsets(const Call& call);
Answer alter_offsets(const Call& call);
Answer reset_offsets(const Call& call);

// verify.cc
Answer start_verification(const Call& call);
Answer get_verification(const Call& call);
Answer delete_verification(const Call& call);

// plugins.cc
Answer list_plugins(const Call& call);
Answer get_plugin_options(const Call& call);
Answer validate_config(const Call& call);

/// All routes but /health. `serve` runs on the server's pool, and calls the function with the worker.
using Serve = std::function<Answer(const http::Request&, bool changes, Answer (*)(const Call&))>;
std::vector<http::Route> make_routes(const Serve& serve);

/// ConnectorConfig::check_beside() for all stored connectors.
inline void check_beside_others(const Call& call, ConnectorConfig& config) {
  const std::shared_ptr<const Connectors> stored = call.configs().snapshot();
  if (!stored) return;
  for (const auto& entry : *stored) config.check_beside(call.config(), *entry.second.properties);
}

}  // namespace millrace::connect
