// The state of the cluster and its services; transactions, log levels, and the faults of `millrace dev`.
#include <fmt/core.h>

#include "base/strings/text.h"
#include "client/admin/cluster/cluster_health.h"
#include "client/admin/groups/transactions.h"
#include "platform/console/api/configs.h"
#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

Json directories_of(const client::LogDirs& directories) {
  Json out = Json::array();
  for (const auto& d : directories) {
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
  TRY_ASSIGN(const client::ClusterHealth checked, client::check_cluster(session, state));
  const client::PartitionHealth& health = checked.partitions;
  const auto& disks = checked.directories;

  std::map<int32_t, int64_t> leads, replicas;
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      ++leads[p.leader];
      for (const int32_t broker : p.replicas) ++replicas[broker];
    }
  }
  const bool is_moving = call.console.moves.is_running();
  Json problems = Json::array();
  for (const client::Problem& p : checked.problems) {
    // The console's own job pauses between its moves.
    if (is_moving && (p.kind == "drain_unfinished" || p.kind == "throttle_left")) continue;
    problems.push_back({{"kind", p.kind}, {"node", if_known(p.node)}, {"what", p.what}, {"why", p.why}});
  }
  const ConnectTopics of_connect(call);
  Json brokers = Json::array();
  for (const auto& [id, broker] : state.brokers) {
    brokers.push_back({{"id", id},
                       {"address", io::to_string(broker.endpoint)},
                       {"rack", or_null(broker.rack)},
                       {"state", !broker.alive        ? "fenced"
                                 : disks.contains(id) ? "alive"
                                                      : "silent"},
                       {"drained", checked.is_drained(id)},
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
                      {"moves", or_null(checked.moves)},
                      {"problems", first_of(problems)},
                      {"unchecked", checked.unchecked}});
}

/// {"problem": what the service says at /health}. Other makers' services may have no such page.
auto health_of(Upstream Console::* service) {
  return [service](const Call& call) -> Answer {
    const Result<Json> health = (call.console.*service).get(call.credentials(), "/health");
    if (!health.ok() && health.code() != ErrorCode::not_found) return health.error();
    return json_answer({{"problem", health.ok() ? serde::text_member(*health, "reason") : ""}});
  };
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
  routes.add("GET", "/health/registry", "What the registry says about itself", health_of(&Console::registry));
  routes.add("GET", "/health/connect", "What the worker says about itself", health_of(&Console::connect));
  routes.add("GET", "/health/sql", "What the SQL server says about itself", health_of(&Console::sql));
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
