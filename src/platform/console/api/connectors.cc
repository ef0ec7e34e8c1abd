// The connectors of Connect. Its interface returns passwords as they were posted, so settings and errors are never
// passed on as they come.
#include <fmt/core.h>

#include "base/strings/text.h"
#include "client/admin/groups/group_changes.h"
#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

constexpr size_t kConnectorsWithTopicsMax = 300;

Result<Json> from_connect(const Call& call, const std::string& path) {
  return call.console.connect.get(call.credentials(), path);
}

Result<std::string> to_connect(const Call& call, std::string method, std::string path,
                               const Json& body = Json()) {
  return call.console.connect.send(call.credentials(),
                                   {.method = std::move(method),
                                    .url = std::move(path),
                                    .body = body.is_null() ? "" : serde::dump_json(body)});
}

Result<std::string> connector_path(const Call& call) {
  TRY_ASSIGN(const std::string name, path_segment(call.name()));
  return "/connectors/" + name;
}

/// Those that the connector has used, and those that a sink is going to read.
std::set<std::string> topics_of(const Call& call, const std::string& name, const Json& settings) {
  const auto segment = path_segment(name);
  const Result<Json> used =
      segment.ok() ? from_connect(call, "/connectors/" + *segment + "/topics") : segment.error();
  std::set<std::string> topics;
  for (const Json& topic : used.ok() ? member(member(*used, name), "topics") : Json()) {
    if (topic.is_string()) topics.insert(topic.get<std::string>());
  }
  const std::string listed = serde::text_member(settings, "topics");
  for (const std::string_view topic : split_list(listed)) topics.emplace(topic);
  return topics;
}

Json verification_of(const Json& report) {
  if (!report.is_object()) return {};
  const Json& keys = member(report, "keys");
  return {{"state", member(report, "state")},
          {"time_ms", member(report, "updated_ms")},
          {"equal", member(keys, "equal")},
          {"different", member(keys, "different")},
          {"repaired", member(report, "repair") == true ? member(keys, "repaired") : Json()},
          {"error", member(report, "error")}};
}

/// The keys that differ, and the notes about them, are data of the topics.
bool may_see_records(const Call& call, const std::set<std::string>& topics) {
  if (topics.empty()) return !call.visitor->restricted() && call.console.config.masks.empty();
  return std::ranges::all_of(topics, [&](const std::string& topic) {
    return !call.console.config.masks.of(topic) && call.visitor->check(security::Operation::read, topic).ok();
  });
}

/// Without the settings that can hold a secret. The texts of errors can still have one.
Json summary_of(const Json& status, const Json& settings, const Json& report) {
  Json tasks = Json::array();
  for (const Json& task : member(status, "tasks"))
    tasks.push_back({{"id", member(task, "id")},
                     {"state", member(task, "waiting") == true ? Json("WAITING") : member(task, "state")},
                     {"worker", member(task, "worker_id")},
                     {"activity", member(task, "activity")},
                     {"lag", member(task, "lag")},
                     {"skipped", member(task, "skipped")},
                     {"trace", member(task, "trace")}});
  return {{"type", member(status, "type")},
          {"class", member(settings, "connector.class")},
          {"state", member(member(status, "connector"), "state")},
          {"trace", member(member(status, "connector"), "trace")},
          {"dead_letters", status.contains("dead_letter_topic")
                               ? member(status, "dead_letter_topic")
                               : member(settings, "errors.deadletterqueue.topic.name")},
          {"group", member(settings, "consumer.override.group.id")},
          {"verification", verification_of(report)},
          {"tasks", std::move(tasks)}};
}

/// Calls `change` for each text in a summary that comes from an error.
void change_error_texts(Json& summary, const std::function<std::string(std::string)>& change) {
  for (auto& entry : summary.items()) {
    Json& value = entry.value();
    if (value.is_structured()) change_error_texts(value, change);
    if (value.is_string() && (entry.key() == "trace" || entry.key() == "activity" || entry.key() == "error"))
      value = change(value);
  }
}

Answer list_connectors(const Call& call) {
  TRY_ASSIGN(const Json all, from_connect(call, "/connectors?expand=status&expand=info&expand=verification"));
  std::map<std::string, Json> summaries;
  std::map<Json, Result<SecretSettings::Declared>> plugins;  // by class, so that each is asked for once
  for (const auto& entry : all.items()) {
    const Json& settings = member(member(entry.value(), "info"), "config");
    Json& summary = summaries[entry.key()] =
        summary_of(member(entry.value(), "status"), settings, member(entry.value(), "verification"));
    change_error_texts(summary, [&](std::string text) {
      auto plugin = plugins.find(member(settings, "connector.class"));
      if (plugin == plugins.end())
        plugin =
            plugins.emplace(member(settings, "connector.class"), SecretSettings::declared(call, settings))
                .first;
      if (!plugin->second.ok()) return std::string();
      text = SecretSettings(settings, *plugin->second).cleaned(std::move(text));
      return text.substr(0, text.find('\n'));
    });
  }
  Json rows = Json::array();
  for (auto& [name, summary] : summaries) {
    summary["name"] = name;
    const bool with_topics = call.request.flag("topics") && rows.size() < kConnectorsWithTopicsMax;
    summary["topics"] = with_topics
                            ? Json(topics_of(call, name, member(member(member(all, name), "info"), "config")))
                            : Json::array();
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
  const Result<Json> report = from_connect(call, path + "/verification");
  Json out = summary_of(status, settings, report.ok() ? *report : Json());
  change_error_texts(out, [&](std::string text) { return secrets.cleaned(std::move(text)); });
  const std::set<std::string> topics = topics_of(call, call.name(), settings);
  if (report.ok() && may_see_records(call, topics))
    out["verification"].update(
        {{"differences", member(*report, "differences")}, {"notes", member(*report, "notes")}});
  out.update({{"topics", topics}, {"config", secrets.shown(settings)}});
  return json_answer(out);
}

/// Whether the settings could take a stored secret to another place than before.
bool redirects(const Json& stored, const Json& settings) {
  for (const Json* side : {&stored, &settings}) {
    for (const auto& setting : side->items()) {
      const auto has = [&](const char* word) { return setting.key().contains(word); };
      if (member(stored, setting.key()) != member(settings, setting.key()) &&
          std::ranges::any_of(
              std::array{"connector.class", "url", "uri", "host", ".port", "endpoint", "servers"}, has))
        return true;
    }
  }
  return false;
}

/// The body's settings. Where the browser sends back what it was shown, it gets what the worker
/// shows. The worker then replaces its own placeholders.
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
  if (call.request.method == "PUT") {
    if (!found.ok()) return changed_since_preview("the connector has been deleted");
    for (const Json shown = secrets.shown(stored), &seen = member(call.body, "seen");
         const Json* side : {&shown, &seen}) {
      for (const auto& setting : side->items()) {
        if (!seen.is_null() && member(shown, setting.key()) != member(seen, setting.key()))
          return changed_since_preview(setting.key() + " has changed");
      }
    }
  }
  bool keeps_secret = false;
  for (auto& setting : settings.items()) {
    if (!setting.value().is_string())
      return bad_request(fmt::format("The value of {} must be text.", setting.key()));
    const std::string value = setting.value();
    if (!value.contains(connect::kHidden)) continue;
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
  TRY_ASSIGN(const std::string plugin, path_segment(serde::text_member(settings, "connector.class")));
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
    if (call.request.body.contains(connect::kHidden))
      return bad_request("A part of this is hidden. Use `millrace connect offsets` instead.");
    const Result<std::string> done =
        to_connect(call, method, path + rest_of_path, call.body.empty() ? Json() : call.body);
    if (!done.ok()) {
      const Result<Json> settings = from_connect(call, path + "/config");
      TRY_ASSIGN(const SecretSettings secrets,
                 SecretSettings::of(call, settings.ok() ? *settings : Json::object()));
      return Error(done.code(), secrets.cleaned(done.error().message));
    }
    return json_answer();
  };
}

/// The settings of the body that have no secret, and can therefore stand in a command.
Answer list_public_settings(const Call& call) {
  const Json& settings = member(call.body, "config");
  TRY_ASSIGN(const SecretSettings secrets, SecretSettings::of(call, settings));
  Json out = Json::object();
  for (const Json shown = secrets.shown(settings); const auto& setting : shown.items()) {
    if (!setting.value().get<std::string>().contains(connect::kHidden)) out[setting.key()] = setting.value();
  }
  return json_answer(out);
}

/// Most connectors that cannot be verified fail at once. That is a refusal, and no result to keep.
Answer verify_connector(const Call& call) {
  constexpr int64_t kEarlyMs = 2'000, kLookEveryMs = 100;
  TRY(command_connector("POST", "/verification")(call));
  TRY_ASSIGN(const std::string path, connector_path(call));
  for (const int64_t until_ms = call.session().mono_ms() + kEarlyMs; call.session().mono_ms() < until_ms;) {
    TRY_ASSIGN(const Json report, from_connect(call, path + "/verification"));
    if (member(report, "state") == "FAILED") {
      TRY(to_connect(call, "DELETE", path + "/verification"));
      return bad_request("The verification has failed: " + serde::text_member(report, "error"));
    }
    if (member(report, "state") != "RUNNING") break;
    TRY(call.session().pause(kLookEveryMs));
  }
  return json_answer();
}

/// A sink with an offset outside its partition would fall back on auto.offset.reset.
Answer change_connector_offsets(const Call& call) {
  std::map<client::TopicPartition, int64_t> offsets;
  for (const Json& entry : member(call.body, "offsets")) {
    const Json& where = member(entry, "partition");
    const auto partition = serde::integer_member(where, "kafka_partition");
    const auto offset = serde::integer_member(member(entry, "offset"), "kafka_offset");
    if (partition && offset)
      offsets[{serde::text_member(where, "kafka_topic"), static_cast<int32_t>(*partition)}] = *offset;
  }
  if (!offsets.empty()) TRY(client::check_offsets_in_range(call.session(), offsets));
  return command_connector("PATCH", "/offsets")(call);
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
  routes.add("POST", "/plugins/check", "Which settings have no secret", list_public_settings, Effect::none);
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
  routes.add("POST", "/connectors/{name}/stop", "Stop a connector", command_connector("PUT", "/stop"));
  routes.add("PATCH", "/connectors/{name}/offsets", "Change offsets of a stopped connector",
             change_connector_offsets);
  routes.add("DELETE", "/connectors/{name}/offsets", "Delete all offsets of a stopped connector",
             command_connector("DELETE", "/offsets"));
  routes.add("POST", "/connectors/{name}/verification", "Compare a connector's tables and topics",
             verify_connector);
  routes.add("DELETE", "/connectors/{name}/verification", "Cancel a verification, or forget its result",
             command_connector("DELETE", "/verification"));
  routes.add("POST", "/connectors/{name}/restart", "Restart a connector and its tasks",
             command_connector("POST", "/restart?includeTasks=true"));
}

}  // namespace millrace::console
