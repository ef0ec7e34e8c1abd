// Which coordinators go on when the metadata change.
#include "broker/groups/group_shards.h"

#include "support/catch.h"
#include "support/partition_rig.h"

namespace millrace::broker {

TEST_CASE("a coordinator goes on in its own epoch of its own partition", "[groups]") {
  partition::rig::Rig one;
  partition::rig::Rig other;
  one.lead();
  other.lead();
  GroupRunner::Environment environment{&one.loop, &one.disk, &one.clock, Trace()};
  const auto runner = std::make_shared<GroupRunner>(std::move(environment), one.partition, [] {
    return std::make_unique<group::GroupShard>(group::GroupLimits(), Trace());
  });
  const Coordinators::Shard shard{runner, LeaderEpoch(5)};
  CHECK(shard.continues(one.partition, LeaderEpoch(5)));
  // Another broker led in epoch 6, which no image showed: what it wrote is to be read.
  CHECK_FALSE(shard.continues(one.partition, LeaderEpoch(7)));
  CHECK_FALSE(shard.continues(other.partition, LeaderEpoch(5)));
  CHECK_FALSE(Coordinators::Shard{nullptr, LeaderEpoch(5)}.continues(one.partition, LeaderEpoch(5)));
}

TEST_CASE("coordinators are told of topics that come and go, and of settings", "[groups]") {
  const Uuid first{{1}};
  const Uuid second{{2}};
  meta::Image before;
  REQUIRE(before.apply(meta::TopicRecord{"t", first}).ok());
  const auto change = [&](std::vector<meta::Record> records) {
    meta::Delta delta;
    meta::Image after = before;
    REQUIRE(after.apply(records, &delta).ok());
    return coordinator_news(delta, before, std::make_shared<const meta::Image>(after));
  };
  CHECK_FALSE(change({meta::NoOpRecord{}}).any);
  CHECK(change({meta::PartitionRecord{first, PartitionId(0), {}}}).any);
  CHECK(change({meta::TopicRecord{"u", second}}).any);
  CHECK(change({meta::TopicRecord{"u", second}}).removed.empty());
  const auto recreated = change({meta::RemoveTopicRecord{first}, meta::TopicRecord{"t", second}});
  CHECK(recreated.any);
  CHECK(recreated.removed == std::vector<std::string>{"t"});
  CHECK(change({meta::ConfigRecord{{meta::ResourceType::topic, "t"}, "max.message.bytes", "5"}}).any);
}

}  // namespace millrace::broker
