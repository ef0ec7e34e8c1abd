#include "platform/console/service.h"

#include <fmt/core.h>

#include "io/posix_clock.h"
#include "platform/console/api/call.h"
#include "platform/console/pages.h"
#include "platform/service/broker_authenticator.h"

namespace millrace::console {
namespace {

// The page loads only its own files, and no string can become markup or script (W3C Trusted Types).
constexpr const char* kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; base-uri 'self'; form-action 'none'";

void add_routes(Console& console, http::Api& api) {
  Routes routes(console);
  for (const auto add :
       {add_session_routes, add_topic_routes, add_backup_routes, add_mirror_routes, add_record_routes,
        add_produce_routes, add_group_routes, add_broker_routes, add_move_routes, add_access_routes,
        add_client_routes, add_schema_routes, add_connector_routes, add_sql_routes})
    add(routes);
  std::ranges::move(routes.take(), std::back_inserter(api.routes));
  add_pages(console.config.prefix, console.config.path, api.routes);
}

class ConsoleService final : public service::Service {
 public:
  ConsoleService(std::vector<ConsoleConfig> clusters, std::vector<blocking::SessionSetup> setups)
      : site_{std::move(clusters)}, setups_(std::move(setups)) {}
  ~ConsoleService() override {
    for (Console& console : consoles_) console.cancel();
  }

  void offer(const service::Faults& faults) override { faults_ = faults; }
  Status start(http::ServerEnvironment environment) override {
    const ConsoleConfig& first = site_.clusters.front();
    site_.sessions = std::make_unique<http::Sessions>(
        http::Sessions::Policy{
            fmt::format("millrace_console_{}", first.server.listeners.front().endpoint.port),
            first.session_idle_ms, first.session_total_ms, first.oidc.console_url.starts_with("https:")},
        [this] { return clock_.now().mono_ms; });
    http::Api api{.name = "console",
                  .sessions = site_.sessions.get(),
                  .change_header = "x-millrace-console",
                  .headers = {{"content-security-policy", kPolicy},
                              {"referrer-policy", "same-origin"},
                              {"cache-control", "no-store"}}};
    std::map<std::string, http::Authenticator> further;  // by realm
    for (size_t i = 0; const ConsoleConfig& config : site_.clusters) {
      const http::Authenticator& authenticator = i == 0 ? environment.authenticator
                                                        : further[config.path] =
                                                              service::broker_authenticator(config.brokers);
      Console& console = consoles_.emplace_back(site_, config, setups_[i], authenticator,
                                                i == 0 ? faults_ : service::Faults(), environment.trace);
      add_routes(console, api);
      ++i;
    }
    if (environment.authenticator) {
      environment.authenticator = [further,
                                   own = environment.authenticator](const http::Credentials& caller) {
        return (further.contains(caller.realm) ? further.at(caller.realm) : own)(caller);
      };
    }
    // With separate logins the console has no account with which it could ask a broker.
    service::add_health_route(
        api, [this] { return health(); },
        [this, &first] {
          return first.separate_logins ? nullptr : &consoles_.front().visitors.own().session();
        });
    TRY_ASSIGN(server_, http::Server::start(first.server, std::move(api), std::move(environment)));
    return {};
  }
  service::Health health() const override { return {}; }  // it has no state to load
  std::vector<http::ListenerUrl> bound() const override { return server_->bound(); }

 private:
  const io::PosixClock clock_{};
  Site site_;
  const std::vector<blocking::SessionSetup> setups_;
  service::Faults faults_;
  std::deque<Console> consoles_;
  std::unique_ptr<http::Server> server_;  // stops before the console
};

}  // namespace

Console::Console(const Site& whole, const ConsoleConfig& settings, const blocking::SessionSetup& setup,
                 http::Authenticator authenticator, service::Faults dev_faults, Trace log)
    : site(whole),
      config(settings),
      faults(std::move(dev_faults)),
      trace(std::move(log)),
      root(setup),
      visitors(root, {.separate_logins = config.separate_logins, .logins_max = config.logins_max}, config),
      registry(config.registry, stopping),
      connect(config.connect, stopping),
      sql(config.sql, stopping),
      surveyor(root, config.logins_max, config.session_idle_ms) {
  // Without logins the history begins before the first visit.
  if (!config.separate_logins) surveyor.keep(*visitors.of({}));
  if (config.oidc.issuer.empty()) return;
  single_sign_on.emplace(
      SingleSignOn::Parts{config, root, *site.sessions, std::move(authenticator),
                          [this](const http::Credentials& renewed) { visitors.renew(renewed); }, trace});
}

void Console::cancel() {
  stopping = true;
  visitors.cancel();
  const std::lock_guard lock(moves.mutex);
  if (moves.session) moves.session->cancel();
}

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings) {
  TRY_ASSIGN(std::vector<ConsoleConfig> clusters, console_configs_of(settings));
  std::vector<blocking::SessionSetup> setups;
  for (const ConsoleConfig& config : clusters) {
    Result<blocking::SessionSetup> setup = blocking::SessionSetup::load(config.brokers, config.timeout_ms);
    if (!setup.ok()) return Error(ErrorCode::invalid_config, setup.error().message);
    setups.push_back(std::move(*setup));
  }
  return std::unique_ptr<service::Service>(
      std::make_unique<ConsoleService>(std::move(clusters), std::move(setups)));
}

}  // namespace millrace::console
