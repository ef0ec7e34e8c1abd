// The section `topics` of a manifest.
#include <fmt/format.h>

#include "cli/arguments.h"
#include "cli/manifest/sections.h"
#include "cli/topics/config_commands.h"
#include "cli/units.h"
#include "client/admin/cluster_state.h"
#include "client/admin/service_topics.h"
#include "client/admin/topics.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {
namespace {

/// Whether the brokers or the services own the topic, judging by their default names.
bool is_platform_topic(std::string_view name) {
  return name.starts_with('_') || client::is_service_topic(name);
}

/// The keys that are set on the topic itself, without the throttle of a running move.
Result<std::map<std::string, std::string>> own_topic_configs(Session& session, const std::string& topic) {
  TRY_ASSIGN(auto configs, client::own_configs(session, topic));
  std::erase_if(configs,
                [](const auto& config) { return config.first.ends_with(".replication.throttled.replicas"); });
  return configs;
}

/// That of the first partition, after its move.
int64_t lasting_replication_factor(const client::ClusterState& state, const client::TopicInfo& topic) {
  if (const auto move = state.moves.find({topic.name, 0}); move != state.moves.end())
    return std::ssize(move->second.target());
  return topic.partitions.empty() ? 0 : std::ssize(topic.partitions.front().replicas);
}

Result<client::NewTopic> read_topic_entry(const std::string& name, const Json& entry) {
  TRY(check_fields(entry, {"partitions", "replication_factor"}, {}, {"config"}));
  TRY_ASSIGN(const int32_t partitions, positive_field(entry, "partitions"));
  TRY_ASSIGN(const int32_t replicas, positive_field(entry, "replication_factor", INT16_MAX));
  TRY_ASSIGN(const auto configs, text_mapping(serde::member(entry, "config")));
  client::NewTopic topic{name, partitions, static_cast<int16_t>(replicas)};
  for (const auto& [key, value] : configs) {
    TRY_ASSIGN(const auto setting, parse_setting(key + "=" + value));
    topic.configs.insert(setting);
  }
  return topic;
}

Status plan_new_topic(const client::NewTopic& topic, ManifestPlan& plan) {
  TRY_ASSIGN(const auto validated, client::create_topics(plan.session, {topic}, true));
  TRY(validated.front().status);
  std::string details = fmt::format("partitions={}, replication_factor={}", validated.front().partitions,
                                    validated.front().replication_factor);
  for (const auto& [key, value] : topic.configs) details += fmt::format(", {}={}", key, value);
  plan.changes.push_back({"create", "topic", topic.name, details,
                          [&session = plan.session, topic] { return client::create_topic(session, topic); }});
  return {};
}

Status check_records_may_go(const ManifestPlan& plan, const std::string& consequence) {
  if (plan.options.deletes_records || plan.options.dry_run) return {};
  return Error(ErrorCode::policy_violation,
               fmt::format("the change {}; --delete-records allows that", consequence));
}

Status plan_topic_configs(const client::NewTopic& wanted, ManifestPlan& plan) {
  TRY_ASSIGN(const auto current, own_topic_configs(plan.session, wanted.name));
  client::ConfigChanges changes;
  for (const auto& [key, value] : wanted.configs) {
    if (!current.contains(key) || current.at(key) != value) changes.emplace_back(key, value);
  }
  for (const auto& [key, value] : current) {
    if (plan.prunes("topic-configs") && !wanted.configs.contains(key))
      changes.emplace_back(key, std::nullopt);
  }
  if (changes.empty()) return {};
  const client::ConfigResource resource{.topic = wanted.name};
  TRY(client::change_configs(plan.session, resource, changes, true));
  std::vector<std::string> details;
  for (const auto& [key, value] : changes)
    details.push_back(fmt::format("{}: {} -> {}", key, current.contains(key) ? current.at(key) : "default",
                                  value.value_or("default")));
  TRY_ASSIGN(const int64_t deleted, records_deleted_by(plan.session, wanted.name, changes));
  if (deleted > 0) {
    details.push_back("can delete up to " + counted(deleted, "record"));
    TRY(check_records_may_go(plan, details.back()));
  }
  plan.changes.push_back({"update", "topic", wanted.name, fmt::format("{}", fmt::join(details, ", ")),
                          [&session = plan.session, resource, changes] {
                            return client::change_configs(session, resource, changes);
                          }});
  return {};
}

Status plan_topic(const std::string& name, const Json& entry, const client::ClusterState& state,
                  ManifestPlan& plan) {
  if (is_platform_topic(name))
    return Error(ErrorCode::policy_violation,
                 "such names belong to the brokers and the services; use \"millrace topic\" for this topic");
  TRY_ASSIGN(const client::NewTopic wanted, read_topic_entry(name, entry));
  const auto found = state.view.topics().find(name);
  if (found == state.view.topics().end()) return plan_new_topic(wanted, plan);
  const int64_t replicas = lasting_replication_factor(state, found->second);
  if (wanted.replication_factor > 0 && wanted.replication_factor != replicas) {
    return Error(
        ErrorCode::policy_violation,
        fmt::format("its replication factor is {}; \"millrace partition reassign\" changes that", replicas));
  }
  const int64_t partitions = std::ssize(found->second.partitions);
  if (wanted.partitions > 0 && wanted.partitions != partitions) {
    TRY(client::add_partitions(plan.session, name, wanted.partitions, true));
    plan.changes.push_back({"update", "topic", name,
                            fmt::format("partitions: {} -> {}, which sends keys to other partitions",
                                        partitions, wanted.partitions),
                            [&session = plan.session, wanted] {
                              return client::add_partitions(session, wanted.name, wanted.partitions);
                            }});
  }
  return plan_topic_configs(wanted, plan);
}

}  // namespace

Result<Json> export_topics(Session& session, const CommandContext&) {
  TRY_ASSIGN(const auto state, client::read_cluster(session));
  Json section = Json::object();
  for (const auto& [name, topic] : state.view.topics()) {
    if (is_platform_topic(name)) continue;
    TRY_ASSIGN(const auto configs, own_topic_configs(session, name));
    section[name] = {{"partitions", topic.partitions.size()},
                     {"replication_factor", lasting_replication_factor(state, topic)}};
    if (!configs.empty()) section[name]["config"] = configs;
  }
  return section;
}

Status plan_topics(const Json& section, ManifestPlan& plan) {
  TRY_ASSIGN(const auto state, client::read_cluster(plan.session));
  for (const auto& entry : section.items()) {
    if (const Status planned = plan_topic(entry.key(), entry.value(), state, plan); !planned.ok())
      return about(entry.key(), planned.error());
  }
  for (const auto& [name, topic] : state.view.topics()) {
    if (!plan.prunes("topics") || section.contains(name) || is_platform_topic(name)) continue;
    TRY(check_records_may_go(plan, fmt::format("deletes {} with all its records", name)));
    plan.changes.push_back(
        {"delete", "topic", name, "with all its records",
         [&session = plan.session, id = topic.id] { return client::delete_topic(session, id); }});
  }
  return {};
}

}  // namespace millrace::cli
