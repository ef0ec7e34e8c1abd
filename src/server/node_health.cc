// What is wrong with a node, and its answers to /health and /ready.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/strings/json_string.h"
#include "broker/cluster/safe_stop.h"
#include "server/node.h"

namespace millrace::server {

struct Node::Problem {
  enum class Weight : uint8_t {
    warning,  ///< the status stays "ok"
    degraded,  ///< the kind becomes the status, with the code 200: the broker works, and a restart would not help
    failed,  ///< the kind becomes the status, with the code 503
  };
  std::string_view kind;
  Weight weight;
  std::string text;
};

std::vector<Node::Problem> Node::problems() const {
  using enum Problem::Weight;
  std::vector<Problem> all;
  if (ending_) return all;
  const auto add = [&all](std::string_view kind, Problem::Weight weight, std::vector<std::string> texts) {
    for (std::string& text : texts) {
      if (!text.empty()) all.push_back({kind, weight, std::move(text)});
    }
  };
  add("certificate", warning, networks_->warnings(clock_.now().wall_ms));
  add("unauthenticated_listener", warning, config_.exposures);
  if (!server_->serving()) return all;
  broker::Broker& broker = server_->broker();
  // One failed data directory is enough for 503: the partitions in it cannot be served.
  add("storage_failed", failed, {broker.health_problem()});
  if (const auto alone = broker.no_controller())
    add("no_controller", alone->leads ? degraded : failed, {alone->reason});
  add("partitions_offline", degraded, {broker.offline_partitions()});
  add("refusing_writes", degraded, {broker.refused_writes()});
  add("deletion_suspended", degraded, {broker.suspended_deletion()});
  add("tiering_failing", degraded, {broker.tiering_problem()});
  add("mirror_failing", degraded, broker.mirror_problems());
  add("missing_vote", warning, {broker.auto_join().missing_vote()});
  add("waiting_to_stop", warning, {broker.safe_stop().obstacle()});
  add("dead_letters", warning, broker.dead_letter_warnings());
  std::ranges::stable_sort(all, std::greater(), &Problem::weight);
  return all;
}

std::string Node::problems_report() const {
  constexpr size_t kTextBytesMax = 16 << 10;  // a longer line would not fit into a report
  std::string report;
  for (Problem& problem : problems()) {
    std::ranges::replace(problem.text, '\n', ' ');
    report += fmt::format("{} {}\n", problem.kind, problem.text.substr(0, kTextBytesMax));
  }
  return report;
}

void Node::register_problem_metrics() {
  metrics_.gauge("millrace_problem", "1 for each kind of problem that /health lists.",
                 [this](MetricsRegistry::Samples& samples) {
                   for (std::set<std::string_view> kinds; const Problem& problem : problems()) {
                     if (kinds.insert(problem.kind).second)
                       samples.push_back({{{"kind", std::string(problem.kind)}}, 1});
                   }
                 });
}

http::Response Node::status_response(int code, std::string_view status, const std::string& reason,
                                     const std::vector<Problem>& found) const {
  std::string body = "{\"status\":" + json_quoted(status);
  if (!reason.empty()) body += ",\"reason\":" + json_quoted(reason);
  std::vector<std::string> others;
  for (const Problem& problem : found) {
    if (problem.text != reason) others.push_back(json_quoted(problem.text));
  }
  if (!others.empty()) body += fmt::format(",\"warnings\":[{}]", fmt::join(others, ","));
  return http::Response{code, body + "}\n", "", {{kNodeIdHeader, std::to_string(config_.node_id.v)}}};
}

http::Response Node::health() const {
  const bool serves = server_->serving();
  const std::vector<Problem> found = problems();
  if (ending_) return status_response(503, "stopping", "", {});
  if (!serves) {
    const std::string awaited = has_broker_ ? server_->broker().waiting_for() : "its listeners";
    return status_response(503, "starting", "waiting for " + awaited, found);
  }
  if (found.empty() || found.front().weight == Problem::Weight::warning)
    return status_response(200, "ok", "", found);
  const Problem& worst = found.front();
  return status_response(worst.weight == Problem::Weight::failed ? 503 : 200, worst.kind, worst.text, found);
}

// A node that has caught up stays ready. Otherwise the fault of another node could take this one out of its load
// balancer, or let an orchestrator evict it as if it were down already.
http::Response Node::readiness() {
  if (ending_ || !server_->serving() || !server_->broker().health_problem().empty()) {
    http::Response reason = health();
    reason.status = 503;  // also if another thread has just finished the start
    return reason;
  }
  const std::vector<Problem> found = problems();
  if (wants_to_stop_) return status_response(503, "stopping", "", found);
  if (const auto alone = server_->broker().no_controller(); alone && alone->is_left_behind && !alone->leads)
    return status_response(503, "no_controller", alone->reason, found);
  const std::string missing = caught_up_ ? "" : server_->broker().missing_for_readiness();
  if (!missing.empty()) return status_response(503, "catching_up", missing, found);
  // The node may have much to copy when an offline partition gets a leader.
  caught_up_ = caught_up_ || server_->broker().offline_partitions().empty();
  return status_response(200, "ready", "", found);
}

}  // namespace millrace::server
