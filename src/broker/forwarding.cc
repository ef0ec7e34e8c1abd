#include "broker/forwarding.h"

#include <utility>

#include "broker/cluster/controller_channel.h"
#include "broker/dispatcher.h"
#include "broker/quorum/quorum.h"
#include "broker/repeated_changes.h"
#include "broker/request/call.h"
#include "broker/request/view_publisher.h"

namespace millrace::broker {
namespace {

constexpr int64_t kPassTimeoutMs = 15'000;  // until a controller is found that answers
constexpr int64_t kOneAskMs = 10'000;
constexpr int64_t kPassRetryMs = 50;

}  // namespace

struct Forwarding::Passing {
  ledger::ForwardRequest request;
  SharedCall call;
  std::function<void(const ledger::ForwardRequest&)> here;
  int64_t deadline_ms = 0;
  std::shared_ptr<const meta::Image> before;  // the metadata when the request arrived
  int attempts = 0;
};

Forwarding::Forwarding(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                       Peers& peers, MetadataLedger& metadata, const Quorum& quorum)
    : env_(env),
      config_(config),
      views_(views),
      peers_(peers),
      ledger_(metadata),
      quorum_(quorum),
      convergence_(*env.clock, [this](BrokerId broker, LogIndex index, int64_t timeout_ms,
                                      std::function<void(bool)> done) {
        peers_.ask(broker, ledger::kPublishedApi, ledger::encode(ledger::PublishedRequest{index}), timeout_ms,
                   [done = std::move(done)](Result<MutableByteView> said) { done(said.ok()); });
      }) {}

void Forwarding::pass_on(ledger::ForwardRequest request, std::shared_ptr<Call> call,
                         std::function<void(const ledger::ForwardRequest&)> here) {
  auto passing = std::make_shared<Passing>();
  passing->request = std::move(request);
  passing->before = call->view().image;
  passing->call = std::move(call);
  passing->here = std::move(here);
  passing->deadline_ms = env_.clock->now().mono_ms + kPassTimeoutMs;
  env_.control_loop->post([this, passing = std::move(passing)] { try_passing(passing); });
}

// A request whose connection was lost is sent again; see broker/repeated_changes.h.
void Forwarding::try_passing(std::shared_ptr<Passing> passing) {
  const auto run_here = [passing] {
    passing->call->loop().post([passing] { passing->here(passing->request); });
  };
  const auto reply = [this, passing](const ledger::ForwardReply& r) {
    const auto answer = std::make_shared<ledger::ForwardReply>(r);
    if (passing->attempts > 1 && r.error == ErrorCode::none)
      answer->body = response_to_first_attempt(passing->request, r.body, *passing->before, views_.image());
    passing->call->loop().post([passing, answer] {
      if (answer->error == ErrorCode::none) {
        passing->call->reply_encoded(answer->body.view());
      } else {
        passing->call->close_connection();
      }
    });
  };
  if (stopping_ || env_.clock->now().mono_ms >= passing->deadline_ms) return run_here();
  const auto again = [this, passing] {
    env_.control_loop->call_after(kPassRetryMs, [this, passing] { try_passing(passing); });
  };
  if (ledger_.leading()) {
    ++passing->attempts;
    return on_forward(passing->request, [reply, again](const ledger::ForwardReply& r) {
      if (r.error == ErrorCode::not_controller) return again();
      reply(r);
    });
  }
  if (quorum_.leader() == kNoBroker || quorum_.leader() == config_.node_id) return again();
  // Raft messages use the same connection: they must not wait behind more than one request of the largest
  // size.
  if (peers_.unsent_bytes(quorum_.leader()) > kForwardBytesMax) return again();
  ++passing->attempts;
  peers_.ask(quorum_.leader(), ledger::kForwardApi, ledger::encode(passing->request), kOneAskMs,
             [this, reply, again](Result<MutableByteView> bytes) {
               if (!bytes.ok()) return again();
               Result<ledger::ForwardReply> said = ledger::decode_forward_reply(*bytes);
               if (!said.ok() || said->error == ErrorCode::not_controller) return again();
               auto answer = std::make_shared<ledger::ForwardReply>(std::move(*said));
               ledger_.when_published(answer->applied_index, ControllerChannel::kSeenTimeoutMs,
                                      [reply, answer] { reply(*answer); });
             });
}

void Forwarding::when_others_published(LogIndex index, std::function<void()> done) {
  std::vector<BrokerId> others;
  views_.image().brokers().for_each([&](const BrokerId& id, const meta::BrokerRef& b) {
    if (id != config_.node_id && !b->fenced) others.push_back(id);
  });
  convergence_.when_published(index, others, std::move(done));
}

void Forwarding::on_published_request(LogIndex index, std::function<void(bool)> done) {
  ledger_.when_published(index, Convergence::kHoldMs,
                         [this, index, done = std::move(done)] { done(ledger_.published() >= index); });
}

void Forwarding::on_forward(ledger::ForwardRequest request,
                            std::function<void(const ledger::ForwardReply&)> done) {
  // Handlers take the ACLs from the published metadata, which can be far behind on a new controller.
  const LogIndex needed = config_.authorizer.enabled ? ledger_.committed() : LogIndex(0);
  ledger_.when_published(needed, kOneAskMs / 2,
                         [this, needed, asked = std::move(request), then = std::move(done)]() mutable {
                           run(std::move(asked), needed, std::move(then));
                         });
}

void Forwarding::run(ledger::ForwardRequest request, LogIndex needed,
                     std::function<void(const ledger::ForwardReply&)> done) {
  if (!ledger_.leading() || stopping_ || ledger_.published() < needed) {
    ledger::ForwardReply reply;
    reply.error = ErrorCode::not_controller;
    done(reply);
    return;
  }
  LoopState& state = views_.loop_state(next_forward_loop_++ % env_.loops.size());
  // If another node becomes the controller meanwhile, this one answers "not the controller" for what it could
  // not finish. The client does not get this answer: the request is sent to the new controller. (A change of
  // voters keeps its answer, because removing the leader's own vote ends its leadership.)
  const auto api = static_cast<wire::ApiKey>(request.api_key);
  const bool outlives = api == wire::ApiKey::add_raft_voter || api == wire::ApiKey::remove_raft_voter;
  auto shared = std::make_shared<ledger::ForwardRequest>(std::move(request));
  // When the loops end, dropped calls run this after the broker is gone: then `home` runs nothing any more.
  io::Loop* const home = env_.control_loop;
  state.loop->post([this, &state, home, shared, outlives, term = ledger_.runner().term(),
                    done = std::move(done)] {
    run_forwarded(state, *shared, ForwardSink([this, home, outlives, term, done](std::optional<Bytes> body) {
                    auto reply = std::make_shared<ledger::ForwardReply>();
                    if (body) {
                      reply->body = Slice::copy_of(*body);
                    } else {
                      reply->error = ErrorCode::invalid_request;
                    }
                    // The answer waits until all brokers that clients may ask next have published the change.
                    home->post([this, outlives, term, reply, done] {
                      const bool over = !ledger_.leading() || ledger_.runner().term() != term;
                      if (over && !outlives) {
                        reply->error = ErrorCode::not_controller;
                        return done(*reply);
                      }
                      reply->applied_index = ledger_.published();
                      when_others_published(reply->applied_index, [reply, done] { done(*reply); });
                    });
                  }));
  });
}

}  // namespace millrace::broker
