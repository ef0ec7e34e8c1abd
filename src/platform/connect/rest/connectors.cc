// /connectors, without the offsets.
#include "base/strings/text.h"
#include "millrace/version.h"
#include "platform/connect/config/connector_file.h"
#include "platform/connect/rest/call.h"
#include "platform/connect/rest/hidden_settings.h"
#include "platform/connect/store/skip_counts.h"
#include "platform/connect/task/pipeline.h"

namespace millrace::connect {
namespace {

std::string_view connector_type(const ConnectorPlan& plan) {
  return plan.plugin == nullptr ? "unknown" : plan.plugin->make_sink ? "sink" : "source";
}

serde::Json json_of_id(const std::string& name, int32_t task) {
  return {{"connector", name}, {"task", task}};
}

/// The settings as the REST interface shows them.
serde::Json shown_settings(const Call& call, const std::string& name, const StoredConnector& connector) {
  if (call.shows_secrets()) return *connector.properties;
  return hidden_settings(call.worker.plan_of(name, connector), *connector.properties);
}

serde::Json connector_info(const Call& call, const std::string& name, const StoredConnector& connector) {
  const ConnectorPlan plan = call.worker.plan_of(name, connector);
  serde::Json tasks = serde::Json::array();
  for (int32_t task = 0; task < plan.tasks_in(connector); ++task) tasks.push_back(json_of_id(name, task));
  return {{"name", name},
          {"config", shown_settings(call, name, connector)},
          {"tasks", tasks},
          {"type", connector_type(plan)}};
}

serde::Json json_of_status(const TaskId& id, const TaskStatus& status) {
  serde::Json out;
  if (id.task != TaskId::kConnector) out["id"] = id.task;
  out["state"] = state_name(status.state);
  out["worker_id"] = status.worker;
  if (!status.trace.empty()) out["trace"] = status.trace;
  out["version"] = kVersion;
  if (!status.activity.empty()) out["activity"] = status.activity;
  if (status.waiting) out["waiting"] = true;
  if (status.skipped > 0) out["skipped"] = status.skipped;
  if (status.lag) out["lag"] = *status.lag;
  return out;
}

serde::Json status_document(const std::string& name, const ConnectorPlan& plan, const Statuses& statuses) {
  serde::Json out{{"name", name},
                  {"connector", nullptr},
                  {"tasks", serde::Json::array()},
                  {"type", connector_type(plan)}};
  for (const auto& [id, status] : statuses) {
    if (id.task == TaskId::kConnector) out["connector"] = json_of_status(id, status);
    if (id.task != TaskId::kConnector) out["tasks"].push_back(json_of_status(id, status));
    if (status.skipped > 0) out["dead_letter_topic"] = plan.dead_letter_topic;
  }
  return out;
}

serde::Json status_document(Worker& worker, const std::string& name, const StoredConnector& connector) {
  return status_document(name, worker.plan_of(name, connector), worker.status_of(name, connector));
}

Result<int32_t> task_in_path(const Call& call, const StoredConnector& connector) {
  const std::string text = call.request.param("task");
  const auto task =
      parse_integer<int32_t>(text, 0, call.worker.plan_of(call.name(), connector).tasks_in(connector) - 1);
  if (task) return *task;
  return Error(ErrorCode::not_found, fmt::format("Unknown task: {}-{}", call.name(), text));
}

Status check_task_limit(const Call& call, const Connectors& connectors, const ConnectorConfig& config) {
  int64_t tasks = config.task_count();
  for (const auto& [name, other] : connectors)
    tasks += name == config.name ? 0 : std::max(1, call.worker.plan_of(name, other).task_count);
  if (tasks <= call.config().tasks_max) return {};
  return Error(
      ErrorCode::invalid_argument,
      fmt::format("All connectors together would have {} tasks; lower tasks.max, or raise the worker's "
                  "worker.tasks.max of {}.",
                  tasks, call.config().tasks_max));
}

/// `base` is the version that the settings replace: -1 for none, or nothing for any.
Answer store_connector(const Call& call, ConnectorDefinition definition, std::optional<int64_t> base) {
  TRY(call.restore_secrets(definition.properties));
  ConnectorConfig config = ConnectorConfig::read(call.config(), definition.properties, false);
  (void)try_plugins(call.worker.parts(), config, true);  // a system that is unreachable is waited for
  check_beside_others(call, config);
  if (const Status valid = config.status(); !valid.ok())
    return Error(
        ErrorCode::invalid_argument,
        fmt::format("Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can "
                    "also find the above list of errors at the endpoint "
                    "`/connector-plugins/{{connectorType}}/config/validate`",
                    config.problems.size(), valid.error().message));

  const std::string& name = config.name;
  const std::lock_guard one_at_a_time(call.worker.change_mutex());
  TRY_ASSIGN(const auto before, call.configs().current());
  const auto existing = before->find(name);
  const bool is_new = existing == before->end();
  if (base && *base != (is_new ? -1 : existing->second.version))
    return Error(
        ErrorCode::already_exists,
        fmt::format("Connector {} {}", name, *base < 0 ? "already exists" : "has just been changed"));
  TRY(check_task_limit(call, *before, config));
  if (is_new || *existing->second.properties != definition.properties)
    TRY(call.configs().put(
        name, definition.properties,
        is_new ? std::optional(definition.target.value_or(TargetState::started)) : std::nullopt));

  TRY_ASSIGN(const auto after, call.configs().current());
  if (!after->contains(name) || *after->at(name).properties != definition.properties)
    return Error(ErrorCode::already_exists,
                 fmt::format("Connector {} was changed through another worker", name));
  http::Response response = json_response(connector_info(call, name, after->at(name)), is_new ? 201 : 200);
  if (is_new)
    response.headers.emplace_back("location",
                                  call.request.base_url() + "/connectors/" + http::percent_encode(name));
  return response;
}

/// The body applied to `properties`, which get the name of the path.
Result<ConnectorDefinition> changed_by_body(const Call& call, Properties properties) {
  TRY_ASSIGN(const serde::Json body, call.body());
  TRY(merge_properties(body, properties));
  if (properties.try_emplace("name", call.name()).first->second != call.name())
    return Error(ErrorCode::invalid_argument, "The name in the settings differs from the name in the path.");
  return ConnectorDefinition{std::move(properties)};
}

SkipCounts skip_counts_of(const Call& call) {
  return {call.worker.parts().offsets, call.name()};
}

Answer set_target(const Call& call, TargetState target, int status) {
  const std::lock_guard one_at_a_time(call.worker.change_mutex());
  TRY(call.connector());
  TRY(call.configs().put_target(call.name(), target));
  return http::Response{status};
}

}  // namespace

Answer list_connectors(const Call& call) {
  TRY_ASSIGN(const auto connectors, call.configs().current());
  const bool expands = call.request.query("expand").has_value();
  serde::Json out = expands ? serde::Json::object() : serde::Json::array();
  for (const auto& [name, connector] : *connectors) {
    if (!expands) out.push_back(name);
    for (const auto& [key, part] : call.request.query_params) {
      if (key != "expand") continue;
      if (!out.contains(name)) out[name] = serde::Json::object();
      if (part == "info") out[name][part] = connector_info(call, name, connector);
      if (part == "status") out[name][part] = status_document(call.worker, name, connector);
      if (part == "verification") {
        out[name][part] = call.worker.verifications().report(name);
        if (out[name][part].is_object()) out[name][part].erase("differences");
      }
    }
  }
  return json_response(out);
}

Answer create_connector(const Call& call) {
  TRY_ASSIGN(const serde::Json body, call.body());
  TRY_ASSIGN(const ConnectorDefinition definition, definition_of(body));
  return store_connector(call, definition, -1);
}

Answer put_connector_config(const Call& call) {
  TRY_ASSIGN(const ConnectorDefinition definition, changed_by_body(call, {}));
  return store_connector(call, definition, std::nullopt);
}

Answer patch_connector_config(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  TRY_ASSIGN(const ConnectorDefinition definition, changed_by_body(call, *connector.properties));
  return store_connector(call, definition, connector.version);
}

Answer get_connector(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  return json_response(connector_info(call, call.name(), connector));
}

Answer get_connector_config(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  return json_response(shown_settings(call, call.name(), connector));
}

Answer delete_connector(const Call& call) {
  const std::lock_guard one_at_a_time(call.worker.change_mutex());
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  const int32_t task_count = call.worker.plan_of(call.name(), connector).task_count;
  TRY(call.configs().remove(call.name()));
  TRY(skip_counts_of(call).forget(0, task_count));
  // A repair must not outlive its connector, and a later one of this name must not show its result.
  TRY(call.worker.verifications().remove(call.name()));
  return http::Response{204};
}

Answer get_connector_status(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.known_connector());
  return json_response(status_document(call.worker, call.name(), connector));
}

Answer get_task_status(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.known_connector());
  TRY_ASSIGN(const int32_t task, task_in_path(call, connector));
  const TaskId id{call.name(), task};
  return json_response(json_of_status(id, call.worker.status_of(id.connector, connector)[id]));
}

Answer get_tasks(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  const serde::Json settings = shown_settings(call, call.name(), connector);
  serde::Json out = serde::Json::array();
  for (int32_t task = 0; task < call.worker.plan_of(call.name(), connector).tasks_in(connector); ++task)
    out.push_back({{"id", json_of_id(call.name(), task)}, {"config", settings}});
  return json_response(out);
}

Answer restart_connector(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  const RestartRequest request{call.name(), call.request.flag("includeTasks"),
                               call.request.flag("onlyFailed")};
  Statuses statuses = call.worker.status_of(request.connector, connector);
  if (request.include_tasks && !request.only_failed)
    TRY(skip_counts_of(call).forget(0, call.worker.plan_of(request.connector, connector).task_count));
  TRY(call.configs().put_restart(request));
  if (!request.include_tasks && !request.only_failed) return http::Response{204};
  for (auto& [id, status] : statuses) {
    if ((id.task == TaskId::kConnector || request.include_tasks) &&
        (!request.only_failed || status.state == State::failed))
      status = {State::restarting, status.worker};
  }
  return json_response(
      status_document(request.connector, call.worker.plan_of(request.connector, connector), statuses), 202);
}

Answer restart_task(const Call& call) {
  TRY_ASSIGN(const StoredConnector connector, call.connector());
  TRY_ASSIGN(const int32_t task, task_in_path(call, connector));
  TRY(skip_counts_of(call).forget(task, task + 1));
  TRY(call.configs().put_restart({.connector = call.name(), .task = task}));
  return http::Response{204};
}

Answer pause_connector(const Call& call) {
  return set_target(call, TargetState::paused, 202);
}

Answer resume_connector(const Call& call) {
  return set_target(call, TargetState::started, 202);
}

Answer stop_connector(const Call& call) {
  return set_target(call, TargetState::stopped, 204);
}

Answer get_active_topics(const Call& call) {
  if (!call.config().tracks_topics) return Error(ErrorCode::permission_denied, "Topic tracking is disabled.");
  return json_response({{call.name(), {{"topics", call.worker.statuses().topics()[call.name()]}}}});
}

Answer reset_active_topics(const Call& call) {
  if (!call.config().tracks_topics || !call.config().resets_topics)
    return Error(ErrorCode::permission_denied, "Topic tracking or its reset is disabled.");
  StatusStore& statuses = call.worker.statuses();
  TRY(statuses.journal().sync());
  auto topics = statuses.topics();
  std::vector<Journal::Entry> entries;
  for (const std::string& topic : topics[call.name()])
    entries.push_back(StatusStore::topic_entry({call.name()}, topic, std::nullopt));
  if (!entries.empty()) TRY(statuses.journal().append(entries));
  return http::Response{202};
}

}  // namespace millrace::connect
