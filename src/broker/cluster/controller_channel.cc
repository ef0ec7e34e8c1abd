#include "broker/cluster/controller_channel.h"

#include <fmt/format.h>

#include <utility>

#include "broker/quorum/quorum.h"

namespace millrace::broker {
namespace {

constexpr int64_t kAskTimeoutMs = 10'000;
constexpr int64_t kLevelQueryTimeoutMs = 3'000;
constexpr int64_t kNoWait = 0;
constexpr int64_t kWaitForEver = INT64_MAX;

}  // namespace

ControllerChannel::ControllerChannel(io::Loop& loop, BrokerId self, Peers& peers, MetadataLedger& metadata,
                                     const Quorum& quorum)
    : loop_(loop), self_(self), peers_(peers), ledger_(metadata), quorum_(quorum) {}

void ControllerChannel::update_features(control::UpdateFeatures request,
                                        std::function<void(Result<control::UpdateFeaturesReply>)> done) {
  int16_t level = 0;
  for (const control::FeatureUpdate& update : request.updates) {
    if (update.name == meta::kFormatFeature) level = update.level;
  }
  std::vector<BrokerId> nodes;
  if (ledger_.leading() && level > ledger_.controller()->image().format_level()) {
    for (const raft::PeerStatus& peer : ledger_.runner().peers()) {
      if (peer.node != self_ && ledger_.controller()->image().broker(peer.node) == nullptr)
        nodes.push_back(peer.node);
    }
  }
  check_nodes_support(level, std::move(nodes),
                      [this, request = std::move(request), done = std::move(done)](Status supported) {
                        if (!supported.ok()) return done(supported.error());
                        ledger_.submit(request, done);
                      });
}

void ControllerChannel::check_nodes_support(int16_t level, std::vector<BrokerId> nodes,
                                            std::function<void(Status)> done) {
  if (nodes.empty()) return done({});
  const BrokerId node = nodes.back();
  nodes.pop_back();
  const auto on_answer = [this, level, node, nodes, done](Result<MutableByteView> bytes) {
    const Result<ledger::HelloReply> hello =
        bytes.ok() ? ledger::decode_hello_reply(*bytes) : Result<ledger::HelloReply>(bytes.error());
    if (hello.ok() && hello->format_level_max >= level) return check_nodes_support(level, nodes, done);
    done(Error(
        ErrorCode::invalid_update_version,
        fmt::format("Node {} does not {} {} {}.", node.v,
                    hello.ok() ? "support" : "answer whether it supports", meta::kFormatFeature, level)));
  };
  peers_.ask(node, ledger::kHelloApi, ledger::encode(ledger::HelloRequest{self_, {}}), kLevelQueryTimeoutMs,
             on_answer);
}

void ControllerChannel::ask_remote(const control::BrokerRequest& request, int64_t seen_timeout_ms,
                                   std::function<void(Result<control::BrokerReply>)> done) {
  if (quorum_.leader() == kNoBroker || quorum_.leader() == self_ || stopping_) {
    done(ledger_.failed()
             ? Error(ErrorCode::kafka_storage_error, "the metadata log failed: " + ledger_.failure())
             : Error(ErrorCode::not_controller, "no leader of the metadata log is known now"));
    return;
  }
  peers_.ask(quorum_.leader(), ledger::kControllerApi, control::encode(request), kAskTimeoutMs,
             [this, seen_timeout_ms, done = std::move(done)](Result<MutableByteView> bytes) {
               if (!bytes.ok()) return done(bytes.error());
               Result<control::BrokerAnswer> answer = control::decode_broker_answer(*bytes);
               if (!answer.ok()) return done(answer.error());
               if (!answer->reply.ok()) return done(answer->reply.error());
               answered_at_ = answer->applied;
               if (seen_timeout_ms == kNoWait) return done(std::move(*answer->reply));
               auto reply = std::make_shared<control::BrokerReply>(std::move(*answer->reply));
               ledger_.when_published(
                   answer->applied, seen_timeout_ms, [this, done, reply, applied = answer->applied] {
                     // A partition's leader judges an ISR by its settings: it must not get the new ISR before
                     // them.
                     const bool early = std::holds_alternative<control::AlterPartitionReply>(*reply) &&
                                        ledger_.published() < applied;
                     if (early)
                       return done(Error(ErrorCode::timed_out, "the metadata update did not arrive in time"));
                     done(std::move(*reply));
                   });
             });
}

void ControllerChannel::heartbeat(control::BrokerHeartbeat request,
                                  std::function<void(Result<control::BrokerHeartbeatReply>)> done) {
  const bool catching_up = request.epoch.v < 0;
  if (ledger_.leading()) {
    ledger_.submit(
        std::move(request),
        [this, done = std::move(done)](Result<control::BrokerHeartbeatReply> r) {
          answered_at_ = ledger_.committed();
          done(std::move(r));
        },
        catching_up ? MetadataLedger::Until::published : MetadataLedger::Until::committed);
    return;
  }
  ask_remote(request, catching_up ? kWaitForEver : kNoWait,
             expecting<control::BrokerHeartbeatReply>(std::move(done)));
}

void ControllerChannel::on_broker_request(control::BrokerRequest request,
                                          std::function<void(control::BrokerAnswer)> done) {
  std::visit(
      [&](auto& m) {
        ledger_.submit(
            std::move(m),
            [this, done = std::move(done)](auto r) {
              control::BrokerAnswer answer;
              answer.applied = ledger_.committed();
              if (r.ok()) {
                answer.reply = control::BrokerReply(std::move(*r));
              } else {
                answer.reply = std::move(r).error();
              }
              done(std::move(answer));
            },
            MetadataLedger::Until::committed);
      },
      request);
}

}  // namespace millrace::broker
