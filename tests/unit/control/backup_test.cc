#include "cluster_fixture.h"

namespace millrace::control {
namespace {

struct BackedUpCluster : Cluster {
  BackedUpCluster() : Cluster(3, {{"remote.log.storage.system.enable", "true"}}) {
    append({meta::FeatureLevelRecord{std::string(meta::kFormatFeature), meta::kFormatTiering}}, true);
    create("t", {{1, 2, 3}});
    upload({.end = Offset(10), .epochs = {{LeaderEpoch(0), Offset(0)}}});
  }

  void upload(meta::TierState state) {
    const meta::TierRef known = image().tier(key("t").topic, PartitionId(0));
    const int64_t base = known ? known->sequence : 0;
    state.sequence = base + 1;
    state.manifest.key = "manifest " + std::to_string(state.sequence);
    REQUIRE(run(CommitTier{CommitTier::Change::replace,
                           {key("t").topic, PartitionId(0), state},
                           partition("t").leader,
                           partition("t").leader_epoch,
                           base})
                .outcome.ok());
  }
  ErrorCode point(int64_t number, const char* object) {
    return run(CommitPoints{{{number, meta::RestorePoint{0, {object}}}}}).outcome.error;
  }
  /// Creates "b", which ends at offset 8 of "t".
  ErrorCode branch(int64_t from_point = 0) {
    RestoreTopics request{{}, key("t").topic, from_point};
    const meta::Cut cut{Offset(6), Offset(8), LeaderEpoch(0), LeaderEpoch(0)};
    const std::vector<meta::Record> records{
        meta::TopicRecord{"b", branch_id}, meta::PartitionRecord{branch_id, PartitionId(0), partition("t")},
        meta::TierRecord{branch_id, PartitionId(0), meta::TierState().cut_at(cut)}};
    REQUIRE(request.wanted.apply(records).ok());
    return run(request).outcome.error;
  }

  const Uuid branch_id{{0xb}};
};

TEST_CASE("backup: only the point that was begun last can be finished") {
  BackedUpCluster c;
  CHECK(c.point(5, "object") == ErrorCode::invalid_update_version);
  REQUIRE((c.point(5, "") == ErrorCode::none && c.point(6, "") == ErrorCode::none));
  CHECK(c.point(5, "object") == ErrorCode::invalid_update_version);
  CHECK(c.point(6, "object") == ErrorCode::none);
  CHECK(c.point(6, "another object") == ErrorCode::invalid_update_version);
  CHECK(c.image().points().size() == 1);

  REQUIRE(c.run(CommitPoints{{{6}}}).outcome.ok());
  CHECK(c.point(6, "") == ErrorCode::invalid_update_version);
  CHECK(meta::decode_snapshot(meta::encode_snapshot(c.image()))->last_point_number() == 6);
  CHECK(c.branch(6) == ErrorCode::invalid_update_version);
}

TEST_CASE("backup: the point of a restored topic outlives the points that do not know that topic") {
  BackedUpCluster c;
  for (const int64_t number : {1, 2, 3}) {
    if (number == 3) REQUIRE(c.branch(1) == ErrorCode::none);
    REQUIRE((c.point(number, "") == ErrorCode::none && c.point(number, "object") == ErrorCode::none));
  }
  CHECK(c.run(CommitPoints{{{1}}}).outcome.error == ErrorCode::invalid_update_version);
  CHECK(c.run(CommitPoints{{{1}, {2}}}).outcome.ok());
  CHECK(c.image().points().size() == 1);
}

TEST_CASE("backup: the loan of a restored topic lasts as long as a point does not know that topic") {
  BackedUpCluster c;
  c.append({meta::FeatureLevelRecord{std::string(meta::kFormatFeature), meta::kFormatTimelines}}, true);
  const auto loans = [&](int64_t number) { return c.image().points().find(number)->loans.size(); };
  for (const int64_t number : {1, 2})
    REQUIRE((c.point(number, "") == ErrorCode::none && c.point(number, "object") == ErrorCode::none));
  REQUIRE((c.point(3, "") == ErrorCode::none && c.branch(1) == ErrorCode::none));
  CHECK(c.run(CommitPoints{{{1}}}).outcome.ok());
  SECTION("the newest point is finished") {
    REQUIRE(c.point(3, "object") == ErrorCode::none);
    CHECK((loans(2) == 0 && loans(3) == 1));
    CHECK(*meta::decode_snapshot(meta::encode_snapshot(c.image()))->points().find(3) ==
          *c.image().points().find(3));
  }
  SECTION("it is given up") {
    REQUIRE(c.point(4, "") == ErrorCode::none);
    CHECK((loans(2) == 1 && loans(4) == 0));
  }
}

TEST_CASE("backup: one of several requests begins the next timeline") {
  BackedUpCluster c;
  c.append({meta::FeatureLevelRecord{std::string(meta::kFormatFeature), meta::kFormatTimelines}}, true);
  REQUIRE(c.point(7, "") == ErrorCode::none);
  for (const uint64_t id : {5U, 6U})
    REQUIRE(c.run(CommitPoints{.timeline = meta::TimelineId(id)}).outcome.ok());
  CHECK(c.image().timelines().ancestry == std::vector<meta::Timeline>{{meta::TimelineId(5), 7}});
  CHECK(meta::decode_snapshot(meta::encode_snapshot(c.image()))->timelines() == c.image().timelines());
}

TEST_CASE("backup: a branch gets the current objects of its source, if they still reach its cut") {
  BackedUpCluster c;
  meta::TierState next{.end = Offset(20), .epochs = {{LeaderEpoch(0), Offset(0)}}};
  bool reaches = false;
  SECTION("further records") {
    reaches = true;
  }
  SECTION("a new upload that has not come so far") {
    next.end = Offset(7);
  }
  SECTION("another history") {
    next.epochs.push_back({LeaderEpoch(1), Offset(7)});
  }
  SECTION("compaction beyond the cut") {
    next.compacted_end = Offset(9);
  }
  c.upload(next);
  REQUIRE(c.branch() == (reaches ? ErrorCode::none : ErrorCode::invalid_update_version));
  if (!reaches) return;

  const meta::TierState state = *c.image().tier(c.branch_id, PartitionId(0));
  CHECK((state.manifest.key == "manifest 2" && state.sequence == 0 && state.end == Offset(6)));
  CHECK(state.borrowed == meta::Borrowed{Offset(6), Offset(6), {c.key("t").topic}});
  CHECK(c.partition("b").leader_epoch.v == meta::Cut::kEpochGap);
  CHECK(c.set_config({meta::ResourceType::topic, "b"}, "remote.storage.enable", "true").error ==
        ErrorCode::invalid_config);
}

TEST_CASE("backup: a topic's backup does not become its tier") {
  BackedUpCluster c;
  REQUIRE(c.set_config({meta::ResourceType::topic, "t"}, "remote.storage.enable", "true").ok());
  CHECK(*c.image().tier(c.key("t").topic, PartitionId(0)) == meta::TierState{.sequence = 2});
}

}  // namespace
}  // namespace millrace::control
