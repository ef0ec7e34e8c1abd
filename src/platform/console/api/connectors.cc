// The connectors of Connect. Its interface returns passwords as they were posted, so settings and errors are never
// passed on as they come.
#include <fmt/core.h>

#include "platform/connect/config/secrets.h"
#include "platform/console/api/call.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::console {
namespace {

constexpr size_t kConnectorsWithTopicsMax = 300;

Result<Json> from_connect(const Call& call, const std::string& path) {
  return call.console.connect.get(call.visitor->credentials(), path);
}

Result<std::string> to_connect(const Call& call, std::string method, std::string path,
                               const Json& body = Json()) {
  return call.console.connect.send(call.visitor->credentials(),
                                   {.method = std::move(method),
                                    .url = std::move(path),
                                    .body = body.is_null() ? "" : serde::dump_json(body)});
}

/// The secrets in the settings of one connector.
class SecretSettings {
 public:
  /// A key is secret by its name, or because the plug-in says so. Fails if the plug-in cannot be asked.
  static Result<SecretSettings> of(const Call& call, const Json& settings) {
    SecretSettings out;
    const auto plugin = path_segment(serde::string_member(settings, "connector.class").value_or(""));
    const Result<Json> keys =
        plugin.ok() ? from_connect(call, "/connector-plugins/" + *plugin + "/config") : ErrorCode::not_found;
    if (!keys.ok() && keys.code() != ErrorCode::not_found) return keys.error();
    out.unknown_plugin_ = !keys.ok();
    for (const Json& key : keys.ok() ? *keys : Json::array()) {
      if (member(key, "type") != "PASSWORD") continue;
      for (const char* name : {"name", "older_name"})
        out.declared_.insert(serde::string_member(key, name).value_or(""));
    }
    for (const auto& setting : settings.items()) {
      const std::string value = serde::string_member(settings, setting.key()).value_or("");
      if (out.is_secret(setting.key(), value)) out.secrets_.add(value);
      out.secrets_.add_embedded(value);
    }
    return out;
  }

  std::string shown(const std::string& key, const std::string& value) const {
    const bool doubtful = unknown_plugin_ && key != "name" && key != "connector.class";
    return doubtful || is_secret(key, value) ? std::string(connect::kHidden)
                                             : connect::without_embedded_secrets(value);
  }
  std::string cleaned(std::string text) const { return secrets_.remove_from(std::move(text)); }

 private:
  bool is_secret(const std::string& key, const std::string& value) const {
    const bool reference = value.starts_with("${") && value.find('}') == value.size() - 1;
    const auto covers = [&key](std::string_view name) {
      return name == key || (name.ends_with('*') && key.starts_with(name.substr(0, name.size() - 1)));
    };
    return !value.empty() && !reference &&
           (connect::looks_secret(key) || sql::mentions_secret(key) ||
            std::ranges::any_of(declared_, covers));
  }

  bool unknown_plugin_ = false;
  std::set<std::string> declared_;
  connect::Secrets secrets_;
};

Result<std::string> connector_path(const Call& call) {
  TRY_ASSIGN(const std::string name, path_segment(call.name()));
  return "/connectors/" + name;
}

Json topics_of(const Call& call, const std::string& name) {
  const auto segment = path_segment(name);
  const Result<Json> used =
      segment.ok() ? from_connect(call, "/connectors/" + *segment + "/topics") : segment.error();
  const Json topics = used.ok() ? member(member(*used, name), "topics") : Json();
  return topics.is_array() ? topics : Json::array();
}

/// What a list may show: no setting that can hold a secret, and no error text.
Json summary_of(const Json& status, const Json& settings) {
  Json tasks = Json::array();
  for (const Json& task : member(status, "tasks"))
    tasks.push_back({{"id", member(task, "id")},
                     {"state", member(task, "state")},
                     {"worker", member(task, "worker_id")}});
  return {{"type", member(status, "type")},
          {"class", member(settings, "connector.class")},
          {"state", member(member(status, "connector"), "state")},
          {"dead_letters", member(settings, "errors.deadletterqueue.topic.name")},
          {"group", member(settings, "consumer.override.group.id")},
          {"tasks", std::move(tasks)}};
}

Answer list_connectors(const Call& call) {
  TRY_ASSIGN(const Json all, from_connect(call, "/connectors?expand=status&expand=info"));
  std::map<std::string, Json> summaries;
  for (const auto& entry : all.items())
    summaries[entry.key()] =
        summary_of(member(entry.value(), "status"), member(member(entry.value(), "info"), "config"));
  Json rows = Json::array();
  for (auto& [name, summary] : summaries) {
    summary["name"] = name;
    const bool with_topics = call.request.flag("topics") && rows.size() < kConnectorsWithTopicsMax;
    summary["topics"] = with_topics ? topics_of(call, name) : Json::array();
    rows.push_back(std::move(summary));
  }
  return json_answer(rows);
}

Answer get_connector(const Call& call) {
  TRY_ASSIGN(const std::string path, connector_path(call));
  TRY_ASSIGN(const Json settings, from_connect(call, path + "/config"));
  // A new connector has no status for a moment.
  const Result<Json> found = from_connect(call, path + "/status");
  if (!found.ok() && found.code() != ErrorCode::not_found) return found.error();
  const Json status = found.ok() ? *found : Json();
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, settings));
  const auto trace_of = [&](const Json& part) {
    return secrets.cleaned(serde::string_member(part, "trace").value_or(""));
  };

  Json out = summary_of(status, settings);
  for (size_t i = 0; const Json& task : member(status, "tasks")) out["tasks"][i++]["trace"] = trace_of(task);
  out.update({{"trace", trace_of(member(status, "connector"))},
              {"topics", topics_of(call, call.name())},
              {"config", Json::object()}});
  // The keys that differ are data of the tables, which not every visitor may see.
  if (const Result<Json> report = from_connect(call, path + "/verification"); report.ok())
    out["verification"] = {{"state", member(*report, "state")},
                           {"time_ms", member(*report, "updated_ms")},
                           {"equal", member(member(*report, "keys"), "equal")},
                           {"different", member(member(*report, "keys"), "different")},
                           {"error", secrets.cleaned(serde::string_member(*report, "error").value_or(""))}};
  for (const auto& setting : settings.items())
    out["config"][setting.key()] =
        secrets.shown(setting.key(), serde::string_member(settings, setting.key()).value_or(""));
  return json_answer(out);
}

/// Whether the settings could take a stored secret to another place than before.
bool redirects(const Json& stored, const Json& settings) {
  for (const Json* side : {&stored, &settings}) {
    for (const auto& setting : side->items()) {
      const auto has = [&](const char* word) { return setting.key().find(word) != std::string::npos; };
      if (member(stored, setting.key()) != member(settings, setting.key()) &&
          std::ranges::any_of(
              std::array{"connector.class", "url", "uri", "host", ".port", "endpoint", "servers"}, has))
        return true;
    }
  }
  return false;
}

/// The body's settings. Where the browser sends back what it was shown, the stored value is kept.
Result<Json> submitted_settings(const Call& call) {
  TRY(call.visitor->check_administrator(kConnectorRefusal));
  TRY_ASSIGN(const std::string path, connector_path(call));
  Json settings = member(call.body, "config");
  if (!settings.is_object()) return bad_request("The settings are missing.");
  settings["name"] = call.name();
  const Result<Json> found = from_connect(call, path + "/config");
  if (!found.ok() && found.code() != ErrorCode::not_found) return found.error();
  const Json stored = found.ok() ? *found : Json::object();
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, stored));
  bool keeps_secret = false;
  for (auto& setting : settings.items()) {
    if (!setting.value().is_string())
      return bad_request(fmt::format("The value of {} must be text.", setting.key()));
    const std::string value = setting.value();
    if (value.find(connect::kHidden) == value.npos) continue;
    const std::optional<std::string> old = serde::string_member(stored, setting.key());
    if (!old || secrets.shown(setting.key(), *old) != value)
      return bad_request(fmt::format(
          "{} has changed around its secret. Type the secret in place of [hidden].", setting.key()));
    setting.value() = *old;
    keeps_secret = true;
  }
  if (keeps_secret && redirects(stored, settings))
    return bad_request("An address or the class has changed. Type the secrets again in place of [hidden].");
  return settings;
}

Result<std::string> send_settings(const Call& call, const SecretSettings& secrets, std::string method,
                                  std::string path, const Json& body) {
  Result<std::string> sent = to_connect(call, std::move(method), std::move(path), body);
  return sent.ok() ? sent : Error(sent.code(), secrets.cleaned(sent.error().message));
}

/// Answers with the errors by key.
Answer validate_connector(const Call& call) {
  TRY_ASSIGN(const Json settings, submitted_settings(call));
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, settings));
  TRY_ASSIGN(const std::string plugin,
             path_segment(serde::string_member(settings, "connector.class").value_or("")));
  TRY_ASSIGN(
      const std::string body,
      send_settings(call, secrets, "PUT", "/connector-plugins/" + plugin + "/config/validate", settings));
  TRY_ASSIGN(const Json result, serde::parse_json(body));
  Json problems = Json::array();
  for (const Json& key : member(result, "configs")) {
    for (const Json& error : member(member(key, "value"), "errors")) {
      if (error.is_string())
        problems.push_back(
            {{"key", member(member(key, "value"), "name")}, {"message", secrets.cleaned(error)}});
    }
  }
  return json_answer(problems);
}

/// POST refuses a name that exists; PUT replaces its settings.
Answer store_connector(const Call& call) {
  TRY_ASSIGN(const Json settings, submitted_settings(call));
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, settings));
  TRY_ASSIGN(const std::string path, connector_path(call));
  TRY(call.request.method == "POST"
          ? send_settings(call, secrets, "POST", "/connectors", {{"name", call.name()}, {"config", settings}})
          : send_settings(call, secrets, "PUT", path + "/config", settings));
  return json_answer();
}

auto command_connector(const char* method, const char* rest_of_path) {
  return [=](const Call& call) -> Answer {
    TRY(call.visitor->check_administrator(kConnectorRefusal));  // the worker may have no login of its own
    TRY_ASSIGN(const std::string path, connector_path(call));
    TRY(to_connect(call, method, path + rest_of_path));
    return json_answer();
  };
}

Answer get_connector_offsets(const Call& call) {
  TRY_ASSIGN(const std::string path, connector_path(call));
  TRY_ASSIGN(const Json settings, from_connect(call, path + "/config"));
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, settings));
  TRY_ASSIGN(const Json found, from_connect(call, path + "/offsets"));
  Json rows = Json::array();
  for (const Json& entry : member(found, "offsets")) {
    rows.push_back({{"partition", secrets.cleaned(serde::dump_json(member(entry, "partition")))},
                    {"offset", secrets.cleaned(serde::dump_json(member(entry, "offset")))}});
  }
  return json_answer(rows);
}

Answer list_plugins(const Call& call) {
  TRY_ASSIGN(const Json plugins, from_connect(call, "/connector-plugins"));
  return json_answer(plugins);
}

Answer get_plugin(const Call& call) {
  TRY_ASSIGN(const std::string plugin, path_segment(call.name()));
  TRY_ASSIGN(const Json keys, from_connect(call, "/connector-plugins/" + plugin + "/config"));
  return json_answer(keys);
}

}  // namespace

void add_connector_routes(Routes& routes) {
  routes.add("GET", "/plugins", "List the kinds of connectors", list_plugins);
  routes.add("GET", "/plugins/{name}", "The keys of a kind", get_plugin);
  routes.add("GET", "/connectors", "List the connectors", list_connectors);
  routes.add("GET", "/connectors/{name}", "A connector with its tasks, and its settings without secrets",
             get_connector);
  routes.add("GET", "/connectors/{name}/offsets", "The offsets of a connector", get_connector_offsets);
  routes.add("POST", "/connectors/{name}", "Create a connector", store_connector);
  routes.add("PUT", "/connectors/{name}", "Replace the settings of a connector", store_connector);
  routes.add("DELETE", "/connectors/{name}", "Delete a connector", command_connector("DELETE", ""));
  // It contacts the address in the settings, so read-only mode refuses it.
  routes.add("POST", "/connectors/{name}/validate", "Check settings and try the connection",
             validate_connector);
  routes.add("POST", "/connectors/{name}/pause", "Pause a connector", command_connector("PUT", "/pause"));
  routes.add("POST", "/connectors/{name}/resume", "Resume a connector", command_connector("PUT", "/resume"));
  routes.add("POST", "/connectors/{name}/restart", "Restart a connector and its tasks",
             command_connector("POST", "/restart?includeTasks=true"));
}

}  // namespace millrace::console
