// What the balancer is doing, as the last record of its topic. `cluster status` shows it, and a restarted balancer finds
// the moves in it that it has started.
#pragma once

#include "cli/output/json.h"
#include "client/admin/cluster/cluster_state.h"
#include "platform/blocking/session.h"

namespace millrace::cli {

inline constexpr char kBalancerTopic[] = "_millrace-balancer";
inline constexpr size_t kBalancerTopicReplicas = 3;  // or one on each broker

struct BalancerReport {
  struct Move {
    client::PartitionMove move;
    std::string reason;
  };
  std::string summary;
  std::vector<Move> moves{};
  int64_t time_ms = 0;  // Unix time
};

Json json_of(const BalancerReport& report);
/// The summary, and a line for each move.
std::string text_of(const BalancerReport& report);

/// nullopt if no balancer has written one, or if the last record is no report. Errors: those of client::batch_at().
Result<std::optional<BalancerReport>> read_balancer_report(client::Session& session,
                                                           const client::ClusterState& state);
/// Creates the topic if `state` lacks it. Errors: those of client::create_topic() and of the producer.
Status write_balancer_report(blocking::Session& session, const client::ClusterState& state,
                             const BalancerReport& report);

}  // namespace millrace::cli
