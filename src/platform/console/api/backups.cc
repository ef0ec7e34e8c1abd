// Restore points, what a topic has in the object store, branches, and the restore of a topic.
#include <fmt/core.h>

#include <ranges>

#include "client/admin/cluster/cluster_health.h"
#include "client/admin/store/backup.h"
#include "client/admin/store/tier_status.h"
#include "client/admin/topics/topics.h"
#include "platform/console/api/call.h"
#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

constexpr int32_t kCopyWaitMs = 20'000;

/// Empty if no broker has one.
Result<std::string> store_problem(const Call& call) {
  TRY_ASSIGN(const client::ClusterState state, client::read_cluster(call.session()));
  TRY_ASSIGN(const std::vector<client::Problem> problems, client::problems_of_brokers(call.session(), state));
  const auto store = std::ranges::find(problems, "tiering_failing", &client::Problem::kind);
  return store == problems.end() ? std::string() : store->why;
}

/// A store that hangs shows only as a timeout here, but the brokers know more.
Result<wire::BackupResponse> ask_and_explain(const Call& call, BackupAction action,
                                             wire::BackupRequest request) {
  Result<wire::BackupResponse> response =
      client::ask_backup(call.session(), action, std::move(request), kCopyWaitMs);
  if (response.ok() || !client::is_transient(response.code())) return response;
  TRY_ASSIGN(std::string cause, store_problem(call));
  if (cause.empty()) cause = response.error().message;
  return Error(response.code(),
               fmt::format("The brokers could not finish this with the object store: {}.", cause));
}

Answer get_backups(const Call& call) {
  const auto listed = client::ask_backup(call.session(), BackupAction::list, {}, 0);
  if (listed.code() == ErrorCode::unsupported_version)
    return json_answer({{"disabled", "These brokers are not Millrace's, so they make no restore points."}});
  if (listed.code() == ErrorCode::invalid_config) return json_answer({{"disabled", listed.error().message}});
  TRY(listed);
  Json times = Json::array();
  for (const auto& point : std::views::reverse(listed->points)) times.push_back(point.time_ms);
  std::string problem = listed->error_message.value_or("");
  if (problem.empty()) {
    TRY_ASSIGN(problem, store_problem(call));
  }
  return json_answer(
      {{"points", std::move(times)}, {"now_ms", call.session().wall_ms()}, {"problem", problem}});
}

Answer get_deleted_topics(const Call& call) {
  TRY_ASSIGN(const wire::BackupResponse found, ask_and_explain(call, BackupAction::list_deleted, {}));
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  Json rows = Json::array();
  for (const auto& [topic, point] : std::views::zip(found.topics, found.points))
    rows.push_back({{"name", topic.name},
                    {"time_ms", point.time_ms},
                    {"is_name_taken", view.topic(topic.name) != nullptr}});
  return json_answer(std::move(rows));
}

Json point_of(const wire::BackupResponse& response) {
  return {{"time_ms", response.points.empty() ? Json() : Json(response.points.front().time_ms)},
          {"warning", response.error_message.value_or("")}};
}

Answer make_point(const Call& call) {
  TRY_ASSIGN(const wire::BackupResponse made, ask_and_explain(call, BackupAction::make_point, {}));
  return json_answer(point_of(made));
}

Answer get_store_status(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  const auto topics = client::read_tier_status(call.session());
  if (!topics && topics.code() != ErrorCode::unsupported_version) return topics.error();
  if (!topics || !topics->contains(topic.name))
    return json_answer({{"remote_bytes", nullptr}, {"problem", ""}});
  const client::TierSums& sums = topics->at(topic.name);
  return json_answer({{"remote_bytes", sums.remote_bytes}, {"problem", sums.first_problem()}});
}

// The console hides fields and secrets by the name of a topic, so it must not give their records another name.
Answer copy_topic(const Call& call, BackupAction action) {
  wire::BackupRequest request;
  request.topic = call.name();
  request.new_topic = call.text("as");
  TRY_ASSIGN(request.at_ms, call.number("at_ms", -1, 0, INT64_MAX));
  const bool is_hidden =
      call.console.config.masks.of(request.topic) || ConnectTopics(call).contains(request.topic);
  if (is_hidden && request.new_topic != request.topic)
    return Error(ErrorCode::permission_denied,
                 "The console hides parts of this topic's records, and a copy would show them.");
  TRY_ASSIGN(const wire::BackupResponse response, ask_and_explain(call, action, request));
  (void)client::await_topic(call.session(),
                            request.new_topic);  // it exists, also if not every broker knows it yet
  return json_answer(point_of(response));
}

}  // namespace

void add_backup_routes(Routes& routes) {
  routes.add("GET", "/backups", "The times of the restore points, the newest first", get_backups);
  routes.add("GET", "/backups/deleted", "The deleted topics that can be restored", get_deleted_topics);
  routes.add("POST", "/backups", "Make a restore point", make_point);
  routes.add("GET", "/topics/{name}/store", "The size of a topic in the object store", get_store_status);
  routes.add("POST", "/topics/{name}/branch", "Branch a topic",
             [](const Call& call) { return copy_topic(call, BackupAction::branch); });
  routes.add("POST", "/topics/{name}/restore", "Restore a topic from a restore point",
             [](const Call& call) { return copy_topic(call, BackupAction::restore_topic); });
}

}  // namespace millrace::console
