// Decides when the garbage of a partition is deleted from the object store (tier/collection.h). A leader does that for its
// partitions that have changed, and the live broker with the lowest id for deleted topics. Runs on the control loop.
//
// A pass judges by one image of the metadata: that of the oldest restore point, or else the current one. Whatever a later state,
// point or branch needs is either reached from that image, or was written after it.
#pragma once

#include <map>

#include "broker/request/broker_config.h"
#include "tier/restore_points.h"

namespace millrace::broker {

class ControllerChannel;
class StorePeers;
class ViewPublisher;

class Collector {
 public:
  Collector(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
            ControllerChannel& controller, StorePeers& peers)
      : env_(env), config_(config), views_(views), controller_(controller), peers_(peers) {}

  /// Starts a pass if remote.log.collect.ms have gone by.
  void step();
  void begin_stop() { stopping_ = true; }

 private:
  struct Job {
    meta::TierKey key;
    LeaderEpoch epoch;  // the latest that this broker knows; the greatest possible one if the topic is gone
    std::optional<meta::TierState> state;  // nullopt: the topic was deleted
    std::vector<meta::ObjectRange> borrowers;
  };

  Status check_all_known(const tier::RestorePoints& stored) const;
  void load_root();
  void begin_pass(const meta::Image& root);
  void collect_next();
  void warn(const Error& error);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  StorePeers& peers_;
  std::map<meta::TierKey, int64_t> clean_at_;  // the sequence at which a pass found no garbage
  std::vector<Job> waiting_;
  int64_t last_pass_ms_ = env_.clock->now().mono_ms;
  uint64_t passes_ = 0;
  bool is_running_ = false;
  bool has_warned_ = false;  // in this pass
  bool stopping_ = false;
};

}  // namespace millrace::broker
