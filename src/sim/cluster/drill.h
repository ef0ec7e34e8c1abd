// The tools of the operator in sim/cluster/disasters.h, and the judge of what a disaster may cost. Unlike the other
// simulated clients it is scripted: each call runs the simulation until the call has ended. After a violation all
// calls return at once.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/clients/client_process.h"
#include "sim/cluster/node.h"
#include "wire/election_type.h"

namespace millrace::sim {

class Drill final : public ClientProcess {
 public:
  using Nodes = std::vector<SimNode*>;
  using Problem = std::function<std::string()>;  // returns an empty text if there is none
  /// The topic of the drill has one partition, min.insync.replicas=1 and durability=fsync.
  static constexpr const char* kTopic = "drill";

  Drill(World& world, const std::vector<std::unique_ptr<SimNode>>& nodes)
      : ClientProcess(world, "drill"), nodes_(nodes) {}
  bool idle() const override { return true; }
  bool failed() const { return !world_.violation.empty(); }

  // --- time ---
  /// False if `ms` have passed before `done` returned true.
  bool run_until(int64_t ms, const std::function<bool()>& done);
  void pass(int64_t ms);
  /// Runs until the problem is gone. If that takes two minutes, the problem is a violation.
  void await(const Problem& problem);

  // --- requests; each returns its error code ---
  void create_topic(const Nodes& replicas);
  /// A new idempotent producer writes a few records. Its id must not have been given out before.
  ErrorCode write();
  ErrorCode elect(const std::string& topic, int32_t partition, wire::ElectionType type);
  ErrorCode reassign(const Nodes& replicas);
  ErrorCode add_voter(BrokerId node);
  ErrorCode remove_voter(BrokerId node);
  ErrorCode restore_cluster(const Uuid& from);
  /// As the operator does if a node's /health reports another copy of the cluster.
  void take_over_if_asked();

  // --- the judge ---
  /// Says beforehand what may be lost: exactly the acknowledged records that no disk of `survivors` has now.
  /// Returns these records. A tiered record counts as on a disk whose log begins after it, or in any case with `keeps_metadata`.
  std::set<int64_t> allow_loss_except_on(const Nodes& survivors, bool keeps_metadata = false);
  /// The records of the topic on the node's disks: in its log, or in the directories that it has set aside.
  static std::set<int64_t> records_on(SimNode& node, bool set_aside = false);
  /// The records in the log of the node and in the object store.
  std::set<int64_t> records_in_both_tiers(SimNode& node) const;
  /// A violation, unless the node's log has every acknowledged record that may not be lost.
  void check_records(SimNode& node);

 private:
  void begin() override {}
  void drop() override {}
  template <class Request>
  Result<typename Request::Response> call(const client::Target& target, const Request& request,
                                          int16_t version_max = INT16_MAX);
  template <class Request>
  ErrorCode change_voter(BrokerId node);
  ErrorCode produce(ProducerId producer, int32_t sequence);
  meta::TierState committed_tier() const;
  void on_end(SimNode& node, const std::string& why);

  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::set<int64_t> producer_ids_;
  std::map<int64_t, Offset> acknowledged_;
  meta::TierState tier_;  // the newest state that was seen after a write
};

}  // namespace millrace::sim
