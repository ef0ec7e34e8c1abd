#include "platform/connect/store/config_store.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

using serde::Json;

Journal::Entry target_entry(const std::string& name, TargetState target) {
  constexpr const char* kValues[] = {R"({"state":"STARTED","state.v2":"STARTED"})",
                                     R"({"state":"PAUSED","state.v2":"PAUSED"})",
                                     R"({"state":"PAUSED","state.v2":"STOPPED"})"};
  return {"target-state-" + name, kValues[static_cast<size_t>(target)]};
}

bool read_target(const Json& json, StoredConnector& connector) {
  const std::string state =
      serde::string_member(json, "state.v2").value_or(serde::text_member(json, "state"));
  if (!json.is_null() && state != "STARTED" && state != "PAUSED" && state != "STOPPED") return false;
  connector.target = state == "PAUSED"    ? TargetState::paused
                     : state == "STOPPED" ? TargetState::stopped
                                          : TargetState::started;
  return true;
}

bool read_properties(const Json& json, int64_t offset, StoredConnector& connector) {
  const Json* given = serde::find_member(json, "properties");
  if (!json.is_null() && (given == nullptr || !given->is_object())) return false;
  connector.version = offset;
  connector.properties = nullptr;
  if (json.is_null()) return true;
  Properties properties;
  for (const auto& member : given->items()) {
    if (member.value().is_string()) properties.emplace(member.key(), member.value().get<std::string>());
  }
  connector.properties = std::make_shared<const Properties>(std::move(properties));
  return true;
}

}  // namespace

ConfigStore::ConfigStore(const OpenJournal& open, Events events)
    : events_(std::move(events)),
      journal_(open({.apply = std::bind_front(&ConfigStore::apply, this),
                     .publish = [this] { publish(); },
                     .reset =
                         [this] {
                           folded_.clear();
                           loaded_ = false;
                         }})) {}

bool ConfigStore::apply(std::string_view key, std::optional<std::string_view> value, int64_t offset) {
  const Result<Json> json = serde::parse_json(value.value_or("null"));
  if (!json.ok()) return false;
  if (take_prefix(key, "connector-")) return read_properties(*json, offset, folded_[std::string(key)]);
  if (take_prefix(key, "target-state-")) return read_target(*json, folded_[std::string(key)]);
  if (take_prefix(key, "tasks-fencing-")) {
    constexpr int64_t kTasksMax = 10'000;
    StoredConnector& connector = folded_[std::string(key)];
    connector.fenced_version = serde::integer_member(*json, "config-offset").value_or(-1);
    connector.fenced_count = static_cast<int32_t>(
        std::clamp<int64_t>(serde::integer_member(*json, "task-count").value_or(0), 0, kTasksMax));
  } else if (loaded_ && take_prefix(key, "restart-connector-")) {
    events_.restart({std::string(key), serde::boolean_member(*json, "include-tasks").value_or(false),
                     serde::boolean_member(*json, "only-failed").value_or(false),
                     serde::integer_member(*json, "task")});
  } else if (loaded_ && take_prefix(key, "logger-cluster-")) {
    events_.log_level(std::string(key), serde::text_member(*json, "level"));
  }
  return true;
}

void ConfigStore::publish() {
  // The count of fenced tasks outlives its connector: they may still run when another one gets the name.
  std::erase_if(folded_, [](const auto& entry) {
    const StoredConnector& c = entry.second;
    return !c.properties && c.target == TargetState::started && c.fenced_count == 0;
  });
  auto connectors = std::make_shared<Connectors>(folded_);
  std::erase_if(*connectors, [](const auto& entry) { return !entry.second.properties; });
  loaded_ = true;
  {
    const std::lock_guard lock(mutex_);
    snapshot_ = std::move(connectors);
  }
  events_.changed();
}

std::shared_ptr<const Connectors> ConfigStore::snapshot() const {
  const std::lock_guard lock(mutex_);
  return snapshot_;
}

Result<std::shared_ptr<const Connectors>> ConfigStore::current() {
  TRY(journal_->sync());
  const std::shared_ptr<const Connectors> connectors = snapshot();
  return connectors ? connectors : std::make_shared<const Connectors>();  // the topic does not exist yet
}

Status ConfigStore::put(const std::string& name, const Properties& properties,
                        std::optional<TargetState> target) {
  std::vector<Journal::Entry> entries;
  if (target) entries.push_back(target_entry(name, *target));
  entries.push_back({"connector-" + name, serde::dump_json({{"properties", properties}})});
  entries.push_back({"commit-" + name, R"({"tasks":0})"});
  return journal_->append(entries);
}

Status ConfigStore::remove(const std::string& name) {
  const Journal::Entry entries[] = {{"connector-" + name, std::nullopt},
                                    {"target-state-" + name, std::nullopt}};
  return journal_->append(entries);
}

Status ConfigStore::put_target(const std::string& name, TargetState target) {
  return journal_->append(std::array{target_entry(name, target)});
}

Status ConfigStore::put_fencing(const std::string& name, int64_t version, int32_t task_count) {
  const Json value{{"task-count", task_count}, {"config-offset", version}};
  return journal_->append(std::array{Journal::Entry{"tasks-fencing-" + name, serde::dump_json(value)}});
}

Status ConfigStore::put_restart(const RestartRequest& request) {
  Json value{{"only-failed", request.only_failed}, {"include-tasks", request.include_tasks}};
  if (request.task) value["task"] = *request.task;
  return journal_->append(
      std::array{Journal::Entry{"restart-connector-" + request.connector, serde::dump_json(value)}});
}

Status ConfigStore::put_log_level(const std::string& logger, const std::string& level) {
  return journal_->append(
      std::array{Journal::Entry{"logger-cluster-" + logger, serde::dump_json({{"level", level}})}});
}

}  // namespace millrace::connect
