// The state of the cluster: the result of all records of the metadata log. Copies cost O(1) and share
// structure, so that publishing a changed image costs only as much as the change:
//
//   Image next = *current;
//   Status s = next.apply(record, &delta);
//   publish(std::make_shared<const Image>(std::move(next)));
//
// The code that applies records owns its copy. A published image is const, and every loop reads it without a
// lock.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/persistent_map.h"
#include "meta/partition_list.h"
#include "meta/records.h"
#include "security/acls/acl_set.h"

namespace millrace::meta {

struct Topic {
  Uuid id;
  std::string name;
  PartitionList partitions;
};

using TopicRef = std::shared_ptr<const Topic>;
using BrokerRef = std::shared_ptr<const Broker>;
using TokenRef = std::shared_ptr<const security::DelegationToken>;
/// The credentials of one user; never empty.
using UserCredentials = std::map<security::ScramMechanism, security::ScramCredential>;
using UserRef = std::shared_ptr<const UserCredentials>;

struct HashConfigResource {
  size_t operator()(const ConfigResource& r) const noexcept {
    return std::hash<std::string>()(r.name) * 31 + static_cast<size_t>(r.type);
  }
};

struct TierKey {
  Uuid topic_id;
  PartitionId partition;
  auto operator<=>(const TierKey&) const = default;
};

struct HashTierKey {
  size_t operator()(const TierKey& key) const noexcept {
    return std::hash<Uuid>()(key.topic_id) * 31 + static_cast<size_t>(key.partition.v);
  }
};

/// What a series of records changed. A topic in `topics` was created, changed or, if the image no longer has
/// it, removed. ACLs, users, tokens and quotas are not listed: readers look them up in the latest image.
struct Delta {
  std::set<Uuid> topics;
  std::map<Uuid, std::set<PartitionId>> partitions;  // the added and changed partitions, by topic id
  std::set<BrokerId> brokers;
  std::set<ConfigResource> configs;
  bool features = false;
  bool producer_ids = false;
  bool cluster = false;
};

class Image {
 public:
  /// nullptr if unknown. Pointers stay valid as long as this image or any copy that contains the topic.
  const Topic* topic(std::string_view name) const;
  const Topic* topic(const Uuid& id) const;
  const Partition* partition(const Uuid& topic_id, PartitionId partition) const;
  const PersistentMap<std::string, TopicRef>& topics() const { return topics_; }
  const PersistentMap<Uuid, TopicRef>& topics_by_id() const { return topics_by_id_; }
  size_t partition_count() const { return partition_count_; }
  /// Existing topics whose names differ from `name` only in '.' and '_', so that their metric names would
  /// collide.
  std::vector<std::string> colliding_topics(std::string_view name) const;

  /// Null if the partition was never uploaded. Deleted topics keep their states until their objects are gone.
  TierRef tier(const Uuid& topic_id, PartitionId partition) const;
  const PersistentMap<TierKey, TierRef, HashTierKey>& tiers() const { return tiers_; }
  /// By number, the oldest first. Only the last one can be unfinished.
  const PersistentMap<int64_t, RestorePoint>& points() const { return points_; }
  /// The greatest number that a point has ever had; 0 if none was begun.
  int64_t last_point_number() const { return last_point_number_; }
  const Timelines& timelines() const;

  const PersistentMap<std::string, MirrorRef>& mirrors() const { return mirrors_; }
  /// By the name of the topic. Includes those that were promoted or deleted.
  const PersistentMap<std::string, MirroredTopicRef>& mirrored_topics() const { return mirrored_topics_; }
  /// Null unless this topic exists and is still read-only because of a mirror.
  const MirroredTopic* mirrored(const std::string& topic) const;

  const Broker* broker(BrokerId id) const;
  const PersistentMap<BrokerId, BrokerRef>& brokers() const { return brokers_; }

  /// nullptr: nothing is overridden.
  const ConfigValues* config(const ConfigResource& resource) const;
  const ConfigValues* topic_config(std::string_view name) const {
    return config({ResourceType::topic, std::string(name)});
  }
  const PersistentMap<ConfigResource, std::shared_ptr<const ConfigValues>, HashConfigResource>& configs()
      const {
    return configs_;
  }

  /// The names of the resources of this type that have values, sorted.
  std::vector<std::string> configured(ResourceType type) const;

  /// The level that a record has set; 0 if none has. control::feature_level() also knows the defaults.
  int16_t feature_level(std::string_view name) const;
  const PersistentMap<std::string, int16_t>& features() const { return features_; }
  /// See meta/format_level.h.
  int16_t format_level() const { return feature_level(kFormatFeature); }

  const security::AclSet& acls() const { return acls_; }
  const PersistentMap<std::string, UserRef>& users() const { return users_; }
  /// nullptr if unknown. Logins use broker::scram_credential(), which also knows a cluster's first users.
  const security::ScramCredential* scram_credential(std::string_view user,
                                                    security::ScramMechanism mechanism) const;
  /// Whether a user was ever stored, even if all users have been deleted since.
  bool has_had_users() const { return has_had_users_; }
  /// By id. A token stays for some time after it has expired.
  const PersistentMap<std::string, TokenRef>& tokens() const { return tokens_; }
  const security::DelegationToken* token(std::string_view id) const;
  /// Null if there are no quotas. Every change makes a new table, so equal pointers mean equal quotas.
  const std::shared_ptr<const security::QuotaTable>& quotas() const { return quotas_; }

  /// Zero until the first ClusterRecord.
  const Uuid& cluster_id() const { return cluster_id_; }
  ProducerId next_producer_id() const { return next_producer_id_; }
  BrokerEpoch next_broker_epoch() const { return next_broker_epoch_; }

  /// The last log entry that was applied; set by the code that applies entries.
  LogIndex applied_index() const { return applied_index_; }
  Term applied_term() const { return applied_term_; }
  void set_applied(LogIndex index, Term term) {
    applied_index_ = index;
    applied_term_ = term;
  }

  /// Applies `record`, and adds what it changed to `delta` if given. Error: corrupt, if the record does not
  /// fit the state (an unknown topic, a gap in the partitions, ...); the image is then unchanged.
  Status apply(const Record& record, Delta* delta = nullptr);
  Status apply(std::span<const Record> records, Delta* delta = nullptr);

 private:
  struct Applier;

  PersistentMap<std::string, TopicRef> topics_;
  PersistentMap<Uuid, TopicRef> topics_by_id_;
  PersistentMap<std::string, std::vector<std::string>> collisions_;  // names with '.' as '_' -> real names
  PersistentMap<TierKey, TierRef, HashTierKey> tiers_;
  PersistentMap<int64_t, RestorePoint> points_;
  int64_t last_point_number_ = 0;
  std::shared_ptr<const Timelines> timelines_;  // null if there are none
  PersistentMap<std::string, MirrorRef> mirrors_;
  PersistentMap<std::string, MirroredTopicRef> mirrored_topics_;
  PersistentMap<BrokerId, BrokerRef> brokers_;
  PersistentMap<ConfigResource, std::shared_ptr<const ConfigValues>, HashConfigResource> configs_;
  PersistentMap<std::string, int16_t> features_;
  security::AclSet acls_;
  PersistentMap<std::string, UserRef> users_;
  bool has_had_users_ = false;
  PersistentMap<std::string, TokenRef> tokens_;
  std::shared_ptr<const security::QuotaTable> quotas_;
  Uuid cluster_id_;
  ProducerId next_producer_id_{0};
  BrokerEpoch next_broker_epoch_{1};
  size_t partition_count_ = 0;
  LogIndex applied_index_{0};
  Term applied_term_{0};
};

/// Calls `out` with records that produce this state when they are applied to an empty image.
void for_each_record(const Image& image, const std::function<void(Record)>& out);

/// Converts the image and its applied position to a snapshot, and back. Errors: as decode_entry().
Bytes encode_snapshot(const Image& image);
Result<Image> decode_snapshot(ByteView bytes);

/// write_snapshot() passes the bytes of encode_snapshot() to `out`, in order, in pieces of about
/// kSnapshotPiece bytes (at most one record more). An error from `out` stops the writing and is returned.
inline constexpr size_t kSnapshotPiece = 256 * 1024;
Status write_snapshot(const Image& image, const std::function<Status(ByteView)>& out);

/// Reads a snapshot that arrives in pieces of any size. Buffers at most one frame besides the image.
class SnapshotReader {
 public:
  /// Errors: as decode_entry(); after an error the reader cannot be used.
  Status add(ByteView piece);
  /// Error: corrupt, if the snapshot is incomplete.
  Result<Image> finish();

 private:
  Status take_frames();
  Status take_message(ByteView message);

  Bytes pending_;
  Image image_;
  uint64_t expected_ = 0;
  uint64_t count_ = 0;
  LogIndex last_index_{0};
  Term last_term_{0};
  bool magic_seen_ = false;
  bool header_seen_ = false;
};

}  // namespace millrace::meta
