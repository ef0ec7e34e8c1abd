#include "tier/restore_points.h"

#include "tier/manifest.h"
#include "tier/object_names.h"

namespace millrace::tier {
namespace {

constexpr size_t kListedPointsMax = 1'000'000;

void list_points_after(io::Loop& loop, io::ObjectStore& store, const Uuid& cluster, const std::string& after,
                       const std::shared_ptr<RestorePoints>& found,
                       const io::ObjectStore::Done<RestorePoints>& done) {
  store.list(points_folder(cluster), after, loop,
             [&loop, &store, cluster, found, done](const Result<io::ObjectListing>& listing) {
               if (!listing) return done(listing.error());
               for (const auto& [key, bytes] : listing->objects) {
                 const std::optional<PointName> name = point_name_of(cluster, key);
                 if (name && bytes <= kRangeBytesMax)
                   (*found)[name->number] = {name->time_ms, {key, 0, static_cast<uint32_t>(bytes)}};
               }
               if (listing->next.empty()) return done(std::move(*found));
               if (found->size() > kListedPointsMax)
                 return done(Error(ErrorCode::limit_exceeded, "there are too many restore points"));
               list_points_after(loop, store, cluster, listing->next, found, done);
             });
}

}  // namespace

RestorePoints finished_points(const meta::Image& image) {
  RestorePoints points;
  image.points().for_each([&](int64_t number, const meta::RestorePoint& point) {
    if (point.is_finished()) points[number] = point;
  });
  return points;
}

void list_points(io::Loop& loop, io::ObjectStore& store, const Uuid& cluster,
                 io::ObjectStore::Done<RestorePoints> done) {
  list_points_after(loop, store, cluster, "", std::make_shared<RestorePoints>(), done);
}

// A snapshot has checksums of its own.
void load_point(io::Loop& loop, io::Disk& disk, io::ObjectStore& store, const meta::RestorePoint& point,
                io::ObjectStore::Done<meta::Image> done) {
  const auto fail = [done, key = point.object.key](const Error& error) {
    done(Error(error.code, "the restore point " + key + " cannot be read: " + error.message));
  };
  store.get(point.object.key, 0, std::max<size_t>(point.object.size, 1), {}, loop,
            [&loop, &disk, done, fail](const Result<Slice>& bytes) {
              if (!bytes) return fail(bytes.error());
              const auto image = std::make_shared<Result<meta::Image>>(ErrorCode::unknown_server_error);
              disk.run(
                  loop, [image, bytes = *bytes] { *image = meta::decode_snapshot(bytes.view()); },
                  [image, done, fail] { *image ? done(std::move(*image)) : fail(image->error()); });
            });
}

}  // namespace millrace::tier
