#include "cli/cluster/cluster_operation.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster/nodes.h"
#include "client/admin/moves/replication_throttle.h"

namespace millrace::cli {
namespace {

constexpr int64_t kStepMs = 200;
constexpr int64_t kSilentMs = 5'000;  // a voter that runs fetches several times a second

/// A command that is being carried out, with its deadline.
struct Work {
  Session& session;
  const CommandContext& context;
  int64_t began_ms;
  int64_t deadline_ms;

  Work(Session& s, const CommandContext& c)
      : session(s), context(c), began_ms(s.mono_ms()), deadline_ms(began_ms + c.wait_ms) {}

  bool over() const { return session.mono_ms() >= deadline_ms; }
  double seconds() const { return static_cast<double>(session.mono_ms() - began_ms) / 1000.0; }
  Result<client::ClusterState> state() const {
    return with_retries(session, deadline_ms, [this] { return read_cluster(session); });
  }
  Result<std::map<int32_t, client::BrokerState>> brokers() const {
    return with_retries(session, deadline_ms, [this] { return read_brokers(session); });
  }
  Result<client::QuorumState> quorum() const {
    return with_retries(session, deadline_ms, [this] { return read_quorum(session); });
  }
};

/// Connects, and runs a command that takes time and can be repeated after an interruption.
template <class Options>
Result<ExitCode> operate(const Options& options, const CommandContext& context,
                         Result<ExitCode> (*command)(Work&, const Options&)) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  Work work(*session, context);
  Result<ExitCode> code = command(work, options);
  if (code.code() == ErrorCode::cancelled)
    complain("interrupted: any moves that have started continue; repeat the command to do the rest");
  return code;
}

Table table_of(const std::vector<client::PartitionMove>& plan) {
  Table table(
      {{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"from", "FROM"}, {"to", "TO"}, {"copies", "COPIES"}});
  for (const client::PartitionMove& m : plan) {
    table.add({m.topic, int64_t{m.partition}, comma_list(m.from), comma_list(m.to),
               static_cast<int64_t>(m.copies())});
  }
  return table;
}

int64_t copies_in(const std::vector<client::PartitionMove>& plan) {
  int64_t out = 0;
  for (const client::PartitionMove& m : plan) out += static_cast<int64_t>(m.copies());
  return out;
}

Status say(const CommandContext& context, const Json& json, const std::string& text) {
  return print(context.output == Output::json ? render_json(json) : text);
}

Error no_such_broker(int32_t node) {
  return {ErrorCode::not_found, fmt::format("no broker {} is registered", node)};
}

/// Whether `node` has no replica, and gets none from a running move.
bool is_empty(const client::ClusterState& state, int32_t node) {
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      if (std::ranges::contains(p.replicas, node)) return false;
    }
  }
  return true;
}

/// Fails before a long drain if the controller would reject the removal of `node` from the voters afterwards.
Status check_remaining_voters(const client::QuorumState& quorum, int32_t node) {
  if (quorum.voters.size() == 1)
    return Error(ErrorCode::invalid_request,
                 fmt::format("node {} is the only voter of the metadata quorum", node));
  std::vector<int32_t> silent;
  for (const client::QuorumReplica& voter : quorum.voters) {
    if (voter.node != node && quorum.silent_ms(voter).value_or(INT64_MAX) >= kSilentMs)
      silent.push_back(voter.node);
  }
  if (2 * silent.size() < quorum.voters.size() - 1) return {};
  return Error(ErrorCode::invalid_request,
               fmt::format("this would stop the cluster: without node {} the voters have no majority, "
                           "because node {} is down or has lost its directory. "
                           "Start, replace or remove that node first",
                           node, fmt::join(silent, " and node ")));
}

/// An interrupted run leaves its throttle behind, and its moves may end before the command is repeated.
Status lift_idle_throttle(Work& work, int64_t throttle) {
  return throttle > 0 ? client::lift_throttle(work.session, {}, /*and_idle=*/true) : Status();
}

/// Cordons `node`, moves replicas until it has none, and adds their number to `moved`. Changes nothing if the
/// other brokers cannot take the replicas.
Result<ExitCode> empty_broker(Work& work, int32_t node, size_t& moved, int32_t at_once,
                              int64_t throttle = 0) {
  TRY_ASSIGN(const auto before, work.state());
  TRY(plan_drain(plannable_layout(work.session, before), node));
  TRY(client::set_cordoned(work.session, node, true, work.deadline_ms));
  while (true) {
    TRY_ASSIGN(const auto state, work.state());
    TRY_ASSIGN(auto plan, plan_drain(plannable_layout(work.session, state), node));
    if (plan.empty()) {
      if (is_empty(state, node)) return finish(lift_idle_throttle(work, throttle));
      // The remaining replicas are being moved already.
      for (const auto& [partition, move] : state.moves) {
        if (std::ranges::contains(move.replicas, node))
          plan.push_back({partition.topic, partition.partition, move.replicas, move.target()});
      }
    }
    TRY_ASSIGN(const auto report,
               carry_out_with_progress(work.session, plan,
                                       {static_cast<size_t>(at_once), work.deadline_ms, throttle}));
    moved += report.done;
    if (!report.whole()) return complain_about(report, work.context.wait_ms);
  }
}

Status show_plan(const CommandContext& context, const std::vector<client::PartitionMove>& plan,
                 const client::Layout& layout) {
  const std::map<int32_t, client::BrokerLoad> before = loads_of(layout);
  const std::map<int32_t, client::BrokerLoad> then = loads_of(after(layout, plan));
  Table brokers({{"broker_id", "BROKER"},
                 {"replicas_before", "REPLICAS"},
                 {"replicas_after", "AFTER"},
                 {"preferred_before", "PREFERRED"},
                 {"preferred_after", "AFTER"}});
  for (const auto& [id, load] : before) {
    brokers.add({int64_t{id}, load.replicas, then.at(id).replicas, load.preferred, then.at(id).preferred});
  }
  const Table moves = table_of(plan);
  Json json = Json::object();
  json["copies"] = copies_in(plan);
  json["moves"] = json_of(moves);
  json["brokers"] = json_of(brokers);
  std::string text;
  if (plan.empty()) {
    text = "nothing needs to be moved\n";
  } else {
    text = moves.text() + "\n";
  }
  text += brokers.text();
  if (!plan.empty())
    text += fmt::format("\n{} to change, {} to copy\n", counted(plan.size(), "partition"),
                        counted(copies_in(plan), "replica"));
  return say(context, json, text);
}

Result<ExitCode> drain(Work& work, const ClusterDrain& options) {
  TRY_ASSIGN(const auto state, work.state());
  if (!state.brokers.contains(options.node)) return no_such_broker(options.node);
  if (options.dry_run) {
    const client::Layout layout = plannable_layout(work.session, state);
    TRY_ASSIGN(const auto plan, plan_drain(layout, options.node));
    return finish(show_plan(work.context, plan, layout));
  }
  size_t moved = 0;
  TRY_ASSIGN(const ExitCode code, empty_broker(work, options.node, moved, options.at_once, options.throttle));
  if (code != ExitCode::ok) return code;
  progress("");
  Json json = Json::object();
  json["node"] = options.node;
  json["partitions_moved"] = moved;
  json["seconds"] = work.seconds();
  return finish(
      say(work.context, json,
          fmt::format("broker {0} is empty: {1} moved in {2:.1f} s\nit gets no new replicas until you run "
                      "\"millrace cluster undrain {0}\"\n",
                      options.node, counted(moved, "partition"), work.seconds())));
}

/// Waits until the drained broker `node` has stopped, and unregisters it.
Result<ExitCode> unregister_when_stopped(Work& work, int32_t node, bool voted, size_t& moved, int32_t at_once,
                                         int64_t throttle = 0) {
  for (bool told = false;; told = true) {
    TRY_ASSIGN(const auto brokers, work.brokers());
    const auto at = brokers.find(node);
    if (at == brokers.end() || !at->second.alive) break;
    if (work.over()) {
      complain(fmt::format("node {} is still running: stop it and repeat the command", node));
      return ExitCode::unfinished;
    }
    if (!told) {
      // Another command may have given it replicas while this one waited for other brokers.
      TRY_ASSIGN(const ExitCode emptied, empty_broker(work, node, moved, at_once, throttle));
      if (emptied != ExitCode::ok) return emptied;
      complain(fmt::format("node {} is empty{}: stop it now; waiting until it has stopped", node,
                           voted ? " and no longer a voter" : ""));
    }
    progress(fmt::format("waiting until node {} has stopped, {:.0f} s", node, work.seconds()));
    TRY(work.session.pause(kStepMs));
  }
  progress("");
  // The node must still be empty when it is unregistered.
  TRY_ASSIGN(const ExitCode code, empty_broker(work, node, moved, at_once, throttle));
  if (code != ExitCode::ok) return code;
  // If the node was restarted meanwhile, controller.quorum.auto.join.enable has given it a vote again.
  TRY_ASSIGN(const auto quorum, work.quorum());
  if (const client::QuorumReplica* voter = quorum.voter(node))
    TRY(client::remove_voter(work.session, *voter, work.deadline_ms));
  const Status done = client::unregister_broker(work.session, node, work.deadline_ms);
  if (!done.ok()) return about("unregistering the broker", done.error());
  return ExitCode::ok;
}

// The vote is removed while the node still runs, so that the quorum never depends on a node that is gone.
Result<ExitCode> decommission(Work& work, const ClusterDecommission& options) {
  TRY_ASSIGN(const auto state, work.state());
  TRY_ASSIGN(auto quorum, work.quorum());
  const bool registered = state.brokers.contains(options.node);
  const client::QuorumReplica* voter = quorum.voter(options.node);
  if (!registered && voter == nullptr) return no_such_broker(options.node);
  if (voter != nullptr) TRY(check_remaining_voters(quorum, options.node));
  size_t moved = 0;
  if (registered) {
    TRY_ASSIGN(const ExitCode code, empty_broker(work, options.node, moved, options.at_once));
    if (code != ExitCode::ok) return code;
  }
  if (voter != nullptr) {
    if (const Status done = client::remove_voter(work.session, *voter, work.deadline_ms); !done.ok())
      return about("removing the node from the voters", done.error());
  }
  if (registered) {
    TRY_ASSIGN(const ExitCode code,
               unregister_when_stopped(work, options.node, voter != nullptr, moved, options.at_once));
    if (code != ExitCode::ok) return code;
  }
  Json json = Json::object();
  json["node"] = options.node;
  json["partitions_moved"] = moved;
  json["voted"] = voter != nullptr;
  json["seconds"] = work.seconds();
  return finish(say(work.context, json,
                    fmt::format("node {} was removed from the cluster: {} moved{}, {:.1f} s\n", options.node,
                                counted(moved, "partition"), voter != nullptr ? ", no longer a voter" : "",
                                work.seconds())));
}

Result<ExitCode> rebalance(Work& work, const ClusterRebalance& options) {
  TRY_ASSIGN(const auto state, work.state());
  const client::Layout layout = plannable_layout(work.session, state);
  const std::vector<client::PartitionMove> plan = plan_rebalance(layout);
  TRY(show_plan(work.context, plan, layout));
  if (options.dry_run) return ExitCode::ok;
  // Also waits for the moves that an earlier run has started.
  std::vector<client::PartitionMove> all = plan;
  for (const auto& [partition, move] : state.moves) {
    const bool planned = std::ranges::any_of(plan, [&p = partition](const client::PartitionMove& m) {
      return m.topic == p.topic && m.partition == p.partition;
    });
    if (!planned) all.push_back({partition.topic, partition.partition, move.replicas, move.target()});
  }
  if (!all.empty()) {
    TRY_ASSIGN(const auto report, carry_out_with_progress(work.session, all,
                                                          {static_cast<size_t>(options.at_once),
                                                           work.deadline_ms, options.throttle}));
    if (!report.whole()) return complain_about(report, work.context.wait_ms);
  }
  TRY(lift_idle_throttle(work, options.throttle));
  TRY_ASSIGN(const auto elections,
             elect_leaders(work.session, std::nullopt, wire::ElectionType::preferred, work.deadline_ms));
  ExitCode code = ExitCode::ok;
  for (const client::Election& e : elections) {
    // A preferred leader may be down; the command does not wait for it.
    if (e.error == ErrorCode::none || e.error == ErrorCode::election_not_needed) continue;
    report_failure(about(client::to_string(e.partition), Error(e.error, e.message)), code);
  }
  if (work.context.output == Output::text && code == ExitCode::ok)
    complain(fmt::format("done in {:.1f} s", work.seconds()));
  return code;
}

/// The registered brokers, divided for `cluster scale`.
struct ScaledBrokers {
  std::vector<int32_t> kept;
  std::vector<int32_t> surplus;
  std::string missing;  // why the brokers that remain are not all running; empty if they are
};

ScaledBrokers divide_brokers(const std::map<int32_t, client::BrokerState>& brokers,
                             const ClusterScale& options) {
  ScaledBrokers divided;
  for (const auto& [id, broker] : brokers) {
    const bool is_kept = options.first_id < 0
                             ? std::ssize(divided.kept) < options.brokers
                             : id >= options.first_id && id < options.first_id + options.brokers;
    (is_kept ? divided.kept : divided.surplus).push_back(id);
    if (is_kept && !broker.alive) divided.missing = fmt::format("broker {} is down", id);
  }
  if (std::ssize(divided.kept) < options.brokers)
    divided.missing =
        fmt::format("only {} of {} brokers are registered", divided.kept.size(), options.brokers);
  return divided;
}

/// Waits until all brokers that remain are running. After the deadline, the result says what is missing.
Result<ScaledBrokers> await_kept_brokers(Work& work, const ClusterScale& options) {
  for (std::string told;;) {
    TRY_ASSIGN(const auto brokers, work.brokers());
    ScaledBrokers divided = divide_brokers(brokers, options);
    if (options.drain_only && divided.surplus.empty()) divided.missing.clear();
    if (divided.missing.empty() || options.moves.dry_run || work.over()) return divided;
    if (std::exchange(told, divided.missing) != divided.missing) complain("waiting, because " + told);
    TRY(work.session.pause(kStepMs));
  }
}

/// Fails if removing the surplus brokers would cost a vote, a replica or the only copy of a partition.
Status check_scale_down(const client::ClusterState& state, const client::QuorumState& quorum,
                        const ScaledBrokers& brokers) {
  for (const int32_t node : brokers.surplus) {
    if (quorum.voter(node) == nullptr) continue;
    return Error(
        ErrorCode::invalid_request,
        fmt::format(
            "node {0} is a voter of the metadata quorum; to have fewer voters, run \"millrace cluster "
            "remove-voter {0}\" first",
            node));
  }
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      const auto holder = std::ranges::find_first_of(p.replicas, brokers.surplus);
      if (p.leader >= 0 || holder == p.replicas.end()) continue;
      return Error(ErrorCode::invalid_request, fmt::format("a partition of {} has no leader, and broker {} "
                                                           "may have its only copy: start that broker first",
                                                           name, *holder));
    }
  }
  return {};
}

/// The moves from `layout` to a cluster of the brokers that remain. Error: that of plan_drain().
Result<std::vector<client::PartitionMove>> plan_scale(const client::Layout& layout,
                                                      const ScaledBrokers& brokers,
                                                      const ClusterScale& options) {
  client::Layout target = layout;
  for (const int32_t node : brokers.surplus) target.brokers[node].alive = false;
  for (const int32_t node : brokers.surplus) {
    TRY_ASSIGN(const auto moves, plan_drain(target, node));
    target = after(target, moves);
  }
  // A real run only checks here that the drain is possible, and plans the rebalance after it.
  if (options.moves.dry_run && !options.drain_only && !options.skips_rebalance)
    target = after(target, plan_rebalance(target));
  std::vector<client::PartitionMove> plan;
  for (size_t i = 0; i < layout.partitions.size(); ++i) {
    const client::PlacedPartition& p = layout.partitions[i];
    if (p != target.partitions[i])
      plan.push_back({p.topic, p.partition, p.replicas, target.partitions[i].replicas});
  }
  return plan;
}

Result<ExitCode> remove_surplus(Work& work, const ScaledBrokers& brokers, const ClusterScale& options) {
  // An interrupted run with a smaller number may have cordoned brokers that now remain. All others are cordoned
  // before the first move, so that no replica is copied twice.
  for (const int32_t node : brokers.kept)
    TRY(client::set_cordoned(work.session, node, false, work.deadline_ms));
  for (const int32_t node : brokers.surplus)
    TRY(client::set_cordoned(work.session, node, true, work.deadline_ms));
  size_t moved = 0;
  for (const int32_t node : brokers.surplus) {
    complain(fmt::format("draining broker {}", node));
    TRY_ASSIGN(const ExitCode code,
               empty_broker(work, node, moved, options.moves.at_once, options.moves.throttle));
    if (code != ExitCode::ok) return code;
  }
  if (options.drain_only) {
    return finish(say(
        work.context, {{"drained_brokers", brokers.surplus}, {"partitions_moved", moved}},
        brokers.surplus.empty()
            ? "no broker needs to be drained\n"
            : fmt::format("these brokers are empty and can be stopped: {}\n", comma_list(brokers.surplus))));
  }
  for (const int32_t node : brokers.surplus) {
    TRY_ASSIGN(const ExitCode code, unregister_when_stopped(work, node, false, moved, options.moves.at_once,
                                                            options.moves.throttle));
    if (code != ExitCode::ok) return code;
    complain(fmt::format("broker {} was removed from the cluster", node));
  }
  return ExitCode::ok;
}

Result<ExitCode> scale(Work& work, const ClusterScale& options) {
  TRY_ASSIGN(const ScaledBrokers brokers, await_kept_brokers(work, options));
  if (!brokers.missing.empty()) {
    complain(fmt::format("nothing was changed, because {}", brokers.missing));
    return ExitCode::unfinished;
  }
  TRY_ASSIGN(const auto state, work.state());
  TRY_ASSIGN(const auto quorum, work.quorum());
  TRY(check_scale_down(state, quorum, brokers));
  TRY_ASSIGN(const auto plan, plan_scale(state.layout(), brokers, options));
  if (options.moves.dry_run) return finish(show_plan(work.context, plan, state.layout()));
  TRY_ASSIGN(const ExitCode code, remove_surplus(work, brokers, options));
  if (code == ExitCode::ok) TRY(lift_idle_throttle(work, options.moves.throttle));
  if (code != ExitCode::ok || options.drain_only) return code;
  if (!options.skips_rebalance) return rebalance(work, options.moves);
  return finish(say(work.context, {{"brokers", brokers.kept}},
                    fmt::format("the cluster has the brokers {}\n", comma_list(brokers.kept))));
}

// Two steps, each committed before the next: remove the lost directory, then add the new one once it has
// caught up. In one step, a vote that the lost directory gave could be given again.
Result<ExitCode> replace_voter(Work& work, const ClusterReplace& options) {
  constexpr int kReportSeconds = 10;  // after which a running node has surely reported its directory
  bool removed = false;
  while (true) {
    TRY_ASSIGN(auto quorum, work.quorum());
    const client::QuorumReplica* voter = quorum.voter(options.node);
    const client::QuorumReplica* newcomer = quorum.observer(options.node);
    if (voter != nullptr && newcomer == nullptr) {
      if (removed || voter->node == quorum.leader) break;
      // A node that votes with the directory known to the quorum appears only as a voter. A node that has
      // come back empty reports its new directory within about a second.
      if (work.seconds() > kReportSeconds) {
        if (quorum.silent_ms(*voter).value_or(INT64_MAX) < kSilentMs) break;
        return Error(ErrorCode::not_found,
                     fmt::format("node {} is a voter but does not respond: start it first", options.node));
      }
    } else if (voter != nullptr) {
      if (const Status done = client::remove_voter(work.session, *voter, work.deadline_ms); !done.ok())
        return about("removing the voter with the lost directory", done.error());
      removed = true;
    } else if (newcomer != nullptr) {
      const Status done = client::add_voter(work.session, *newcomer, work.deadline_ms);
      if (done.ok()) {
        removed = true;
        continue;
      }
      if (done.code() != ErrorCode::invalid_request || work.over())
        return about("adding the voter with the new directory", done.error());
      // invalid_request: the new directory is still too far behind.
    } else if (!removed && work.seconds() > kReportSeconds) {
      return Error(
          ErrorCode::not_found,
          fmt::format("node {} neither votes nor follows the metadata log: start it first", options.node));
    }
    if (work.over()) {
      complain(voter != nullptr && newcomer == nullptr
                   ? fmt::format(
                         "node {} is a voter, but may still report a new directory: repeat the command with "
                         "a --timeout of more than {} seconds",
                         options.node, kReportSeconds)
                   : fmt::format("node {} does not vote yet: check that it runs, and repeat the command",
                                 options.node));
      return ExitCode::unfinished;
    }
    progress(fmt::format("waiting for node {} to follow the metadata log, {:.0f} s", options.node,
                         work.seconds()));
    TRY(work.session.pause(kStepMs));
  }
  progress("");
  Json json = Json::object();
  json["node"] = options.node;
  json["replaced"] = removed;
  json["seconds"] = work.seconds();
  return finish(say(
      work.context, json,
      removed ? fmt::format("node {} votes with its new directory, {:.1f} s\n", options.node, work.seconds())
              : fmt::format("node {} already votes with its current directory: nothing to replace\n",
                            options.node)));
}

}  // namespace

Result<ExitCode> execute(const ClusterDrain& options, const CommandContext& context) {
  return operate(options, context, drain);
}

Status execute(const ClusterUndrain& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  Work work(*session, context);
  TRY(client::set_cordoned(work.session, options.node, false, work.deadline_ms));
  return say(context, {{"node", options.node}},
             fmt::format("broker {} takes replicas again; \"millrace cluster rebalance\" moves some to it\n",
                         options.node));
}

Status execute(const ClusterRemoveVoter& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  Work work(*session, context);
  TRY_ASSIGN(const auto quorum, work.quorum());
  const client::QuorumReplica* voter = quorum.voter(options.node);
  if (voter != nullptr) TRY(client::remove_voter(work.session, *voter, work.deadline_ms));
  return say(context, {{"node", options.node}, {"removed", voter != nullptr}},
             fmt::format("node {} is {} a voter\n", options.node, voter != nullptr ? "no longer" : "not"));
}

Result<ExitCode> execute(const ClusterDecommission& options, const CommandContext& context) {
  return operate(options, context, decommission);
}

Result<ExitCode> execute(const ClusterRebalance& options, const CommandContext& context) {
  return operate(options, context, rebalance);
}

Result<ExitCode> execute(const ClusterScale& options, const CommandContext& context) {
  return operate(options, context, scale);
}

Result<ExitCode> execute(const ClusterReplace& options, const CommandContext& context) {
  return operate(options, context, replace_voter);
}

}  // namespace millrace::cli
