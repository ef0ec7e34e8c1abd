#include "platform/http/server.h"

#include <future>

#include "io/posix_clock.h"
#include "io/worker_pool.h"
#include "net/tcp_network.h"
#include "net/tls_context.h"
#include "platform/http/front.h"

namespace millrace::http {
namespace {

constexpr size_t kLoginThreads = 2;
constexpr int64_t kCertificateCheckMs = 5'000;

class TcpServer final : public Server {
 public:
  TcpServer(ServerConfig config, Api api, const ServerEnvironment& environment)
      : config_(std::move(config)),
        name_(api.name),
        trace_(environment.trace),
        own_loop_(environment.loop ? nullptr
                                   : std::make_unique<net::LoopThread>(net::LoopOptions{"http-" + name_, 0})),
        loop_(environment.loop ? *environment.loop : *own_loop_) {
    Front::Runtime runtime{loop_, clock_, offload_to(handlers_, config_.limits.threads),
                           offload_to(logins_[""], kLoginThreads)};
    for (const Route& route : api.routes)
      runtime.realm_logins[route.realm] = offload_to(logins_[route.realm], kLoginThreads);
    front_ = std::make_unique<Front>(config_, std::move(api), environment, std::move(runtime));
    if (own_loop_) own_loop_->start();
  }
  ~TcpServer() override { stop(); }

  Status listen() {
    for (const ListenerUrl& url : config_.listeners) {
      if (const Status opened = listen_on(url); !opened.ok())
        return Error(opened.code(), fmt::format("listener {}: {}", url.to_string(), opened.error().message));
    }
    if (tls_) front_->mailbox()->post([this] { reload_certificates_later(); });
    return {};
  }

  const std::vector<ListenerUrl>& bound() const override { return bound_; }

  void stop() override {
    if (std::exchange(stopped_, true)) return;
    ASSERT(!loop_.is_here());
    listeners_.clear();
    const auto closed = std::make_shared<std::promise<void>>();
    const std::future<void> outcome = closed->get_future();
    loop_.post([this, closed] {
      front_->drain([this, closed] {
        front_.reset();
        closed->set_value();
      });
    });
    outcome.wait();
    abandoned_ = true;
    handlers_.reset();
    logins_.clear();
    if (own_loop_) own_loop_->stop();
  }

 private:
  Offload offload_to(std::optional<io::WorkerPool>& pool, size_t threads) {
    return [this, &pool, threads](std::function<void()> work) {
      // A pool starts its threads when it is first needed. Only the loop calls this.
      try {
        if (!pool) pool.emplace(threads, name_);
      } catch (const std::system_error& refused) {
        if (!std::exchange(lacks_threads_, true))
          trace_.warn("{}: requests are rejected while no thread can start: {}", name_, refused.what());
        return false;
      }
      if (pool->queued() >= config_.limits.queued_max) return false;
      pool->run([this, run = std::move(work)] {
        if (!abandoned_) run();
      });
      return true;
    };
  }

  Status listen_on(const ListenerUrl& url) {
    if (url.tls && !tls_) {
      TRY_ASSIGN(tls_, net::TlsContext::load(config_.tls, net::TlsRole::http_server, trace_));
    }
    net::TcpOptions options;
    if (url.tls) options.tls_server = tls_;
    const auto choose = [this]() -> io::Loop& { return loop_; };
    const auto accepted = [this, tls = url.tls](io::Loop&, std::unique_ptr<io::Stream> stream) {
      front_->accept(std::move(stream), tls);
    };
    net::TcpNetwork network(loop_, options, nullptr, trace_);
    TRY_ASSIGN(auto listener, network.listen(url.endpoint, choose, accepted));
    bound_.push_back({url.tls, {url.endpoint.host, listener->bound().port}});
    listeners_.push_back(std::move(listener));
    return {};
  }

  void reload_certificates_later() {
    loop_.call_after(kCertificateCheckMs, front_->mailbox()->while_open([this] {
      front_->runtime().logins([this] { reload_certificates(); });
      reload_certificates_later();
    }));
  }

  void reload_certificates() {
    const Result<bool> changed = tls_->reload(config_.tls);
    const bool was_failing = reload_failing_.exchange(!changed.ok());
    if (changed.ok() && *changed) trace_.info("{}: new certificates are in use", name_);
    if (!changed.ok() && !was_failing)
      trace_.warn("{}: the previous certificates stay in use: {}", name_, changed.error().message);
  }

  const ServerConfig config_;
  const std::string name_;
  const Trace trace_;
  io::PosixClock clock_;
  const std::unique_ptr<net::LoopThread> own_loop_;
  net::LoopThread& loop_;
  std::shared_ptr<net::TlsContext> tls_;
  std::atomic<bool> reload_failing_{false};
  // Separate pools, so that wrong passwords cannot delay the requests of users who have logged in.
  std::optional<io::WorkerPool> handlers_;
  std::map<std::string, std::optional<io::WorkerPool>> logins_;  // by realm
  bool lacks_threads_ = false;                                   // it has been logged
  std::atomic<bool> abandoned_{false};                           // queued work is skipped
  std::unique_ptr<Front> front_;
  std::vector<std::unique_ptr<io::Listener>> listeners_;
  std::vector<ListenerUrl> bound_;
  bool stopped_ = false;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::start(ServerConfig config, Api api, ServerEnvironment environment) {
  if (config.needs_login() && !environment.authenticator)
    return Error(ErrorCode::invalid_config, "authentication.method needs brokers with a SASL listener");
  config.limits.connections_max = std::min(config.limits.connections_max, environment.connections_max);
  auto server = std::make_unique<TcpServer>(std::move(config), std::move(api), environment);
  TRY(server->listen());
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace millrace::http
