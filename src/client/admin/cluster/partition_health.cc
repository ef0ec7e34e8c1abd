#include "client/admin/cluster/partition_health.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"

namespace millrace::client {

Result<PartitionHealth> partition_health(Session& session, const ClusterState& state) {
  std::vector<std::string> incomplete;
  for (const auto& [name, topic] : state.view.topics()) {
    if (std::ranges::any_of(topic.partitions, [](const auto& p) { return p.isr.size() < p.replicas.size(); }))
      incomplete.push_back(name);
  }
  TRY_ASSIGN(const auto min_isr, config_of_topics(session, incomplete, "min.insync.replicas"));
  PartitionHealth h;
  for (const auto& [name, topic] : state.view.topics()) {
    const auto setting = min_isr.find(name);
    const auto wanted = setting == min_isr.end() ? std::nullopt : parse_integer(setting->second);
    for (const PartitionInfo& p : topic.partitions) {
      ++h.partitions;
      const auto replicas = static_cast<int64_t>(p.replicas.size());
      const auto in_sync = static_cast<int64_t>(p.isr.size());
      if (in_sync < replicas) ++h.under_replicated;
      if (wanted) {
        const int64_t least = std::min(*wanted, replicas);
        if (in_sync < least) {
          ++h.under_min_isr;
          h.refusing.insert(name);
        }
        if (in_sync == least && in_sync < replicas) ++h.at_min_isr;
      }
      if (p.leader < 0) ++h.leaderless;
      if (p.offline.size() == p.replicas.size() && p.leader < 0) ++h.offline;
      if (p.leader >= 0 && !p.replicas.empty() && p.leader != p.replicas.front()) ++h.not_preferred;
      for (const int32_t b : p.offline) {
        const auto broker = state.brokers.find(b);
        if (broker != state.brokers.end() && broker->second.alive)
          h.damaged.push_back(fmt::format("{}-{} on {}", name, p.id, b));
      }
    }
  }
  return h;
}

}  // namespace millrace::client
