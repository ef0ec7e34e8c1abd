// Mirrors and their topics, as the metadata log has them. docs/internals/mirrors.md has the design.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "security/acls/acl.h"
#include "wire/cluster_setting.h"
#include "wire/mirror_phase.h"

namespace millrace::meta {

using millrace::MirrorPhase;

/// Whether a topic may go directly from one phase to the other.
bool may_become(MirrorPhase from, MirrorPhase to);

struct Mirror {
  static constexpr size_t kAclsMax = 50'000;

  int64_t revision = 0;  ///< grows with each change
  std::string bootstrap{};
  std::string secrets{};  ///< the name of a file in mirror.secrets.dir, or empty
  std::string source_cluster{};
  std::string topics{};  ///< these two are regular expressions
  std::string groups{};
  bool copies_acls = false;
  bool follows_start = true;
  int64_t bytes_per_second = 0;  ///< for each broker; 0: no limit
  /// That of the last command for all topics. New topics are copied only if copies_records(phase).
  MirrorPhase phase = MirrorPhase::following;
  std::set<security::Acl> acls{};  ///< those that this mirror has added, and so may remove
  /// The ids of all clusters whose ACLs reach this one through the mirror.
  std::set<std::string> upstream_clusters{};

  // The rest is empty below kFormatTimelines.
  bool copies_settings = false;
  /// As last copied, so that a local change lasts until the source changes the same key.
  ClusterSettings settings{};
  std::set<std::string> upstream_of_settings{};  ///< as `upstream_clusters`
  std::string transactional_ids{};               ///< a regular expression
  int64_t reversed_ms = 0;  ///< the wall time of `reverse`, if that has created the mirror
  /// This cluster's own settings of the topics that a resync has deleted and not yet created again.
  ClusterSettings resynced_settings{};
  bool operator==(const Mirror&) const = default;
};

struct MirroredTopic {
  int64_t revision = 0;
  int64_t phase_revision = 0;  ///< the revision in which `phase` began
  std::string mirror{};
  Uuid id{};  ///< of the local topic, which may have been deleted since
  Uuid source_id{};
  MirrorPhase phase = MirrorPhase::following;
  std::string problem{};
  /// As last copied, so that a local change lasts until the source changes the same key.
  std::map<std::string, std::string, std::less<>> settings{};
  /// The copy has all that the source had at this wall time, or began then. Renewed only as often as tombstone_lifetime_ms() needs.
  int64_t followed_ms = 0;
  bool accepts_compaction = false;  ///< the user has accepted that tombstones may be missing
  /// Of each partition at the promotion or failover: its end, and the lowest leader epoch of the records that this cluster can have
  /// written itself. A topic that `reverse` has turned into a copy has the other cluster's values until it has been compared.
  std::vector<int64_t> ends{};
  std::vector<int32_t> own_epochs{};
  /// The end of each partition in the source when the mirror first saw it, or -1. A copy may begin after records that the source has
  /// deleted only if they are older than that.
  std::vector<int64_t> initial_ends{};
  /// The ids of the source, and of the clusters from which the source has its copy.
  std::set<std::string> upstream_clusters{};
  bool operator==(const MirroredTopic&) const = default;

  /// kNoOffset until it is known.
  Offset initial_end(PartitionId partition) const {
    const auto number = static_cast<size_t>(partition.v);
    return number < initial_ends.size() ? Offset(initial_ends[number]) : kNoOffset;
  }
  /// After `reverse`, until it is known that the source continues the topic's logs. Nothing is copied before that.
  bool awaits_comparison() const { return !own_epochs.empty() && phase < MirrorPhase::sealing; }
  /// How long the source keeps tombstones and transaction markers, if it compacts the topic now or later.
  int64_t tombstone_lifetime_ms() const;
};

using MirrorRef = std::shared_ptr<const Mirror>;
using MirroredTopicRef = std::shared_ptr<const MirroredTopic>;

/// Names with two leading underscores belong to the brokers of the source.
inline bool can_be_mirrored(std::string_view topic) {
  return !topic.starts_with("__");
}

/// Errors: those of security::check(), and policy_violation.
Status check_copied_acl(const security::Acl& acl, bool source_has_roles);

enum class SettingFate : uint8_t {
  copied,
  local,        ///< the new cluster decides, as for replication and tiered storage
  unsupported,  ///< Millrace has no such key, or rejects the value
};
/// `source` is the ConfigSource of the value in the source cluster (KIP-226).
SettingFate fate_of_setting(std::string_view key, std::string_view value, int8_t source);

}  // namespace millrace::meta
