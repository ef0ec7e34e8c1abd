// The claims by which the copies of a cluster notice each other in their folder of the store. A claim is an object that is named
// after a timeline (meta/timelines.h). It has the ancestry up to that timeline, big-endian:
//
//   for each timeline: id u64, last point number i64 | CRC-32C u32
#pragma once

#include <map>
#include <set>

#include "tier/restore_points.h"

namespace millrace::tier {

using Ancestry = std::vector<meta::Timeline>;

/// Stands for a history that has stayed in the timeline `id` when this cluster's disks were copied, and has no claim of its own.
/// A cluster that finds its objects, or runs on a copy of its disks, claims it on its behalf.
constexpr meta::TimelineId continuation_of(meta::TimelineId id) {
  return meta::TimelineId(~id.v);
}

/// The ancestry of the history that has stayed in the timeline `id` of `own`, and has all its points.
Ancestry with_continuation(const Ancestry& own, meta::TimelineId id);

/// A listing of the claims.
struct Claims {
  std::map<meta::TimelineId, uint64_t> sizes{};
  std::set<meta::TimelineId> retired{};
};

/// What the claims mean for one cluster.
struct Ownership {
  std::set<meta::TimelineId> foreign{};      ///< without the retired ones
  std::vector<meta::TimelineId> outdated{};  ///< own claims that later ones have replaced
  bool is_claimed = false;                   ///< the listing has one of its claims
  bool is_retired = false;                   ///< another copy has taken the folder over

  bool may_delete() const { return is_claimed && !is_retired && foreign.empty(); }
};
Ownership ownership_of(const meta::Timelines& own, const Claims& claims);

/// Whether the history with this ancestry has begun the point.
bool is_point_of(const Ancestry& ancestry, const PointName& point);

/// Whether one of the `claimed` histories has been in the timeline `id`.
bool has_been_in(const std::vector<Ancestry>& claimed, meta::TimelineId id);
/// Whether the point is of this cluster or a copy of its disks, and not of another cluster that had the same id.
bool is_point_of_relative(const Ancestry& own, const std::vector<Ancestry>& claimed, const PointName& point);

/// The restore points of one copy of a cluster, including those that it shares with others.
struct History {
  meta::TimelineId id;  ///< its latest timeline
  bool is_retired = false;
  StoredPoints points{};
};
/// `claimed` has the content of each claim. Histories without points are left out.
std::vector<History> histories_of(const std::vector<Ancestry>& claimed,
                                  const std::set<meta::TimelineId>& retired, const StoredPoints& points);
/// The history for a restore of the newest point up to `at_ms`, or of all with -1. `wanted` is the operator's choice, or
/// kRootTimeline. Errors: resource_not_found; invalid_request, with a list, if the histories have different points.
Result<History> choose_history(const std::vector<History>& histories, meta::TimelineId wanted, int64_t at_ms);

/// Claims the last timeline of `ancestry`.
Task<> store_claim(Store store, Uuid cluster, Ancestry ancestry);
Task<Claims> list_claims(Store store, Uuid cluster);
/// The content of the listed claims, without those that are lost or damaged.
Task<std::vector<Ancestry>> read_claims(Store store, Uuid cluster, Claims claims);
/// Needs no metadata.
Task<std::vector<History>> read_histories(Store store, Uuid cluster);

}  // namespace millrace::tier
