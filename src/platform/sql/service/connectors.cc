// The statements about connectors are requests to the REST interface of Kafka Connect. No entity has a
// connector's configuration, which usually contains a password.
#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "platform/sql/service/handlers.h"

namespace millrace::sql {
namespace {

/// Errors: not_found for the status 404, and others with Connect's message.
Result<Json> ask_connect(const ClientCall& call, const char* method, const std::string& path,
                         const std::string& body = "") {
  const ServiceConfig& config = call.engine.config;
  http::ClientConfig how = config.connect;
  if (config.separate_logins) how.credentials = call.request().credentials;
  const auto response = http::Client(how).send(
      {.method = method, .url = config.connect_url + path, .body = body, .cancelled = &call.job.stopped()});
  if (!response.ok())
    return refusal(Refusal::not_ready, "Kafka Connect does not answer: " + response.error().message);
  const Json answer = serde::parse_json_or_null(response->body);
  const int status = response->status;
  if (status / 100 == 2) return answer;
  const std::string message =
      fmt::format("Kafka Connect answers {}: {}", status, serde::text_member(answer, "message"));
  if (status == 404) return Error(ErrorCode::not_found, message);
  if (status == 401 || status == 403) return Error(ErrorCode::permission_denied, message);
  return status < 500 ? bad_statement(message) : refusal(Refusal::degraded, message);
}

Result<Json> create_connector(const ClientCall& call, const ast::Statement& s, const std::string& path) {
  if (s.conditional && ask_connect(call, "GET", path).ok())
    return warning_entity(fmt::format("Connector {} already exists", s.name.text));
  Json config = Json::object();
  for (const ast::Property& p : s.properties) config[p.name.text] = p.value;
  TRY_ASSIGN(const Json created, ask_connect(call, "POST", "/connectors",
                                             serde::dump_json({{"name", s.name.text}, {"config", config}})));
  const Json info{{"name", s.name.text},
                  {"config", {{"connector.class", config["connector.class"]}}},
                  {"tasks", member_at(created, {"tasks"})},
                  {"type", member_at(created, {"type"})}};
  return Json{{"@type", "connector_info"}, {"info", info}};
}

Result<Json> list_connectors(const ClientCall& call, ast::ConnectorKind kind) {
  TRY_ASSIGN(const Json all, ask_connect(call, "GET", "/connectors?expand=info&expand=status"));
  Json connectors = Json::array();
  for (const auto& item : all.items()) {
    const Json type = member_at(item.value(), {"info", "type"});
    if (kind != ast::ConnectorKind::any && type != Json(kind == ast::ConnectorKind::sink ? "sink" : "source"))
      continue;
    const Json tasks = member_at(item.value(), {"status", "tasks"});
    const auto running = std::ranges::count_if(
        tasks, [](const Json& t) { return serde::string_member(t, "state") == "RUNNING"; });
    std::string state =
        serde::string_member(member_at(item.value(), {"status", "connector"}), "state").value_or("UNKNOWN");
    if (state == "RUNNING")
      state = fmt::format("{} ({}/{} tasks RUNNING)", running == 0 && !tasks.empty() ? "WARNING" : "RUNNING",
                          running, tasks.size());
    connectors.push_back({{"name", item.key()},
                          {"type", type},
                          {"className", member_at(item.value(), {"info", "config", "connector.class"})},
                          {"state", state}});
  }
  return Json{{"@type", "connector_list"}, {"connectors", connectors}};
}

Result<Json> list_connector_plugins(const ClientCall& call) {
  TRY_ASSIGN(const Json all, ask_connect(call, "GET", "/connector-plugins"));
  Json plugins = Json::array();
  for (const Json& p : all)
    plugins.push_back({{"className", member_at(p, {"class"})},
                       {"type", member_at(p, {"type"})},
                       {"version", member_at(p, {"version"})}});
  return Json{{"@type", "connector_plugins_list"}, {"connectorsPlugins", plugins}};
}

Result<Json> describe_connector(const ClientCall& call, const std::string& name, const std::string& path) {
  TRY_ASSIGN(const Json info, ask_connect(call, "GET", path));
  TRY_ASSIGN(const Json status, ask_connect(call, "GET", path + "/status"));
  const Result<Json> used = ask_connect(call, "GET", path + "/topics");  // Connect may not track them
  const Json topics = used.ok() ? member_at(*used, {name, "topics"}) : Json::array();
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  Json sources = Json::array();
  for (const auto& [source_name, source] : catalog.sources) {
    if (std::count(topics.begin(), topics.end(), Json(source->topic)) > 0)
      sources.push_back(
          {{"name", source_name}, {"topic", source->topic}, {"type", upper_case(source->noun())}});
  }
  return Json{{"@type", "connector_description"},
              {"connectorClass", member_at(info, {"config", "connector.class"})},
              {"status", status},
              {"sources", sources},
              {"topics", topics}};
}

}  // namespace

Result<Json> run_connector_statement(ClientCall& call, const ast::Statement& statement) {
  using Kind = ast::StatementKind;
  if (call.engine.config.connect_url.empty())
    return error_at(
        statement.position,
        "No Connect worker is configured. Add the role connect, or set ksql.connect.url on the server.");
  if (statement.kind == Kind::show_connectors) return list_connectors(call, statement.connector);
  if (statement.kind == Kind::show_connector_plugins) return list_connector_plugins(call);
  const std::string& name = statement.name.text;
  if (name.find_first_not_of('.') == std::string::npos)
    return error_at(statement.name.position, "This is not the name of a connector.");
  const std::string path = fmt::format("/connectors/{}", http::percent_encode(name));
  if (statement.kind == Kind::describe_connector) return describe_connector(call, name, path);

  // A connector runs with the rights of its worker, and the worker may not check logins at all.
  TRY(call.check_administrator());
  if (statement.kind == Kind::create_connector) return create_connector(call, statement, path);
  const Result<Json> dropped = ask_connect(call, "DELETE", path);
  if (dropped.code() == ErrorCode::not_found && statement.conditional)
    return warning_entity(fmt::format("Connector {} does not exist", name));
  TRY(dropped);
  return Json{{"@type", "drop_connector"}, {"connectorName", name}};
}

}  // namespace millrace::sql
