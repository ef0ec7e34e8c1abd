// Decides when garbage is deleted from the object store (tier/collection.h). A leader does that for its partitions that have
// changed, and the live broker with the lowest id for deleted topics. Runs on the control loop.
//
// A pass judges by one image of the metadata: that of the oldest restore point, or else the current one. Whatever a later state,
// point or branch needs is either reached from that image, or was written after it.
//
// Each pass judges by metadata from before a new timeline, and deletes only if no foreign claim has appeared a grace period after
// that timeline's. A copy of the cluster from after these metadata has the same garbage, and an older one has answered by then.
#pragma once

#include <map>

#include "broker/request/broker_config.h"
#include "tier/collection.h"
#include "tier/restore_points.h"

namespace millrace::broker {

class ControllerChannel;
class StorePeers;
class TimelineKeeper;
class ViewPublisher;

class Collector {
 public:
  Collector(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
            ControllerChannel& controller, StorePeers& peers, TimelineKeeper& timelines)
      : env_(env),
        config_(config),
        views_(views),
        controller_(controller),
        peers_(peers),
        timelines_(timelines) {}

  /// Call it about once a second. Starts a pass about every remote.log.collect.ms.
  void step();
  void begin_stop() { stopping_ = true; }
  /// Why the passes keep failing; empty if they do not.
  const std::string& problem() const { return problem_; }

 private:
  using Jobs = std::map<meta::TierKey, tier::Collection>;

  tier::Task<> run_pass(std::shared_ptr<const meta::Image> marked);
  Jobs plan(const meta::Image& root, const meta::Image& marked);
  tier::Task<> run_job(meta::TierKey key, tier::Collection job);
  void finish_pass(const Status& status);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  StorePeers& peers_;
  TimelineKeeper& timelines_;
  std::shared_ptr<const meta::Image> previous_;  // the metadata of the last step
  std::map<meta::TierKey, int64_t> clean_at_;    // the sequence at which a pass found no garbage
  int64_t last_pass_ms_ = env_.clock->now().mono_ms;
  uint64_t passes_ = 0;
  std::string problem_;
  bool has_failed_ = false;  // the last pass
  bool is_running_ = false;
  bool stopping_ = false;
};

}  // namespace millrace::broker
