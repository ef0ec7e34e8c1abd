// Reports to the controller in which data directory each replica of this broker is, so that the controller
// knows which replicas are lost with a directory. Only a broker with several directories needs this. Runs on
// the control loop.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "control/broker_requests.h"
#include "io/loop.h"

namespace millrace::broker {

class DirectoryReports {
 public:
  using Done = std::function<void(Result<control::AssignDirectoriesReply>)>;
  using Ask = std::function<void(control::AssignDirectories, Done)>;

  DirectoryReports(io::Loop& loop, Ask ask) : loop_(loop), ask_(std::move(ask)) {}
  ~DirectoryReports() { *alive_ = false; }

  /// Records the replica's directory for the next report. Call it if the metadata lists a different directory
  /// for the replica, or none.
  void note(const control::PartitionKey& partition, const Uuid& directory) { untold_[partition] = directory; }
  /// Sends the recorded directories with this broker id and epoch, in several requests if needed. Failed
  /// requests are retried.
  void send(BrokerId self, BrokerEpoch epoch);
  void stop() { *alive_ = false; }

 private:
  void again();

  io::Loop& loop_;
  const Ask ask_;
  BrokerId self_ = kNoBroker;
  BrokerEpoch epoch_{-1};
  std::map<control::PartitionKey, Uuid> untold_;
  bool sending_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
