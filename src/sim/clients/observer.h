// A simulated monitor: repeatedly requests the end offsets of the partitions and the committed offsets of the
// group. The answers are recorded in the history, which check/rules.h checks.
#pragma once

#include "client/topic_partition.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

class SimObserver final : public ClientProcess {
 public:
  /// `group`: empty if there is no group.
  SimObserver(World& world, std::string name, std::string group)
      : ClientProcess(world, std::move(name)), group_(std::move(group)) {}

  bool idle() const override { return under_way_ == 0; }

 private:
  void begin() override { next(); }
  void drop() override { under_way_ = 0; }
  void next();
  void look();
  void look_at_ends();
  void look_at_commits();
  template <class At>
  void told(Recorder::Id operation, const Result<std::map<client::TopicPartition, At>>& found);

  const std::string group_;
  size_t under_way_ = 0;
};

}  // namespace millrace::sim
