// Forwards client requests that need the active controller to the controller's node, and runs the requests
// that other nodes forward to this one. A response waits until all live brokers have published the change
// (made it visible to clients). Runs on the control loop.
#pragma once

#include <functional>
#include <memory>

#include "broker/cluster/convergence.h"
#include "broker/request/broker_config.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

class Call;
class MetadataLedger;
class Peers;
class Quorum;
class ViewPublisher;

class Forwarding {
 public:
  Forwarding(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
             Peers& peers, MetadataLedger& metadata, const Quorum& quorum);

  /// Forwards `request` to the active controller's node and answers `call` with its response. If no
  /// controller answers for a while, `here` runs on the call's loop instead. From any loop.
  void pass_on(ledger::ForwardRequest request, std::shared_ptr<Call> call,
               std::function<void(const ledger::ForwardRequest&)> here);
  /// Calls `done` when every other broker that is not fenced has published entry `index` of the metadata log,
  /// or has not confirmed it in time.
  void when_others_published(LogIndex index, std::function<void()> done);
  /// Nothing is forwarded from now on, and forwarded requests get not_controller.
  void begin_stop() { stopping_ = true; }

  // Requests of other nodes (broker/internal_service.h). `done` is called once.
  void on_forward(ledger::ForwardRequest request, std::function<void(const ledger::ForwardReply&)> done);
  /// Calls `done(true)` once entry `index` of the metadata log is published here, `done(false)` if that takes
  /// too long.
  void on_published_request(LogIndex index, std::function<void(bool)> done);

 private:
  struct Passing;
  void try_passing(std::shared_ptr<Passing> passing);
  /// Answers not_controller unless this node leads and has published entry `needed` of the metadata log.
  void run(ledger::ForwardRequest request, LogIndex needed,
           std::function<void(const ledger::ForwardReply&)> done);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  Peers& peers_;
  MetadataLedger& ledger_;
  const Quorum& quorum_;
  Convergence convergence_;
  size_t next_forward_loop_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
