#include "platform/connect/store/status_store.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "millrace/version.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

constexpr std::string_view kStateNames[] = {"UNASSIGNED", "RUNNING", "PAUSED",
                                            "STOPPED",    "FAILED",  "RESTARTING"};
constexpr std::string_view kTopicSeparator = ":connector-";

std::optional<TaskId> id_of_status_key(std::string_view key) {
  if (take_prefix(key, "status-connector-")) return TaskId{std::string(key), TaskId::kConnector};
  if (!take_prefix(key, "status-task-")) return std::nullopt;
  const size_t dash = key.rfind('-');
  const std::optional<int32_t> task = parse_integer<int32_t>(key.substr(dash + 1), 0);
  if (dash == std::string_view::npos || !task) return std::nullopt;
  return TaskId{std::string(key.substr(0, dash)), *task};
}

}  // namespace

std::string_view state_name(State state) {
  return kStateNames[static_cast<size_t>(state)];
}

StatusStore::StatusStore(const OpenJournal& open)
    : journal_(open({.apply = [this](auto key, auto value, int64_t) { return apply(key, value); },
                     .publish = [this] { loaded_ = true; },
                     .reset =
                         [this] {
                           const std::lock_guard lock(mutex_);
                           loaded_ = false;
                           statuses_.clear();
                           topics_.clear();
                         }})) {}

bool StatusStore::apply(std::string_view key, std::optional<std::string_view> value) {
  const std::lock_guard lock(mutex_);
  if (take_prefix(key, "status-topic-")) {
    const size_t separator = key.find(kTopicSeparator);
    if (separator == std::string_view::npos) return false;
    const std::string connector(key.substr(separator + kTopicSeparator.size()));
    const std::string topic(key.substr(0, separator));
    std::set<std::string>& topics = topics_[connector];
    value ? void(topics.insert(topic)) : void(topics.erase(topic));
    if (topics.empty()) topics_.erase(connector);
    return true;
  }
  const std::optional<TaskId> id = id_of_status_key(key);
  const Result<serde::Json> json = serde::parse_json(value.value_or("null"));
  if (!id || !json.ok()) return false;
  const auto text = [&](std::string_view name) { return serde::text_member(*json, name); };
  const auto* state = std::ranges::find(kStateNames, text("state"));
  statuses_.erase(*id);
  if (state != std::end(kStateNames)) {
    statuses_[*id] = {static_cast<State>(state - kStateNames),
                      text("worker_id"),
                      text("trace"),
                      text("activity"),
                      serde::integer_member(*json, "lag"),
                      serde::boolean_member(*json, "waiting") == true,
                      serde::integer_member(*json, "skipped").value_or(0)};
  }
  return true;
}

Statuses StatusStore::all() const {
  const std::lock_guard lock(mutex_);
  return statuses_;
}

Statuses StatusStore::of(const std::string& connector) const {
  const std::lock_guard lock(mutex_);
  return {statuses_.lower_bound({connector, TaskId::kConnector}),
          statuses_.upper_bound({connector, INT32_MAX})};
}

std::map<std::string, std::set<std::string>> StatusStore::topics() const {
  const std::lock_guard lock(mutex_);
  return topics_;
}

Journal::Entry StatusStore::entry(const TaskId& id, const std::optional<TaskStatus>& status,
                                  int32_t generation) {
  std::string key = id.task == TaskId::kConnector ? "status-connector-" + id.connector
                                                  : fmt::format("status-task-{}-{}", id.connector, id.task);
  if (!status) return {std::move(key), std::nullopt};
  serde::Json value{{"state", state_name(status->state)},
                    {"trace", status->trace.empty() ? serde::Json() : serde::Json(status->trace)},
                    {"worker_id", status->worker},
                    {"generation", generation},
                    {"version", kVersion}};
  if (!status->activity.empty()) value["activity"] = status->activity;
  if (status->waiting) value["waiting"] = true;
  if (status->skipped > 0) value["skipped"] = status->skipped;
  if (status->lag) value["lag"] = *status->lag;
  return {std::move(key), serde::dump_json(value)};
}

Journal::Entry StatusStore::topic_entry(const TaskId& id, const std::string& topic,
                                        std::optional<int64_t> wall_ms) {
  std::string key = fmt::format("status-topic-{}{}{}", topic, kTopicSeparator, id.connector);
  if (!wall_ms) return {std::move(key), std::nullopt};
  const serde::Json use{
      {"name", topic}, {"connector", id.connector}, {"task", id.task}, {"discoverTimestamp", *wall_ms}};
  return {std::move(key), serde::dump_json({{"topic", use}})};
}

}  // namespace millrace::connect
