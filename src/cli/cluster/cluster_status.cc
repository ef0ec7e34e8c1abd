#include "cli/cluster/cluster_status.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/cluster/balancer_report.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster/cluster_health.h"

namespace millrace::cli {
namespace {

struct Room {
  bool known = false;
  int64_t total = 0;
  int64_t free = 0;
  int64_t failed_directories = 0;
  std::vector<std::string> full_directories;  // clients may not write to them
};

Room room_of(const client::ClusterHealth& health, int32_t broker) {
  Room out;
  const auto answer = health.directories.find(broker);
  if (answer == health.directories.end() || answer->second.empty()) return out;
  out.known = true;
  for (const auto& d : answer->second) {
    if (d.error_code != 0) {
      ++out.failed_directories;
      continue;
    }
    if (d.refuses_writes) out.full_directories.push_back(d.log_dir);
    if (d.total_bytes > 0) out.total += d.total_bytes;
    if (d.usable_bytes > 0) out.free += d.usable_bytes;
  }
  return out;
}

struct NodeLine {
  bool voter = false;
  const client::BrokerState* broker = nullptr;
};

std::string roles_of(const NodeLine& n) {
  if (n.broker == nullptr) return "controller";
  return n.voter ? "broker,controller" : "broker";
}

Table quorum_table(const client::QuorumState& quorum) {
  Table table({{"node", "NODE"},
               {"part", "PART"},
               {"end", "END"},
               {"lag", "LAG"},
               {"heard_ms_ago", "SILENT FOR", Column::Unit::ms},
               {"directory", "DIRECTORY"}});
  const auto add = [&](const client::QuorumReplica& r, const char* part) {
    const bool leads = r.node == quorum.leader && std::string_view(part) == "voter";
    const std::optional<int64_t> silent_ms = quorum.silent_ms(r);
    table.add({int64_t{r.node}, std::string(leads ? "leader" : part), r.end,
               std::max<int64_t>(quorum.end() - r.end, 0), silent_ms ? Cell(*silent_ms) : Cell(),
               r.directory.is_zero() ? Cell() : Cell(r.directory.to_string())});
  };
  for (const client::QuorumReplica& r : quorum.voters) add(r, "voter");
  for (const client::QuorumReplica& r : quorum.observers) add(r, "observer");
  return table;
}

Result<client::QuorumState> wait_for_quorum(Session& session, int64_t deadline) {
  const ProgressLine line("waiting for the leader of the metadata quorum");
  // Any broker answers this, so the quorum is not blamed for a wrong address.
  TRY(with_retries(session, deadline, [&] { return session.metadata(std::vector<std::string>()); }));
  auto quorum = with_retries(session, deadline, [&] { return read_quorum(session); });
  if (quorum.ok() || !client::is_transient(quorum.code())) return quorum;
  return about("no leader of the metadata quorum answers; `millrace health` on each node says why",
               quorum.error());
}

}  // namespace

Status execute(const ClusterStatus&, const CommandContext& context) {
  TRY_ASSIGN(const auto opened, Session::open(context.connection));
  Session& session = *opened;
  const int64_t deadline = session.mono_ms() + context.connection.timeout_ms;
  TRY_ASSIGN(const auto quorum, wait_for_quorum(session, deadline));
  TRY_ASSIGN(const auto state, with_retries(session, deadline, [&] { return read_cluster(session); }));
  TRY_ASSIGN(const client::ClusterHealth checked, client::check_cluster(session, state));
  const client::PartitionHealth& health = checked.partitions;

  std::map<int32_t, int64_t> leads;
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) ++leads[p.leader];
  }
  std::map<int32_t, client::BrokerLoad> loads = loads_of(state.layout());
  std::map<int32_t, NodeLine> nodes;
  for (const auto& [id, b] : state.brokers) nodes[id].broker = &b;
  for (const client::QuorumReplica& r : quorum.voters) nodes[r.node].voter = true;
  Table table({{"node", "NODE"},
               {"roles", "ROLES"},
               {"state", "STATE"},
               {"host", "HOST"},
               {"port", "PORT"},
               {"rack", "RACK"},
               {"leaders", "LEADERS"},
               {"preferred", "PREFERRED"},
               {"replicas", "REPLICAS"},
               {"disk_used_bytes", "DISK USED", Column::Unit::bytes},
               {"disk_free_bytes", "DISK FREE", Column::Unit::bytes},
               {"failed_directories", "FAILED DIRS"}});
  std::vector<std::string> full;
  std::vector<int32_t> drained;
  for (const auto& [id, n] : nodes) {
    if (n.broker == nullptr) {
      const client::QuorumReplica* r = quorum.voter(id);
      const bool heard = quorum.silent_ms(*r).value_or(INT64_MAX) < 5'000;
      table.add({int64_t{id},
                 roles_of(n),
                 std::string(heard ? "alive" : "silent"),
                 {},
                 {},
                 {},
                 {},
                 {},
                 {},
                 {},
                 {},
                 {}});
      continue;
    }
    const client::BrokerState& b = *n.broker;
    const Room room = room_of(checked, id);
    if (checked.is_drained(id)) drained.push_back(id);
    for (const std::string& d : room.full_directories) full.push_back(fmt::format("{} on {}", d, id));
    table.add({int64_t{id}, roles_of(n), std::string(b.alive ? "alive" : "fenced"), b.endpoint.host,
               int64_t{b.endpoint.port}, b.rack ? Cell(*b.rack) : Cell(), leads[id], loads[id].preferred,
               loads[id].replicas, room.known ? Cell(room.total - room.free) : Cell(),
               room.known ? Cell(room.free) : Cell(), room.known ? Cell(room.failed_directories) : Cell()});
  }
  const Table voters = quorum_table(quorum);
  const Result<std::optional<BalancerReport>> balancer = read_balancer_report(session, state);

  if (context.output == Output::json) {
    Json json = Json::object();
    json["cluster_id"] = state.view.cluster_id();
    json["controller_id"] = quorum.leader;
    json["nodes"] = json_of(table);
    Json q = Json::object();
    q["leader_id"] = quorum.leader;
    q["epoch"] = quorum.epoch;
    q["committed"] = quorum.committed;
    q["replicas"] = json_of(voters);
    json["quorum"] = std::move(q);
    Json p = Json::object();
    p["topics"] = state.view.topics().size();
    p["partitions"] = health.partitions;
    p["under_replicated"] = health.under_replicated;
    p["under_min_isr"] = health.under_min_isr;
    p["at_min_isr"] = health.at_min_isr;
    p["leaderless"] = health.leaderless;
    p["offline"] = health.offline;
    p["led_by_others_than_preferred"] = health.not_preferred;
    p["being_moved"] = state.moves.size();
    p["damaged_replicas"] = health.damaged;
    json["partitions"] = std::move(p);
    if (balancer.ok() && *balancer) json["balancer"] = json_of(**balancer);
    json["drained_brokers"] = drained;
    json["topics_refusing_acks_all"] = health.refusing;
    json["directories_refusing_writes"] = full;
    json["deletion_suspended"] = json["problems"] = Json::array();
    for (const client::Problem& problem : checked.problems) {
      if (problem.kind == "deletion_suspended")
        json["deletion_suspended"].push_back(fmt::format("{} ({})", problem.what, problem.why));
      json["problems"].push_back({{"kind", problem.kind},
                                  {"node", problem.node < 0 ? Json() : Json(problem.node)},
                                  {"what", problem.what},
                                  {"why", problem.why}});
    }
    json["unchecked"] = checked.unchecked;
    return print(render_json(json));
  }
  std::string text = fmt::format(
      "cluster {}  controller {} (epoch {})\n\n{}\nmetadata quorum\n{}\n"
      "{}  {}: {} under-replicated, {} under min ISR, {} at min ISR, {} without leader, {} "
      "offline, {} not led by the preferred replica, {} being moved\n",
      printable(state.view.cluster_id()), quorum.leader, quorum.epoch, table.text(), voters.text(),
      counted(state.view.topics().size(), "topic"), counted(health.partitions, "partition"),
      health.under_replicated, health.under_min_isr, health.at_min_isr, health.leaderless, health.offline,
      health.not_preferred, state.moves.size());
  for (const client::Problem& problem : checked.problems)
    text += fmt::format("{}\n  {}\n", printable(problem.what), printable(problem.why));
  for (const std::string& sentence : checked.unchecked) text += sentence + '\n';
  if (!drained.empty())
    text += fmt::format("drained, taking no new replicas: {}\n", fmt::join(drained, ", "));
  if (!balancer.ok()) {
    text +=
        fmt::format("the report of the balancer cannot be read: {}\n", printable(balancer.error().message));
  } else if (const std::optional<BalancerReport>& report = *balancer) {
    const int64_t age_seconds = std::max<int64_t>((session.wall_ms() - report->time_ms) / 1000, 1);
    text += fmt::format("balancer, {} ago: {}", duration_text(age_seconds * 1000), text_of(*report));
  }
  return print(text);
}

}  // namespace millrace::cli
