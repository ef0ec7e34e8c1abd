// Counts the records that share groups give up on this broker, for /health and the metrics. Runs on the control loop.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "io/clock.h"
#include "meta/image.h"

namespace millrace::broker {

class DeadLetterTally {
 public:
  DeadLetterTally(const io::Clock& clock, MetricsRegistry& metrics);

  void written(const std::string& topic, int64_t letters);
  void failed(const std::string& topic, const Error& why);
  /// One line for each topic that got letters within a day and still exists, or that has just refused them.
  std::vector<std::string> warnings(const meta::Image& image) const;

 private:
  struct Topic {
    int64_t letters = 0;
    int64_t written_ms = 0;
    int64_t failed_ms = 0;
    std::string failure;
  };
  Topic& entry(const std::string& topic);

  const io::Clock& clock_;
  Counter& letters_;
  std::map<std::string, Topic> topics_;
};

}  // namespace millrace::broker
