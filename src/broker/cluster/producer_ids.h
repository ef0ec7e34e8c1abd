// Hands out producer ids, from blocks that the controller allocates to this broker. Runs on the control loop.
#pragma once

#include <functional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace millrace::broker {

class ControllerChannel;

class ProducerIds {
 public:
  ProducerIds(BrokerId self, ControllerChannel& controller) : self_(self), controller_(controller) {}

  /// Passes an id that was never used before to `done`, at once or later. Error: coordinator_load_in_progress
  /// (the client should try again).
  void next(std::function<void(Result<ProducerId>)> done);
  /// Call it with each new registration of this broker. The rest of the current block is not used.
  void set_broker_epoch(BrokerEpoch epoch) {
    broker_epoch_ = epoch;
    next_id_ = ids_end_;
  }

 private:
  const BrokerId self_;
  ControllerChannel& controller_;
  BrokerEpoch broker_epoch_{-1};
  ProducerId next_id_{0};
  ProducerId ids_end_{0};
  std::vector<std::function<void(Result<ProducerId>)>> id_waiters_;
};

}  // namespace millrace::broker
