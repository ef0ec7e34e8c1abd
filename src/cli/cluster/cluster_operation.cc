#include "cli/cluster/cluster_operation.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/contains.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/nodes.h"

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
  Result<client::QuorumState> quorum() const {
    return with_retries(session, deadline_ms, [this] { return read_quorum(session); });
  }
};

ExitCode stopped_by(const Error& error) {
  if (error.code == ErrorCode::cancelled)
    complain("interrupted: any moves that have started continue; repeat the command to do the rest");
  return fail(error);
}

Table table_of(const std::vector<client::PartitionMove>& plan) {
  Table table(
      {{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"from", "FROM"}, {"to", "TO"}, {"copies", "COPIES"}});
  for (const client::PartitionMove& m : plan) {
    table.add({m.topic, int64_t{m.partition}, fmt::format("{}", fmt::join(m.from, ",")),
               fmt::format("{}", fmt::join(m.to, ",")), static_cast<int64_t>(m.copies())});
  }
  return table;
}

int64_t copies_in(const std::vector<client::PartitionMove>& plan) {
  int64_t out = 0;
  for (const client::PartitionMove& m : plan) out += static_cast<int64_t>(m.copies());
  return out;
}

ExitCode say(const CommandContext& context, const Json& json, const std::string& text) {
  const Status printed = print(context.output == Output::json ? render_json(json) : text);
  return printed.ok() ? ExitCode::ok : fail(printed.error());
}

Error no_such_broker(int32_t node) {
  return {ErrorCode::not_found, fmt::format("no broker {} is registered", node)};
}

/// Whether `node` has no replica, and gets none from a running move.
bool is_empty(const client::ClusterState& state, int32_t node) {
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      if (contains(p.replicas, node)) return false;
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

struct Drained {
  ExitCode code = ExitCode::ok;
  size_t moved = 0;
};

/// Changes nothing if the other brokers cannot take the node's replicas.
ExitCode cordon(Work& work, int32_t node) {
  const auto state = work.state();
  if (!state.ok()) return stopped_by(state.error());
  const auto plan = plan_drain(plannable_layout(work.session, *state), node);
  if (!plan.ok()) return fail(plan.error());
  const Status done = client::set_cordoned(work.session, node, true, work.deadline_ms);
  return done.ok() ? ExitCode::ok : stopped_by(done.error());
}

/// Cordons `node`, and moves replicas until it has none.
Drained empty_broker(Work& work, int32_t node, int32_t at_once, int64_t throttle = 0) {
  if (const ExitCode cordoned = cordon(work, node); cordoned != ExitCode::ok) return {cordoned};
  Drained out;
  while (true) {
    const auto state = work.state();
    if (!state.ok()) {
      out.code = stopped_by(state.error());
      return out;
    }
    auto plan = plan_drain(plannable_layout(work.session, *state), node);
    if (!plan.ok()) {
      out.code = fail(plan.error());
      return out;
    }
    if (plan->empty()) {
      if (is_empty(*state, node)) return out;
      // The remaining replicas are being moved already.
      for (const auto& [partition, move] : state->moves) {
        if (contains(move.replicas, node))
          plan->push_back({partition.topic, partition.partition, move.replicas, move.target()});
      }
    }
    const auto report = carry_out_with_progress(work.session, *plan,
                                                {static_cast<size_t>(at_once), work.deadline_ms, throttle});
    if (!report.ok()) {
      out.code = stopped_by(report.error());
      return out;
    }
    out.moved += report->done;
    if (!report->whole()) {
      out.code = complain_about(*report, work.context.wait_ms);
      return out;
    }
  }
}

ExitCode show_plan(const CommandContext& context, const std::vector<client::PartitionMove>& plan,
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

}  // namespace

ExitCode run(const ClusterDrain& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  const auto state = work.state();
  if (!state.ok()) return stopped_by(state.error());
  if (!state->brokers.contains(options.node)) return fail(no_such_broker(options.node));
  if (options.dry_run) {
    const client::Layout layout = plannable_layout(work.session, *state);
    const auto plan = plan_drain(layout, options.node);
    return plan.ok() ? show_plan(context, *plan, layout) : fail(plan.error());
  }
  const Drained drained = empty_broker(work, options.node, options.at_once, options.throttle);
  if (drained.code != ExitCode::ok) return drained.code;
  progress("");
  Json json = Json::object();
  json["node"] = options.node;
  json["partitions_moved"] = drained.moved;
  json["seconds"] = work.seconds();
  return say(context, json,
             fmt::format("broker {0} is empty: {1} moved in {2:.1f} s\nit gets no new replicas until you run "
                         "\"millrace cluster undrain {0}\"\n",
                         options.node, counted(drained.moved, "partition"), work.seconds()));
}

ExitCode run(const ClusterUndrain& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  const Status done = client::set_cordoned(work.session, options.node, false, work.deadline_ms);
  if (!done.ok()) return fail(done.error());
  return say(context, {{"node", options.node}},
             fmt::format("broker {} takes replicas again; \"millrace cluster rebalance\" moves some to it\n",
                         options.node));
}

ExitCode run(const ClusterRemoveVoter& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  const auto quorum = work.quorum();
  if (!quorum.ok()) return stopped_by(quorum.error());
  const client::QuorumReplica* voter = quorum->voter(options.node);
  if (voter != nullptr) {
    if (const Status done = client::remove_voter(work.session, *voter, work.deadline_ms); !done.ok())
      return fail(done.error());
  }
  return say(context, {{"node", options.node}, {"removed", voter != nullptr}},
             fmt::format("node {} is {} a voter\n", options.node, voter != nullptr ? "no longer" : "not"));
}

// The vote is removed while the node still runs, so that the quorum never depends on a node that is gone.
ExitCode run(const ClusterDecommission& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  const auto state = work.state();
  if (!state.ok()) return stopped_by(state.error());
  auto quorum = work.quorum();
  if (!quorum.ok()) return stopped_by(quorum.error());
  const bool registered = state->brokers.contains(options.node);
  const client::QuorumReplica* voter = quorum->voter(options.node);
  if (!registered && voter == nullptr) return fail(no_such_broker(options.node));
  if (voter != nullptr) {
    if (const Status safe = check_remaining_voters(*quorum, options.node); !safe.ok())
      return fail(safe.error());
  }
  Drained drained;
  if (registered) {
    drained = empty_broker(work, options.node, options.at_once);
    if (drained.code != ExitCode::ok) return drained.code;
  }
  if (voter != nullptr) {
    if (const Status done = client::remove_voter(work.session, *voter, work.deadline_ms); !done.ok())
      return done.code() == ErrorCode::cancelled
                 ? stopped_by(done.error())
                 : fail_about("removing the node from the voters", done.error());
  }
  bool told = false;
  while (registered) {
    const auto brokers =
        with_retries(work.session, work.deadline_ms, [&] { return read_brokers(work.session); });
    if (!brokers.ok()) return stopped_by(brokers.error());
    const auto at = brokers->find(options.node);
    if (at == brokers->end() || !at->second.alive) break;
    if (work.over()) {
      complain(fmt::format("node {} is still running: stop it and repeat the command", options.node));
      return ExitCode::unfinished;
    }
    if (!std::exchange(told, true)) {
      complain(fmt::format("node {} is empty{}: stop it now; waiting until it has stopped", options.node,
                           voter != nullptr ? " and no longer a voter" : ""));
    }
    progress(fmt::format("waiting until node {} has stopped, {:.0f} s", options.node, work.seconds()));
    if (const Status paused = work.session.pause(kStepMs); !paused.ok()) return stopped_by(paused.error());
  }
  progress("");
  // A controller of an earlier release ignores the cordon, and may have placed a topic there.
  if (registered) {
    const Drained rest = empty_broker(work, options.node, options.at_once);
    if (rest.code != ExitCode::ok) return rest.code;
    drained.moved += rest.moved;
    const Status done = client::unregister_broker(work.session, options.node, work.deadline_ms);
    if (!done.ok())
      return done.code() == ErrorCode::cancelled ? stopped_by(done.error())
                                                 : fail_about("unregistering the broker", done.error());
  }
  Json json = Json::object();
  json["node"] = options.node;
  json["partitions_moved"] = drained.moved;
  json["voted"] = voter != nullptr;
  json["seconds"] = work.seconds();
  return say(context, json,
             fmt::format("node {} was removed from the cluster: {} moved{}, {:.1f} s\n", options.node,
                         counted(drained.moved, "partition"), voter != nullptr ? ", no longer a voter" : "",
                         work.seconds()));
}

ExitCode run(const ClusterRebalance& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  const auto state = work.state();
  if (!state.ok()) return stopped_by(state.error());
  const client::Layout layout = plannable_layout(work.session, *state);
  const std::vector<client::PartitionMove> plan = plan_rebalance(layout);
  const ExitCode shown = show_plan(context, plan, layout);
  if (shown != ExitCode::ok || options.dry_run) return shown;
  // Also waits for the moves that an earlier run has started.
  std::vector<client::PartitionMove> all = plan;
  for (const auto& [partition, move] : state->moves) {
    const bool planned = std::ranges::any_of(plan, [&p = partition](const client::PartitionMove& m) {
      return m.topic == p.topic && m.partition == p.partition;
    });
    if (!planned) all.push_back({partition.topic, partition.partition, move.replicas, move.target()});
  }
  if (!all.empty()) {
    const auto report = carry_out_with_progress(
        work.session, all, {static_cast<size_t>(options.at_once), work.deadline_ms, options.throttle});
    if (!report.ok()) return stopped_by(report.error());
    if (!report->whole()) return complain_about(*report, context.wait_ms);
  }
  const auto elections =
      elect_leaders(work.session, std::nullopt, wire::ElectionType::preferred, work.deadline_ms);
  if (!elections.ok()) return stopped_by(elections.error());
  ExitCode code = ExitCode::ok;
  for (const client::Election& e : *elections) {
    // A preferred leader may be down; the command does not wait for it.
    if (e.error == ErrorCode::none || e.error == ErrorCode::election_not_needed) continue;
    const ExitCode bad = fail_about(client::to_string(e.partition), Error(e.error, e.message));
    if (code == ExitCode::ok) code = bad;
  }
  if (context.output == Output::text && code == ExitCode::ok)
    complain(fmt::format("done in {:.1f} s", work.seconds()));
  return code;
}

// Two steps, each committed before the next: remove the lost directory, then add the new one once it has
// caught up. In one step, a vote that the lost directory gave could be given again.
ExitCode run(const ClusterReplace& options, const CommandContext& context) {
  auto session = Session::open(context.connection);
  if (!session.ok()) return fail(session.error());
  Work work(**session, context);
  bool removed = false;
  while (true) {
    auto quorum = work.quorum();
    if (!quorum.ok()) return stopped_by(quorum.error());
    const client::QuorumReplica* voter = quorum->voter(options.node);
    const client::QuorumReplica* newcomer = quorum->observer(options.node);
    if (voter != nullptr && newcomer == nullptr) {
      if (removed || voter->node == quorum->leader) break;
      // A node that votes with the directory known to the quorum appears only as a voter. A node that has
      // come back empty reports its new directory within about a second.
      if (work.seconds() > 10) {
        if (quorum->silent_ms(*voter).value_or(INT64_MAX) < kSilentMs) break;
        return fail(
            Error(ErrorCode::not_found,
                  fmt::format("node {} is a voter but does not respond: start it first", options.node)));
      }
    } else if (voter != nullptr) {
      if (const Status done = client::remove_voter(work.session, *voter, work.deadline_ms); !done.ok())
        return fail_about("removing the voter with the lost directory", done.error());
      removed = true;
    } else if (newcomer != nullptr) {
      const Status done = client::add_voter(work.session, *newcomer, work.deadline_ms);
      if (done.ok()) {
        removed = true;
        continue;
      }
      if (done.code() != ErrorCode::invalid_request || work.over())
        return fail_about("adding the voter with the new directory", done.error());
      // invalid_request: the new directory is still too far behind.
    } else if (!removed && work.seconds() > 10) {
      return fail(Error(
          ErrorCode::not_found,
          fmt::format("node {} neither votes nor follows the metadata log: start it first", options.node)));
    }
    if (work.over()) {
      complain(fmt::format("node {} does not vote yet: repeat the command", options.node));
      return ExitCode::unfinished;
    }
    progress(fmt::format("waiting for node {} to follow the metadata log, {:.0f} s", options.node,
                         work.seconds()));
    if (const Status paused = work.session.pause(kStepMs); !paused.ok()) return stopped_by(paused.error());
  }
  progress("");
  Json json = Json::object();
  json["node"] = options.node;
  json["replaced"] = removed;
  json["seconds"] = work.seconds();
  return say(
      context, json,
      removed ? fmt::format("node {} votes with its new directory, {:.1f} s\n", options.node, work.seconds())
              : fmt::format("node {} already votes with its current directory: nothing to replace\n",
                            options.node));
}

}  // namespace millrace::cli
