// The state of the cluster; moves of replicas, transactions, log levels, and the faults of `millrace dev`.
#include <fmt/core.h>

#include "base/strings/text.h"
#include "client/admin/moves/reassignment.h"
#include "client/admin/moves/replication_throttle.h"
#include "client/admin/nodes.h"
#include "client/admin/partition_health.h"
#include "client/admin/transactions.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/console/api/configs.h"
#include "platform/console/api/connect_secrets.h"
#include "wire/messages/describe_log_dirs.h"

namespace millrace::console {
namespace {

constexpr size_t kListedMax = 500;  // moves, transactions, names in a problem
constexpr int64_t kMovesMsMax = 86'400'000;

template <class Items>
Json first_of(const Items& items) {
  Json out = Json::array();
  for (const auto& item : items) {
    if (out.size() < kListedMax) out.push_back(item);
  }
  return out;
}

Json directories_of(const wire::DescribeLogDirsResponse& response) {
  Json out = Json::array();
  for (const auto& d : response.results) {
    out.push_back({{"path", d.log_dir},
                   {"state", d.error_code != 0  ? "failed"
                             : d.refuses_writes ? "full"
                                                : "ok"},
                   {"total", if_known(d.total_bytes)},
                   {"free", if_known(d.usable_bytes)}});
  }
  return out;
}

Answer get_cluster(const Call& call) {
  blocking::Session& session = call.session();
  client::ClusterState state;
  TRY_ASSIGN(state.brokers, client::read_brokers(session));
  TRY_ASSIGN(state.view, session.metadata(std::nullopt));
  TRY_ASSIGN(const client::PartitionHealth health, client::partition_health(session, state));

  std::map<int32_t, int64_t> leads, replicas;
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      ++leads[p.leader];
      for (const int32_t broker : p.replicas) ++replicas[broker];
    }
  }
  std::map<int32_t, wire::DescribeLogDirsRequest> requests;
  for (const auto& [id, broker] : state.brokers) {
    if (broker.alive) requests[id] = {};  // no topics, so the response lists only the directories
  }
  const auto disks = answers_of(session, std::move(requests));
  const ConnectTopics of_connect(call);
  Json brokers = Json::array();
  for (const auto& [id, broker] : state.brokers) {
    brokers.push_back({{"id", id},
                       {"address", io::to_string(broker.endpoint)},
                       {"rack", or_null(broker.rack)},
                       {"state", !broker.alive        ? "fenced"
                                 : disks.contains(id) ? "alive"
                                                      : "silent"},
                       {"leaders", leads[id]},
                       {"replicas", replicas[id]},
                       {"directories", disks.contains(id) ? directories_of(disks.at(id)) : Json::array()}});
  }
  return json_answer({{"id", state.view.cluster_id()},
                      {"brokers", std::move(brokers)},
                      {"topics", std::ranges::count_if(state.view.topics(),
                                                       [&](const auto& t) {
                                                         return !is_internal_name(t.first) &&
                                                                !of_connect.contains(t.first);
                                                       })},
                      {"partitions", health.partitions},
                      {"leaderless", health.leaderless},
                      {"under_replicated", health.under_replicated},
                      {"not_preferred", health.not_preferred},
                      {"damaged", first_of(health.damaged)},
                      {"refusing", first_of(health.refusing)}});
}

Answer get_traffic(const Call& call) {
  const int64_t surveyed_ms = call.survey()->wall_ms;
  return json_answer({{"surveyed_ms", surveyed_ms},
                      {"produced", json_of(call.visitor->history.series({History::Key::Kind::produced}))},
                      {"consumed", json_of(call.visitor->history.series({History::Key::Kind::consumed}))}});
}

Answer get_quorum(const Call& call) {
  TRY_ASSIGN(const client::QuorumState quorum, client::read_quorum(call.session()));
  Json rows = Json::array();
  for (const auto* replicas : {&quorum.voters, &quorum.observers}) {
    for (const client::QuorumReplica& r : *replicas) {
      rows.push_back({{"node", r.node},
                      {"role", replicas == &quorum.observers ? "observer"
                               : r.node == quorum.leader     ? "leader"
                                                             : "voter"},
                      {"end", if_known(r.end)},
                      {"lag", r.end < 0 ? Json() : Json(std::max<int64_t>(quorum.end() - r.end, 0))},
                      {"silent_ms", or_null(quorum.silent_ms(r))}});
    }
  }
  return json_answer({{"epoch", quorum.epoch}, {"nodes", std::move(rows)}});
}

Json move_json(const client::PartitionMove& move) {
  return {{"topic", move.topic}, {"partition", move.partition}, {"from", move.from}, {"to", move.to}};
}

Answer get_moves(const Call& call) {
  TRY_ASSIGN(const client::OngoingMoves moves, client::read_moves(call.session()));
  Json rows = Json::array();
  for (const auto& [where, move] : moves) {
    std::vector<int32_t> from = move.replicas;
    std::erase_if(from, [&adding = move.adding](int32_t b) { return std::ranges::count(adding, b) > 0; });
    if (rows.size() < kListedMax)
      rows.push_back(move_json({where.topic, where.partition, from, move.target()}));
  }
  const std::lock_guard lock(call.console.moves.mutex);
  return json_answer({{"rows", std::move(rows)},
                      {"report", call.console.moves.report},
                      {"running", call.console.moves.running}});
}

struct MovePlan {
  client::Layout layout;
  std::vector<client::PartitionMove> moves;
  int32_t leaving = -1;  // the broker to drain
  int64_t bytes_per_second = 0;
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
    if (rows.size() < kListedMax) rows.push_back(move_json(move));
  }
  return json_answer(
      {{"moves", plan.moves.size()}, {"copies", copies}, {"brokers", brokers}, {"rows", rows}});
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
    outcome += fmt::format(" Broker {0} gets no new replicas until you run `millrace cluster undrain {0}`.",
                           plan.leaving);
  return outcome;
}

Answer start_moves(const Call& call) {
  TRY(call.visitor->check_administrator("Moving replicas needs Alter on the cluster."));
  TRY_ASSIGN(MovePlan plan, plan_moves(call));
  TRY_ASSIGN(plan.bytes_per_second, call.number("throttle", 0, 1, int64_t{1} << 50));
  TRY_ASSIGN(const int64_t previewed, call.number("moves", std::nullopt));
  if (previewed != std::ssize(plan.moves))
    return bad_request("The cluster has changed since the preview. Create a new preview.");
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
      "The moves were cancelled. A broker that was being drained gets no new replicas until you run "
      "`millrace cluster undrain`.";
  return json_answer();
}

Answer get_transactions(const Call& call) {
  constexpr size_t kDescribedMax = 100;
  TRY_ASSIGN(const auto open,
             client::list_transactions(call.session(), {"Ongoing", "PrepareCommit", "PrepareAbort"}));
  Json rows = Json::array();
  for (const auto& [id, listed] : open) {
    if (rows.size() == kDescribedMax) break;
    const auto described = client::describe_transaction(call.session(), id);
    if (!described.ok()) return described.error();
    if (described->topics.empty()) continue;  // it has just ended
    Json partitions = Json::array();
    for (const auto& topic : described->topics) {
      for (const int32_t p : topic.partitions) partitions.push_back(client::to_string({topic.topic, p}));
    }
    rows.push_back({{"id", id},
                    {"state", described->transaction_state},
                    {"producer", described->producer_id},
                    {"age_ms", call.session().wall_ms() - described->transaction_start_time_ms},
                    {"timeout_ms", described->transaction_timeout_ms},
                    {"partitions", first_of(partitions)}});
  }
  return json_answer({{"total", open.size()}, {"rows", std::move(rows)}});
}

Answer get_hanging(const Call& call) {
  TRY_ASSIGN(const client::OpenTransactions hanging, client::find_hanging_transactions(call.session(), {}));
  Json rows = Json::array();
  for (const auto& [start, producer] : hanging) {
    rows.push_back({{"topic", start.first.topic},
                    {"partition", start.first.partition},
                    {"offset", start.second},
                    {"producer", producer.producer_id},
                    {"last_ms", if_known(producer.last_timestamp)}});
  }
  return json_answer(first_of(rows));
}

Answer abort_transaction(const Call& call) {
  if (!call.name().empty()) {
    TRY(client::abort_by_fencing(call.session(), call.name()));
    return json_answer();
  }
  TRY_ASSIGN(const int64_t partition, call.number("partition", std::nullopt));
  TRY_ASSIGN(const int64_t offset, call.number("offset", std::nullopt, 0, INT64_MAX));
  TRY(client::abort_by_marker(call.session(), {call.text("topic"), static_cast<int32_t>(partition)}, offset));
  return json_answer();
}

template <Answer (*Handler)(const Call&, const client::ConfigResource&), bool Loggers>
Answer broker_configs(const Call& call) {
  const std::optional<int32_t> id = parse_integer<int32_t>(call.name(), 0);
  if (!id) return bad_request("A broker's id is a number.");
  return Handler(call, {.broker = *id, .loggers = Loggers});
}

Answer get_faults(const Call& call) {
  Json rows = Json::array();
  for (const service::Faults::Broker& b : call.console.faults.brokers())
    rows.push_back({{"id", b.id}, {"state", b.state}, {"isolated", b.isolated}});
  return json_answer(rows);
}

Answer apply_fault(const Call& call) {
  TRY(call.visitor->check_administrator("This needs Alter on the cluster."));
  TRY(call.console.faults.apply(call.request.param("verb") + ' ' + call.name()));
  return json_answer();
}

}  // namespace

void add_broker_routes(Routes& routes) {
  routes.add("GET", "/cluster", "The brokers, their disks, and the health of the partitions", get_cluster);
  routes.add("GET", "/traffic", "Offsets per second in the last hour", get_traffic);
  routes.add("GET", "/quorum", "The metadata quorum", get_quorum);
  routes.add("GET", "/moves", "The replicas that are being moved", get_moves);
  routes.add("POST", "/moves/preview", "Plan a rebalance or a drain", preview_moves, Effect::none);
  routes.add("POST", "/moves", "Start a rebalance or a drain", start_moves);
  routes.add("DELETE", "/moves", "Cancel all moves", cancel_all_moves);
  routes.add("GET", "/transactions", "The open transactions", get_transactions);
  routes.add("GET", "/transactions/hanging", "The transactions that no coordinator will end", get_hanging);
  routes.add("POST", "/transactions/abort", "Abort a transaction", abort_transaction);
  routes.add("GET", "/brokers/{name}/config", "The settings of a broker",
             broker_configs<read_configs, false>);
  routes.add("GET", "/brokers/{name}/loggers", "The log levels of a broker",
             broker_configs<read_configs, true>);
  routes.add("PATCH", "/brokers/{name}/loggers", "Change log levels", broker_configs<write_configs, true>);
  if (!routes.console.faults.apply) return;
  routes.add("GET", "/faults", "What `millrace dev` has done to the brokers", get_faults);
  routes.add("POST", "/faults/{name}/{verb}", "Kill, start, pause, resume, isolate or heal a broker",
             apply_fault);
}

}  // namespace millrace::console
