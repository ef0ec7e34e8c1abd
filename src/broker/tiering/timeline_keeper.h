// Begins the cluster's timelines (meta/timelines.h), stores their claims, and watches for those of other copies of the cluster
// (tier/claims.h). Every broker does so, and the controller accepts the first of their requests. Runs on the control loop.
//
// An original that is stopped cannot answer a claim. So a broker whose disks are a copy (io/copied_directory.h) first stores one on
// the original's behalf, unless it has rejoined a cluster that kept running, or the operator has taken the folder over since the copy.
#pragma once

#include "broker/request/broker_config.h"
#include "tier/claims.h"

namespace millrace::broker {

class ControllerChannel;
class StorePeers;
class ViewPublisher;

class TimelineKeeper {
 public:
  TimelineKeeper(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                 ControllerChannel& controller, const StorePeers& peers);

  /// Call it about once a second.
  void step();
  /// The next step begins a new timeline.
  void begin_soon() { wants_new_ = true; }

  /// The timeline in which this broker may write objects now.
  Result<meta::TimelineId> for_writing() const;
  /// Returns the current timeline when its claim is stored. Begins one first if the controller has changed since the last.
  tier::Task<meta::TimelineId> claim();
  /// Lists the claims. A history that has written some of `points` in an own timeline gets a claim first.
  tier::Task<tier::Ownership> look(tier::StoredPoints points = {});
  /// Retires all foreign timelines, and ends the retirement of the own ones. Returns the former.
  tier::Task<std::set<meta::TimelineId>> take_over();

  /// Whether this broker's disks are a copy, and it has not acted on that yet.
  bool owes_claim() const { return owes_claim_; }
  /// As of the last listing.
  const tier::Ownership& ownership() const { return ownership_; }
  /// The time that another copy gets to notice a new claim, and to answer with one of its own.
  int64_t grace_ms() const;
  /// Empty unless another copy has used the folder.
  std::string problem() const;

 private:
  tier::Store store() const;
  bool needs_new() const;
  tier::Task<> keep();
  tier::Task<> claim_for_original();
  tier::Task<bool> is_original_retired();
  tier::Task<> forget_copy();

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  const StorePeers& peers_;
  const std::string copied_path_;
  bool owes_claim_;                                  // for the original of these disks
  const std::optional<meta::TimelineId> copied_in_;  // the timeline that such disks had at the start
  std::optional<meta::TimelineId> claimed_;          // the last one that this process has stored
  tier::Ownership ownership_;
  std::optional<int64_t> looked_ms_;  // monotonic
  Status kept_;                       // by the last step
  bool has_seen_points_ = false;
  bool wants_new_ = false;
  bool is_keeping_ = false;
};

}  // namespace millrace::broker
