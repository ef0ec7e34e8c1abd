#include "tier/restore_points.h"

namespace millrace::tier {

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

bool is_given_up(const meta::Image& image, int64_t number) {
  if (number > image.last_point_number() || image.points().contains(number)) return false;
  bool is_replaced = image.points().empty();
  image.points().scan(number, [&](int64_t, const meta::RestorePoint& later) {
    is_replaced = later.is_finished();
    return !is_replaced;
  });
  return is_replaced;
}

Task<StoredPoints> list_points(Store store, Uuid cluster) {
  CO_TRY_ASSIGN(const Store::Objects objects, co_await store.list_all(points_folder(cluster)));
  StoredPoints points;
  for (const auto& [key, bytes] : objects) {
    const std::optional<PointName> name = point_name_of(cluster, key);
    if (name && bytes <= kRangeBytesMax) points.push_back({*name, {key, 0, static_cast<uint32_t>(bytes)}});
  }
  co_return points;
}

// A snapshot has checksums of its own.
Task<meta::Image> load_point(Store store, io::Disk& disk, meta::ObjectRange object) {
  const Result<Slice> bytes = co_await store.get(object.key, 0, object.size);
  Result<meta::Image> image = ErrorCode::unknown_server_error;
  if (bytes) {
    image = co_await run_on_disk<meta::Image>(disk, store.loop,
                                              [read = *bytes] { return meta::decode_snapshot(read.view()); });
  } else {
    image = bytes.error();
  }
  if (image) co_return image;
  co_return Error(image.code(),
                  "the restore point " + object.key + " cannot be read: " + image.error().message);
}

}  // namespace millrace::tier
