#include "platform/sql/service/routes.h"

#include <nlohmann/json.hpp>
#include "base/monitoring/metrics.h"
#include "base/strings/json_string.h"
#include "millrace/version.h"
#include "platform/service/health.h"
#include "platform/sql/service/cluster.h"
#include "platform/sql/service/handlers.h"

namespace millrace::sql {
namespace {

/// Clients choose routes and syntax by the version, so /info has that of the ksqlDB whose interface this is.
constexpr char kInterfaceVersion[] = "0.29.0";

Result<std::string> kafka_cluster_id(const ClientCall& call) {
  client::Session& session = call.engine.callers.own().session();
  const auto ask = [&](client::Done<wire::MetadataResponse> done) {
    service::probe_brokers(session, std::move(done));
  };
  TRY_ASSIGN(const auto response, session.wait<wire::MetadataResponse>(ask));
  return response.cluster_id.value_or("");
}

Status serve_info(ClientCall& call) {
  const Result<StatePtr> state = call.engine.state();
  if (state.code() == refusal(Refusal::not_ready, "").code) return state.error();
  TRY_ASSIGN(const std::string cluster, kafka_cluster_id(call));
  const Json info{{"version", kInterfaceVersion},
                  {"kafkaClusterId", cluster},
                  {"ksqlServiceId", call.engine.config.service_id},
                  {"serverStatus", state.ok() ? "RUNNING" : "DEGRADED"},
                  {"millraceVersion", kVersion}};
  return call.respond({{"KsqlServerInfo", info}});
}

Status serve_root(ClientCall& call) {
  call.job.exchange().respond({.status = 307, .headers = {{"location", "/info"}}});
  return {};
}

void respond_health(http::Exchange& exchange, bool loaded, bool connected) {
  Json details;
  details["metastore"]["isHealthy"] = loaded;
  details["kafka"]["isHealthy"] = connected;
  details["commandRunner"]["isHealthy"] = loaded;
  const Json body{{"isHealthy", loaded && connected},
                  {"details", details},
                  {"serverState", loaded ? "READY" : "INITIALIZING"}};
  respond_json(exchange, body, loaded && connected ? 200 : 503);
}

/// Anybody may ask, so health checks take no job.
void serve_health(Engine& engine, const service::BrokerProbe& probe, const http::ExchangePtr& exchange) {
  probe.run(engine.callers.own().session(), [exchange, loaded = engine.state().ok()](const Status& reached) {
    if (reached.code() != ErrorCode::limit_exceeded) return respond_health(*exchange, loaded, reached.ok());
    exchange->respond(failure_response(error_entity(refusal(Refusal::overloaded, reached.error().message))));
  });
}

Status serve_metadata(ClientCall& call) {
  TRY_ASSIGN(const std::string cluster, kafka_cluster_id(call));
  const Json clusters{{"kafka-cluster", cluster}, {"ksql-cluster", call.engine.config.service_id}};
  const Json id{{"scope", {{"path", Json::array()}, {"clusters", clusters}}}, {"id", ""}};
  return call.respond(
      call.request().path().ends_with("/id") ? id : Json{{"version", kInterfaceVersion}, {"clusterId", id}});
}

Status serve_property_check(ClientCall& call) {
  const Result<std::string> key = session_property(call.request().param("property"));
  return key.ok() ? call.respond(true) : refusal(Refusal::bad_request, key.error().message);
}

http::Response not_started() {
  return failure_response(error_entity(refusal(Refusal::not_ready, "The server is not ready.")));
}

enum class RouteAccess : uint8_t {
  open,
  login,
  caller,  ///< also needs ClientCall::caller
};
using RouteHandler = Status (*)(ClientCall&);

Status run_handler(Engine& engine, Job& job, RouteHandler handler, RouteAccess access) {
  ClientCall call{engine, job};
  if (access == RouteAccess::caller) {
    TRY_ASSIGN(call.caller, engine.callers.of(call.request().credentials));
  }
  if (job.spare() && !call.check_administrator().ok()) return too_many_requests();
  try {
    return handler(call);
  } catch (const std::exception& failure) {  // as from the JSON library; it must not end the process
    engine.trace.error("a request failed: {}", json_quoted(failure.what()));
    return Error(ErrorCode::internal, "Internal Server Error");
  }
}

}  // namespace

http::Api sql_api(const EngineSource& engine, bool headless) {
  using enum RouteAccess;
  http::Api api{.name = "sql",
                .other_body_types = {"application/vnd.ksqlapi.delimited.v1"},
                .any_body_type_from_programs = true,
                .refusal = http_refusal};
  const auto add = [&](const char* method, const char* path, const char* summary, RouteHandler handler,
                       RouteAccess access) -> http::Route& {
    const auto start_job = [&engine, handler, access](const http::ExchangePtr& exchange) {
      Engine* running = engine;
      if (running == nullptr) return exchange->respond(not_started());
      const auto work = [running, handler, access](Job& job) {
        if (const Status served = run_handler(*running, job, handler, access); !served.ok())
          job.exchange().respond(failure_response(error_entity(served.error())));
      };
      running->jobs.start(exchange, work, handler == serve_statements || handler == serve_close_query);
    };
    return api.routes.emplace_back(http::Route{
        .method = method, .path = path, .summary = summary, .deferred = start_job, .open = access == open});
  };
  // The probes need no thread, so they also work on an overloaded server.
  const auto live = [](const http::Request&) { return http::Response{200, "{}"}; };
  const auto ready = [&engine](const http::Request&) {
    const Engine* running = engine;
    return running != nullptr && running->state().ok() ? http::Response{200, "{}"} : not_started();
  };
  api.routes.push_back({.method = "GET",
                        .path = "/chc/live",
                        .summary = "Whether the process runs",
                        .immediate = live,
                        .open = true});
  api.routes.push_back({.method = "GET",
                        .path = "/chc/ready",
                        .summary = "Whether the statements are loaded",
                        .immediate = ready,
                        .open = true});
  const auto health = [&engine, probe = service::BrokerProbe()](const http::ExchangePtr& exchange) {
    Engine* running = engine;
    if (running == nullptr) return exchange->respond(not_started());
    serve_health(*running, probe, exchange);
  };
  api.routes.push_back({.method = "GET",
                        .path = "/healthcheck",
                        .summary = "Whether the server works",
                        .deferred = health,
                        .open = true});
  add("GET", "/", "Redirects to /info", serve_root, login);
  add("GET", "/info", "Version, service id and state", serve_info, login);
  add("GET", "/v1/metadata", "Version and ids", serve_metadata, login);
  add("GET", "/v1/metadata/id", "The ids of cluster and service", serve_metadata, login);
  if (headless) return api;

  add("POST", "/ksql", "Runs statements", serve_statements, caller);
  add("POST", "/ksql/terminate", "Terminates all queries and empties the catalog", serve_termination, caller);
  add("POST", "/ksql/migrate", "Takes over a ksqlDB service", serve_migration, caller);
  add("POST", "/query", "Runs SELECT or PRINT", serve_query, caller);
  add("POST", "/query-stream", "Runs SELECT or PRINT", serve_query_stream, caller);
  add("GET", "/ws/query", "Runs SELECT or PRINT over a WebSocket", serve_websocket_query, caller).query = {
      "request"};
  add("POST", "/close-query", "Ends a push query", serve_close_query, caller);
  add("POST", "/inserts-stream", "Inserts rows", serve_inserts, caller).streams_body = true;
  add("GET", "/status", "The latest commands", serve_command_statuses, caller);
  add("GET", "/status/{type}/{entity}/{action}", "The outcome of a command", serve_command_status, caller);
  add("GET", "/clusterStatus", "The servers, their tasks and their lag", serve_cluster_status, caller);
  add("GET", "/is_valid_property/{property}", "Whether a session can set a property", serve_property_check,
      login);
  // These check a signature instead of a login.
  add("POST", "/heartbeat", "Between servers: the state of the queries", serve_report, open);
  add("POST", kReportPath, "Between servers: the state of the queries", serve_report, open);
  add("POST", kForwardedPullPath, "Between servers: one partition of a pull query", serve_forwarded_pull,
      open);
  return api;
}

void add_sql_metrics(MetricsRegistry& metrics, const EngineSource& engine) {
  using Samples = MetricsRegistry::Samples;
  const auto add = [&](std::string_view name, const char* help,
                       std::function<void(const Engine&, Samples&)> read) {
    const auto kind = name.ends_with("_total") ? &MetricsRegistry::computed_counter : &MetricsRegistry::gauge;
    (metrics.*kind)(std::string(name), help, [&engine, read](Samples& samples) {
      if (const Engine* running = engine) read(*running, samples);
    });
  };
  const auto of_server = [&](const char* name, const char* help, int64_t (*value)(const Engine&)) {
    add(name, help, [value](const Engine& e, Samples& samples) {
      samples.emplace_back(Labels(), static_cast<double>(value(e)));
    });
  };
  using Query = const streams::ApplicationStatus&;
  const auto of_query = [&](const char* name, const char* help, int64_t (*value)(Query)) {
    add(name, help, [value](const Engine& e, Samples& samples) {
      for (const auto& [id, query] : e.runner.all())
        samples.emplace_back(Labels{{"query", id}}, static_cast<double>(value(query->status())));
    });
  };
  of_server("millrace_sql_ready", "1 if the server has applied its statements.",
            [](const Engine& e) -> int64_t { return e.state().ok(); });
  of_server("millrace_sql_push_queries", "Running push queries.",
            [](const Engine& e) -> int64_t { return std::ssize(e.jobs.queries()); });
  of_server("millrace_sql_shared_cache_bytes", "Bytes by which the caches of persistent queries have grown.",
            [](const Engine& e) { return static_cast<int64_t>(e.directory.shared_cache().used()); });
  of_server("millrace_sql_log_dropped_total", "Entries that did not reach the processing log.",
            [](const Engine& e) { return e.log.dropped(); });
  of_query("millrace_sql_consumed_total", "Records read.", [](Query q) { return q.records.consumed; });
  of_query("millrace_sql_produced_total", "Records written.", [](Query q) { return q.records.produced; });
  of_query("millrace_sql_problems_total", "Records and rows that were skipped after an error.",
           [](Query q) { return q.records.problems; });
  of_query("millrace_sql_late_total", "Records for a window that had closed.",
           [](Query q) { return q.records.late; });
  of_query("millrace_sql_restored_total", "Changelog records read.", [](Query q) { return q.restored; });
  of_query("millrace_sql_commits_total", "Commits.", [](Query q) { return q.commits; });
  of_query("millrace_sql_rebalances_total", "Rebalances.", [](Query q) { return q.rebalances; });
  of_query("millrace_sql_restarts_total", "Restarts after an error.", [](Query q) { return q.restarts; });
  of_query("millrace_sql_failing", "1 while the query is in the state ERROR.",
           [](Query q) -> int64_t { return q.state == streams::ApplicationState::error; });
  of_query("millrace_sql_active_tasks", "Tasks that process records here.", [](Query q) -> int64_t {
    return std::ranges::count(q.tasks, streams::TaskRole::active, &streams::TaskStatus::role);
  });
  of_query("millrace_sql_lag", "Offsets that active and restoring tasks have still to read.", [](Query q) {
    int64_t lag = 0;
    for (const streams::TaskStatus& task : q.tasks) {
      if (task.role != streams::TaskRole::standby && task.lag > 0) lag += task.lag;
    }
    return lag;
  });
}

}  // namespace millrace::sql
