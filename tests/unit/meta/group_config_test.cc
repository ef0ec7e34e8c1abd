#include "meta/group_config.h"

#include "meta/config_view.h"
#include "support/catch.h"

namespace millrace::meta {

TEST_CASE("group config: the strategies of share.auto.offset.reset") {
  CHECK(parse_offset_reset("earliest")->kind == OffsetReset::Kind::earliest);
  CHECK(parse_offset_reset("by_duration:pt1h")->duration_ms == 3'600'000);
  CHECK(parse_offset_reset("by_duration:P1DT2M3.5S")->duration_ms == 86'523'500);
  CHECK(!parse_offset_reset("none").ok());
  for (const std::string duration :
       {"", "P", "PT", "1H", "P1H", "PTS", "PT-1S", "PT1.2.3S", "PT1S1M", "P99999999999D"}) {
    INFO(duration);
    CHECK(!parse_offset_reset("by_duration:" + duration).ok());
  }
}

TEST_CASE("group config: a group's value overrides the broker's") {
  Image image;
  REQUIRE(image.apply(ConfigRecord{{ResourceType::group, "g"}, "share.isolation.level", " read_uncommitted"})
              .ok());
  REQUIRE(image.apply(ConfigRecord{{ResourceType::group, "g"}, "streams.num.standby.replicas", "2"}).ok());
  const ConfigValues file{{"group.streams.num.standby.replicas", "1"}};
  const ConfigView view(image, BrokerId(1), file);
  CHECK(!share_group_config(view, "g").read_committed);
  CHECK(share_group_config(view, "h").read_committed);
  CHECK(streams_group_config(view, "g").standby_replicas == 2);
  CHECK(streams_group_config(view, "h").standby_replicas == 1);
  CHECK(membership_config(view, "g", "share").size_max == 200);
}

}  // namespace millrace::meta
