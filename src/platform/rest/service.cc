#include "platform/rest/service.h"

#include "platform/rest/routes.h"

namespace millrace::rest {
namespace {

constexpr int64_t kTopicCreationMs = 5'000;  // how long a produce request waits for its topic to appear

class RestService final : public service::Service {
 public:
  RestService(ProxyConfig config, blocking::SessionSetup setup)
      : config_(std::move(config)), setup_(std::move(setup)) {}
  ~RestService() override {
    if (proxy_) proxy_->cancel();
  }

  Status start(http::ServerEnvironment environment) override {
    proxy_ = std::make_unique<Proxy>(config_, setup_);
    Routes routes(*proxy_);
    for (const auto add : {add_v2_metadata, add_v2_produce, add_v2_consumers, add_v3_cluster, add_v3_configs,
                           add_v3_acls, add_v3_groups, add_v3_produce})
      add(routes);
    http::Api api{.name = "rest", .routes = routes.take()};
    // With separate logins the proxy has no account with which it could ask a broker.
    service::add_health_route(
        api, [this] { return health(); },
        [this] { return config_.forwards_logins ? nullptr : &proxy_->callers().own().session(); });
    TRY_ASSIGN(server_, http::Server::start(config_.server, std::move(api), std::move(environment)));
    return {};
  }
  service::Health health() const override { return {}; }  // it has no state to load
  std::vector<http::ListenerUrl> bound() const override { return server_->bound(); }

 private:
  const ProxyConfig config_;
  const blocking::SessionSetup setup_;
  std::unique_ptr<Proxy> proxy_;
  std::unique_ptr<http::Server> server_;  // stops before the proxy
};

}  // namespace

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings) {
  TRY_ASSIGN(ProxyConfig config, proxy_config_of(settings));
  Result<blocking::SessionSetup> setup = blocking::SessionSetup::load(config.brokers, config.timeout_ms);
  if (!setup.ok()) return Error(ErrorCode::invalid_config, setup.error().message);
  setup->options.unknown_topic_grace_ms = kTopicCreationMs;
  return std::unique_ptr<service::Service>(
      std::make_unique<RestService>(std::move(config), std::move(*setup)));
}

}  // namespace millrace::rest
