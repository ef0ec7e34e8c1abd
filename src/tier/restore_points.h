// Finds and reads the restore points of a cluster, and decides which have expired. Call the functions that take a `loop` on that
// loop, where `done` runs later.
#pragma once

#include <map>

#include "io/disk.h"
#include "io/object_store.h"
#include "meta/image.h"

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

/// Whether a chain of restores keeps the oldest finished point: each took a point from before the restore that preceded it. A single
/// restore keeps a point for one more retention at most, so this is true only when a second one has passed.
bool is_held_by_restores(const RestorePoints& points, int64_t now_ms, int64_t retention_ms);

/// The points in the store, which needs no metadata. Their ranges lack the checksum.
void list_points(io::Loop& loop, io::ObjectStore& store, const Uuid& cluster,
                 io::ObjectStore::Done<RestorePoints> done);
/// Decodes the point on a thread of `disk`. Errors: corrupt, unsupported_version, and those of the store.
void load_point(io::Loop& loop, io::Disk& disk, io::ObjectStore& store, const meta::RestorePoint& point,
                io::ObjectStore::Done<meta::Image> done);

}  // namespace millrace::tier
