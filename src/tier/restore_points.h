// Finds and reads the restore points of a cluster in the object store. Call the functions on `loop`, where `done` runs later.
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
/// The points in the store, which needs no metadata. Their ranges lack the checksum.
void list_points(io::Loop& loop, io::ObjectStore& store, const Uuid& cluster,
                 io::ObjectStore::Done<RestorePoints> done);
/// Decodes the point on a thread of `disk`. Errors: corrupt, unsupported_version, and those of the store.
void load_point(io::Loop& loop, io::Disk& disk, io::ObjectStore& store, const meta::RestorePoint& point,
                io::ObjectStore::Done<meta::Image> done);

}  // namespace millrace::tier
