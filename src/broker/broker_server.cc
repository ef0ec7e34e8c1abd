#include "broker/broker_server.h"

#include <algorithm>

#include "broker/cluster/login_credentials.h"
#include "broker/request/loop_state.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr size_t kEarlyConnectionsMax = 256;  // connections per loop that wait until the broker serves
constexpr int64_t kFirstBytesTimeoutMs = 5'000;

}  // namespace

BrokerServer::BrokerServer(BrokerEnvironment environment, Options options)
    : env_(std::move(environment)), options_(std::move(options)), early_(env_.loops.size()) {}

Status BrokerServer::listen(const std::string& listener, const io::Endpoint& at, io::Network& network) {
  TRY_ASSIGN(std::unique_ptr<io::Listener> made,
             network.listen(at, options_.next_loop,
                            [this, listener](io::Loop& loop, std::unique_ptr<io::Stream> stream) {
                              accept_client(listener, loop, std::move(stream));
                            }));
  listeners_.push_back(std::move(made));
  return {};
}

void BrokerServer::accept_client(const std::string& listener, io::Loop& loop,
                                 std::unique_ptr<io::Stream> stream) {
  const size_t i = index_of(loop);
  if (serving_) {
    connections_[i]->add(listener, std::move(stream), options_.request_memory);
    return;
  }
  // Clients connect repeatedly, and a client that closed its connection is not detected here, because nothing
  // reads it. So the oldest connection is dropped.
  if (early_[i].size() == kEarlyConnectionsMax) early_[i].pop_front();
  early_[i].emplace_back(listener, std::move(stream));
}

size_t BrokerServer::index_of(const io::Loop& loop) const {
  const auto found = std::find(env_.loops.begin(), env_.loops.end(), &loop);
  ASSERT(found != env_.loops.end());
  return static_cast<size_t>(found - env_.loops.begin());
}

void BrokerServer::make_broker(BrokerConfig config) {
  broker_ = std::make_unique<Broker>(env_, std::move(config));
  dispatcher_ = std::make_unique<Dispatcher>(
      *broker_, ConnectionCapacity{options_.connections_max, options_.internal_connections_max});
  for (size_t i = 0; i < env_.loops.size(); ++i) {
    connections_.push_back(std::make_unique<link::ConnectionSet>(*env_.loops[i], i, *env_.clock, *dispatcher_,
                                                                 options_.limits, SIZE_MAX, options_.trace));
    require_logins(*connections_.back(),
                   [this, i]() -> const meta::Image& { return *broker_->loop_state(i).view->image; });
    broker_->loop_state(i).connections = connections_.back().get();
    broker_->loop_state(i).on_logins_changed = [this, i] {
      connections_[i]->close_revoked();
      if (i == 0) env_.control_loop->post([this] { internal_connections_->close_revoked(); });
    };
  }
  internal_service_ = std::make_unique<InternalService>(*broker_);
  internal_connections_ = std::make_unique<link::ConnectionSet>(
      *env_.control_loop, env_.loops.size(), *env_.clock, *internal_service_, options_.limits,
      options_.internal_connections_max, options_.trace);
  require_logins(*internal_connections_, [this]() -> const meta::Image& { return broker_->views().image(); });
}

void BrokerServer::require_logins(link::ConnectionSet& set,
                                  const std::function<const meta::Image&()>& image) {
  for (const link::SaslListener& listener : options_.sasl) {
    auto credentials = std::make_unique<LoginCredentials>(broker_->config(), listener.name, image);
    set.require_login(std::make_shared<link::LoginGate>(listener, std::move(credentials), *env_.clock,
                                                        *env_.random, *env_.metrics, env_.trace));
  }
}

Status BrokerServer::listen_internal(const std::string& listener, const io::Endpoint& at,
                                     io::Network& network) {
  const auto choose = [this](ByteView first) -> io::Loop& {
    return begins_private(first) ? *env_.control_loop : options_.next_loop();
  };
  const auto accepted = [this, listener](io::Loop& loop, std::unique_ptr<io::Stream> stream) {
    link::ConnectionSet& set =
        &loop == env_.control_loop ? *internal_connections_ : *connections_[index_of(loop)];
    set.add(listener, std::move(stream), nullptr);
  };
  TRY_ASSIGN(std::unique_ptr<io::Listener> made,
             network.listen_by_first_bytes(at, kFirstBytes, kFirstBytesTimeoutMs, choose, accepted));
  listeners_.push_back(std::move(made));
  return {};
}

void BrokerServer::serve() {
  serving_ = true;
  for (size_t i = 0; i < env_.loops.size(); ++i) {
    env_.loops[i]->post([this, i] {
      for (auto& [listener, stream] : early_[i])
        connections_[i]->add(listener, std::move(stream), options_.request_memory);
      early_[i].clear();
      connections_[i]->sweep();
    });
  }
}

void BrokerServer::drop_connections() {
  for (std::deque<Held>& held : early_) held.clear();
  connections_.clear();
  internal_connections_.reset();
}

}  // namespace millrace::broker
