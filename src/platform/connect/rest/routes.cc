// The REST interface of Kafka Connect 4.3 as a table, and its few routes that concern no connector.
#include "base/strings/text.h"
#include "millrace/version.h"
#include "platform/connect/rest/call.h"
#include "platform/connect/rest/hidden_settings.h"

namespace millrace::connect {
namespace {

Answer describe_worker(const Call& call) {
  TRY_ASSIGN(const client::ClusterView view,
             call.worker.parts().session.metadata(std::vector<std::string>()));
  return json_response(
      {{"version", kVersion}, {"commit", "millrace"}, {"kafka_cluster_id", view.cluster_id()}});
}

Answer list_own_topics(const Call& call) {
  const WorkerConfig& config = call.config();
  return json_response({{"configs", config.config_topic.name},
                        {"offsets", config.offset_topic.name},
                        {"statuses", config.status_topic.name}});
}

serde::Json json_of_level(const LogLevels::Level& level) {
  return {{"level", level.name},
          {"last_modified", level.modified_ms ? serde::Json(*level.modified_ms) : serde::Json()}};
}

Answer list_loggers(const Call& call) {
  serde::Json out;
  for (const auto& [logger, level] : call.worker.parts().log_levels.all()) out[logger] = json_of_level(level);
  return json_response(out);
}

Answer get_logger(const Call& call) {
  const std::string logger = call.request.param("logger");
  const auto levels = call.worker.parts().log_levels.all();
  if (!levels.contains(logger))
    return Error(ErrorCode::not_found, fmt::format("Logger {} not found.", logger));
  return json_response(json_of_level(levels.at(logger)));
}

Answer set_logger(const Call& call) {
  TRY_ASSIGN(const serde::Json body, call.body());
  const std::string logger = bounded_text(call.request.param("logger"));
  const std::string level = upper_case(serde::text_member(body, "level"));
  if (!LogLevels::parse(level))
    return Error(ErrorCode::invalid_argument, R"(The body must be like {"level": "DEBUG"}.)");
  if (lower_case(call.request.query("scope").value_or("")) == "cluster") {
    TRY(call.configs().put_log_level(logger, level));
    return http::Response{204};
  }
  if (!call.worker.parts().log_levels.set(logger, level, call.worker.parts().session.wall_ms()))
    return Error(ErrorCode::invalid_argument,
                 "Too many loggers have a level; set that of root to clear them.");
  return json_response(serde::Json::array({logger}));
}

struct Endpoint {
  std::string_view method;
  std::string_view path;
  std::string_view summary;
  Answer (*answer)(const Call&);
  std::string_view query{};
};

// clang-format off
constexpr Endpoint kEndpoints[] = {
    {"GET", "/", "The version of the worker, and its cluster", describe_worker},
    {"GET", "/connectors", "List the connectors", list_connectors, "expand,secrets"},
    {"POST", "/connectors", "Create a connector", create_connector},
    {"GET", "/connectors/{connector}", "Describe a connector", get_connector, "secrets"},
    {"DELETE", "/connectors/{connector}", "Delete a connector; its offsets stay", delete_connector},
    {"GET", "/connectors/{connector}/config", "The settings of a connector", get_connector_config, "secrets"},
    {"PUT", "/connectors/{connector}/config", "Create a connector, or replace its settings", put_connector_config},
    {"PATCH", "/connectors/{connector}/config", "Change some settings; null removes one", patch_connector_config},
    {"GET", "/connectors/{connector}/status", "The state of a connector and its tasks", get_connector_status},
    {"POST", "/connectors/{connector}/restart", "Restart a connector", restart_connector, "includeTasks,onlyFailed"},
    {"PUT", "/connectors/{connector}/pause", "Pause the tasks", pause_connector},
    {"PUT", "/connectors/{connector}/resume", "Resume a paused or stopped connector", resume_connector},
    {"PUT", "/connectors/{connector}/stop", "End the tasks, so that offsets can be changed", stop_connector},
    {"GET", "/connectors/{connector}/tasks", "List the tasks", get_tasks, "secrets"},
    {"GET", "/connectors/{connector}/tasks/{task}/status", "The state of a task", get_task_status},
    {"POST", "/connectors/{connector}/tasks/{task}/restart", "Restart a task", restart_task},
    {"GET", "/connectors/{connector}/topics", "The topics that a connector has used", get_active_topics},
    {"PUT", "/connectors/{connector}/topics/reset", "Forget those topics", reset_active_topics},
    {"GET", "/connectors/{connector}/offsets", "The offsets of a connector", get_offsets, "secrets"},
    {"PATCH", "/connectors/{connector}/offsets", "Change offsets of a stopped connector", alter_offsets},
    {"DELETE", "/connectors/{connector}/offsets", "Delete all offsets of a stopped connector", reset_offsets},
    {"POST", "/connectors/{connector}/verification", "Begin to compare the connector's tables and topics", start_verification},
    {"GET", "/connectors/{connector}/verification", "The progress or the result of the latest comparison", get_verification},
    {"DELETE", "/connectors/{connector}/verification", "Cancel the comparison, or forget its result", delete_verification},
    {"GET", "/connector-plugins", "List the plug-ins", list_plugins, "connectorsOnly"},
    {"GET", "/connector-plugins/{plugin}/config", "The keys of a plug-in", get_plugin_options},
    {"PUT", "/connector-plugins/{plugin}/config/validate", "Check settings and test the connection", validate_config},
    {"GET", "/admin/topics", "The topics in which the workers keep their own state", list_own_topics},
    {"GET", "/admin/loggers", "List the log levels of tasks", list_loggers},
    {"GET", "/admin/loggers/{logger}", "One log level", get_logger},
    {"PUT", "/admin/loggers/{logger}", "Set a log level", set_logger, "scope"},
};
// clang-format on

int http_status_of(const Error& error) {
  if (error.code == ErrorCode::invalid_argument || error.code == ErrorCode::message_too_large) return 400;
  if (error.code == ErrorCode::permission_denied) return 403;
  if (error.code == ErrorCode::not_found) return 404;
  if (error.code == ErrorCode::already_exists) return 409;
  return is_transient(error) || error.code == ErrorCode::cancelled ? 503 : 500;
}

}  // namespace

Result<StoredConnector> Call::connector() const {
  TRY_ASSIGN(const auto connectors, configs().current());
  const auto found = connectors->find(name());
  if (found == connectors->end())
    return Error(ErrorCode::not_found, fmt::format("Connector {} not found", name()));
  return found->second;
}

Result<ConnectorConfig> Call::valid_config(const StoredConnector& stored) const {
  ConnectorConfig config = worker.read_config(name(), stored);
  if (const Status valid = config.status(); !valid.ok())
    return Error(ErrorCode::invalid_argument,
                 "Correct the settings of the connector first:\n" + valid.error().message);
  return config;
}

Result<StoredConnector> Call::known_connector() const {
  const auto known = configs().snapshot();
  return known && known->contains(name()) ? known->at(name()) : connector();
}

Status Call::restore_secrets(Properties& settings) const {
  if (std::ranges::none_of(settings, [](const auto& setting) { return setting.second.contains(kHidden); }))
    return {};
  TRY_ASSIGN(const auto connectors, configs().current());
  const auto found = settings.contains("name") ? connectors->find(settings.at("name")) : connectors->end();
  if (found == connectors->end()) return connect::restore_secrets({}, {}, settings);
  return connect::restore_secrets(worker.plan_of(found->first, found->second), *found->second.properties,
                                  settings);
}

Result<serde::Json> Call::body() const {
  Result<serde::Json> json = serde::parse_json(request.body, {.bytes_max = 1 << 20});
  if (json.ok()) return json;
  return Error(ErrorCode::invalid_argument, "The body is not valid JSON: " + json.error().message);
}

http::Response json_response(const serde::Json& json, int status) {
  return {status, serde::dump_json(json)};
}

std::vector<http::Route> make_routes(const Serve& serve) {
  std::vector<http::Route> routes;
  for (const Endpoint& endpoint : kEndpoints) {
    http::Route& route = routes.emplace_back(
        http::Route{std::string(endpoint.method), std::string(endpoint.path), std::string(endpoint.summary)});
    for (const std::string_view name : split_list(endpoint.query)) route.query.emplace_back(name);
    route.blocking = [serve, &endpoint](const http::Request& request) {
      Answer answer = serve(request, endpoint.method != "GET" || request.flag("secrets"), endpoint.answer);
      if (answer.ok()) return std::move(*answer);
      const Error& error = answer.error();
      const int status = http_status_of(error);
      return http::error_response(status, status,
                                  error.message.empty() ? error_name(error.code) : error.message);
    };
  }
  return routes;
}

}  // namespace millrace::connect
