// The clients that CoordinatedKnobs adds to a run (transactional producers, a KIP-848 group, a share group), and
// what they must achieve after the faults have ended.
#pragma once

#include "sim/clients/epoch_member.h"
#include "sim/clients/share_consumer.h"
#include "sim/clients/transactor.h"
#include "sim/cluster/node.h"

namespace millrace::sim {

class CoordinatedClients {
 public:
  CoordinatedClients(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes)
      : world_(world), nodes_(nodes) {}

  /// Creates the clients. The caller keeps them as long as it uses this object.
  std::vector<std::unique_ptr<ClientProcess>> make();

  // Each of these three returns what is still missing; empty: nothing.
  /// Every producer has committed a transaction, and every partition has one owner in the KIP-848 group.
  std::string unsettled() const;
  /// The producers have stopped, and no replica of any topic has an open transaction.
  std::string open_transaction() const;
  /// The share group has got no record for longer than a lock lasts. Nothing was written after `since_us`.
  std::string undrained(int64_t since_us) const;

  /// Records that the share group has received all records.
  void record_drained();

 private:
  int32_t share_leader_epoch(int32_t broker, int32_t partition) const;

  World& world_;
  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::vector<const SimTransactor*> transactors_;
  std::vector<const SimEpochMember*> members_;
  std::map<int32_t, ShareActivity> share_activity_;  // by partition
};

}  // namespace millrace::sim
