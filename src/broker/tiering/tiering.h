// The background work of tiered storage on one broker, and what operators see of it. Runs on the control loop.
// docs/internals/tiered-storage.md has the design.
#pragma once

#include "broker/tiering/collector.h"
#include "broker/tiering/metered_store.h"
#include "broker/tiering/store_peers.h"
#include "broker/tiering/uploads.h"

namespace millrace::broker {

class Tiering {
 public:
  Tiering(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
          ControllerChannel& controller, const partition::Lease& lease);

  /// Null if the broker has no object store.
  const tier::RemoteStorage* remote() const { return with_store_ ? &with_store_->remote : nullptr; }
  /// Call it once the broker has registered, because its metadata may be old before that.
  void start() { step(); }
  void begin_stop();
  /// Why uploads or reads fail; empty if they do not.
  std::string problem() const;
  /// The text of kTierReport (base/monitoring/broker_report.h). From any thread.
  std::string report() const;

 private:
  struct WithStore {
    WithStore(Tiering& owner, ControllerChannel& controller);

    MeteredStore store;
    tier::RemoteStorage remote;
    StorePeers peers;
    Collector collector;
  };

  void step();
  void register_metrics();

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  const std::unique_ptr<WithStore> with_store_;
  Uploads uploads_;
  int64_t next_warning_ms_ = 0;
  bool stopping_ = false;

  mutable std::mutex mutex_;
  std::map<std::string, TieredTopic> topics_;  // changed only on the control loop
  std::string read_problem_;
  int64_t read_problem_ms_ = 0;
};

}  // namespace millrace::broker
