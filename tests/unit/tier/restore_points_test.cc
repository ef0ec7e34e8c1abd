#include "tier/restore_points.h"

#include "support/catch.h"

namespace millrace::tier {
namespace {

using Numbers = std::vector<int64_t>;

meta::RestorePoint finished_at(int64_t time_ms, int64_t expires_with = 0) {
  return {time_ms, {"point"}, expires_with};
}

meta::RestorePoint begun_at(int64_t time_ms) {
  return {time_ms};
}

/// The points get the numbers 1, 2 and so on.
meta::Image image_with(const std::vector<meta::RestorePoint>& points) {
  meta::Image image;
  for (int64_t number = 0; const meta::RestorePoint& point : points)
    REQUIRE(image.apply(meta::PointRecord{++number, point}).ok());
  return image;
}

Numbers expired_among(const std::vector<meta::RestorePoint>& points, const PointExpiry& expiry) {
  const meta::Image image = image_with(points);
  return expired_points(image, finished_points(image), expiry);
}

TEST_CASE("expiry: the newest finished point stays while backups are on", "[backup]") {
  const std::vector points{finished_at(10), finished_at(20), begun_at(30)};
  CHECK(expired_among(points, {15, 15}) == Numbers{1});
  CHECK(expired_among(points, {99, 99}) == Numbers{1});
  CHECK(expired_among(points, {99, 99, false}) == Numbers{1, 2, 3});
}

TEST_CASE("expiry: an unfinished first point stays until a later one is finished", "[backup]") {
  CHECK(expired_among({begun_at(10)}, {99, 99}).empty());
  CHECK(expired_among({begun_at(10), begun_at(20)}, {99, 99}).empty());
  CHECK(expired_among({begun_at(10), finished_at(20)}, {99, 99}) == Numbers{1});
}

TEST_CASE("expiry: a point stays while it may still be written", "[backup]") {
  CHECK(expired_among({begun_at(10), finished_at(20)}, {99, 5}).empty());
  CHECK(expired_among({begun_at(10)}, {99, 5, false}).empty());
}

TEST_CASE("expiry: points expire in their order, whatever their times say", "[backup]") {
  CHECK(expired_among({finished_at(50), finished_at(10), finished_at(60)}, {20, 20}).empty());
}

TEST_CASE("expiry: the source of a restored topic waits for the points before that restore", "[backup]") {
  const std::vector points{finished_at(10), finished_at(20, 3), finished_at(30), finished_at(40)};
  CHECK(expired_among(points, {25, 25}) == Numbers{1});
  CHECK(expired_among(points, {35, 35}) == Numbers{1, 2, 3});
}

TEST_CASE("expiry: the object of a forgotten point stays while a restore would take it", "[backup]") {
  meta::Image image = image_with({finished_at(10), begun_at(20), begun_at(30)});
  REQUIRE(image.apply(meta::PointRecord{2}).ok());
  CHECK_FALSE(is_given_up(image, 1));
  CHECK_FALSE(is_given_up(image, 2));
  REQUIRE(image.apply(meta::PointRecord{3, finished_at(30)}).ok());
  CHECK(is_given_up(image, 2));
  CHECK_FALSE(is_given_up(image, 4));
}

}  // namespace
}  // namespace millrace::tier
