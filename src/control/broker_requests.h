// Requests that brokers send to the controller on their own behalf, and requests of operators about brokers,
// features and the cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "control/partitions/partition_index.h"
#include "control/requests.h"
#include "meta/image.h"
#include "meta/records.h"

namespace millrace::control {

struct RegisterBroker {
  BrokerId id = kNoBroker;
  Uuid cluster_id;
  Uuid incarnation;
  std::vector<meta::Endpoint> endpoints;  // client listeners and the internal listener
  std::map<std::string, meta::FeatureRange> features;
  std::optional<std::string> rack;
  std::vector<Uuid> log_dirs;
  /// The broker epoch in the clean-shutdown marker; absent if a directory had no marker.
  std::optional<BrokerEpoch> clean_epoch = {};
  /// Replicas that have lost records: their log ends before the offset that was recorded as synced to disk.
  std::vector<PartitionKey> damaged = {};
  /// Replicas that may lack records although their topic has durability=fsync now. Either the topic had
  /// another durability during the broker's previous run, or the replica's files were not found and a data
  /// directory is missing.
  std::vector<PartitionKey> unsynced = {};
  /// min.insync.replicas of the broker's properties file; must be the cluster's value. Absent: not compared.
  std::optional<int32_t> min_insync_replicas = {};
  /// See meta/retention_defaults.h. Empty: they are not compared.
  meta::ConfigValues retention_defaults = {};
  /// True if the broker runs in the controller's own process, so no older incarnation can be running.
  bool own = false;
  /// True if the broker runs in the controller's process and is the cluster's only node. The broker then
  /// needs no heartbeat session, is unfenced at once, and keeps its leaderships.
  bool alone = false;
  /// True if the data directories were restored from a backup: every replica may lack committed records.
  bool restored = false;
  /// Partitions that await a comparison, and of which the broker has a log although the metadata give it no
  /// replica. Recovered metadata may lack the move that brought them here.
  std::vector<PartitionKey> unassigned = {};
  /// Replicas that lack records within their log, for example after `disk repair`. They count as restored.
  std::vector<PartitionKey> incomplete = {};
};

struct RegisterBrokerReply {
  Outcome outcome;
  BrokerEpoch epoch{-1};
};

/// A replica that was found damaged while in use, and the partition's leader epoch on the reporting broker.
struct DamagedReplica {
  PartitionKey partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool operator==(const DamagedReplica&) const = default;
};

/// What a broker has of a partition that has no leader, or that the broker should lead but cannot open.
struct LogReport {
  enum class State : uint8_t {
    offline,  // the log cannot be read now, but may be intact
    lost,     // its files are missing or damaged, although all data directories work
    open,     // only in this state the offsets and `last_epoch` are valid
  };
  PartitionKey partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // the report is valid only while the partition has this epoch
  State state = State::offline;
  LeaderEpoch last_epoch = kNoLeaderEpoch;  // of the last record, also a deleted one; none: not known
  Offset log_start{0};
  Offset log_end{0};
  Offset last_epoch_start{0};  // the first record of `last_epoch`
  Offset high_watermark{0};    // too low after a crash
  LeaderEpoch committed_epoch =
      kNoLeaderEpoch;       // of the last record below it; without one, of the first record
  bool incomplete = false;  // see RegisterBroker
  bool operator==(const LogReport&) const = default;
};

struct BrokerHeartbeat {
  BrokerId broker = kNoBroker;
  BrokerEpoch epoch{-1};
  LogIndex applied{0};  // the last entry of the metadata log that this broker has applied
  bool want_fence = false;
  bool want_shutdown = false;
  std::vector<Uuid> offline_log_dirs = {};
  /// Damaged replicas that the broker wants to copy again. Allowed only if enough other replicas are in sync.
  std::vector<DamagedReplica> damaged = {};
  /// The reports of several heartbeats add up. Absent: the broker's release does not report logs.
  std::optional<std::vector<LogReport>> logs = {};
};

struct BrokerHeartbeatReply {
  Outcome outcome;
  bool caught_up = false;  // the broker has applied its own registration
  bool fenced = true;
  bool should_shutdown = false;
};

/// Reports that a connection to `broker` was refused, so its process has ended.
struct BrokerUnreachable {
  BrokerId broker = kNoBroker;
  BrokerEpoch epoch{-1};
  BrokerId reporter = kNoBroker;  // kNoBroker: the controller itself
  BrokerEpoch reporter_epoch{-1};
};

struct BrokerUnreachableReply {
  Outcome outcome;
  bool fenced = false;  // true if this report caused the broker to be fenced
};

/// Reports which data directory holds which replica of the requesting broker.
struct AssignDirectories {
  BrokerId broker = kNoBroker;
  BrokerEpoch epoch{-1};
  std::map<Uuid, std::vector<PartitionKey>> directories;
};

struct AssignedReplica {
  PartitionKey partition;
  Outcome outcome;
};

struct AssignDirectoriesReply {
  Outcome outcome;
  std::vector<AssignedReplica> replicas;
};

struct UnregisterBroker {
  BrokerId broker = kNoBroker;
};

struct UnregisterBrokerReply {
  Outcome outcome;
};

struct AllocateProducerIds {
  BrokerId broker = kNoBroker;
  BrokerEpoch broker_epoch{-1};
};

struct AllocateProducerIdsReply {
  Outcome outcome;
  ProducerId first{-1};
  int32_t count = 0;
};

/// Founds (initializes) a new cluster by setting its id. The first request that a new cluster handles.
struct FoundCluster {
  Uuid cluster_id;
  std::map<std::string, int16_t> features;  // initial levels
};

struct FoundClusterReply {
  Outcome outcome;
};

/// The values are those of Kafka's UpdateFeatures request.
enum class FeatureUpgrade : int8_t { upgrade = 1, safe_downgrade = 2, unsafe_downgrade = 3 };

struct FeatureUpdate {
  std::string name;
  int16_t level = 0;  // 0: turns the feature off
  FeatureUpgrade type = FeatureUpgrade::upgrade;
};

struct UpdateFeatures {
  std::vector<FeatureUpdate> updates;
  bool validate_only = false;
};

/// All updates or none: if one is not possible, `outcome` has its error and nothing changes.
struct UpdateFeaturesReply {
  Outcome outcome;
  std::vector<NamedOutcome> features;
};

/// Changes the state of a partition in the object store. A tiered start never goes back.
struct CommitTier {
  enum class Change : uint8_t {
    replace,     ///< the leader has uploaded or expired records
    move_start,  ///< the leader serves DeleteRecords; only the start is taken from the record
    forget,      ///< any broker has removed the objects of a deleted topic; the record has no state
  };

  Change change = Change::replace;
  meta::TierRecord record;
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  int64_t base_sequence = 0;  ///< of the state that is replaced
};

struct CommitTierReply {
  /// Errors: not_leader_or_follower, unknown_topic_or_partition, invalid_update_version, invalid_request.
  Outcome outcome;
};

/// Begins a timeline, or begins, finishes or removes restore points. Beginning a point removes an unfinished one, which then cannot be finished.
/// Without records, the request only writes an entry, to which the broker's metadata can be compared.
struct CommitPoints {
  std::vector<meta::PointRecord> records{};
  /// Unless it is kRootTimeline: begins this timeline, if `parent` is still the current one.
  meta::TimelineId timeline = meta::kRootTimeline;
  meta::TimelineId parent = meta::kRootTimeline;
};

struct CommitPointsReply {
  Outcome outcome;    // invalid_update_version, policy_violation
  LogIndex index{0};  // metadata up to this entry have all changes from before the request
};

/// Changes a mirror and its topics, all or nothing. Each state has the revision that it replaces, or 0 if it is new.
///
/// A new topic state creates the topic, unless it has `own_epochs`: then an existing topic becomes a copy. Its settings are
/// applied as far as they have changed. Removing the state of a topic that is being resynchronized deletes the topic. A request that
/// does one of these has only one topic.
struct ChangeMirror {
  /// A local leader epoch stays at least this far above the source's, so that clients accept the new leader at any time.
  static constexpr int32_t kEpochGap = meta::Cut::kEpochGap;

  std::optional<meta::MirrorRecord> mirror{};
  bool sets_acls = false;  ///< `mirror` has all ACLs of the source
  std::vector<meta::MirroredTopicRecord> topics{};
  std::vector<int32_t> source_epochs{};  ///< optional: the leader epoch of each partition of the only topic
  int32_t source_replicas = 0;           ///< of that topic; 0 if it is not known
};

struct ChangeMirrorReply {
  Outcome
      outcome;  // invalid_update_version (a revision is outdated), and the errors of the changes to the topic
};

/// Creates topics whose first records are in the object store: a branch, one topic of a restore point, or a whole cluster.
/// All of it is done, or nothing.
struct RestoreTopics {
  static constexpr size_t kBytesMax = size_t{48} << 20;  // as a snapshot

  /// The topics with their ids, settings and cuts; of a partition, only the number of replicas and the leader epoch count. With
  /// the id of another cluster, also its users, ACLs, quotas and other settings are taken, unless this cluster has its own.
  meta::Image wanted;
  Uuid source{};      ///< the topic of this cluster that has the objects; zero for another cluster
  int64_t point = 0;  ///< the restore point that has the states; 0: those of `source` are taken now, and cut
};

struct RestoreTopicsReply {
  /// Errors: those of CreateTopics; invalid_update_version (the source or the point has changed).
  Outcome outcome;
};

}  // namespace millrace::control
