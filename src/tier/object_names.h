// The keys of tiered storage. Ids and numbers in the name of an object are hexadecimal, so that names sort by sequence.
//
//   CLUSTER/brokers/ID-RANDOM                                    the other brokers must find it in their store
//   CLUSTER/markers/RANDOM                                       by this a node recognizes the store (io/marked_store.h)
//   CLUSTER/timelines/TIMELINE.claim                             see claims.h; or .retired
//   CLUSTER/points/NUMBER-TIME-TIMELINE.point                    a restore point
//   CLUSTER/t/TOPIC_ID/PARTITION/SEQUENCE-TIMELINE-RANDOM.piece  or .page, or .manifest
//
// A timeline has 16 digits. In the root timeline, a point has none, and the other objects have 8 digits without a meaning.
#pragma once

#include <optional>
#include <string>

#include "base/ids.h"
#include "base/uuid.h"
#include "meta/timelines.h"

namespace millrace::tier {

inline constexpr std::string_view kPieceSuffix = ".piece";
inline constexpr std::string_view kPageSuffix = ".page";
inline constexpr std::string_view kManifestSuffix = ".manifest";
inline constexpr std::string_view kClaimSuffix = ".claim";
inline constexpr std::string_view kRetiredSuffix = ".retired";

std::string cluster_folder(const Uuid& cluster);
/// nullopt if `folder` is not a result of cluster_folder().
std::optional<Uuid> cluster_of(std::string_view folder);
std::string brokers_folder(const Uuid& cluster);
/// What all keys of the broker begin with.
std::string broker_prefix(const Uuid& cluster, BrokerId id);
std::string broker_key(const Uuid& cluster, BrokerId id, uint64_t random);
std::string partition_folder(const Uuid& cluster, const Uuid& topic, PartitionId partition);
/// All keys of this sequence begin with the result.
std::string sequence_prefix(std::string_view folder, int64_t sequence);
std::string object_key(std::string_view folder, int64_t sequence, meta::TimelineId timeline, uint64_t random,
                       std::string_view suffix);
struct ObjectName {
  int64_t sequence = 0;
  meta::TimelineId timeline{};
};
/// nullopt if `key` is not a result of object_key() for this folder.
std::optional<ObjectName> object_name_of(std::string_view folder, std::string_view key);

/// The partition that has written an object.
struct ObjectOwner {
  Uuid topic;
  PartitionId partition;
};
/// nullopt if `key` does not begin with a result of partition_folder().
std::optional<ObjectOwner> owner_of(std::string_view key);

struct PointName {
  int64_t number = 0;
  int64_t time_ms = 0;
  meta::TimelineId timeline{};
};
std::string points_folder(const Uuid& cluster);
std::string point_key(const Uuid& cluster, PointName name);
/// nullopt if `key` is not a result of point_key() for this cluster.
std::optional<PointName> point_name_of(const Uuid& cluster, std::string_view key);

std::string timeline_text(meta::TimelineId id);
std::string timelines_folder(const Uuid& cluster);
std::string timeline_key(const Uuid& cluster, meta::TimelineId id, std::string_view suffix);
/// nullopt if `key` is not a result of timeline_key() for this cluster and suffix.
std::optional<meta::TimelineId> timeline_of(const Uuid& cluster, std::string_view key,
                                            std::string_view suffix);

}  // namespace millrace::tier
