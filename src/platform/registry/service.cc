#include "platform/registry/service.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "io/posix_random.h"
#include "platform/registry/changes.h"
#include "platform/registry/history.h"
#include "platform/registry/options.h"
#include "platform/service/options.h"
#include "platform/service/peers.h"

namespace millrace::registry {
namespace {

constexpr int64_t kBrokerTimeoutMs = 5'000;

struct RegistrySetup {
  RegistryOptions options;
  http::ServerConfig server;
  client::ClientProperties brokers;
  std::string host_name;
};

Result<RegistrySetup> read_registry_setup(const service::Settings& settings) {
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  RegistrySetup setup;
  TRY_ASSIGN(setup.server, settings.http_server());
  TRY_ASSIGN(setup.brokers, settings.brokers("kafkastore."));
  if (setup.brokers.client_id.empty()) setup.brokers.client_id = "schema-registry";
  setup.host_name = options.text("host.name");
  if (!setup.host_name.empty()) setup.server.allowed_hosts.push_back(setup.host_name);

  RegistryOptions& o = setup.options;
  o.peer_tls = service::peer_tls(setup.server.tls);
  o.topic.name = options.text("kafkastore.topic");
  o.topic.peer_group = options.text("schema.registry.group.id");
  for (const auto& config : settings.with_prefix("kafkastore.topic.config.")) o.topic.configs.insert(config);
  o.topic.replication_factor = options.number("kafkastore.topic.replication.factor");
  o.write_timeout_ms = options.number("write.timeout.ms");
  o.may_lead = options.flag("leader.eligibility");
  TRY_ASSIGN(o.grants, parse_grants(options.text("subject.writers")));
  o.policy.mode_mutable = options.flag("mode.mutability");
  o.policy.validates_new_schemas = options.flag("schema.validate.new.schemas");
  o.policy.validates_fields = options.flag("schema.validate.fields");
  o.policy.store_bytes_max = static_cast<size_t>(options.number("store.max.bytes"));
  o.policy.compatibility = options.text("schema.compatibility.level");
  return setup;
}

/// Without a password in the key, every reader of the topic can sign a change. That is harmless only if anyone
/// can write to the topic, or make changes here.
bool may_trust_signatures(const RegistrySetup& setup) {
  const client::ClientProperties& brokers = setup.brokers;
  if (brokers.login ? !brokers.login->password.empty() : !brokers.tls) return true;
  return !setup.server.needs_login() && setup.server.tls.client_auth == security::ClientAuth::none &&
         setup.options.grants.empty();
}

bool is_miss(const Outcome& outcome) {
  return !outcome.ok() && outcome.error().status() == 404;
}

class RegistryService final : public service::Service {
 public:
  explicit RegistryService(RegistrySetup setup) : setup_(std::move(setup)) {}

  ~RegistryService() override {
    // The server waits for handlers, which may wait for brokers or other instances.
    if (changes_) changes_->cancel();
    if (session_) session_->cancel();
    if (topic_) topic_->stop();
  }

  Status start(http::ServerEnvironment environment) override {
    const Trace trace = environment.trace;
    TRY_ASSIGN(blocking::SessionSetup connection,
               blocking::SessionSetup::load(setup_.brokers, kBrokerTimeoutMs));
    connection.options.unknown_topic_grace_ms = 0;  // the topic is missing until the first change
    connection.options.retry_backoff_ms_max = 200;
    session_ = std::make_unique<blocking::Session>(std::move(connection));
    http::Api routes = api();
    service::add_health_route(routes, [this] { return health(); });  // reads need no broker
    TRY_ASSIGN(server_, http::Server::start(setup_.server, std::move(routes), std::move(environment)));
    topic_ = std::make_unique<SchemasTopic>(*session_, setup_.options.topic, trace);
    const WriterClaim self{.instance = instance_,
                           .url = service::advertised_url(server_->bound(), setup_.host_name),
                           .nonce = may_trust_signatures(setup_) ? io::PosixRandom().uuid().to_string() : ""};
    changes_ = std::make_unique<Changes>(*session_, *topic_, setup_.options, self, trace);
    started_ = true;
    return {};
  }

  service::Health health() const override {
    using State = service::Health::State;
    const StorePtr store = snapshot();
    if (!store) return {State::starting, started_ ? topic_->loading_reason() : "the registry is starting"};
    const Checked<> whole = check_no_loss(*store);
    return whole.ok() ? service::Health() : service::Health{State::degraded, whole.error().message};
  }
  std::vector<http::ListenerUrl> bound() const override { return server_->bound(); }

 private:
  StorePtr snapshot() const { return started_ ? topic_->snapshot() : nullptr; }

  http::Api api() {
    http::Api out{.name = "registry",
                  .content_type = std::string(kMediaType),
                  .other_body_types = {"application/octet-stream"}};
    for (const Endpoint& endpoint : endpoints()) {
      http::Route route{std::string(endpoint.method), std::string(endpoint.path),
                        std::string(endpoint.summary)};
      route.deferred = [this, &endpoint](const http::ExchangePtr& exchange) { serve(endpoint, *exchange); };
      for (const std::string_view name : split_list(endpoint.query)) route.query.emplace_back(name);
      out.routes.push_back(route);
      if (route.path == "/" || route.path.starts_with("/contexts/") || route.path.starts_with("/v1/"))
        continue;
      route.path.insert(0, "/contexts/{context}");
      out.routes.push_back(std::move(route));
    }
    out.routes.push_back(
        {.method = "GET",
         .path = "/v1/metadata/id",
         .summary = "The id of the cluster",
         .blocking = [this](const http::Request&) { return response_of(describe_cluster()); }});
    out.routes.push_back(
        {.method = "GET",
         .path = "/v1/history/schemas",
         .summary = "List the schemas that this instance had before the topic lost records",
         .blocking = [this](const http::Request& request) { return response_of(list_earlier(request)); },
         .query = {"subjectPrefix", "deleted", "offset", "limit"}});
    out.routes.push_back(
        {.method = "GET",
         .path = std::string(kInstancePath),
         .summary = "Whether this instance is the writer",
         .immediate = [this](const http::Request&) { return response_of(describe_instance()); },
         .open = true});
    out.routes.push_back({.method = "POST",
                          .path = std::string(kForwardedPath),
                          .summary = "A change that another instance has signed",
                          .blocking =
                              [this](const http::Request& request) {
                                return started_ ? changes_->execute_forwarded(request)
                                                : response_of(still_loading());
                              },
                          .open = true});
    return out;
  }

  /// On the server's thread.
  void serve(const Endpoint& endpoint, http::Exchange& exchange) {
    const StorePtr store = snapshot();
    if (!store) return exchange.respond(response_of(still_loading()));
    const bool parses =
        !exchange.request().query("format").value_or("").empty() || exchange.request().query("findTags");
    if (endpoint.action == Action::get && !parses) {
      Outcome outcome = endpoint.run({*store, setup_.options.policy, exchange.request()});
      if (!is_miss(outcome)) return exchange.respond(response_of(std::move(outcome)));
    }
    exchange.respond_blocking([this, &endpoint](const http::Request& request) {
      return endpoint.writes() ? changes_->execute(endpoint, request)
                               : response_of(answer_read(endpoint, request));
    });
  }

  /// A miss is confirmed at the end of the topic: a consumer can get a record before this instance has read the
  /// record's schema.
  Outcome answer_read(const Endpoint& endpoint, const http::Request& request) {
    const StorePtr store = snapshot();
    if (!store) return still_loading();
    Outcome outcome = endpoint.run({*store, setup_.options.policy, request});
    if (!is_miss(outcome)) return outcome;
    const Result<StorePtr> current = topic_->current();
    if (current.ok() && *current != store)
      outcome = endpoint.run({**current, setup_.options.policy, request});
    if (!is_miss(outcome) || !endpoint.path.starts_with("/schemas/")) return outcome;
    // Deserializers retry after a 500, but give up the record after a 404.
    if (!current.ok())
      return Refusal{Code::store_error, "Cannot tell whether the schema exists: " + current.error().message};
    TRY(check_no_loss(**current));
    if (const StorePtr earlier = topic_->earlier(); earlier && lacks_loss(**current, *earlier))
      return Refusal{Code::store_error, "Cannot tell whether the schema exists: the topic has lost records"};
    return outcome;
  }

  Outcome list_earlier(const http::Request& request) const {
    const StorePtr earlier = started_ ? topic_->earlier() : nullptr;
    return earlier ? list_schemas({*earlier, setup_.options.policy, request}) : Answer{"[]"};
  }

  static Refusal still_loading() {
    return {Code::loading, "The registry has not read its schemas from the brokers yet."};
  }

  Outcome describe_cluster() {
    const Result<client::ClusterView> view = session_->metadata(std::vector<std::string>());
    if (!view.ok()) return Refusal{Code::store_error, view.error().message};
    return Answer{fmt::format(
        R"({{"scope":{{"path":[],"clusters":{{"kafka-cluster":{},"schema-registry-cluster":{}}}}},"id":""}})",
        json_quoted(view->cluster_id()), json_quoted(setup_.options.topic.peer_group))};
  }

  Outcome describe_instance() const {
    const StorePtr store = snapshot();
    return Answer{fmt::format(R"({{"instance":"{}","writer":{}}})", instance_,
                              store && store->claim().instance == instance_)};
  }

  const RegistrySetup setup_;
  const std::string instance_ = io::PosixRandom().uuid().to_string();
  std::atomic<bool> started_{false};
  std::unique_ptr<blocking::Session> session_;
  std::unique_ptr<SchemasTopic> topic_;
  std::unique_ptr<Changes> changes_;
  std::unique_ptr<http::Server> server_;  // last, so that it stops first
};

}  // namespace

Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings) {
  TRY_ASSIGN(RegistrySetup setup, read_registry_setup(settings));
  return std::unique_ptr<service::Service>(std::make_unique<RegistryService>(std::move(setup)));
}

}  // namespace millrace::registry
