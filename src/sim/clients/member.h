// A simulated member of a consumer group (classic protocol). It polls its assigned partitions, commits what
// it has read, and records both. Sometimes it is killed, so that other members continue from its committed
// offsets.
#pragma once

#include "client/consumer.h"
#include "sim/clients/client_process.h"
#include "wire/messages/offset_commit.h"

namespace millrace::sim {

class SimMember final : public ClientProcess {
 public:
  SimMember(World& world, std::string name, std::string group)
      : ClientProcess(world, std::move(name)), group_(std::move(group)) {}

  bool idle() const override { return !polling_ && !committing_; }
  const std::string& group() const { return group_; }
  /// Whether this member has an assignment (maybe an empty one) in the latest generation that it has seen.
  bool settled() const;
  int32_t generation() const;
  /// Whether this member is joining the group or waiting for its assignment.
  bool joins() const { return consumer_ && !settled(); }
  bool commits() const { return committing_; }
  std::vector<client::TopicPartition> owned() const;

 private:
  void begin() override;
  void drop() override;
  void next();
  void poll();
  void polled(Recorder::Id operation, Result<std::vector<client::ConsumedRecord>> records);
  void note_assignment();
  void commit();

  const std::string group_;
  std::unique_ptr<client::Consumer> consumer_;
  int32_t noted_generation_ = -1;
  uint64_t noted_assignment_ = 0;
  bool reset_ = true;                               // the next poll may begin at any offset
  std::map<client::TopicPartition, int64_t> read_;  // next offset by partition, in this assignment
  bool polling_ = false;
  bool committing_ = false;
};

}  // namespace millrace::sim
