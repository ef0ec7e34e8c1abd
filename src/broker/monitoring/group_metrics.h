// The state and the lag of the groups that this broker coordinates, as metrics.
//
// Committed offsets are on the coordinators' loops and end offsets on other brokers, so an export cannot read
// them. It shows the result of the last survey instead. Surveys run at intervals, and only while the metrics
// are being exported. Runs on the control loop.
#pragma once

#include <cstdint>
#include <memory>

namespace millrace::broker {

class ViewPublisher;
struct BrokerConfig;
struct BrokerEnvironment;

class GroupMetrics {
 public:
  /// Registers the metrics.
  GroupMetrics(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views);

  /// Starts a survey if one is due. Call it about once a second.
  void step(int64_t now_mono_ms);

 private:
  struct Figures;
  class Survey;

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  std::shared_ptr<const Figures> figures_;  // null: no recent survey
  int64_t wanted_until_mono_ms_ = INT64_MIN;
  int64_t began_mono_ms_ = INT64_MIN;  // of the last survey
  bool surveying_ = false;
};

}  // namespace millrace::broker
