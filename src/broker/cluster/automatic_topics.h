// Creates a missing topic when a client first uses it: always the internal topics, and other topics if
// auto.create.topics.enable is set. Runs on the control loop.
#pragma once

#include <set>
#include <string>

#include "broker/request/broker_config.h"

namespace millrace::broker {

class ControllerChannel;
class ViewPublisher;

class AutomaticTopics {
 public:
  AutomaticTopics(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                  ControllerChannel& controller);

  /// Asks the controller to create `topic`, unless it exists or is being created. A failure is only logged.
  void create(const std::string& topic, const meta::ConfigValues& configs);
  /// create() does nothing from now on.
  void begin_stop() { stopping_ = true; }

 private:
  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  std::set<std::string> being_created_;
  TraceLimit not_created_;
  bool stopping_ = false;
};

}  // namespace millrace::broker
