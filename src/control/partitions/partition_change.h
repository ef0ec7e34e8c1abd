// Computes the next state of one partition: the ISR, the eligible leaders and the leader (KIP-966, KIP-455).
// The caller adds the intended changes one by one; build() derives the rest and returns the record, if
// anything changed.
//
// Rules: a broker that cannot serve is not in the ISR. A broker that leaves the ISR stays eligible (ELR) if
// the ISR is or becomes smaller than the effective min.insync.replicas: the high watermark then stops, so the
// broker still has all committed records. Elections choose, in this order: a member of the ISR, in the order
// of replicas; a member of the ELR; the last known leader, if it has the only replica.
// The last case sets `leader_recovering`, as does an unclean election (control/partitions/unclean_recovery.h).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "meta/config_view.h"
#include "meta/image.h"

namespace millrace::control {

/// The settings of a topic that affect the state of its partitions.
struct PartitionRules {
  size_t min_insync = 1;  // as configured; for meta::min_insync_replicas()
  bool unclean = false;
  bool fsync = true;
};

/// Caches the PartitionRules of each topic. Refers to the view's image, so use it for one decision only.
class TopicRules {
 public:
  explicit TopicRules(meta::ConfigView view) : view_(view) {}
  const PartitionRules& of(const meta::Topic& topic);

 private:
  meta::ConfigView view_;
  std::map<Uuid, PartitionRules> known_;
};

class PartitionChange {
 public:
  /// Copies the state of the partition, which must exist. `image` must outlive this object.
  PartitionChange(const meta::Image& image, const Uuid& topic, PartitionId partition,
                  const PartitionRules& rules);

  /// `broker` is about to be fenced or shut down: it can be neither in the ISR nor the leader.
  PartitionChange& without(BrokerId broker);
  /// Takes the broker out of the ISR and the ELR, because it may have lost acknowledged records that were
  /// only in its page cache.
  PartitionChange& drop(BrokerId broker);
  /// Like drop(), for a broker that is known to lack records. In addition, the broker cannot be elected as
  /// the last known leader.
  PartitionChange& mark_lossy(BrokerId broker);

  /// Sets the data directory of the broker's replica; zero: unknown.
  PartitionChange& set_directory(BrokerId broker, const Uuid& directory);

  PartitionChange& set_isr(std::vector<BrokerId> isr);
  PartitionChange& set_recovered();
  /// Like drop(), for a broker that was restored from a backup. If it is the last known leader, the logs of all
  /// replicas have to be compared.
  PartitionChange& mark_restored(BrokerId broker);
  /// Makes the first replica the leader, if it is in sync and may lead.
  PartitionChange& elect_preferred();
  /// Makes `broker`, a usable replica, the leader and the only member of the ISR.
  PartitionChange& elect_uncleanly(BrokerId broker);
  /// Makes one of `wanted` the leader, if one is in sync and may lead.
  PartitionChange& lead_by_one_of(std::vector<BrokerId> wanted);
  /// Starts a new leader epoch even if the leader stays.
  PartitionChange& bump_leader_epoch();
  /// Starts a reassignment to `target`. The lists of replicas to add and to remove are computed from
  /// `target`.
  PartitionChange& reassign(const std::vector<BrokerId>& target);
  /// Restores the replicas from before the reassignment.
  PartitionChange& cancel_reassignment();

  std::optional<meta::PartitionChangeRecord> build();

 private:
  bool may_lead(BrokerId broker) const;
  bool may_return(BrokerId broker) const;
  void finish_reassignment();
  void elect();
  void settle_eligible();
  bool below_min() const;
  std::vector<BrokerId> eligible() const;
  std::vector<Uuid> directories() const;

  const meta::Image& image_;
  Uuid topic_;
  PartitionId number_;
  PartitionRules rules_;
  meta::Partition before_;
  meta::Partition next_;
  std::vector<BrokerId> leaving_;
  std::vector<BrokerId> dropped_;
  std::vector<BrokerId> distrusted_;
  std::vector<BrokerId> wanted_;
  BrokerId restored_ = kNoBroker;
  bool preferred_ = false;
  bool bump_epoch_ = false;
  bool unclean_done_ = false;
};

}  // namespace millrace::control
