// A simulated member of a consumer group with the protocol of KIP-848. It sends heartbeats, gives up partitions
// after a delay, and commits and reads offsets; it fetches no records. Sometimes it leaves the group, ignores a
// response, or commits with an epoch and partitions that it had earlier. It sends one request at a time.
#pragma once

#include "sim/clients/group_offsets.h"

namespace millrace::wire {
struct ConsumerGroupHeartbeatResponse;
}

namespace millrace::sim {

class SimEpochMember final : public ClientProcess {
 public:
  static constexpr const char* kGroup = "epochs";
  struct Ownership {
    int32_t epoch = 0;  // 0: not a member
    Partitions partitions;
    bool operator==(const Ownership&) const = default;
  };

  using ClientProcess::ClientProcess;

  bool idle() const override { return true; }
  const Ownership& owned() const { return owned_; }

 private:
  void begin() override;
  void drop() override { own({}); }
  void next();
  void heartbeat(bool leave);
  void answered(const wire::ConsumerGroupHeartbeatResponse& response);
  /// Takes the assigned partitions, unless the member has to give up others and their delay has not passed.
  void reconcile(int32_t epoch);
  void own(Ownership now);
  void commit(const Ownership& as);
  void set_epoch(Recorder::Id operation, int32_t epoch);

  const bool static_ = dice_.percent(30);
  const bool by_regex_ = dice_.percent(30);
  const bool range_ = dice_.percent(40);
  std::string member_id_;
  Ownership owned_;
  Ownership earlier_;  // at the beginning of the last revocation
  Partitions assigned_;
  std::optional<int64_t> revoke_at_ms_;
  std::optional<Partitions> reported_;  // nullopt: the next heartbeat has all fields
};

}  // namespace millrace::sim
