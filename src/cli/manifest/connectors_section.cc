// The section `connectors` of a manifest.
#include <fmt/format.h>

#include "cli/connect/worker_client.h"
#include "cli/manifest/sections.h"
#include "platform/connect/config/secrets.h"

namespace millrace::cli {
namespace {

using SharedWorker = std::shared_ptr<const WorkerClient>;

/// The settings of each connector, without `name`.
Result<Json> current_connectors(const WorkerClient& worker, bool with_secrets) {
  TRY_ASSIGN(const Json all, worker.ask("GET", with_secrets ? "/connectors?expand=info&secrets=true"
                                                            : "/connectors?expand=info"));
  Json section = Json::object();
  for (const auto& entry : all.items()) {
    TRY_ASSIGN(auto settings, text_mapping(serde::member(serde::member(entry.value(), "info"), "config")));
    settings.erase("name");
    section[entry.key()] = settings;
  }
  return section;
}

std::function<Status()> worker_call(const SharedWorker& worker, const char* method, const std::string& path,
                                    const std::string& body = "") {
  return [=]() -> Status {
    TRY(worker->ask(method, path, body));
    return {};
  };
}

/// `existing` has hidden secrets. `revealed` has them, unless the worker has refused that.
Status plan_connector(const SharedWorker& worker, const std::string& name, const Json& entry,
                      const Json& existing, const Json& revealed, ManifestPlan& plan) {
  TRY_ASSIGN(const auto wanted, text_mapping(entry));
  if (!wanted.contains("connector.class") || wanted.contains("name"))
    return Error(ErrorCode::invalid_argument,
                 "the settings must have connector.class, and must not have name");
  TRY_ASSIGN(const auto current, text_mapping(existing));
  TRY_ASSIGN(const auto secrets, text_mapping(revealed));
  // Only the keys are shown, because any value can contain a password.
  std::vector<std::string> differences;
  for (const auto& [key, value] : wanted) {
    const auto is_in = [&](const auto& settings) {
      return settings.contains(key) && settings.at(key) == value;
    };
    if (is_in(current) || is_in(secrets)) continue;
    if (value.contains(connect::kHidden) &&
        !(current.contains(key) && current.at(key).contains(connect::kHidden)))
      return Error(
          ErrorCode::invalid_argument,
          fmt::format("{} is hidden, and this worker does not have its secret. Write the secret or a "
                      "reference to it, or export with --secrets",
                      key));
    differences.push_back("sets " + key);
  }
  for (const auto& [key, value] : current) {
    if (!wanted.contains(key)) differences.push_back("removes " + key);
  }
  if (differences.empty()) return {};
  if (current.empty()) differences = {wanted.at("connector.class")};
  plan.changes.push_back(
      {current.empty() ? "create" : "update", "connector", name,
       fmt::format("{}", fmt::join(differences, ", ")),
       worker_call(worker, "PUT", connector_path(name) + "/config", serde::dump_json(entry))});
  return {};
}

}  // namespace

Result<Json> export_connectors(Session&, const CommandContext& context) {
  TRY_ASSIGN(const auto worker, WorkerClient::open(context));
  return current_connectors(*worker, false);
}

Result<Json> export_connectors_with_secrets(Session&, const CommandContext& context) {
  TRY_ASSIGN(const auto worker, WorkerClient::open(context));
  return current_connectors(*worker, true);
}

Status plan_connectors(const Json& section, ManifestPlan& plan) {
  TRY_ASSIGN(const SharedWorker worker, WorkerClient::open(plan.context));
  TRY_ASSIGN(const Json current, current_connectors(*worker, false));
  Result<Json> revealed = current_connectors(*worker, true);
  if (revealed.code() == ErrorCode::policy_violation) revealed = current;
  TRY(revealed);
  for (const auto& entry : section.items()) {
    const Status planned =
        plan_connector(worker, entry.key(), entry.value(), serde::member(current, entry.key()),
                       serde::member(*revealed, entry.key()), plan);
    if (!planned.ok()) return about(entry.key(), planned.error());
  }
  for (const auto& entry : current.items()) {
    if (!plan.prunes("connectors") || section.contains(entry.key())) continue;
    plan.changes.push_back(
        {"delete", "connector", entry.key(), "", worker_call(worker, "DELETE", connector_path(entry.key()))});
  }
  return {};
}

}  // namespace millrace::cli
