// Finds and reads the restore points of a cluster, and decides which have expired.
#pragma once

#include <map>

#include "io/disk.h"
#include "meta/image.h"
#include "tier/object_names.h"
#include "tier/store.h"

namespace millrace::tier {

/// By number.
using RestorePoints = std::map<int64_t, meta::RestorePoint>;

/// The finished points of the metadata.
RestorePoints finished_points(const meta::Image& image);

/// Times are those of the wall clock.
struct PointExpiry {
  int64_t made_until_ms = 0;       ///< later points are within the retention
  int64_t abandoned_until_ms = 0;  ///< a later point that is unfinished may still be being written
  bool keeps_newest = true;        ///< false if backups are switched off
};
/// The numbers of the points that can be removed from the metadata now, in ascending order. `finished` are the image's finished_points().
std::vector<int64_t> expired_points(const meta::Image& image, const RestorePoints& finished,
                                    const PointExpiry& expiry);

struct StoredPoint {
  PointName name;
  meta::ObjectRange object{};  ///< without the checksum
};
/// In the order of their numbers.
using StoredPoints = std::vector<StoredPoint>;

/// Whether the object of a point that the cluster has begun can be deleted. An unfinished point may be in the store all the same, and
/// a restore takes it if there is no later one.
bool is_given_up(const meta::Image& image, int64_t number);

/// The points of all timelines. Needs no metadata.
Task<StoredPoints> list_points(Store store, Uuid cluster);
/// Decodes the point on a thread of `disk`. Errors: corrupt, unsupported_version, and those of the store.
Task<meta::Image> load_point(Store store, io::Disk& disk, meta::ObjectRange object);

}  // namespace millrace::tier
