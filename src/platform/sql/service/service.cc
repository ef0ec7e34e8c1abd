#include "platform/sql/service/service.h"

#include "base/monitoring/metrics.h"
#include "platform/service/peers.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/functions/user_functions.h"
#include "platform/sql/service/engine.h"
#include "platform/sql/service/routes.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::sql {
namespace {

constexpr int64_t kBrokerCallMs = 15'000;

class SqlService final : public service::Service {
 public:
  SqlService(ServiceConfig config, blocking::SessionSetup connection)
      : config_(std::move(config)), connection_(std::move(connection)) {}
  ~SqlService() override {
    // Clients of running queries get an error before their connections close.
    if (engine_) engine_->jobs.stop();
  }

  Status start(http::ServerEnvironment environment) override {
    if (const Status opened = open_files(); !opened.ok())
      return Error(ErrorCode::invalid_config, opened.error().message);
    const Trace trace = environment.trace;
    add_sql_metrics(metrics_, started_);
    http::Api api = sql_api(started_, config_.headless.has_value());
    api.metrics = &metrics_;
    service::add_health_route(
        api, [this] { return health(); }, [this] { return &started_.load()->callers.own().session(); });
    TRY_ASSIGN(server_, http::Server::start(config_.server, std::move(api), std::move(environment)));
    const std::string url = config_.advertised_url.empty()
                                ? service::advertised_url(bound(), config_.host_name)
                                : config_.advertised_url;
    engine_ = std::make_unique<Engine>(config_, functions_, connection_, *directory_, url, trace);
    started_ = engine_.get();
    return {};
  }
  service::Health health() const override {
    const Engine* engine = started_;
    return engine ? engine->health()
                  : service::Health{service::Health::State::starting, "the server is starting"};
  }
  std::vector<http::ListenerUrl> bound() const override { return server_->bound(); }

 private:
  Status open_files() {
    if (!config_.extension_directory.empty())
      TRY(load_user_functions(config_.extension_directory, functions_));
    TRY_ASSIGN(directory_, streams::StateDirectory::open(config_.state_directory, config_.service_id,
                                                         config_.state_limits));
    // A crash leaves the state of push queries behind.
    for (const std::string& application : directory_->applications()) {
      if (application.starts_with(config_.prefix() + "transient_"))
        TRY(directory_->remove_application(application));
    }
    return {};
  }

  const ServiceConfig config_;
  const blocking::SessionSetup connection_;
  FunctionRegistry functions_;
  std::unique_ptr<streams::StateDirectory> directory_;
  std::unique_ptr<Engine> engine_;
  EngineSource started_{nullptr};
  MetricsRegistry metrics_;
  std::unique_ptr<http::Server> server_;  // last, so that it stops first
};

}  // namespace

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings) {
  TRY_ASSIGN(ServiceConfig config, service_config_of(settings));
  Result<blocking::SessionSetup> connection = blocking::SessionSetup::load(config.brokers, kBrokerCallMs);
  if (!connection.ok()) return Error(ErrorCode::invalid_config, connection.error().message);
  connection->options.unknown_topic_grace_ms = 100;  // statements often ask for topics that do not exist
  return std::unique_ptr<service::Service>(
      std::make_unique<SqlService>(std::move(config), std::move(*connection)));
}

}  // namespace millrace::sql
