#include "cluster_fixture.h"

namespace millrace::control {
namespace {

using meta::MirrorPhase;

struct MirroringCluster : Cluster {
  MirroringCluster() : Cluster(3) {
    append({meta::FeatureLevelRecord{std::string(meta::kFormatFeature), meta::kFormatTiering}}, true);
    REQUIRE(run(ChangeMirror{.mirror = {{"m", meta::Mirror()}}}).outcome.ok());
    REQUIRE(put({.mirror = "m", .id = Uuid{{7}}, .settings = {{"retention.ms", "5"}}}, {3}) ==
            ErrorCode::none);
  }

  meta::MirroredTopic in_phase(MirrorPhase phase) {
    meta::MirroredTopic state = **image().mirrored_topics().find("t");
    state.phase = phase;
    return state;
  }
  ErrorCode put(meta::MirroredTopic state, std::vector<int32_t> epochs = {}) {
    return run(ChangeMirror{.topics = {{"t", std::move(state)}}, .source_epochs = std::move(epochs)})
        .outcome.error;
  }
  bool removes_topic() { return run(ChangeMirror{.topics = {{"t"}}}).outcome.ok(); }
};

TEST_CASE("mirror: an outdated agent changes nothing") {
  MirroringCluster c;
  const meta::MirroredTopic outdated = c.in_phase(MirrorPhase::following);
  REQUIRE(c.put(c.in_phase(MirrorPhase::draining)) == ErrorCode::none);
  CHECK(c.put(outdated) == ErrorCode::invalid_update_version);
  CHECK(c.put(c.in_phase(MirrorPhase::promoted)) == ErrorCode::invalid_request);
  REQUIRE(c.put(c.in_phase(MirrorPhase::finishing)) == ErrorCode::none);
  REQUIRE(c.put(c.in_phase(MirrorPhase::promoted)) == ErrorCode::none);
  CHECK(c.put(c.in_phase(MirrorPhase::following)) == ErrorCode::invalid_request);
  CHECK_FALSE(c.removes_topic());
}

TEST_CASE("mirror: only a resync deletes a copy") {
  MirroringCluster c;
  REQUIRE(c.put(c.in_phase(MirrorPhase::stopped)) == ErrorCode::none);
  CHECK_FALSE(c.removes_topic());
  REQUIRE(c.put(c.in_phase(MirrorPhase::resyncing)) == ErrorCode::none);
  CHECK(c.removes_topic());
  CHECK(c.image().topic("t") == nullptr);
}

TEST_CASE("mirror: a failover notes where the cluster's own leader epochs begin") {
  MirroringCluster c;
  REQUIRE(c.put(c.in_phase(MirrorPhase::sealing)) == ErrorCode::none);
  CHECK(c.image().mirrored("t")->own_epochs == std::vector{2'003});
}

struct ReversedCluster : MirroringCluster {
  ReversedCluster() {
    for (const MirrorPhase phase : {MirrorPhase::sealing, MirrorPhase::failed_over})
      REQUIRE(put(in_phase(phase)) == ErrorCode::none);
    REQUIRE(run(ChangeMirror{.mirror = {{"m"}}}).outcome.ok());
    REQUIRE(run(ChangeMirror{.mirror = {{"m", meta::Mirror()}}}).outcome.ok());
    REQUIRE(put({.mirror = "m", .id = Uuid{{7}}, .ends = {0}, .own_epochs = {4'000}}) == ErrorCode::none);
  }
};

TEST_CASE("mirror: a reversed topic fails over without a seal until it has been compared") {
  ReversedCluster c;
  REQUIRE(c.put(c.in_phase(MirrorPhase::sealing)) == ErrorCode::none);
  CHECK(c.image().mirrored("t") == nullptr);
  CHECK(c.image().topic_config("t")->at("retention.ms") == "5");
}

TEST_CASE("mirror: a reversed topic loses its own settings when it has been compared") {
  ReversedCluster c;
  meta::MirroredTopic compared = c.in_phase(MirrorPhase::following);
  compared.own_epochs.clear();
  compared.settings = {{"retention.bytes", "9"}};
  REQUIRE(c.put(compared) == ErrorCode::none);
  CHECK(*c.image().topic_config("t") == compared.settings);
}

TEST_CASE("mirror: leader epochs stay above those of the source, and snapshots keep the state") {
  MirroringCluster c;
  CHECK(c.partition("t").leader_epoch == LeaderEpoch(2'003));
  REQUIRE(c.put(c.in_phase(MirrorPhase::following), {1'500, 0}) == ErrorCode::none);
  CHECK(c.partition("t").leader_epoch == LeaderEpoch(3'500));
  CHECK(c.image().topic("t")->partitions[1].leader_epoch == LeaderEpoch(2'000));
  const meta::Image back = meta::decode_snapshot(meta::encode_snapshot(c.image())).value();
  REQUIRE((back.mirrors().contains("m") && back.mirrored("t") != nullptr));
  CHECK(*back.mirrored("t") == *c.image().mirrored("t"));
}

}  // namespace
}  // namespace millrace::control
