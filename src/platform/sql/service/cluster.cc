#include "platform/sql/service/cluster.h"

#include <nlohmann/json.hpp>
#include "platform/service/signature.h"
#include "platform/sql/service/handlers.h"

namespace millrace::sql {
namespace {

Json own_report(const Engine& engine) {
  Json report = Json::object();
  for (const auto& [id, running] : engine.runner.all()) {
    const streams::ApplicationStatus status = running->status();
    Json tasks = Json::array();
    for (const streams::TaskStatus& task : status.tasks) {
      const streams::SubTopology& part = running->topology()->sub_topologies[task.id.sub_topology];
      Json inputs = Json::array();
      Json stores = Json::array();
      for (const size_t topic : part.inputs)
        inputs.push_back(
            {{"topic", running->topology()->topics[topic].name}, {"partition", task.id.partition}});
      for (const streams::StoreSpec& store : part.stores) stores.push_back(store.name);
      tasks.push_back({{"partition", task.id.partition},
                       {"role", task_role_name(task.role)},
                       {"lag", task.lag},
                       {"inputs", inputs},
                       {"stores", stores}});
    }
    report[id] = {{"failing", status.state == streams::ApplicationState::error}, {"tasks", tasks}};
  }
  return report;
}

Json host_status(const ClientCall& call, const Catalog& catalog, const Json& report) {
  Json per_query = Json::object();
  Json lags = Json::object();
  for (const auto& [id, query] : catalog.queries) {
    Json& lists = per_query[id];
    for (const char* key : {"activeStores", "activePartitions", "standByStores", "standByPartitions"})
      lists[key] = Json::array();
    for (const Json& task : member_at(report, {id, "tasks"})) {
      const auto role = serde::string_member(task, "role");
      for (const Json& input : member_at(task, {"inputs"}))
        lists[role == "standby" ? "standByPartitions" : "activePartitions"].push_back(input);
      Json& stores = lists[role == "standby" ? "standByStores" : "activeStores"];
      for (const Json& store : member_at(task, {"stores"})) {
        if (!store.is_string()) continue;
        if (std::count(stores.begin(), stores.end(), store) == 0) stores.push_back(store);
        Json& lag =
            lags[fmt::format("{}#{}", call.engine.config.application_id(*query), store.get<std::string>())];
        lag["lagByPartition"][serde::dump_json(member_at(task, {"partition"}))]["offsetLag"] =
            role == "active" ? Json(0) : member_at(task, {"lag"});
        lag["size"] = lag["lagByPartition"].size();
      }
    }
  }
  const int64_t now_ms = call.engine.session.wall_ms();
  return {{"hostAlive", report.is_object()},
          {"lastStatusUpdateMs", now_ms},
          {"activeStandbyPerQuery", per_query},
          {"hostStoreLags", {{"stateStoreLags", lags}, {"updateTimeMs", now_ms}}}};
}

}  // namespace

std::string_view task_role_name(streams::TaskRole role) {
  return role == streams::TaskRole::active    ? "active"
         : role == streams::TaskRole::standby ? "standby"
                                              : "restoring";
}

Result<http::ClientRequest> peer_request(const ClientCall& call, const ServiceState& state,
                                         const std::string& url, std::string body) {
  TRY_ASSIGN(std::string cluster_id, call.engine.callers.own().session().cluster_id());
  auto signature = service::signature_header(state.secret, call.engine.session.wall_ms(), url, body);
  return http::ClientRequest{
      .method = "POST",
      .url = url,
      .body = std::move(body),
      .headers = {std::move(signature), {service::kClusterHeader, std::move(cluster_id)}},
      .cancelled = &call.job.stopped()};
}

Status check_peer_signature(const ClientCall& call) {
  const Result<StatePtr> state = call.engine.state();
  if (!state.ok() ||
      !service::is_signed(call.request(), (*state)->secret, call.engine.session.wall_ms(), call.engine.url))
    return refusal(
        Refusal::internal_only,
        "This route is for the servers of one service, whose clocks must agree within five minutes.");
  TRY_ASSIGN(const std::string own, call.engine.callers.own().session().cluster_id());
  if (const std::string_view theirs = call.request().header(service::kClusterHeader);
      !theirs.empty() && theirs != own)
    return refusal(Refusal::internal_only, "This server belongs to another cluster.");
  return {};
}

// There is no list of servers: they are known as the hosts of tasks. One that does not answer gets null.
Json gather_reports(const ClientCall& call) {
  const Engine& engine = call.engine;
  std::set<std::string> urls{engine.url};
  for (const auto& [id, running] : engine.runner.all()) {
    for (size_t i = 0; running->topology() && i < running->topology()->sub_topologies.size(); ++i) {
      for (const streams::TaskHosts& hosts : running->hosts(i)) {
        if (!hosts.active.empty()) urls.insert(hosts.active);
        urls.insert(hosts.standbys.begin(), hosts.standbys.end());
      }
    }
  }
  const auto ask = [&](const std::string& url) -> Result<Json> {
    if (url == engine.url) return own_report(engine);
    TRY_ASSIGN(const StatePtr state, engine.state());
    TRY_ASSIGN(const http::ClientRequest request, peer_request(call, *state, url + kReportPath, "{}"));
    TRY_ASSIGN(const http::Response response, engine.peers.send(request));
    return serde::parse_json(response.status == 200 ? response.body : "null");
  };
  Json reports = Json::object();
  for (const std::string& url : urls) {
    const Result<Json> report = ask(url);
    reports[url.substr(url.rfind('/') + 1)] = report.ok() ? *report : Json();
  }
  return reports;
}

Status serve_report(ClientCall& call) {
  TRY(check_peer_signature(call));
  return call.respond(own_report(call.engine));
}

Status serve_cluster_status(ClientCall& call) {
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  Json hosts = gather_reports(call);
  for (Json& report : hosts) report = host_status(call, catalog, report);
  return call.respond({{"clusterStatus", hosts}});
}

}  // namespace millrace::sql
