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

std::vector<int64_t> expired_points(const meta::Image& image, const RestorePoints& finished,
                                    const PointExpiry& expiry) {
  // An unfinished point may be in the store all the same, and a restore takes it if there is no later one.
  const int64_t first_kept = finished.empty() ? 0 : finished.rbegin()->first;
  std::vector<int64_t> expired;
  bool is_over = false;  // points expire in their order, whatever their times say
  int64_t must_go = 0;   // with the points so far
  size_t removable = 0;
  image.points().for_each([&](int64_t number, const meta::RestorePoint& point) {
    // This matters only if backups are off or a later point is finished, because `first_kept` covers the other cases.
    const bool may_be_written = !point.is_finished() && point.time_ms > expiry.abandoned_until_ms;
    if (!is_over && number > must_go) removable = expired.size();
    is_over = is_over || point.time_ms > expiry.made_until_ms || may_be_written ||
              (expiry.keeps_newest && number >= first_kept);
    if (!is_over) expired.push_back(number);
    must_go = std::max(must_go, point.expires_with);
  });
  if (is_over) expired.resize(removable);
  return expired;
}

bool is_held_by_restores(const RestorePoints& points, int64_t now_ms, int64_t retention_ms) {
  if (points.empty()) return false;
  const auto awaited = points.find(points.begin()->second.expires_with);
  if (awaited == points.end() || std::next(awaited) == points.end()) return false;
  return awaited != points.begin() && (now_ms - awaited->second.time_ms) / 2 > retention_ms;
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
