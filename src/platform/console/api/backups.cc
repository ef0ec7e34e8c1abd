// What a topic has in the object store; branches; and the restore of a topic.
#include "client/admin/backup.h"
#include "client/admin/tier_status.h"
#include "client/admin/topics.h"
#include "platform/console/api/call.h"
#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

constexpr int32_t kCopyWaitMs = 20'000;

// Brokers without a store, and users without Describe on the cluster, get an empty list.
Answer list_points(const Call& call) {
  Json times = Json::array();
  const auto listed = client::ask_backup(call.session(), BackupAction::list, {}, 0);
  for (size_t i = listed ? listed->points.size() : 0; i > 0; --i)
    times.push_back(listed->points[i - 1].time_ms);
  return json_answer({{"points", std::move(times)}});
}

Answer get_store_status(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  const auto topics = client::read_tier_status(call.session());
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
  TRY(client::ask_backup(call.session(), action, request, kCopyWaitMs));
  (void)client::await_topic(call.session(),
                            request.new_topic);  // it exists, also if not every broker knows it yet
  return json_answer();
}

}  // namespace

void add_backup_routes(Routes& routes) {
  routes.add("GET", "/restore-points", "The times of the restore points, the newest first", list_points);
  routes.add("GET", "/topics/{name}/store", "The size of a topic in the object store", get_store_status);
  routes.add("POST", "/topics/{name}/branch", "Branch a topic",
             [](const Call& call) { return copy_topic(call, BackupAction::branch); });
  routes.add("POST", "/topics/{name}/restore", "Restore a topic from a restore point",
             [](const Call& call) { return copy_topic(call, BackupAction::restore_topic); });
}

}  // namespace millrace::console
