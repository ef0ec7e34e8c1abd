#include "platform/blocking/same_cluster.h"

#include <fmt/format.h>

namespace millrace::blocking {

std::string known_cluster_id(Session& session) {
  std::string id;
  session.on_loop([&] { id = session.client().view().cluster_id(); });
  return id;
}

Status SameCluster::check(const std::string& cluster_id) {
  if (first_id_.empty()) first_id_ = cluster_id;
  if (cluster_id == first_id_) return {};
  return Error(
      ErrorCode::inconsistent_cluster_id,
      fmt::format(
          "the brokers now belong to the cluster {} instead of {}, probably after a restore. A restart "
          "continues at the restored offsets",
          cluster_id, first_id_));
}

Status SameCluster::ask(Session& session) {
  constexpr int64_t kAskMs = 1'000;
  (void)session.wait<void>([&](std::function<void(Status)> done) {
    session.client().refresh(std::vector<std::string>(), false, kAskMs, std::move(done));
  });
  return check(known_cluster_id(session));
}

}  // namespace millrace::blocking
