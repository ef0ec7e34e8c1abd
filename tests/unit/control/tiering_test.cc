#include "cluster_fixture.h"

namespace millrace::control {
namespace {

TEST_CASE("tiering: only the current leader changes the current state") {
  Cluster c(3, {{"remote.log.storage.system.enable", "true"}});
  c.create("t", {{1, 2, 3}});
  const auto set = [&](const char* key, const char* value) {
    return c.set_config({meta::ResourceType::topic, "t"}, key, value).error;
  };
  CHECK(set("remote.storage.enable", "true") == ErrorCode::invalid_config);
  c.append({meta::FeatureLevelRecord{std::string(meta::kFormatFeature), meta::kFormatTiering}}, true);
  REQUIRE(set("remote.storage.enable", "true") == ErrorCode::none);

  const PartitionKey key = c.key("t");
  const auto upload = [&](int64_t base) {
    const meta::TierState next{
        .sequence = base + 1, .end = Offset(10 * (base + 1)), .epochs = {{LeaderEpoch(0), Offset(0)}}};
    return CommitTier{CommitTier::Change::replace,
                      {key.topic, key.partition, next},
                      c.partition("t").leader,
                      c.partition("t").leader_epoch,
                      base};
  };
  const auto state = [&] { return *c.image().tier(key.topic, key.partition); };
  REQUIRE(c.run(upload(0)).outcome.ok());
  CHECK(c.run(upload(0)).outcome.error == ErrorCode::invalid_update_version);
  CHECK(*meta::decode_snapshot(meta::encode_snapshot(c.image()))->tier(key.topic, key.partition) == state());
  const CommitTier late = upload(1);

  SECTION("a former leader") {
    c.crash(1);
    CHECK(c.run(late).outcome.error == ErrorCode::not_leader_or_follower);
    CHECK(c.run(upload(1)).outcome.ok());
  }
  SECTION("an upload does not bring deleted records back") {
    CommitTier deletion = late;
    deletion.change = CommitTier::Change::move_start;
    deletion.record.state = {.start = Offset(5)};
    REQUIRE((c.run(deletion).outcome.ok() && c.run(late).outcome.ok()));
    CHECK((state().start == Offset(5) && state().end == Offset(20)));
  }
  SECTION("tiering was switched off and on") {
    REQUIRE(set("remote.log.delete.on.disable", "true") == ErrorCode::none);
    for (const char* value : {"false", "true"}) {
      REQUIRE(set("remote.storage.enable", value) == ErrorCode::none);
      CHECK((!c.run(late).outcome.ok() && state().empty()));
    }
  }
  SECTION("the state of an existing topic is not forgotten") {
    CHECK(c.run(CommitTier{CommitTier::Change::forget, {key.topic, key.partition}}).outcome.error ==
          ErrorCode::invalid_request);
  }
}

}  // namespace
}  // namespace millrace::control
