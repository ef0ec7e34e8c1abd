#include "cli/cluster/cluster_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "cli/cluster/balancer_report.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster_state.h"
#include "client/admin/log_dirs.h"
#include "client/admin/partition_health.h"
#include "client/admin/reports.h"

namespace millrace::cli {
namespace {

struct Room {
  bool known = false;
  bool cordoned = false;
  int64_t total = 0;
  int64_t free = 0;
  int64_t failed_directories = 0;
  std::vector<std::string> full_directories;  // clients may not write to them
};

Room room_of(Session& session, int32_t broker) {
  Room out;
  const auto answer = client::describe_log_dirs(session, broker, client::PartitionsByTopic());
  if (!answer.ok()) return out;
  out.known = true;
  for (const auto& d : *answer) {
    out.cordoned = d.is_cordoned;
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

// Why the broker has suspended retention; empty if it has not, or if its metrics cannot be read.
std::string suspension_of(Session& session, int32_t broker) {
  const Result<std::string> report = client::read_report(session, broker, kMetricsReport);
  if (!report.ok()) return {};
  const client::MetricsPage metrics(*report);
  if (metrics.sum("millrace_clock_untrusted") > 0)
    return fmt::format("its clock is not trusted, {:+.0f} s", metrics.sum("millrace_clock_skew_seconds"));
  return metrics.sum("millrace_retention_defaults_differ") > 0 ? "the defaults for retention differ" : "";
}

constexpr size_t kNamesMax = 20;

template <class Names>
std::string some_of(const Names& names) {
  std::vector<std::string> shown;
  for (const std::string& name : names | std::views::take(kNamesMax)) shown.push_back(printable(name));
  std::string text = fmt::format("{}", fmt::join(shown, ", "));
  if (names.size() > kNamesMax) text += fmt::format(" and {} more", names.size() - kNamesMax);
  return text;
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
  TRY_ASSIGN(const client::PartitionHealth health, client::partition_health(session, state));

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
  std::vector<std::string> suspended;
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
    const Room room = b.alive ? room_of(session, id) : Room();
    if (const std::string why = room.known ? suspension_of(session, id) : ""; !why.empty())
      suspended.push_back(fmt::format("broker {} ({})", id, why));
    if (room.cordoned) drained.push_back(id);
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
    json["deletion_suspended"] = suspended;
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
  if (health.leaderless > 0)
    text += "\"millrace partition elect --unclean --all --dry-run\" shows why partitions have no leader\n";
  for (const client::QuorumReplica& voter : quorum.voters) {
    if (quorum.observer(voter.node) == nullptr) continue;
    text += fmt::format(
        "node {0} has a new directory and no vote. If its old disk still exists, see \"A disk was not "
        "mounted\" in docs/operating/recovery.md. Otherwise run \"millrace cluster replace {0}\"\n",
        voter.node);
  }
  if (!drained.empty())
    text += fmt::format("drained, taking no new replicas: {}\n", fmt::join(drained, ", "));
  if (!health.damaged.empty())
    text += fmt::format("damaged, missing or in a failed directory: {}\n", some_of(health.damaged));
  if (!health.refusing.empty()) {
    text += fmt::format("refusing acks=all (fewer in-sync replicas than min.insync.replicas): {}\n",
                        some_of(health.refusing));
  }
  if (!full.empty()) text += fmt::format("nearly full, refusing writes: {}\n", fmt::join(full, ", "));
  if (!suspended.empty())
    text += fmt::format("deletion is suspended, see /health: {}\n", fmt::join(suspended, ", "));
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
