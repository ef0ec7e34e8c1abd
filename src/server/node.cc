#include "server/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include "broker/cluster/credentials.h"
#include "broker/cluster/safe_stop.h"
#include "io/copied_directory.h"
#include "io/marked_store.h"
#include "io/text_file.h"
#include "millrace/version.h"
#include "server/logins/http_logins.h"
#include "server/lone_node.h"
#include "server/mirror_secrets.h"
#include "server/object_store.h"
#include "server/services/schema_follower.h"

namespace millrace::server {
namespace {

constexpr size_t kDiskThreadsMin = 4;
constexpr size_t kDiskThreadsMax = 64;
// Descriptors reserved for everything but data files: sockets, the metadata log, standard streams.
constexpr uint64_t kDescriptorReserve = 512;
constexpr uint64_t kFilesMin = 64;
constexpr size_t kInternalConnectionsMax = 10'000;
constexpr std::chrono::milliseconds kGiveUpCheck{50};
constexpr std::chrono::milliseconds kPortPatience{1'000};
constexpr std::chrono::milliseconds kPortStep{20};
constexpr std::chrono::milliseconds kUsersPatience{5'000};
constexpr size_t kAdminConnectionsMax = 64;
// Requests may use 1/kRequestShare of the available memory, unless queued.max.request.bytes is set.
constexpr uint64_t kRequestShare = 4;

meta::SecurityProtocol protocol_of(SecurityProtocol p) {
  switch (p) {
    case SecurityProtocol::plaintext:
      return meta::SecurityProtocol::plaintext;
    case SecurityProtocol::ssl:
      return meta::SecurityProtocol::ssl;
    case SecurityProtocol::sasl_plaintext:
      return meta::SecurityProtocol::sasl_plaintext;
    case SecurityProtocol::sasl_ssl:
      return meta::SecurityProtocol::sasl_ssl;
  }
  return meta::SecurityProtocol::plaintext;
}

struct DescriptorShares {
  uint64_t files = 0;
  uint64_t clients = 0;                          // Kafka connections
  uint64_t each_service = kAdminConnectionsMax;  // HTTP connections
};

// Data files take precedence over connections: a file that cannot be opened counts as a disk failure.
DescriptorShares share_descriptors(const ServerConfig& config, io::Host& host, const SharedProcess& around) {
  DescriptorShares shares;
  uint64_t left = host.descriptor_limit() / around.nodes;
  if (!config.service_roles.empty()) {
    // Connect's tasks get half of the services' third (connect/task/task_limits.cc).
    const bool has_tasks = std::ranges::any_of(
        config.service_roles, [](const ServiceRole* role) { return role->name == "connect"; });
    shares.each_service = std::max<uint64_t>(left / (has_tasks ? 6 : 3) / config.service_roles.size(), 1);
    left -= left / 3;
  }
  // If the limit is hardly more than the reserve, clients still get a quarter.
  const uint64_t spare = left - std::min(left, kDescriptorReserve + kFilesMin);
  shares.clients = std::clamp(spare, left / 4, left / 2);
  const uint64_t configured = static_cast<uint64_t>(config.number("max.connections")) / around.nodes;
  shares.files = kFilesMin + spare - std::min({spare, shares.clients, configured});
  return shares;
}

size_t request_bytes_max(const ServerConfig& config, size_t nodes) {
  const int64_t given = config.number("queued.max.request.bytes");
  return given > 0 ? static_cast<size_t>(given)
                   : static_cast<size_t>(io::memory_bytes_max() / kRequestShare / nodes);
}

/// Retries while the port is taken: the system may have given it to an outgoing connection for a moment.
template <class Listen>
auto listen_with_retries(const Listen& listen) {
  const auto until = std::chrono::steady_clock::now() + kPortPatience;
  for (;;) {
    auto made = listen();
    if (made.code() != ErrorCode::address_in_use || std::chrono::steady_clock::now() >= until) return made;
    std::this_thread::sleep_for(kPortStep);
  }
}

/// `listen` opens `l`.
template <class Listen>
Status open_listener(const Listener& l, const Listen& listen) {
  const Status opened =
      listen_with_retries([&] { return listen(l.name, io::Endpoint{l.address.host, l.address.port}); });
  if (opened.ok()) return {};
  const bool is_taken = opened.code() == ErrorCode::address_in_use;
  return Error(
      opened.code(),
      "listener " + l.name + "://" + l.address.to_string() + ": " + opened.error().message +
          (is_taken ? "; stop the program that has the port, or choose another with --set listeners=..."
                    : ""));
}

/// One read from a connection can contain thousands of requests. This route runs `answer` only a limited number
/// of times in a tick, because the same loop runs the metadata quorum.
http::Route admin_route(io::Loop& loop, const char* path, const char* summary,
                        const std::function<http::Response()>& answer) {
  const auto enqueue = [&loop, answer,
                        waiting = std::make_shared<size_t>()](const http::ExchangePtr& exchange) {
    if (*waiting == kAdminConnectionsMax)
      return exchange->respond(http::error_response(429, 429, "Too many requests"));
    ++*waiting;
    loop.post([answer, waiting, exchange] {
      --*waiting;
      if (!exchange->is_closed()) exchange->respond(answer());
    });
  };
  return {.method = "GET", .path = path, .summary = summary, .deferred = enqueue};
}

http::ServerConfig admin_server_config(const ServerConfig& config, const HostPort& at) {
  return {.listeners = {{config.admin_tls.has_value(), {at.host, at.port}}},
          .tls = config.admin_tls.value_or(security::TlsConfig()),
          .basic_login = config.admin_login,
          .bearer_login = config.admin_login,
          .allowed_hosts = {"*"},  // Prometheus uses any name, and no route changes anything
          .compression = false,    // it would delay the control loop
          .limits = {.body_bytes_max = 1 << 10, .connections_max = kAdminConnectionsMax}};
}

}  // namespace

// Blocks each loop inside one event until `over` is set.
struct Node::Suspension {
  std::mutex mutex;
  std::condition_variable moved;
  size_t suspended = 0;
  bool over = false;
};

Node::Node(ServerConfig config, TraceSink* sink, std::function<void()> on_storage_lost,
           SharedProcess shared_process)
    : config_(std::move(config)),
      shared_process_(shared_process),
      on_storage_lost_(std::move(on_storage_lost)),
      recent_log_(sink),
      trace_levels_(&recent_log_, config_.log_level),
      trace_(&trace_levels_, "server", TraceLevel::debug),
      request_memory_(request_bytes_max(config_, shared_process_.nodes)) {
  const size_t loop_count = config_.loops != 0 ? config_.loops : host_.cores();
  disk_ = std::make_unique<io::PosixDisk>(io::PosixDiskOptions{
      share_descriptors(config_, host_, shared_process_).files,
      std::clamp(config_.recovery_threads * config_.log_dirs.size(), kDiskThreadsMin, kDiskThreadsMax)});
  control_ = std::make_unique<net::LoopThread>(net::LoopOptions{"control", 0});
  loops_ = std::make_unique<net::LoopGroup>(loop_count, net::LoopOptions{"loop", 0});
  net::TcpOptions tcp;
  // 0 unless the key was set: the kernel then tunes the buffer itself.
  const auto buffer_bytes = [this](std::string_view key) {
    const bool given = config_.value(key).source != ConfigSource::default_value;
    return given ? static_cast<int>(std::max<int64_t>(config_.number(key), 0)) : 0;
  };
  tcp.socket.send_buffer_bytes = buffer_bytes("socket.send.buffer.bytes");
  tcp.socket.receive_buffer_bytes = buffer_bytes("socket.receive.buffer.bytes");
  tcp.backlog = static_cast<int>(config_.number("socket.listen.backlog.size"));
  network_ = std::make_unique<net::TcpNetwork>(*control_, tcp, disk_.get(), trace_.named("net"));
  // TLS handshakes must not delay the metadata quorum on the control loop.
  tcp.handshake_loop = [this]() -> net::LoopThread& { return loops_->at(loops_->size() - 1); };
  networks_ = std::make_unique<ListenerNetworks>(
      config_, *control_, tcp, *disk_, trace_.named("net"),
      shared_process_.gated ? std::optional(shared_process_.reach) : std::nullopt);
}

Node::~Node() = default;

Status Node::start(const std::function<bool()>& give_up) {
  const int64_t begun_ns = clock_.mono_ns();
  for (const ConfigNote& note : config_.notes()) {
    if (note.level >= TraceLevel::warn) {
      trace_.warn("{}", note.message);
    } else {
      trace_.info("{}", note.message);
    }
  }
  control_->start();
  loops_->start();

  const Status status = run_start(give_up);
  if (status.code() == ErrorCode::cancelled) {
    (void)stop();  // the cause has been logged
    return status;
  }
  if (!status.ok()) {
    if (admin_) admin_->stop();
    server_->close_listeners();
    schemas_->stop();
    // The broker was not stopped. The loops stop before the disk's threads, so that they give the disk no new
    // work.
    loops_->stop();
    control_->stop();
    disk_->stop();
    if (object_store_) object_store_->stop();
    server_->drop_connections();
    return status;
  }
  if (const Status recorded = object_store_ ? io::record_disk_identity(config_.log_dirs.front()) : Status();
      !recorded)
    trace_.warn("a copy of this node's disks will not be recognized: {}", recorded.error().message);
  (void)networks_->reload();  // the metadata may name other key stores; a failure has been logged
  server_->serve();
  announce(begun_ns);
  return {};
}

// The admin listener opens before the broker starts, so that /health shows what the start waits for. The
// broker is created when all ports are known, because it reports them.
Status Node::run_start(const std::function<bool()>& give_up) {
  const Status logins = logins_.start(config_, loops_->size(), random_, metrics_, trace_);
  auto store = open_object_store(config_, trace_.named("tier"));
  if (store && *store)
    object_store_ = std::make_unique<io::ThreadedStore>(
        io::make_marked_store(std::move(*store), marker_record_path(config_)),
        static_cast<size_t>(config_.number("remote.log.reader.threads")));
  make_server();
  if (!store) return store.error();
  TRY(logins);
  TRY(networks_->loaded());
  TRY(bind_listeners());
  TRY(listen_admin());
  TRY_ASSIGN(broker::BrokerConfig of_broker, broker_config());
  if (object_store_) TRY(io::notice_copy(config_.log_dirs.front()));
  server_->make_broker(std::move(of_broker));
  register_process_metrics();
  register_problem_metrics();
  has_broker_ = true;
  watch_certificates();
  return wait_for_broker(give_up);
}

// The listeners are bound before the broker starts: the advertised ports are then known, and a taken port
// fails the start at once. Connections that arrive meanwhile wait until the node serves.
Status Node::bind_listeners() {
  for (const Listener& l : config_.listeners) {
    TRY(open_listener(l, [&](const std::string& name, const io::Endpoint& at) {
      return server_->listen(name, at, networks_->of(l));
    }));
  }
  return {};
}

Result<broker::BrokerConfig> Node::broker_config() {
  broker::BrokerConfig c;
  c.node_id = config_.node_id;
  c.cluster_id = config_.cluster_id.value_or("");
  c.log_dirs = config_.log_dirs;
  c.log_dirs_record = config_.value("log.dirs.record.file").text.value_or("");
  // No other node would notice that this one has lost its disk or its time.
  if (shared_process_.is_daemon && config_.is_controller &&
      config_.voters.size() + config_.bootstrap_controllers.size() <= 1) {
    c.records_clock = true;
    if (!config_.value("log.dirs.record.file").text) c.log_dirs_record = default_directory_record(c.log_dirs);
  }
  for (size_t i = 0; i < config_.listeners.size(); ++i) {
    const Listener& l = config_.listeners[i];
    meta::Endpoint e;
    e.name = l.name;
    e.host = l.advertised.host.empty() ? host_.hostname() : l.advertised.host;
    e.port = l.advertised.port != 0 ? l.advertised.port : server_->bound(i).port;
    e.protocol = protocol_of(l.protocol);
    c.advertised.push_back(std::move(e));
  }
  if (!config_.controller_listeners.empty()) {
    const Listener& l = config_.controller_listeners.front();
    meta::Endpoint e;
    e.name = l.name;
    e.host = l.advertised.host.empty() ? host_.hostname() : l.advertised.host;
    e.port = l.advertised.port != 0 ? l.advertised.port : l.address.port;
    e.protocol = protocol_of(l.protocol);
    c.internal = std::move(e);
  }
  // The broker recognises its own address only in the form in which it advertises it.
  const auto endpoint = [&](const HostPort& at) {
    return config_.is_own_controller_address(at) ? io::Endpoint{c.internal->host, c.internal->port}
                                                 : io::Endpoint{at.host, at.port};
  };
  for (const QuorumVoter& v : config_.voters) c.voters.push_back({v.id, endpoint(v.address)});
  for (const HostPort& b : config_.bootstrap_controllers) c.bootstrap.push_back(endpoint(b));
  c.election_timeout_ms = config_.number("controller.quorum.fetch.timeout.ms");
  c.campaign_timeout_ms = config_.number("controller.quorum.election.timeout.ms");
  c.campaign_backoff_ms_max = config_.number("controller.quorum.election.backoff.max.ms");
  c.quorum_request_timeout_ms = config_.number("controller.quorum.request.timeout.ms");
  c.quorum_retry_backoff_ms = config_.number("controller.quorum.retry.backoff.ms");
  c.is_broker = config_.is_broker;
  c.is_controller = config_.is_controller;
  c.rack = config_.rack;
  if (const std::optional<std::string>& path = config_.value("bootstrap.users.file").text) {
    TRY_ASSIGN(const std::string text, io::read_text_file(*path));
    TRY_ASSIGN(c.first_users, broker::parse_first_users(text, random_));
  }
  c.forwarding_secret = config_.value("forwarded.address.secret").text.value_or("");
  c.token_secret = config_.value("delegation.token.secret.key").text.value_or("");
  c.authorizer = config_.authorizer;
  c.fetch_bytes_max = static_cast<size_t>(config_.number("fetch.max.bytes"));
  c.tier_sizes.cache_bytes = static_cast<size_t>(config_.number("remote.log.cache.bytes"));
  c.write_path.journal.file_bytes = static_cast<uint64_t>(config_.number("log.journal.bytes"));
  c.write_path.tail_buffer.bytes = static_cast<uint64_t>(config_.number("log.tail.buffer.bytes"));
  c.settings = std::make_shared<const meta::ConfigValues>(settings_in_force(c));
  return c;
}

// The settings that were given, and the effective value where it differs from the given one (a synonym, port
// 0, an empty host). DescribeConfigs shows them.
meta::ConfigValues Node::settings_in_force(const broker::BrokerConfig& config) const {
  meta::ConfigValues settings = config_.given();
  settings["node.id"] = settings["broker.id"] = std::to_string(config.node_id.v);
  settings["log.dirs"] = fmt::format("{}", fmt::join(config.log_dirs, ","));
  const auto join = [](std::string& all, const std::string& name, const std::string& host, uint16_t port) {
    all += fmt::format("{}{}://{}", all.empty() ? "" : ",", name, HostPort{host, port}.to_string());
  };
  std::string bound;
  for (size_t i = 0; i < config_.listeners.size(); ++i) {
    const Listener& l = config_.listeners[i];
    join(bound, l.name, l.address.host, l.address.port != 0 ? l.address.port : server_->bound(i).port);
  }
  for (const Listener& l : config_.controller_listeners) join(bound, l.name, l.address.host, l.address.port);
  settings["listeners"] = std::move(bound);
  std::string advertised;
  for (const meta::Endpoint& e : config.advertised) join(advertised, e.name, e.host, e.port);
  if (!advertised.empty()) settings["advertised.listeners"] = std::move(advertised);
  if (admin_ && admin_at()->port != config_.admin_listener->port)
    settings["admin.listener"] = HostPort{config_.admin_listener->host, admin_at()->port}.to_string();
  return settings;
}

void Node::make_server() {
  broker::BrokerEnvironment environment;
  for (size_t i = 0; i < loops_->size(); ++i) environment.loops.push_back(&loops_->at(i));
  environment.control_loop = control_.get();
  environment.disk = disk_.get();
  environment.object_store = object_store_.get();
  environment.network = config_.controller_listeners.empty()
                            ? network_.get()
                            : &networks_->of(config_.controller_listeners.front());
  environment.login = logins_.node_login();
  environment.clock = &clock_;
  environment.random = &random_;
  environment.host = &host_;
  environment.metrics = &metrics_;
  schemas_ = std::make_unique<SchemaFollower>(
      config_.text("schema.validation.topic"), loops_->at(0),
      [this]() -> broker::LoopState& { return server_->broker().loop_state(0); }, trace_.named("schemas"));
  environment.schemas = schemas_.get();
  environment.source_access = std::bind_front(load_source_access, std::ref(*control_),
                                              config_.value("mirror.secrets.dir").text.value_or(""));
  environment.trace = trace_;
  environment.trace_levels = &trace_levels_;
  environment.recent_log = [this] { return recent_log_.text(); };
  environment.problems = [this] { return problems_report(); };
  environment.is_clock_synchronized = is_clock_synchronized;
  environment.write_back = [this](const std::string& directory) { disk_->write_back(directory); };
  environment.on_all_directories_failed = [this] {
    trace_.error("every data directory failed: the node stops; restart it after they are repaired");
    storage_lost_ = true;
    if (on_storage_lost_) on_storage_lost_();
  };

  broker::BrokerServer::Options options;
  options.limits = {
      .frame_bytes_max = static_cast<size_t>(config_.number("socket.request.max.bytes")),
      .in_flight_max = static_cast<size_t>(config_.number("queued.max.requests")),
      .idle_ms_max = config_.number("connections.max.idle.ms"),
  };
  options.connections_max = share_descriptors(config_, host_, shared_process_).clients;
  options.internal_connections_max = kInternalConnectionsMax;
  options.sasl = logins_.listeners();
  options.request_memory = &request_memory_;
  options.next_loop = [this]() -> io::Loop& { return loops_->next(); };
  options.trace = trace_.named("net");
  server_ = std::make_unique<broker::BrokerServer>(std::move(environment), std::move(options));
}

Status Node::wait_for_broker(const std::function<bool()>& give_up) {
  TRY(listen_internal());
  auto ready = std::make_shared<std::promise<Status>>();
  std::future<Status> outcome = ready->get_future();
  server_->broker().start([ready](Status s) { ready->set_value(std::move(s)); });
  while (outcome.wait_for(kGiveUpCheck) != std::future_status::ready) {
    if (give_up && give_up()) return Error(ErrorCode::cancelled, "stopped before it was ready");
  }
  return outcome.get();
}

// Other nodes may connect before this node serves clients: together they form the quorum.
Status Node::listen_internal() {
  for (const Listener& l : config_.controller_listeners) {
    TRY(open_listener(l, [&](const std::string& name, const io::Endpoint& at) {
      return server_->listen_internal(name, at, networks_->of(l));
    }));
  }
  return {};
}

Status Node::listen_admin() {
  if (!config_.admin_listener) return {};
  http::Api api{
      "admin",
      {admin_route(*control_, "/metrics", "Metrics for Prometheus.", [this] { return metrics(); }),
       admin_route(*control_, "/health", "Whether the node serves requests.", [this] { return health(); }),
       admin_route(*control_, "/ready", "Whether the node has caught up.", [this] { return readiness(); })}};
  api.routes.front().realm = http::kMetricsRealm;
  for (http::Route& route : api.routes)
    route.open = route.path != "/metrics";  // the probes of orchestrators do not log in
  http::ServerEnvironment environment = http_environment();
  environment.loop = control_.get();
  HostPort at = *config_.admin_listener;
  const auto listen = [&]() -> Status {
    auto started = http::Server::start(admin_server_config(config_, at), api, environment);
    if (!started.ok())
      return Error(started.code(), "admin." + started.error().message);  // "listener URL: ..."
    admin_ = std::move(*started);
    return {};
  };
  if (config_.value("admin.listener").source != ConfigSource::default_value)
    return listen_with_retries(listen);
  // This port is a default, not a setting. If another node on this machine uses it, try the next ones.
  Status listening = listen();
  for (uint16_t i = 1; i < kAdminPortsTried && listening.code() == ErrorCode::address_in_use; ++i) {
    ++at.port;
    listening = listen();
  }
  TRY(listening);
  if (at != *config_.admin_listener) {
    trace_.info("admin.listener {} is in use: metrics and health are at {}",
                config_.admin_listener->to_string(), at.to_string());
  }
  return {};
}

http::Response Node::metrics() const {
  if (!server_->serving() && !ending_) return {503, "starting\n", "text/plain; charset=utf-8"};
  return {200, metrics_.expose() + http_metrics_->expose(), http::kPrometheusType};
}

http::ServerEnvironment Node::http_environment() {
  const auto authenticator = [this](const http::Credentials& caller) -> Result<http::Identity> {
    const auto seen = server_->serving() ? view(kUsersPatience) : nullptr;
    if (seen == nullptr) return Error(ErrorCode::timed_out, "the node is not ready");
    return authenticate_in_node(caller, logins_.listeners(), server_->broker().config(), *seen->image,
                                clock_.now().wall_ms);
  };
  return {.trace = trace_,
          .authenticator = authenticator,
          .metrics = http_metrics_,
          .connections_max = share_descriptors(config_, host_, shared_process_).each_service};
}

void Node::announce(int64_t begun_ns) const {
  trace_.info("millrace {} serves as node {} of cluster {}, started in {} ms", kVersion, config_.node_id.v,
              cluster_id(), (clock_.mono_ns() - begun_ns) / 1'000'000);
  for (size_t i = 0; i < config_.listeners.size(); ++i) {
    const io::Endpoint at = server_->bound(i);
    const meta::Endpoint& told = server_->broker().config().advertised[i];
    trace_.info("listener {}://{}:{}, advertised as {}:{}", config_.listeners[i].name, at.host, at.port,
                told.host, told.port);
  }
  if (admin_) trace_.info("admin {} (/metrics, /health)", admin_->bound().front().to_string());
  for (const std::string& d : config_.log_dirs) trace_.info("data directory {}", d);
  const std::string durability = config_.text("log.durability");
  trace_.info("durability {}: {}", durability,
              durability == "fsync"
                  ? "acks=all and consumers wait for fdatasync"
                  : "acks=all waits only for the page cache; files are synced in the background");
}

std::vector<std::pair<std::string, io::Endpoint>> Node::bound() const {
  std::vector<std::pair<std::string, io::Endpoint>> out;
  for (size_t i = 0; i < config_.listeners.size(); ++i)
    out.emplace_back(config_.listeners[i].name, server_->bound(i));
  return out;
}

std::optional<io::Endpoint> Node::admin_at() const {
  if (!admin_) return std::nullopt;
  return admin_->bound().front().endpoint;
}

void Node::register_process_metrics() {
  networks_->register_metrics(metrics_);
  metrics_.gauge("millrace_unauthenticated_listeners", "Non-loopback listeners that accept anonymous peers.",
                 [this](MetricsRegistry::Samples& s) {
                   s.push_back({{}, static_cast<double>(config_.exposures.size())});
                 });
  recent_log_.register_metrics(metrics_);
  metrics_.single_gauge("process_start_time_seconds", "When the node started, in Unix time.",
                        [at = static_cast<double>(clock_.now().wall_ms) / 1000] { return at; });
  metrics_.single_gauge("process_max_fds", "The limit of open descriptors.",
                        [this] { return static_cast<double>(host_.descriptor_limit()); });
  metrics_.gauge("millrace_info", "Version and identity.", [this](MetricsRegistry::Samples& s) {
    s.push_back({{{"version", std::string(kVersion)}, {"node_id", std::to_string(config_.node_id.v)}}, 1});
  });
  metrics_.gauge("process_resident_memory_bytes", "Resident memory.", [this](MetricsRegistry::Samples& s) {
    s.push_back({{}, static_cast<double>(host_.resident_bytes())});
  });
  metrics_.computed_counter(
      "process_cpu_seconds_total", "CPU time used.",
      [this](MetricsRegistry::Samples& s) { s.push_back({{}, static_cast<double>(host_.cpu_ns()) * 1e-9}); });
  metrics_.gauge("millrace_open_files", "Descriptors of data files that are open.",
                 [this](MetricsRegistry::Samples& s) {
                   s.push_back({{}, static_cast<double>(disk_->open_descriptors())});
                 });
  metrics_.gauge("millrace_request_memory_bytes",
                 "Bytes of clients' requests in memory; queued.max.request.bytes limits them.",
                 [this](MetricsRegistry::Samples& s) {
                   s.push_back({{}, static_cast<double>(request_memory_.held())});
                 });
  metrics_.gauge("millrace_request_memory_limit_bytes", "The effective value of queued.max.request.bytes.",
                 [this](MetricsRegistry::Samples& s) {
                   s.push_back({{}, static_cast<double>(request_memory_.bytes_max())});
                 });
  metrics_.computed_counter(
      "millrace_request_memory_stops_total",
      "How often reading from a connection was paused because its next request did not fit in memory.",
      [this](MetricsRegistry::Samples& s) {
        s.push_back({{}, static_cast<double>(request_memory_.stops())});
      });
  const auto by_loop = [this](int64_t (net::LoopThread::*ns)() const) {
    return [this, ns](MetricsRegistry::Samples& s) {
      const auto add = [&](const net::LoopThread& loop) {
        s.push_back({{{"loop", loop.name()}}, static_cast<double>((loop.*ns)()) * 1e-9});
      };
      add(*control_);
      for (size_t i = 0; i < loops_->size(); ++i) add(loops_->at(i));
    };
  };
  metrics_.gauge("millrace_loop_longest_turn_seconds",
                 "Longest time for which an event loop was blocked, within the last one to two minutes.",
                 by_loop(&net::LoopThread::longest_turn_ns));
  metrics_.computed_counter("millrace_loop_busy_seconds_total", "Time that an event loop was busy.",
                            by_loop(&net::LoopThread::busy_ns));
}

void Node::watch_certificates() {
  networks_->watch(loops_->at(0), [this] {
    const meta::Image& image = *server_->broker().loop_state(0).view->image;
    const meta::ConfigValues* own =
        image.config({meta::ResourceType::broker, std::to_string(config_.node_id.v)});
    return own != nullptr ? *own : meta::ConfigValues();
  });
  for (const std::string& warning : networks_->warnings(clock_.now().wall_ms)) trace_.warn("{}", warning);
}

void Node::set_reach(Reach reach) {
  networks_->for_each_gate([reach](GatedNetwork& gate) { gate.set(reach); });
}

std::vector<io::Loop*> Node::all_loops() {
  std::vector<io::Loop*> all{control_.get()};
  for (size_t i = 0; i < loops_->size(); ++i) all.push_back(&loops_->at(i));
  return all;
}

void Node::kill() {
  killed_ = true;
  // Cut the network first: then no client can get an acknowledgement for data that did not reach the disk.
  networks_->for_each_gate([](GatedNetwork& gate) { gate.cut(); });
  disk_->sever();
}

void Node::pause() {
  ASSERT(suspension_ == nullptr);
  suspension_ = std::make_shared<Suspension>();
  const std::vector<io::Loop*> loops = all_loops();
  for (io::Loop* loop : loops) {
    loop->post([s = suspension_] {
      std::unique_lock lock(s->mutex);
      ++s->suspended;
      s->moved.notify_all();
      s->moved.wait(lock, [&] { return s->over; });
    });
  }
  std::unique_lock lock(suspension_->mutex);
  suspension_->moved.wait(lock, [&] { return suspension_->suspended == loops.size(); });
}

void Node::resume() {
  const auto suspension = std::exchange(suspension_, nullptr);
  if (suspension == nullptr) return;
  const std::lock_guard lock(suspension->mutex);
  suspension->over = true;
  suspension->moved.notify_all();
}

std::shared_ptr<const broker::View> Node::view(std::chrono::milliseconds timeout) {
  auto seen = std::make_shared<std::promise<std::shared_ptr<const broker::View>>>();
  auto outcome = seen->get_future();
  loops_->at(0).post([this, seen] { seen->set_value(server_->broker().loop_state(0).view); });
  return outcome.wait_for(timeout) == std::future_status::ready ? outcome.get() : nullptr;
}

std::optional<http::Response> Node::ask_health(std::chrono::milliseconds timeout) {
  auto reply = std::make_shared<std::promise<http::Response>>();
  auto outcome = reply->get_future();
  control_->post([this, reply] { reply->set_value(health()); });
  if (outcome.wait_for(timeout) != std::future_status::ready) return std::nullopt;
  return outcome.get();
}

void Node::await_safe_stop(const std::function<bool()>& give_up) {
  if (config_.number("controlled.shutdown.wait.ms") == 0) return;
  wants_to_stop_ = true;
  const auto permitted = std::make_shared<std::promise<void>>();
  const std::future<void> outcome = permitted->get_future();
  control_->post([this, permitted] {
    server_->broker().safe_stop().await_permission([permitted] { permitted->set_value(); });
  });
  while (outcome.wait_for(kGiveUpCheck) != std::future_status::ready) {
    if (storage_lost_ || give_up()) return;
  }
}

// Order: move leadership to other brokers, close the client connections, stop the broker, stop the loops,
// stop the disk's threads.
Status Node::stop() {
  ending_ = true;
  resume();
  const int64_t begun_ms = clock_.now().mono_ms;
  if (!killed_) {
    trace_.info("stopping");
    std::promise<void> left;
    server_->broker().leave([&left] { left.set_value(); });
    left.get_future().wait();
  }
  const int64_t left_ms = clock_.now().mono_ms;
  server_->close_listeners();
  for (size_t i = 0; i < loops_->size(); ++i) {
    std::promise<void> closed;
    loops_->at(i).post([this, i, &closed] {
      server_->close_connections(i);
      closed.set_value();
    });
    closed.get_future().wait();
  }
  schemas_->stop();
  std::promise<void> cut;
  control_->post([this, &cut] {
    server_->close_internal_connections();
    cut.set_value();
  });
  cut.get_future().wait();
  std::promise<Status> done;
  server_->broker().stop([&done](Status s) { done.set_value(std::move(s)); });
  const Status status = done.get_future().get();
  if (admin_) admin_->stop();
  // The loops stop before the disk: work that they would still give it is dropped, and nothing waits for it.
  loops_->stop();
  control_->stop();
  disk_->stop();
  if (object_store_) object_store_->stop();
  server_->drop_connections();
  if (killed_) return status;
  trace_.info("the stop took {} ms to leave the cluster and {} ms to close the logs", left_ms - begun_ms,
              clock_.now().mono_ms - left_ms);
  if (storage_lost_) {
    trace_.error("stopped, because every data directory has failed");
  } else if (status.ok()) {
    trace_.info("stopped cleanly");
  } else {
    trace_.error("stopped, but not cleanly: {}", status.error().message);
  }
  return status;
}

}  // namespace millrace::server
