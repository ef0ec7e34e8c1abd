// Reacts when a connection to another broker is lost or refused: marks the broker in the view (View::gone),
// and asks the controller to fence a broker that refuses connections. Runs on the control loop.
#pragma once

#include <map>

#include "broker/request/broker_config.h"
#include "link/broker_link.h"

namespace millrace::broker {

class ControllerChannel;
class BrokerRegistration;
class MetadataLedger;
class ViewPublisher;

class Reachability {
 public:
  Reachability(const BrokerEnvironment& env, const BrokerConfig& config, ViewPublisher& views,
               MetadataLedger& metadata, ControllerChannel& controller, const BrokerRegistration& membership);

  /// A connection to `node` was made, refused or lost.
  void on_peer_news(BrokerId node, link::PeerNews news);
  /// The same for a connection of Peers, whose address `at` can be older than the registration of `node`.
  void on_quorum_news(BrokerId node, link::PeerNews news, const io::Endpoint* at);
  /// If the controller is in this process, reports to it which brokers recently refused connections. Call it
  /// when the metadata log gets a new leader.
  void report_refusals();
  /// Changes in the state of connections are ignored from now on.
  void begin_stop() { stopping_ = true; }

 private:
  struct Refusal {
    BrokerEpoch epoch;  // the broker's epoch when it refused the connection
    int64_t at_ms;
  };

  void mark_gone(BrokerId node, BrokerEpoch epoch);
  void unmark_gone(BrokerId node);
  void arm_unmark(BrokerId node);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  ViewPublisher& views_;
  MetadataLedger& ledger_;
  ControllerChannel& controller_;
  const BrokerRegistration& membership_;
  std::map<BrokerId, Refusal> refusals_;
  /// Each broker's epoch at its first refusal since Peers last reached it.
  std::map<BrokerId, BrokerEpoch> refusing_since_;
  std::map<BrokerId, int64_t> gone_until_;  // when each broker's entry in View::gone expires
  bool stopping_ = false;
};

}  // namespace millrace::broker
