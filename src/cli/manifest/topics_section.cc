// The section `topics` of a manifest.
#include <fmt/format.h>

#include <ranges>

#include "cli/arguments.h"
#include "cli/manifest/sections.h"
#include "cli/units.h"
#include "client/admin/cluster/cluster_state.h"
#include "client/admin/topics/retention.h"
#include "client/admin/topics/service_topics.h"
#include "client/admin/topics/topics.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {
namespace {

/// Whether the brokers or the services own the topic, judging by their default names.
bool is_platform_topic(std::string_view name) {
  return name.starts_with('_') || client::is_service_topic(name);
}

using TopicConfigs = std::map<std::string, std::string>;
using TopicNames = std::set<std::string>;

/// Few enough for the limits of a request, unless the topics have very many partitions.
constexpr size_t kTopicsPerRequest = 100;

/// The keys that are set on the topics themselves, without the throttle of a running move.
Result<std::map<std::string, TopicConfigs>> own_topic_configs(Session& session,
                                                              const std::vector<std::string>& topics) {
  TRY_ASSIGN(auto by_topic, client::own_configs(session, topics));
  for (auto& [topic, configs] : by_topic) {
    std::erase_if(configs, [](const auto& config) {
      return config.first.ends_with(".replication.throttled.replicas");
    });
  }
  return by_topic;
}

/// One request with the changes of several topics, which the first of them sends. A topic that it does not change gets a
/// request of its own, for the retries and the exact error.
class SharedRequest {
 public:
  explicit SharedRequest(std::function<Result<TopicNames>()> send) : send_(std::move(send)) {}

  bool changes(const std::string& topic) {
    if (!changed_) changed_.emplace(send_());
    return changed_->ok() && (*changed_)->contains(topic);
  }

 private:
  std::function<Result<TopicNames>()> send_;
  std::optional<Result<TopicNames>> changed_;
};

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

using TopicResults = std::map<std::string, client::TopicResult>;

Result<TopicResults> accepted_topics(Session& session, const std::vector<client::NewTopic>& topics,
                                     bool validate_only) {
  TRY_ASSIGN(const auto results, client::create_topics(session, topics, validate_only));
  TopicResults accepted;
  for (const client::TopicResult& result : results) {
    if (result.status.ok()) accepted.emplace(result.name, result);
  }
  return accepted;
}

Status plan_new_topics(const std::vector<client::NewTopic>& topics, ManifestPlan& plan) {
  Session& session = plan.session;
  TRY_ASSIGN(TopicResults valid, accepted_topics(session, topics, true));
  const auto request = std::make_shared<SharedRequest>([&session, topics]() -> Result<TopicNames> {
    TRY_ASSIGN(const TopicResults created, accepted_topics(session, topics, false));
    return created | std::views::keys | std::ranges::to<TopicNames>();
  });
  for (const client::NewTopic& topic : topics) {
    if (!valid.contains(topic.name)) {
      TRY_ASSIGN(const auto alone, client::create_topics(session, {topic}, true));
      if (!alone.front().status.ok()) return about(topic.name, alone.front().status.error());
      valid[topic.name] = alone.front();
    }
    std::string details = fmt::format("partitions={}, replication_factor={}", valid[topic.name].partitions,
                                      valid[topic.name].replication_factor);
    for (const auto& [key, value] : topic.configs) details += fmt::format(", {}={}", key, value);
    plan.changes.push_back({"create", "topic", topic.name, details, [&session, request, topic] {
                              return request->changes(topic.name) ? Status()
                                                                  : client::create_topic(session, topic);
                            }});
  }
  return {};
}

Status check_records_may_go(const ManifestPlan& plan, const std::string& consequence) {
  if (plan.options.deletes_records || plan.options.dry_run) return {};
  return Error(ErrorCode::policy_violation,
               fmt::format("the change {}; --delete-records allows that", consequence));
}

client::ConfigChanges config_changes(const TopicConfigs& current, const TopicConfigs& wanted, bool prunes) {
  client::ConfigChanges changes;
  for (const auto& [key, value] : wanted) {
    if (!current.contains(key) || current.at(key) != value) changes.emplace_back(key, value);
  }
  for (const auto& [key, value] : current) {
    if (prunes && !wanted.contains(key)) changes.emplace_back(key, std::nullopt);
  }
  return changes;
}

Status plan_topic_configs(const std::vector<client::NewTopic>& topics, ManifestPlan& plan) {
  Session& session = plan.session;
  TRY_ASSIGN(auto current,
             own_topic_configs(session, topics | std::views::transform(&client::NewTopic::name) |
                                            std::ranges::to<std::vector>()));
  client::ChangesByTopic all;
  for (const client::NewTopic& topic : topics) {
    auto changes = config_changes(current[topic.name], topic.configs, plan.prunes("topic-configs"));
    if (!changes.empty()) all[topic.name] = std::move(changes);
  }
  if (all.empty()) return {};
  TRY_ASSIGN(const TopicNames valid, client::change_topic_configs(session, all, true));
  for (const auto& [name, changes] : all) {
    const Status alone =
        valid.contains(name) ? Status() : client::change_configs(session, {.topic = name}, changes, true);
    if (!alone.ok()) return about(name, alone.error());
  }
  TRY_ASSIGN(const auto deleted, client::offsets_deleted_by(session, all));
  const auto request = std::make_shared<SharedRequest>(
      [&session, all] { return client::change_topic_configs(session, all, false); });
  for (const auto& [name, changes] : all) {
    const TopicConfigs& now = current[name];
    std::vector<std::string> details;
    for (const auto& [key, value] : changes)
      details.push_back(fmt::format("{}: {} -> {}", key, now.contains(key) ? now.at(key) : "default",
                                    value.value_or("default")));
    if (deleted.contains(name)) {
      details.push_back("can delete up to " + counted(deleted.at(name), "record"));
      if (const Status allowed = check_records_may_go(plan, details.back()); !allowed.ok())
        return about(name, allowed.error());
    }
    plan.changes.push_back({"update", "topic", name, fmt::format("{}", fmt::join(details, ", ")),
                            [&session, request, name, changes] {
                              return request->changes(name)
                                         ? Status()
                                         : client::change_configs(session, {.topic = name}, changes);
                            }});
  }
  return {};
}

/// Plans only the new partitions of an existing topic.
Result<client::NewTopic> plan_topic_entry(const std::string& name, const Json& entry,
                                          const client::ClusterState& state, ManifestPlan& plan) {
  if (is_platform_topic(name))
    return Error(ErrorCode::policy_violation,
                 "such names belong to the brokers and the services; use \"millrace topic\" for this topic");
  TRY_ASSIGN(client::NewTopic wanted, read_topic_entry(name, entry));
  const auto found = state.view.topics().find(name);
  if (found == state.view.topics().end()) return wanted;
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
  return wanted;
}

}  // namespace

Result<Json> export_topics(Session& session, const CommandContext&) {
  TRY_ASSIGN(const auto state, client::read_cluster(session));
  const auto names = state.view.topics() | std::views::keys |
                     std::views::filter(std::not_fn(is_platform_topic)) | std::ranges::to<std::vector>();
  TRY_ASSIGN(auto configs, own_topic_configs(session, names));
  Json section = Json::object();
  for (const std::string& name : names) {
    const client::TopicInfo& topic = *state.view.topic(name);
    Json& entry = section[name] = {{"partitions", topic.partitions.size()},
                                   {"replication_factor", lasting_replication_factor(state, topic)}};
    if (!configs[name].empty()) entry["config"] = configs[name];
  }
  return section;
}

Status plan_topics(const Json& section, ManifestPlan& plan) {
  TRY_ASSIGN(const auto state, client::read_cluster(plan.session));
  std::vector<client::NewTopic> missing;
  std::vector<client::NewTopic> existing;
  for (const auto& entry : section.items()) {
    Result<client::NewTopic> wanted = plan_topic_entry(entry.key(), entry.value(), state, plan);
    if (!wanted.ok()) return about(entry.key(), wanted.error());
    (state.view.topic(entry.key()) != nullptr ? existing : missing).push_back(std::move(*wanted));
  }
  for (const auto part : missing | std::views::chunk(kTopicsPerRequest))
    TRY(plan_new_topics({part.begin(), part.end()}, plan));
  for (const auto part : existing | std::views::chunk(kTopicsPerRequest))
    TRY(plan_topic_configs({part.begin(), part.end()}, plan));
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
