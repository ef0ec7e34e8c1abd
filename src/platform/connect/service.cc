#include "platform/connect/service.h"

#include <fmt/format.h>

#include "base/monitoring/metrics.h"
#include "platform/connect/rest/call.h"
#include "platform/service/callers.h"
#include "platform/service/peers.h"

namespace millrace::connect {
namespace {

class ConnectService final : public service::Service {
 public:
  explicit ConnectService(WorkerConfig config)
      : shared_config_(std::make_shared<WorkerConfig>(std::move(config))) {}
  ~ConnectService() override {
    if (callers_) callers_->cancel();
    if (!worker_ || worker_->stop()) return;  // before the server, whose handlers may wait for brokers
    server_.reset();
    std::ignore = worker_.release();  // a thread still uses it, until the process ends
  }

  Status start(http::ServerEnvironment environment) override {
    const Trace trace = environment.trace;
    TRY_ASSIGN(worker_, Worker::open(shared_config_, trace));
    callers_.emplace(worker_->parts().session, service::CallerPolicy{.separate_logins = true});
    add_metrics();
    http::Api api{.name = "connect", .routes = make_routes(std::bind_front(&ConnectService::serve, this))};
    api.metrics = &metrics_;
    service::add_health_route(api, [this] { return health(); }, [this] { return &worker_->parts().session; });
    const bool is_beside_broker = environment.connections_max != SIZE_MAX;
    TRY_ASSIGN(server_, http::Server::start(config_.server, std::move(api), std::move(environment)));
    worker_->start(worker_id(), is_beside_broker);
    started_ = true;
    if (!config_.access.folders().empty())
      trace.info("connectors may use files in {}",
                 fmt::format("{}", fmt::join(config_.access.folders(), ", ")));
    return {};
  }
  service::Health health() const override {
    // The server listens before the worker has its id, and serve() rejects all requests until then.
    if (!started_) return {service::Health::State::starting, "the worker is starting"};
    return worker_->health();
  }
  std::vector<http::ListenerUrl> bound() const override { return server_->bound(); }

 private:
  std::string worker_id() const {
    std::vector<http::ListenerUrl> listeners = server_->bound();
    for (http::ListenerUrl& url : listeners) {
      if (config_.advertised_port != 0) url.endpoint.port = static_cast<uint16_t>(config_.advertised_port);
    }
    const std::string url = service::advertised_url(listeners, config_.advertised_host);
    return url.substr(url.find("//") + 2);
  }

  Answer serve(const http::Request& request, bool changes, Answer (*answer)(const Call&)) {
    if (!started_) return unavailable("The worker is starting.");
    TRY(check_rights(request, changes ? security::Operation::write : security::Operation::read));
    if (config_.hides_secrets && request.flag("secrets"))
      return Error(ErrorCode::permission_denied,
                   "This worker shows no secrets, because rest.hide.secrets is set.");
    return answer({*worker_, request});
  }

  /// A connector acts with the worker's login, and its settings hold passwords. So a caller needs the right with which
  /// it could do the same by writing or reading the topic for configs.
  Status check_rights(const http::Request& request, security::Operation operation) {
    if (request.credentials.kind == http::Credentials::Kind::none) return {};  // the listener has no login
    if (!config_.brokers.login && !config_.brokers.tls)
      return {};  // the worker has no rights that others lack
    if (config_.brokers.login && request.credentials.has_secret()) {
      const auto caller = callers_->of(request.credentials);
      const Result<bool> allowed =
          caller.ok() ? (*caller)->may_do_any({{config_.config_topic.name, operation}}) : caller.error();
      if (allowed.code() != ErrorCode::sasl_authentication_failed) TRY(allowed);
      if (allowed.ok() && *allowed) return {};
    }
    if (std::ranges::count(config_.administrators, request.principal.text) > 0) return {};
    return Error(
        ErrorCode::permission_denied,
        fmt::format("{} needs {} on topic {}, or an entry in the worker's rest.administrators.",
                    request.principal.text, security::name_of(operation), config_.config_topic.name));
  }

  void add_metrics() {
    using Reading = std::optional<double> (*)(const TaskStatus&, const TaskSignals&);
    const auto of_tasks = [this](Reading read) {
      return [this, read](MetricsRegistry::Samples& samples) {
        worker_->for_each_task([&](const TaskId& id, const TaskStatus& status, const TaskSignals& signals) {
          if (const std::optional<double> value = read(status, signals))
            samples.push_back({{{"connector", id.connector}, {"task", std::to_string(id.task)}}, *value});
        });
      };
    };
    using Sample = std::optional<double>;
    metrics_.gauge(
        "millrace_connect_task_failed", "1 if the task has failed and needs a restart.",
        of_tasks([](const TaskStatus& s, const TaskSignals&) -> Sample { return s.state == State::failed; }));
    metrics_.gauge("millrace_connect_task_waiting",
                   "1 while the task waits for a system that is unreachable.",
                   of_tasks([](const TaskStatus& s, const TaskSignals&) -> Sample { return s.waiting; }));
    metrics_.gauge("millrace_connect_task_lag_records",
                   "Records that the task has not transferred yet, if the number is known.",
                   of_tasks([](const TaskStatus& s, const TaskSignals&) -> Sample { return s.lag; }));
    static constexpr auto known = [](int64_t value, double unit) {
      return value < 0 ? Sample() : static_cast<double>(value) * unit;
    };
    metrics_.gauge(
        "millrace_connect_task_delay_seconds",
        "The age of the latest change that the task has read from a database's log; 0 at its end.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) { return known(s.delay_ms, 0.001); }));
    metrics_.gauge(
        "millrace_connect_task_unread_bytes", "The part of a database's log that the task has not read yet.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) { return known(s.unread_bytes, 1); }));
    metrics_.gauge(
        "millrace_connect_task_retained_bytes",
        "The WAL that PostgreSQL keeps for the task's replication slot.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) { return known(s.retained_bytes, 1); }));
    metrics_.computed_counter(
        "millrace_connect_task_records_total", "Records that the task has transferred.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) -> Sample { return s.records.load(); }));
    metrics_.computed_counter(
        "millrace_connect_task_skipped_records_total",
        "Records that were skipped and sent to the dead letter topic.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) -> Sample { return s.skipped.load(); }));
    metrics_.computed_counter(
        "millrace_connect_task_missed_records_total",
        "Offsets that were deleted from a topic before the sink had stored them.",
        of_tasks([](const TaskStatus&, const TaskSignals& s) -> Sample { return s.missed.load(); }));
    const auto of_reports = [this](Sample (*read)(const serde::Json&)) {
      return [this, read](MetricsRegistry::Samples& samples) {
        for (const auto& [name, plan] : worker_->plans()) {
          const serde::Json report = worker_->verifications().report(name);
          if (report.contains("keys")) samples.push_back({{{"connector", name}}, read(report).value_or(0)});
        }
      };
    };
    metrics_.gauge("millrace_connect_verify_different_keys",
                   "The keys that differed in the connector's latest verification.",
                   of_reports([](const serde::Json& report) -> Sample {
                     return serde::integer_member(report["keys"], "different");
                   }));
    metrics_.gauge("millrace_connect_verify_timestamp_seconds", "When that verification ended, in Unix time.",
                   of_reports([](const serde::Json& report) -> Sample {
                     return static_cast<double>(serde::integer_member(report, "updated_ms").value_or(0)) /
                            1000;
                   }));
    metrics_.gauge("millrace_connect_topics_missing", "How many of the worker's three topics were deleted.",
                   [this](MetricsRegistry::Samples& samples) {
                     samples.push_back({{}, static_cast<double>(worker_->lost_topics().size())});
                   });
    metrics_.gauge("millrace_connect_connector_failed",
                   "1 if this worker cannot use the settings of the connector.",
                   [this](MetricsRegistry::Samples& samples) {
                     for (const auto& [name, plan] : worker_->plans())
                       samples.push_back({{{"connector", name}}, plan.failure.empty() ? 0.0 : 1.0});
                   });
  }

  const std::shared_ptr<const WorkerConfig> shared_config_;
  const WorkerConfig& config_ = *shared_config_;
  std::atomic<bool> started_{false};
  std::unique_ptr<Worker> worker_;
  std::optional<service::Callers<>> callers_;
  MetricsRegistry metrics_;
  std::unique_ptr<http::Server> server_;  // last, so that it stops first
};

}  // namespace

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings,
                                                       std::vector<ConnectorPlugin> connectors) {
  TRY_ASSIGN(WorkerConfig config, read_worker_config(settings, std::move(connectors)));
  return std::unique_ptr<service::Service>(std::make_unique<ConnectService>(std::move(config)));
}

}  // namespace millrace::connect
