// Moves of replicas: a rebalance or a drain, with its preview and its progress.
#include <fmt/format.h>

#include "client/admin/cluster/log_dirs.h"
#include "client/admin/cluster/nodes.h"
#include "client/admin/moves/reassignment.h"
#include "client/admin/moves/replication_throttle.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/console/api/call.h"

namespace millrace::console {
namespace {

constexpr int64_t kMovesMsMax = 86'400'000;

Json move_json(const client::PartitionMove& move) {
  return {{"topic", move.topic}, {"partition", move.partition}, {"from", move.from}, {"to", move.to}};
}

/// What the new replicas lack of the largest one. Null if a broker has not answered.
Json bytes_to_copy(const client::ReplicaSizes& sizes, const client::TopicPartition& where,
                   const std::vector<int32_t>& adding) {
  int64_t left = 0;
  for (const int32_t broker : adding) {
    const std::optional<int64_t> whole = client::partition_size(sizes, where);
    if (!whole || !sizes.at(where).contains(broker)) return {};
    left += *whole - sizes.at(where).at(broker);
  }
  return left;
}

Answer get_moves(const Call& call) {
  TRY_ASSIGN(const client::OngoingMoves moves, client::read_moves(call.session()));
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  TRY_ASSIGN(const std::optional<int64_t> throttle, client::read_throttle(call.session(), view));
  client::PartitionsByTopic moving;
  for (const auto& [where, move] : moves) moving[where.topic].insert(where.partition);
  TRY_ASSIGN(const client::ReplicaSizes sizes,
             moves.empty() ? client::ReplicaSizes() : client::replica_sizes(call.session(), view, moving));
  Json rows = Json::array();
  for (const auto& [where, move] : moves) {
    std::vector<int32_t> from = move.replicas;
    std::erase_if(from, [&adding = move.adding](int32_t b) { return std::ranges::count(adding, b) > 0; });
    rows.emplace_back(move_json({where.topic, where.partition, from, move.target()}))["bytes"] =
        bytes_to_copy(sizes, where, move.adding);
  }
  const std::lock_guard lock(call.console.moves.mutex);
  return json_answer({{"rows", first_of(rows)},
                      {"throttle", or_null(throttle)},
                      {"report", call.console.moves.report},
                      {"running", call.console.moves.running}});
}

struct MovePlan {
  client::Layout layout;
  std::vector<client::PartitionMove> moves;
  int32_t leaving = -1;  // the broker to drain
  int64_t bytes_per_second = 0;

  /// Differs for plans that differ.
  std::string digest() const {
    std::string text;
    for (const client::PartitionMove& move : moves) text += serde::dump_json(move_json(move));
    return std::to_string(std::hash<std::string>()(text));
  }
};

/// A drain of the body's `broker`, else a rebalance.
Result<MovePlan> plan_moves(const Call& call) {
  TRY_ASSIGN(const int64_t leaving, call.number("broker", -1));
  TRY_ASSIGN(const client::ClusterState state, client::read_cluster(call.session()));
  MovePlan plan{client::plannable_layout(call.session(), state), {}, static_cast<int32_t>(leaving)};
  if (leaving >= 0 && !state.brokers.contains(static_cast<int32_t>(leaving)))
    return Error(ErrorCode::not_found, fmt::format("There is no broker {}.", leaving));
  TRY_ASSIGN(plan.moves, leaving < 0 ? client::plan_rebalance(plan.layout)
                                     : client::plan_drain(plan.layout, static_cast<int32_t>(leaving)));
  return plan;
}

Answer preview_moves(const Call& call) {
  TRY_ASSIGN(const MovePlan plan, plan_moves(call));
  auto then = client::loads_of(client::after(plan.layout, plan.moves));
  Json brokers = Json::array(), rows = Json::array();
  for (const auto& [id, now] : client::loads_of(plan.layout)) {
    brokers.push_back({{"id", id},
                       {"replicas", {now.replicas, then[id].replicas}},
                       {"preferred", {now.preferred, then[id].preferred}}});
  }
  size_t copies = 0;
  for (const client::PartitionMove& move : plan.moves) {
    copies += move.copies();
    rows.push_back(move_json(move));
  }
  return json_answer({{"moves", plan.moves.size()},
                      {"digest", plan.digest()},
                      {"copies", copies},
                      {"brokers", brokers},
                      {"rows", first_of(rows)}});
}

/// Returns the outcome as a sentence.
Result<std::string> move_replicas(client::Session& session, const MovePlan& plan, ReplicaMoves& job) {
  const std::vector<client::PartitionMove>& moves = plan.moves;
  const int64_t deadline_ms = session.mono_ms() + kMovesMsMax;
  if (plan.leaving >= 0) TRY(client::set_cordoned(session, plan.leaving, true, deadline_ms));
  const auto progress = [&job](const std::string& line) {
    const std::lock_guard lock(job.mutex);
    if (!line.empty()) job.report = line;
  };
  TRY_ASSIGN(const client::MoveReport report,
             client::carry_out(session, moves,
                               {.deadline_mono_ms = deadline_ms, .bytes_per_second = plan.bytes_per_second},
                               progress));
  if (!report.failed.empty())
    return fmt::format("{} of {} moves have failed: {}", report.failed.size(), moves.size(),
                       message_of(report.failed[0].second));
  TRY(client::elect_leaders(session, std::nullopt, wire::ElectionType::preferred, deadline_ms));
  std::string outcome = fmt::format("{} of {} moves are done.", report.done, moves.size());
  if (plan.leaving >= 0)
    outcome += fmt::format(" Broker {} gets no new replicas until you undrain it.", plan.leaving);
  return outcome;
}

Answer start_moves(const Call& call) {
  TRY(call.visitor->check_administrator("Moving replicas needs Alter on the cluster."));
  TRY_ASSIGN(MovePlan plan, plan_moves(call));
  TRY_ASSIGN(plan.bytes_per_second, call.number("throttle", 0, 1, int64_t{1} << 50));
  if (call.text("digest") != plan.digest()) return changed_since_preview("the plan has changed");
  ReplicaMoves& job = call.console.moves;
  const std::lock_guard lock(job.mutex);
  if (job.running) return bad_request("An earlier rebalance or drain is still running.");
  job.session = call.session().sibling();
  job.thread = call.console.root.environment().start_thread(
      "console-moves", [&job, visitor = call.visitor, session = job.session, plan = std::move(plan)] {
        std::string outcome;
        const Status done = blocking::without_exceptions([&]() -> Status {
          TRY_ASSIGN(outcome, move_replicas(*session, plan, job));
          return {};
        });
        const std::lock_guard ended(job.mutex);
        job.report = done.ok() ? outcome : "The moves have stopped: " + message_of(done.error());
        job.running = false;
      });
  job.running = true;
  job.report = "The moves are starting.";
  return json_answer();
}

/// Cancels all moves of the cluster, as `millrace partition reassign --cancel` does.
Answer cancel_all_moves(const Call& call) {
  constexpr int64_t kCheckMs = 20;
  TRY(call.visitor->check_administrator("Cancelling moves needs Alter on the cluster."));
  ReplicaMoves& job = call.console.moves;
  const auto stop_job = [&job] {
    const std::lock_guard lock(job.mutex);
    if (job.running) job.session->cancel();
    return !job.running;
  };
  while (!stop_job()) TRY(call.session().pause(kCheckMs));
  TRY_ASSIGN(const client::OngoingMoves moves, client::read_moves(call.session()));
  client::Partitions moving;
  for (const auto& [where, move] : moves) moving.push_back(where);
  if (!moving.empty()) {
    TRY_ASSIGN(const auto outcomes, client::cancel_moves(call.session(), moving));
    for (const auto& [where, error] : outcomes) {
      if (error.code != ErrorCode::none && error.code != ErrorCode::no_reassignment_in_progress)
        return Error(error.code, fmt::format("The move of {} was not cancelled: {}.", to_string(where),
                                             message_of(error)));
    }
  }
  TRY(client::lift_throttle(call.session(), {}, true));
  const std::lock_guard lock(job.mutex);
  job.report =
      "The moves were cancelled. A broker that was being drained gets no new replicas until you undrain it.";
  return json_answer();
}

Answer undrain(const Call& call) {
  TRY_ASSIGN(const int64_t broker, call.number("broker", std::nullopt));
  if (call.console.moves.is_running())
    return bad_request("A rebalance or drain is running. Cancel it first.");
  TRY(client::set_cordoned(call.session(), static_cast<int32_t>(broker), false,
                           call.session().mono_ms() + call.session().timeout_ms()));
  return json_answer();
}

}  // namespace

void add_move_routes(Routes& routes) {
  routes.add("GET", "/moves", "The replicas that are being moved", get_moves);
  routes.add("POST", "/moves/preview", "Plan a rebalance or a drain", preview_moves, Effect::none);
  routes.add("POST", "/moves", "Start a rebalance or a drain", start_moves);
  routes.add("DELETE", "/moves", "Cancel all moves", cancel_all_moves);
  routes.add("POST", "/moves/undrain", "Let a drained broker get replicas again", undrain);
}

}  // namespace millrace::console
