#include "broker/request/broker_requests.h"

#include <algorithm>

#include "broker/dispatcher.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "ledger/quorum_messages.h"
#include "link/broker_link.h"

namespace millrace::broker {
namespace {

constexpr int64_t kReconnectMs = 20;
constexpr int64_t kReconnectMaxMs = 200;

}  // namespace

struct BrokerRequests::Connection {
  std::shared_ptr<link::BrokerLink> link;
  size_t busy = 0;
};

void BrokerRequests::send_bytes(BrokerId to, Encoded request, Done done) {
  if (closed_) return;
  const uint64_t id = ++last_id_;
  const auto answer = [weak = weak_from_this(), id](Result<Bytes> body) {
    const auto self = weak.lock();
    if (!self || self->closed_) return;
    self->state_.loop->post([weak, id, kept = std::move(body)]() mutable {
      if (const auto still = weak.lock()) still->finish(id, std::move(kept));
    });
  };
  Outstanding& entry = outstanding_[id];
  entry.done = std::move(done);
  entry.timer = state_.loop->call_after(request.timeout_ms, [answer] { answer(ErrorCode::timed_out); });
  if (outstanding_.size() > kOutstandingMax) return answer(ErrorCode::broker_not_available);

  if (to == state_.broker.config().node_id) {
    wire::RequestHeader header;
    header.request_api_key = static_cast<int16_t>(request.api);
    header.request_api_version = request.version;
    auto own = std::make_shared<link::ConnectionContext>();
    own->listener = kOwnListener;
    return run_locally(state_, std::move(header), std::move(own), request.body,
                       ForwardSink([answer](std::optional<Bytes> body) {
                         answer(body ? Result<Bytes>(std::move(*body)) : Result<Bytes>(ErrorCode::closed));
                       }));
  }
  entry.connection = connection_to(to, request.api);
  if (!entry.connection) return answer(ErrorCode::broker_not_available);
  ++entry.connection->busy;
  link::BrokerLink& via = *entry.connection->link;
  via.when_ready([weak = weak_from_this(), id, &via, answer, sent = std::move(request)](const Status& ready) {
    const auto self = weak.lock();
    if (!self || !self->outstanding_.contains(id)) return;  // timed out while connecting
    if (!ready.ok() || !via.ready()) return answer(ErrorCode::broker_not_available);
    via.connection()->send_bytes(sent.api, sent.version, sent.body, sent.timeout_ms,
                                 [answer](Result<MutableByteView> body) {
                                   if (!body.ok()) return answer(std::move(body).error());
                                   answer(Bytes(body->begin(), body->end()));
                                 });
  });
}

std::shared_ptr<BrokerRequests::Connection> BrokerRequests::connection_to(BrokerId to, wire::ApiKey api) {
  const BrokerConfig& config = state_.broker.config();
  const meta::Endpoint* at =
      config.internal ? endpoint_of(*state_.view->image, to, config.internal->name) : nullptr;
  if (at == nullptr) return nullptr;
  std::vector<std::shared_ptr<Connection>>& pool = pools_[{to, api}];
  const io::Endpoint address{at->host, at->port};
  std::erase_if(pool, [&](const auto& c) { return !ledger::same_address(c->link->endpoint(), address); });
  const auto best = std::min_element(pool.begin(), pool.end(),
                                     [](const auto& a, const auto& b) { return a->busy < b->busy; });
  if (best != pool.end() && ((*best)->busy == 0 || pool.size() == kConnectionsMax))
    return (*best)->link->may_connect() ? *best : nullptr;
  link::BrokerLink::Options options;
  options.client_id = "broker-" + std::to_string(config.node_id.v);
  options.backoff_ms = kReconnectMs;
  options.backoff_max_ms = kReconnectMaxMs;
  const BrokerEnvironment& env = state_.broker.environment();
  options.login = env.login;
  options.addressee = [to, &broker = state_.broker] { return link::Addressee{to, broker.quorum_id()}; };
  pool.push_back(std::make_shared<Connection>());
  pool.back()->link =
      std::make_shared<link::BrokerLink>(*state_.loop, *env.network, *env.clock, address, std::move(options));
  return pool.back();
}

void BrokerRequests::finish(uint64_t id, Result<Bytes> body) {
  const auto node = outstanding_.extract(id);
  if (node.empty()) return;
  const Outstanding& entry = node.mapped();
  state_.loop->cancel(entry.timer);
  if (entry.connection) --entry.connection->busy;
  entry.done(std::move(body));
}

void BrokerRequests::close() {
  closed_ = true;
  for (const auto& [id, entry] : std::exchange(outstanding_, {})) state_.loop->cancel(entry.timer);
  for (const auto& [key, pool] : std::exchange(pools_, {})) {
    for (const auto& connection : pool) connection->link->close();
  }
}

BrokerRequests& requests_of(LoopState& state) {
  if (!state.requests) state.requests = std::make_shared<BrokerRequests>(state);
  return *state.requests;
}

}  // namespace millrace::broker
