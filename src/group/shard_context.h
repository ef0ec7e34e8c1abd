// The parts of a GroupShard (the coordinator of one `__consumer_offsets` partition) that its protocols share,
// and the table of these protocols, which decides to whom a group id belongs.
#pragma once

#include <array>
#include <memory>

#include "base/monitoring/trace.h"
#include "base/user_budget.h"
#include "group/counters.h"
#include "group/limits.h"
#include "group/protocol.h"
#include "group/store.h"
#include "group/timers.h"
#include "meta/config_view.h"

namespace millrace::group {

/// The cluster's metadata and this broker's configuration.
struct Cluster {
  std::shared_ptr<const meta::Image> image;
  BrokerId self = kNoBroker;
  std::shared_ptr<const meta::ConfigValues> settings;  // from the properties file

  meta::ConfigView config() const { return {*image, self, *settings}; }
};

class ShardContext {
 public:
  using Protocols = std::array<std::unique_ptr<GroupProtocol>, kGroupTypes>;

  /// Creates the protocol at its first use.
  GroupProtocol& protocol(GroupType type);
  template <class P>
  P& protocol() {
    return static_cast<P&>(protocol(P::kType));
  }
  /// By GroupType; null for protocols that were never used.
  const Protocols& protocols() const { return protocols_; }

  /// The protocol of the group; nullptr if the group does not exist. A group that has only offsets is classic.
  GroupProtocol* owner(const std::string& group_id) const;
  /// The next group of any type in order of ids (nullopt: the first).
  std::optional<std::string> next_group(const std::optional<std::string>& group_id) const;
  /// Call it before a group of `type` is created, when nothing else can fail. An empty classic group may
  /// become a consumer or streams group, and the reverse: the old group's tombstones are added to `out`, and
  /// the offsets stay. Error: group_id_not_found (the id belongs to another type).
  Status claim(const std::string& group_id, GroupType type, Output& out);
  /// The error group_id_not_found for a request that expects a group of `type`, with the reason as message.
  Error not_found(const std::string& group_id, GroupType type) const;
  /// topic_hash() for `cluster`, calculated once for all groups.
  int64_t cached_topic_hash(std::string_view topic_name);

  GroupLimits limits;
  Trace trace;
  GroupCounters counters;
  GroupStore store;
  GroupTimers timers;
  UserBudget classic_members;  // also the pending member ids
  Cluster cluster;
  // A group compares these numbers with those that it saw last, so new metadata costs idle groups nothing.
  uint64_t cluster_version = 1;      // increases whenever `cluster` changes
  uint64_t topic_names_version = 1;  // increases when topics are created or deleted, or ACLs change

 private:
  Protocols protocols_;
  std::map<Uuid, int64_t> topic_hashes_;
  uint64_t topic_hashes_version_ = 0;
};

}  // namespace millrace::group
