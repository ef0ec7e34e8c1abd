// Restores the logs of the branches and restored partitions that this broker is to lead (partition/log_restore.h). Their followers
// then copy them as usual. Runs on the control loop.
#pragma once

#include <deque>

#include "broker/tiering/uploads.h"

namespace millrace::broker {

class ImageApplier;

class Downloads {
 public:
  Downloads(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
            ImageApplier& applier)
      : env_(env), config_(config), views_(views), applier_(applier) {}

  /// The partition is tried until its log is sealed, or another broker leads it.
  void add(const meta::TierKey& key);
  /// Adds the partitions that wait, and their problems.
  void report(std::map<std::string, TieredTopic>& topics) const;
  void begin_stop() { stopping_ = true; }

 private:
  struct Job;

  void start_next();
  void download(const std::shared_ptr<Job>& job);
  void append(const std::shared_ptr<Job>& job);
  void finish(const meta::TierKey& key, const Status& status);
  void lead_soon(const Uuid& topic);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ImageApplier& applier_;
  std::map<meta::TierKey, std::string> unfinished_;  // with the last failure
  std::deque<meta::TierKey> queue_;
  std::set<Uuid> to_lead_;
  size_t running_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
