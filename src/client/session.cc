#include "client/session.h"

namespace millrace::client {

void Session::on_loop(const std::function<void()>& f) {
  const auto run = [&f](const std::function<void()>& finished) {
    f();
    finished();
  };
  (void)block(run, false);  // cannot be cancelled
}

Status Session::pause(int64_t ms) {
  return block([&](std::function<void()> finished) { client().loop().call_after(ms, std::move(finished)); },
               true);
}

Result<ClusterView> Session::metadata(std::optional<std::vector<std::string>> topics) {
  return wait<ClusterView>([this, topics = std::move(topics)](Done<ClusterView> done) {
    client().refresh(topics, false, timeout_ms(), [this, done](Status s) {
      if (!s.ok()) return done(std::move(s).error());
      done(client().view());
    });
  });
}

Result<std::string> Session::cluster_id() {
  std::string known;
  on_loop([&] { known = client().view().cluster_id(); });
  if (!known.empty()) return known;
  TRY_ASSIGN(const ClusterView view, metadata(std::vector<std::string>()));
  return view.cluster_id();
}

Result<TopicInfo> Session::topic(const std::string& name) {
  return wait<TopicInfo>([this, name](Done<TopicInfo> done) {
    client().with_topic(name, false, timeout_ms(), std::move(done));
  });
}

// Metadata still lists a stopped broker for a while, and a request to it would run into the timeout.
Result<std::set<int32_t>> Session::coordinators(const std::string& internal_topic) {
  TRY_ASSIGN(const ClusterView view, metadata(std::vector<std::string>{internal_topic}));
  std::set<int32_t> out;
  if (view.topic(internal_topic) == nullptr) {
    for (const auto& [id, broker] : view.brokers()) out.insert(id);
    return out;
  }
  for (const PartitionInfo& p : view.topic(internal_topic)->partitions) {
    if (p.leader < 0)
      return Error(ErrorCode::coordinator_not_available,
                   internal_topic + "-" + std::to_string(p.id) + " has no leader");
    out.insert(p.leader);
  }
  return out;
}

}  // namespace millrace::client
