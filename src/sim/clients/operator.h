// The simulated operator of the cluster. It removes voters from the metadata quorum and adds them again,
// replaces a voter whose disk was lost (as `millrace cluster replace` does: first removes the lost directory,
// then adds the new one), and drains brokers (as `millrace cluster drain` does).
#pragma once

#include "sim/clients/client_process.h"
#include "wire/messages/describe_quorum.h"

namespace millrace::sim {

class SimOperator final : public ClientProcess {
 public:
  SimOperator(World& world, std::string name) : ClientProcess(world, std::move(name)) {}

  bool idle() const override { return !busy_; }
  /// Stops making random changes. From now on the operator only removes voters whose directory was lost, and
  /// adds back every node that should be a voter.
  void rest() { resting_ = true; }

 private:
  void begin() override { next(); }
  void drop() override { busy_ = false; }
  void next();
  void look();
  void judge(const wire::DescribeQuorumResponse::PartitionData& quorum);
  void remove(int32_t node, const Uuid& directory);
  void add(int32_t node, const Uuid& directory);
  void drain();
  template <class Request>
  void call(Request request, std::function<void(const typename Request::Response&)> then);

  bool busy_ = false;
  bool resting_ = false;
  std::map<int32_t, int64_t> without_vote_until_ms_;
};

}  // namespace millrace::sim
