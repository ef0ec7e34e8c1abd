// What becomes of committed offsets when their topic is deleted, and when one of the same name is recreated.
#include "shard_host.h"

namespace millrace::group::testing {
namespace {

const Uuid kFirst = test_uuid(1);
const Uuid kSecond = test_uuid(2);
const Uuid kOtherId = test_uuid(3);

ClientContext version(int16_t version) {
  ClientContext c;
  c.client_id = "c";
  c.client_host = "/h";
  c.api_version = version;
  return c;
}

/// Commits offset 7 of `partitions` partitions; the error of the last one.
int16_t commit(ShardHost& host, const std::string& group, const std::string& topic, const Uuid& id,
               int64_t retention_ms = -1, int32_t partitions = 1) {
  OffsetCommitRequest r;
  r.group_id = group;
  r.retention_time_ms = retention_ms;
  auto& t = r.topics.emplace_back();
  t.name = topic;
  t.topic_id = id;
  for (int32_t i = 0; i < partitions; ++i) t.partitions.push_back({i, 7, -1, std::nullopt});
  host.send(r, version(retention_ms < 0 ? 8 : 2));
  return host.only_reply<OffsetCommitResponse>().topics[0].partitions.back().error_code;
}

/// The committed offset of partition 0, asked for by name; -1: none. -2 if all topics of the group lack it,
/// too.
int64_t committed(ShardHost& host, const std::string& group, const std::string& topic) {
  OffsetFetchRequest fetch;
  fetch.group.group_id = group;
  fetch.group.topics.emplace().push_back({topic, {}, {0}});
  host.send(fetch, version(8));
  const int64_t named = host.only_reply<OffsetFetchResponse>().topics.at(0).partitions.at(0).committed_offset;
  fetch.group.topics.reset();
  host.send(fetch, version(8));
  for (const auto& t : host.only_reply<OffsetFetchResponse>().topics) {
    if (t.name == topic) return named;
  }
  CHECK(named == -1);
  return -2;
}

size_t tombstones(const ShardHost& host) {
  return static_cast<size_t>(
      std::count_if(host.log.begin(), host.log.end(), [](const RecordOut& r) { return !r.value; }));
}

}  // namespace

TEST_CASE("the offsets of a deleted topic get tombstones, whoever committed them", "[group]") {
  const int64_t retention_ms = GENERATE(-1, 0, 3'600'000, INT64_MAX);
  ShardHost host({});
  host.set_topics({{"t", kFirst}, {"other", kOtherId}}, {});
  for (const char* group : {"", "g", "h"}) {
    CHECK(commit(host, group, "t", kFirst, retention_ms, 3) == 0);
    CHECK(commit(host, group, "other", kOtherId) == 0);
  }
  host.settle();
  CHECK(tombstones(host) == 0);
  host.set_topics({{"other", kOtherId}}, {"t"});
  CHECK(committed(host, "g", "t") == -2);  // before any tombstone
  host.settle();
  CHECK(tombstones(host) == 9);
  CHECK(host.shard().counters().offsets_of_gone_topics == 9);
  for (const char* group : {"", "g", "h"}) CHECK(committed(host, group, "other") == 7);
  host.check_replay();
}

TEST_CASE("a topic that was recreated is read from its beginning", "[group]") {
  const int64_t retention_ms = GENERATE(-1, 3'600'000);
  ShardHost host({});
  host.set_topics({{"t", kFirst}}, {});
  CHECK(commit(host, "g", "t", kFirst, retention_ms) == 0);
  CHECK(committed(host, "g", "t") == 7);
  SECTION("both are seen at once") {
    host.set_topics({{"t", kSecond}}, {"t"});
  }
  SECTION("nobody coordinated the group meanwhile") {
    host.set_topics({{"t", kSecond}}, {});
    host.reload();
  }
  CHECK(committed(host, "g", "t") == -2);
  host.settle();
  CHECK(tombstones(host) == 1);
  CHECK(commit(host, "g", "t", kSecond, retention_ms) == 0);
  host.advance(5'000);
  CHECK(committed(host, "g", "t") == 7);
  host.reload();
  host.advance(5'000);
  CHECK(committed(host, "g", "t") == 7);
  CHECK(tombstones(host) == 1);
}

TEST_CASE("an offset without a topic id goes with the topic of its time", "[group]") {
  ShardHost host({});
  host.set_topics({{"t", kFirst}}, {});
  CHECK(commit(host, "g", "t", {}, 3'600'000) == 0);  // as older releases and Kafka write it
  CHECK(committed(host, "g", "t") == 7);
  host.set_topics({{"t", kSecond}}, {"t"});
  CHECK(committed(host, "g", "t") == -2);
  host.settle();
  CHECK(tombstones(host) == 1);
}

TEST_CASE("a commit that was checked before its topic was deleted is refused", "[group]") {
  ShardHost host({});
  host.set_topics({{"t", kFirst}}, {});
  host.set_topics({{"t", kSecond}}, {"t"});
  CHECK(commit(host, "g", "t", kFirst) == wire_number(ErrorCode::unknown_topic_or_partition));
  CHECK(commit(host, "g", "t", kSecond) == 0);
  CHECK(host.log.size() == 1);
}

TEST_CASE("members do not keep the offsets of a deleted topic", "[group]") {
  GroupLimits limits;
  limits.initial_rebalance_delay_ms = 0;
  ShardHost host(limits);
  host.set_topics({{"t", kFirst}}, {});
  CHECK(commit(host, "g", "t", kFirst) == 0);
  JoinGroupRequest join;
  join.group_id = "g";
  join.session_timeout_ms = join.rebalance_timeout_ms = 10'000;
  join.protocol_type = "consumer";
  join.protocols.push_back({"range", subscription_bytes({"t"})});
  host.send(join, version(3));
  const auto joined = host.only_reply<JoinGroupResponse>();
  if (GENERATE(false, true)) {  // else it is still rebalancing
    SyncGroupRequest sync;
    sync.group_id = "g";
    sync.member_id = joined.member_id;
    sync.generation_id = joined.generation_id;
    host.send(sync, version(3));
    CHECK(host.only_reply<SyncGroupResponse>().error_code == 0);
  }
  host.set_topics({}, {"t"});
  host.settle();
  CHECK(tombstones(host) == 1);
  CHECK(host.shard().classic().live("g")->size() == 1);
}

TEST_CASE("many offsets go in steps, and what was refused is tried again", "[group]") {
  GroupLimits limits;
  limits.records_per_tick_max = 10;
  ShardHost host(limits);
  host.set_topics({{"t", kFirst}, {"other", kOtherId}}, {});
  for (int i = 0; i < 7; ++i) CHECK(commit(host, "g" + std::to_string(i), "t", kFirst, -1, 5) == 0);
  host.settle();
  host.set_topics({{"other", kOtherId}}, {"t"});
  // The partition takes nothing: the runner applies nothing.
  while (host.shard().next_deadline_mono_ms() <= host.now.mono_ms) {
    Output refused;
    host.shard().tick(host.now, refused);
    CHECK(refused.only_records);
    CHECK(refused.records.size() <= 10);
  }
  CHECK(group_count(host.shard()) == 7);
  host.advance(2'000);
  CHECK(group_count(host.shard()) == 0);
  CHECK(tombstones(host) == 35);
  host.advance(2'000);
  CHECK(host.shard().next_deadline_mono_ms() > host.now.mono_ms + 60'000);  // and then there is peace
}

TEST_CASE("a retention time that ends beyond all time never ends", "[group]") {
  GroupLimits limits;
  limits.offsets_retention_ms = 1'000;
  limits.offsets_retention_check_interval_ms = 1'000;
  ShardHost host(limits);
  CHECK(commit(host, "ever", "t", kFirst, INT64_MAX) == 0);
  CHECK(commit(host, "hour", "t", kFirst, 3'600'000) == 0);
  host.advance(3'599'000);
  CHECK(committed(host, "hour", "t") == 7);
  host.reload();
  host.advance(10'000);
  CHECK(committed(host, "hour", "t") == -2);
  CHECK(committed(host, "ever", "t") == 7);
}

}  // namespace millrace::group::testing
