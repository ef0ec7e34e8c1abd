#include "group/share/share_assignor.h"
#include "group/share/share_protocol.h"
#include "unit/group/shard_host.h"

namespace millrace::group {
namespace {

/// The share group "g", whose members subscribe to the topic "t".
struct ShareHost : testing::ShardHost {
  ShareHost() : ShardHost(GroupLimits()), topic(add_topic("t", 4)) {}

  ShareHeartbeatReply beat(const std::string& member, int32_t epoch) {
    wire::ShareGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = member;
    request.member_epoch = epoch;
    if (epoch == 0) request.subscribed_topic_names = std::vector<std::string>{"t"};
    send(request, {});
    return only_reply<ShareHeartbeatReply>();
  }
  template <class Request>
  ShareStateReply ask(const Request& request) {
    send(request, {});
    return only_reply<ShareStateReply>();
  }
  void finish(const ShareWork& work) { REQUIRE(ask(ShareWorkDone{work, true}).status.ok()); }
  ErrorCode delete_group() {
    send(DeleteGroupsRequest{{"g"}}, {});
    return static_cast<ErrorCode>(only_reply<DeleteGroupsResponse>().results.at(0).error_code);
  }
  static size_t assigned(const ShareHeartbeatReply& reply) {
    return partition_set(reply.response.assignment.value().topic_partitions).size();
  }

  const Uuid topic;
};

TEST_CASE("share group: members get partitions at once, and those of an expired member") {
  ShareHost h;
  const ShareHeartbeatReply first = h.beat("a", 0);
  CHECK(h.assigned(first) == 4);
  CHECK(first.work.partitions.size() == 4);
  h.finish(first.work);
  h.advance(1'000);
  const ShareHeartbeatReply second = h.beat("b", 0);
  CHECK(h.assigned(second) == 2);
  CHECK(second.work.partitions.empty());
  CHECK(h.assigned(h.beat("a", 2)) == 2);
  h.reload();
  CHECK(h.assigned(h.beat("a", 2)) == 2);  // the response was lost
  CHECK(h.beat("a", 4).response.error_code == 110);
  CHECK(h.beat("c", 3).response.error_code == 25);
  h.advance(30'000);
  const size_t records = h.log.size();
  CHECK(!h.beat("a", 3).response.assignment);
  CHECK(h.log.size() == records);
  h.advance(16'000);
  CHECK(h.assigned(h.beat("a", 3)) == 4);
}

TEST_CASE("share group: partitions are assigned again if the end of a member's removal is lost") {
  ShareHost h;
  h.finish(h.beat("a", 0).work);
  h.advance(1'000);
  h.beat("b", 0);
  CHECK(h.assigned(h.beat("a", 2)) == 2);
  h.beat("b", -1);
  h.log.pop_back();
  h.reload();
  h.advance(30'000);
  h.beat("a", 3);
  h.advance(16'000);
  CHECK(h.assigned(h.beat("a", 0)) == 4);
}

TEST_CASE("share group: new partitions are initialized until that has succeeded") {
  ShareHost h;
  h.finish(h.beat("a", 0).work);
  h.advance(1'000);
  h.add_topic("t", 6);
  const ShareHeartbeatReply grown = h.beat("a", 2);
  CHECK(h.assigned(grown) == 6);
  CHECK(h.beat("a", 3).work.partitions.empty());  // under way
  h.ask(ShareWorkDone{grown.work, false});
  CHECK(h.beat("a", 3).work.partitions.size() == 2);
  h.reload();
  h.finish(h.beat("a", 3).work);
  CHECK(h.beat("a", 3).work.partitions.empty());
}

TEST_CASE("share group: added partitions begin at offset 0, however often they are initialized") {
  ShareHost h;
  const auto starts = [](const ShareWork& work) {
    std::vector<int64_t> list;
    for (const auto& [at, start] : work.partitions) list.push_back(start);
    return list;
  };
  SECTION("the first initialization is not confirmed") {
    CHECK(starts(h.beat("a", 0).work) == std::vector<int64_t>{-1, -1, -1, -1});
  }
  SECTION("it is confirmed") {
    h.finish(h.beat("a", 0).work);
  }
  SECTION("the group began with the offset of one partition") {
    h.finish(h.ask(ResetShareState{"g", {{{h.topic, 1}, 7}}}).work);
  }
  h.beat("a", -1);
  h.add_topic("t", 6);
  for (int i = 0; i < 3; ++i) {
    h.reload();
    const ShareWork work = h.beat("a", 0).work;  // the first member has all states checked
    CHECK(starts(work) == std::vector<int64_t>{-1, -1, -1, -1, 0, 0});
    if (i > 0) h.finish(work);
    h.beat("a", -1);
  }
  h.finish(h.ask(RemoveShareState{"g"}).work);  // the topic is new to the group again
  CHECK(starts(h.beat("a", 0).work) == std::vector<int64_t>(6, -1));
}

TEST_CASE("share group: a request whose records are refused does not delay the next one") {
  ShareHost h;
  h.finish(h.beat("a", 0).work);
  h.beat("a", -1);
  h.refuse_appends = true;
  SECTION("join") {
    wire::ShareGroupHeartbeatRequest join;
    join.group_id = "g";
    join.member_id = "a";
    join.subscribed_topic_names = std::vector<std::string>{"t"};
    h.send(join, {});
  }
  SECTION("removal") {
    h.send(RemoveShareState{"g"}, {});
  }
  h.refuse_appends = false;
  CHECK(h.beat("a", 0).work.partitions.size() == 4);
}

TEST_CASE("share group: nobody joins while state is reset or removed, also after a failover") {
  ShareHost h;
  h.finish(h.beat("a", 0).work);
  const ResetShareState reset{"g", {{{h.topic, 0}, 7}}};
  CHECK(h.ask(reset).status.code() == ErrorCode::non_empty_group);
  h.beat("a", -1);
  const ShareWork resetting = h.ask(reset).work;
  CHECK(resetting.state_epoch == 4);
  CHECK(h.beat("a", 0).response.error_code == 14);
  h.finish(resetting);

  CHECK(h.delete_group() == kShareStateRemains);
  CHECK(h.ask(RemoveShareState{"g"}).work.removes);
  h.reload();
  CHECK(h.beat("a", 0).work.partitions.empty());
  h.advance(ShareWork::kTimeoutMs);
  const ShareHeartbeatReply refused = h.beat("a", 0);
  CHECK(refused.response.error_code == 14);
  h.finish(refused.work);
  CHECK(h.delete_group() == ErrorCode::none);
  h.reload();
  CHECK(h.delete_group() == ErrorCode::group_id_not_found);
}

TEST_CASE("share group: the assignment covers all partitions and members, and is sticky") {
  ShareHost h;
  h.add_topic("u", 3);
  const std::vector<std::string> topics{"missing", "t", "u"};
  std::vector<PartitionSet> before;
  for (size_t count = 1; count <= 20; ++count) {
    before.resize(count);
    std::vector<ShareSubscriber> members;
    for (const PartitionSet& previous : before) members.push_back({topics, previous});
    const std::vector<PartitionSet> after = assign_shares(members, h.image);
    std::map<TopicIdPartition, size_t> readers;
    for (size_t m = 0; m < count; ++m) {
      CHECK(after[m].size() >= std::max<size_t>(7 / count, 1));
      for (const TopicIdPartition& partition : after[m]) {
        CHECK(++readers[partition] <= (count + 6) / 7);
        CHECK((m + 1 == count || has_partition(before[m], partition)));
      }
    }
    CHECK(readers.size() == 7);
    before = after;
  }
}

}  // namespace
}  // namespace millrace::group
