// The records of the metadata log as plain structs, and their encoding (proto/metadata.proto). The `kLevel`
// of a record is the format level (meta/format_level.h) that must be in force before the record is written.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "meta/format_level.h"
#include "meta/mirror_state.h"
#include "meta/tier_state.h"
#include "meta/timelines.h"
#include "security/acls/acl.h"
#include "security/quotas/quota.h"
#include "security/sasl/delegation_token.h"
#include "security/sasl/scram.h"

namespace millrace::meta {

/// The replicated state of one partition.
struct Partition {
  std::vector<BrokerId> replicas;  // the first is the preferred leader
  std::vector<BrokerId> isr;
  std::vector<BrokerId> adding_replicas;
  std::vector<BrokerId> removing_replicas;
  std::vector<BrokerId> elr;  // eligible leaders outside the ISR (KIP-966)
  /// Counts only if ISR and ELR are empty: the last known leader, or the replicas of awaits_comparison().
  std::vector<BrokerId> last_known_elr;
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch{0};
  int32_t partition_epoch = 0;     // incremented by every change
  bool leader_recovering = false;  // elected uncleanly, not yet recovered
  std::vector<Uuid> directories;   // the data directory of each of `replicas`, or empty
  /// The last leader epoch that began with an unclean election or a forced recovery. A replica whose log ends in
  /// an earlier epoch may have committed records that the leader lacks.
  LeaderEpoch unclean_epoch = kNoLeaderEpoch;
  /// Like `unclean_epoch`, but a forced recovery leaves it as it is until its election.
  LeaderEpoch unclean_election_epoch = kNoLeaderEpoch;
  /// The last unclean election before that one which the elected log had already continued. While nothing new is
  /// written, only this epoch tells that log from those that were given up.
  LeaderEpoch earlier_election_epoch = kNoLeaderEpoch;
  /// The leader of this epoch may start with an empty log in place of a lost one (`millrace partition reset`).
  LeaderEpoch reset_epoch = kNoLeaderEpoch;

  /// The data directory of this broker's replica; zero if it is not known or there is no replica.
  Uuid directory_of(BrokerId broker) const;
  /// Whether the metadata do not show which replica is complete, after a forced recovery or a restore. The
  /// controller then waits for all of `last_known_elr`, and elects the one with the best log (KIP-966).
  bool awaits_comparison() const {
    if (leader != kNoBroker || !isr.empty() || !elr.empty() || last_known_elr.empty()) return false;
    return last_known_elr.size() > 1 || unclean_epoch == leader_epoch;
  }
  bool operator==(const Partition&) const = default;
};

/// The values are those of the Kafka protocol.
enum class ResourceType : int8_t {
  unknown = 0,
  topic = 2,
  broker = 4,
  broker_logger = 8,
  client_metrics = 16,
  group = 32
};

/// What a configuration belongs to. The name of a broker is its id, or empty for the cluster-wide default.
struct ConfigResource {
  ResourceType type = ResourceType::unknown;
  std::string name;

  auto operator<=>(const ConfigResource&) const = default;
};

/// The values are those of the Kafka protocol.
enum class SecurityProtocol : int16_t { plaintext = 0, ssl = 1, sasl_plaintext = 2, sasl_ssl = 3 };

struct Endpoint {
  std::string name;  // of the listener
  std::string host;
  uint16_t port = 0;
  SecurityProtocol protocol = SecurityProtocol::plaintext;

  bool operator==(const Endpoint&) const = default;
};

struct FeatureRange {
  int16_t min_level = 0;
  int16_t max_level = 0;

  bool operator==(const FeatureRange&) const = default;
};

/// The configuration values that are set for one topic, broker or group, by key.
using ConfigValues = std::map<std::string, std::string, std::less<>>;

/// One registration of a broker.
struct Broker {
  BrokerId id = kNoBroker;
  BrokerEpoch epoch{-1};
  Uuid incarnation;
  std::vector<Endpoint> endpoints;
  std::map<std::string, FeatureRange> features;
  std::optional<std::string> rack = {};
  std::vector<Uuid> log_dirs;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  ConfigValues retention_defaults{};  // see meta/retention_defaults.h; empty: not known

  bool operator==(const Broker&) const = default;
};

struct NoOpRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  bool operator==(const NoOpRecord&) const = default;
};

struct ClusterRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  Uuid cluster_id;
  BrokerEpoch next_broker_epoch{0};
  bool operator==(const ClusterRecord&) const = default;
};

struct FeatureLevelRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  std::string name;
  int16_t level = 0;  // 0: removed
  bool operator==(const FeatureLevelRecord&) const = default;
};

struct TopicRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  std::string name;
  Uuid id;
  bool operator==(const TopicRecord&) const = default;
};

struct PartitionRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  Uuid topic_id;
  PartitionId partition;
  Partition state;
  bool operator==(const PartitionRecord&) const = default;
};

/// Absent fields stay unchanged. Applying the record increments the partition epoch. If `leader` is set, even
/// to the current leader, the leader epoch is incremented too. If `leader_recovering` is true as well, the new
/// epoch becomes the `unclean_epoch`.
struct PartitionChangeRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  Uuid topic_id;
  PartitionId partition;
  std::optional<BrokerId> leader = {};
  std::optional<std::vector<BrokerId>> replicas = {};
  std::optional<std::vector<BrokerId>> isr = {};
  std::optional<std::vector<BrokerId>> adding_replicas = {};
  std::optional<std::vector<BrokerId>> removing_replicas = {};
  std::optional<std::vector<BrokerId>> elr = {};
  std::optional<std::vector<BrokerId>> last_known_elr = {};
  std::optional<bool> leader_recovering = {};
  std::optional<std::vector<Uuid>> directories = {};
  bool operator==(const PartitionChangeRecord&) const = default;
};

struct RemoveTopicRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  Uuid id;
  bool operator==(const RemoveTopicRecord&) const = default;
};

struct ConfigRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  ConfigResource resource;
  std::string key;
  std::optional<std::string> value = {};  // absent: the override is removed
  bool operator==(const ConfigRecord&) const = default;
};

struct RegisterBrokerRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  Broker broker;
  bool operator==(const RegisterBrokerRecord&) const = default;
};

struct BrokerChangeRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  BrokerId id;
  BrokerEpoch epoch;
  std::optional<bool> fenced = {};
  std::optional<bool> in_controlled_shutdown = {};
  std::optional<std::vector<Uuid>> log_dirs = {};
  bool operator==(const BrokerChangeRecord&) const = default;
};

struct UnregisterBrokerRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  BrokerId id;
  BrokerEpoch epoch;
  bool operator==(const UnregisterBrokerRecord&) const = default;
};

struct ProducerIdsRecord {
  static constexpr int16_t kLevel = kFormatFirst;
  BrokerId broker;
  BrokerEpoch broker_epoch;
  ProducerId next_producer_id;  // all ids below are assigned
  bool operator==(const ProducerIdsRecord&) const = default;
};

struct AclRecord {
  static constexpr int16_t kLevel = kFormatSecurity;
  security::Acl acl;
  bool removed = false;
  bool operator==(const AclRecord&) const = default;
};

struct ScramCredentialRecord {
  static constexpr int16_t kLevel = kFormatSecurity;
  std::string user{};
  security::ScramMechanism mechanism = security::ScramMechanism::sha256;
  std::optional<security::ScramCredential> credential = {};  // absent: it is removed, if there is one
  bool operator==(const ScramCredentialRecord&) const = default;
};

/// Adds a token, or replaces the token with the same id.
struct TokenRecord {
  static constexpr int16_t kLevel = kFormatSecurity;
  security::DelegationToken token;
  bool operator==(const TokenRecord&) const = default;
};

struct RemoveTokenRecord {
  static constexpr int16_t kLevel = kFormatSecurity;
  std::string id;
  bool operator==(const RemoveTokenRecord&) const = default;
};

/// Replaces all quotas of the entity.
struct QuotaRecord {
  static constexpr int16_t kLevel = kFormatSecurity;
  security::QuotaEntity entity;
  security::QuotaValues values;
  bool operator==(const QuotaRecord&) const = default;
};

/// Replaces the partition's state. The state outlives a deleted topic until a record without one says that all objects are gone.
struct TierRecord {
  static constexpr int16_t kLevel = kFormatTiering;
  Uuid topic_id;
  PartitionId partition;
  std::optional<TierState> state = {};
  bool operator==(const TierRecord&) const = default;
};

/// Adds, replaces or removes a restore point. A number is never used again, and later points have greater ones.
struct PointRecord {
  static constexpr int16_t kLevel = kFormatTiering;
  int64_t number = 0;
  std::optional<RestorePoint> point = {};
  bool operator==(const PointRecord&) const = default;
};

/// Adds, replaces or removes a mirror.
struct MirrorRecord {
  static constexpr int16_t kLevel = kFormatTiering;
  std::string name;
  std::optional<Mirror> state = {};
  bool operator==(const MirrorRecord&) const = default;
};

/// The same for a topic of a mirror. The state outlives a promoted topic, so that this name is not mirrored again.
struct MirroredTopicRecord {
  static constexpr int16_t kLevel = kFormatTiering;
  std::string name;
  std::optional<MirroredTopic> state = {};
  bool operator==(const MirroredTopicRecord&) const = default;
};

/// Replaces the timelines.
struct TimelinesRecord {
  static constexpr int16_t kLevel = kFormatTimelines;
  Timelines timelines;
  bool operator==(const TimelinesRecord&) const = default;
};

using Record = std::variant<NoOpRecord, ClusterRecord, FeatureLevelRecord, TopicRecord, PartitionRecord,
                            PartitionChangeRecord, RemoveTopicRecord, ConfigRecord, RegisterBrokerRecord,
                            BrokerChangeRecord, UnregisterBrokerRecord, ProducerIdsRecord, AclRecord,
                            ScramCredentialRecord, TokenRecord, RemoveTokenRecord, QuotaRecord, TierRecord,
                            PointRecord, MirrorRecord, MirroredTopicRecord, TimelinesRecord>;

/// Error: unsupported_version, with advice for the operator, if the format level `in_force` is below `needed`.
Status check_format_level(int16_t in_force, int16_t needed);
/// Checks that every node of a cluster at the format level `in_force` can read `record`. Errors:
/// unsupported_version, invalid_request (a text is not UTF-8).
Status check_writable(const Record& record, int16_t in_force);

/// The payload of one Raft entry.
Bytes encode_entry(std::span<const Record> records);
/// Errors: corrupt (not an entry, a value out of range), unsupported_version (a newer release has written it).
Result<std::vector<Record>> decode_entry(ByteView bytes);
/// The same for an entry with this one record, as requests and manifests contain it.
std::string encode_tier_record(const TierRecord& record);
Result<TierRecord> decode_tier_record(std::string_view bytes);

}  // namespace millrace::meta
