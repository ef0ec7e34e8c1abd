// A node without peers cannot tell a wrong clock at its start from a long stop. So it keeps the last time that it
// trusted in a file, and after a gap it deletes nothing by age until the clock is confirmed. Runs on the control loop.
#pragma once

#include <string>

#include "broker/request/broker_config.h"

namespace millrace::broker {

class ClockRecord {
 public:
  ClockRecord(const BrokerEnvironment& env, const BrokerConfig& config);

  /// Call it before the clock is first compared. Blocking.
  void read();
  /// Call it after read().
  void start();
  void begin_stop() { stopping_ = true; }

 private:
  void step();

  const BrokerEnvironment& env_;
  const std::string path_;   // empty: the node keeps no record
  int64_t recorded_ms_ = 0;  // wall time; 0 if there is none
  bool awaits_time_service_ = false;
  bool stopping_ = false;
};

}  // namespace millrace::broker
