// Consumer groups (KIP-848). The numbers are Kafka's error codes.
#include "unit/group/consumer_rig.h"

namespace millrace::group::testing {

TEST_CASE_METHOD(ConsumerRig, "consumer: the first join writes Kafka's records and gets all partitions") {
  TestConsumer a{"a"};
  REQUIRE(beat(a) == 0);
  CHECK(a.epoch == 2);
  CHECK(a.owned == all_of("t"));
  CHECK(listed() == "consumer Stable");
  CHECK(ask(full_request(a)).assignment);
  wire::ConsumerGroupHeartbeatRequest brief;
  brief.group_id = "g";
  brief.member_id = "a";
  brief.member_epoch = 2;
  CHECK(!ask(brief).assignment);
  std::vector<int16_t> types;
  for (const RecordOut& record : log) types.push_back(*wire::key_type(record.key));
  CHECK(types == std::vector<int16_t>{5, 3, 7, 6, 8});

  const DescribeGroupsRequest describe{{"g"}, false};
  CHECK(ask(describe, 6).groups[0].error_message == "Group g is not a classic group.");
  CHECK(ask(describe, 5).groups[0].error_code == 0);
  CHECK(ask(describe, 5).groups[0].group_state == "Dead");
  const auto described = ask(wire::ConsumerGroupDescribeRequest{{"g", "other"}, false}).groups;
  CHECK(described[0].assignor_name == "uniform");
  CHECK(described[0].members.at(0).assignment.topic_partitions.at(0).topic_name == "t");
  CHECK(described[1].error_code == 69);
}

TEST_CASE_METHOD(ConsumerRig, "consumer: invalid heartbeats") {
  settings["group.consumer.max.size"] = "2";
  publish();
  CHECK(beat_with_epoch({"a"}, 3) == 69);
  CHECK(beat_with_epoch({""}, 0) == 42);
  CHECK(beat_with_epoch({"a"}, -2) == 42);
  CHECK(beat_with_epoch({.id = "a", .owned = all_of("t")}, 0) == 42);
  CHECK(beat_with_epoch({.id = "a", .regex = "["}, 0) == 128);
  CHECK(beat_with_epoch({.id = "a", .assignor = "sticky"}, 0) == 112);
  CHECK(log.empty());
  CHECK(ask(full_request({""}), 0).member_id.value().size() == 22);
  CHECK(beat_with_epoch({"a"}, 2) == 25);
  CHECK(beat_with_epoch({"a"}, 0) == 0);
  CHECK(beat_with_epoch({"a"}, 9) == 110);
  CHECK(beat_with_epoch({"a"}, 1) == 110);
  CHECK(beat_with_epoch({"b"}, 0) == 81);
}

TEST_CASE_METHOD(ConsumerRig, "consumer: a partition moves only after its revocation") {
  TestConsumer a{"a"}, b{"b"};
  REQUIRE((beat(a) == 0 && beat(b) == 0));
  const TestConsumer before = a;
  REQUIRE((beat(a) == 0 && beat(b) == 0));
  CHECK((a.epoch == 2 && a.owned.size() == 3));
  CHECK((b.epoch == 3 && b.owned.empty() && b.interval_ms == 250));
  CHECK(listed() == "consumer Reconciling");
  if (GENERATE(false, true)) reload();
  SECTION("confirmed, and the response is lost") {
    CHECK(beat_with_epoch(a, 2) == 0);
    CHECK(beat_with_epoch(before, 2) == 110);
    REQUIRE((beat(a) == 0 && beat(b) == 0));
    CHECK((a.epoch == 3 && b.owned.size() == 3 && b.interval_ms == 1'000));
  }
  SECTION("never confirmed") {
    advance(kRebalanceMs - 1);
    CHECK(beat_with_epoch(before, 2) == 0);
    advance(1);
    CHECK(beat(a) == 25);
    CHECK((beat(b) == 0 && b.owned == all_of("t")));
  }
}

TEST_CASE_METHOD(ConsumerRig, "consumer: a heartbeat without fields may be repeated after a lost response") {
  TestConsumer a{"a"};
  converge({&a});
  wire::ConsumerGroupHeartbeatRequest brief;
  brief.group_id = "g";
  brief.member_id = "a";
  brief.member_epoch = a.epoch;
  SECTION("with a new epoch") {
    add_topic("t", 7);
  }
  SECTION("with the same epoch") {
    CHECK(beat_with_epoch({"b"}, 0) == 0);
  }
  const auto lost = ask(brief);
  CHECK(lost.assignment);
  CHECK((ask(brief) == lost));
  reload();
  CHECK((ask(brief) == lost));
}

TEST_CASE_METHOD(ConsumerRig, "consumer: an outdated report does not release new partitions") {
  TestConsumer a{"a"}, b{"b"};
  REQUIRE((beat(a) == 0 && beat(b) == 0));
  if (GENERATE(false, true)) reload();
  const TestConsumer starting{"a"};  // has received its partitions, but reports none yet
  CHECK((beat_with_epoch(starting, 2) == 0 && beat(b) == 0 && b.owned.empty()));
  SECTION("they are reported") {
    converge({&a});
  }
  SECTION("they are never reported") {
    advance(10'000);
    CHECK(beat_with_epoch(starting, 2) == 0);
  }
  CHECK((beat(b) == 0 && b.owned.size() == 3));
}

TEST_CASE_METHOD(ConsumerRig, "consumer: the group configuration and the heartbeat interval") {
  const HeartbeatGroup plain;
  CHECK(plain.heartbeat_interval_ms(100, false) == 1'000);
  CHECK(plain.heartbeat_interval_ms(250, false) == 2'500);
  CHECK(plain.heartbeat_interval_ms(10'000, false) == 5'000);
  TestConsumer a{"a"}, b{"b"};
  REQUIRE(beat(a) == 0);
  set_group_config("g", "consumer.heartbeat.interval.ms", "7000");
  set_group_config("g", "consumer.session.timeout.ms", "50000");
  set_group_config("g", "consumer.assignment.interval.ms", "2000");
  converge({&a, &b});
  CHECK(b.interval_ms == 7'000);
  CHECK(listed() == "consumer Assigning");
  advance(2'000);
  converge({&a, &b});
  advance(49'999);
  CHECK(listed() == "consumer Stable");
  refuse_appends = true;
  advance(3'000);
  refuse_appends = false;
  advance(1'000);
  CHECK(listed() == "consumer Empty");
}

TEST_CASE_METHOD(ConsumerRig, "consumer: a static member is replaced without a rebalance") {
  TestConsumer a{.id = "a", .instance = "i"}, again{.id = "z", .instance = "i"}, b{"b"};
  converge({&a, &b});
  CHECK(beat(again) == 111);
  CHECK(beat_with_epoch(a, -2) == 0);
  CHECK(listed() == "consumer Reconciling");
  reload();
  CHECK(beat(again) == 0);
  CHECK((again.epoch == a.epoch && again.owned == a.owned));
  CHECK(beat(a) == 82);
  CHECK(listed() == "consumer Stable");

  LeaveGroupRequest leave;
  leave.group_id = "g";
  leave.members = {{"", "i", {}}, {"b", {}, {}}, {"b", {}, {}}, {"nobody", {}, {}}};
  const LeaveGroupResponse left = ask(leave);
  CHECK((left.members[0].error_code == 0 && left.members[3].error_code == 25));
  CHECK(listed() == "consumer Empty");
}

TEST_CASE_METHOD(ConsumerRig, "consumer: the next heartbeat follows changes of topics") {
  TestConsumer a{.id = "a", .topics = {}, .regex = "t|u[0-9]"};
  CHECK((beat(a) == 0 && a.owned.size() == 6));
  add_topic("u1x", 2);
  CHECK((beat(a) == 0 && a.epoch == 2));
  add_topic("u1", 2);
  CHECK((beat(a) == 0 && a.owned.size() == 8));
  add_topic("u1", 3);
  CHECK((beat(a) == 0 && a.owned.size() == 9));
  remove_topic("t");
  CHECK((beat(a) == 0 && a.owned == all_of("u1")));
  remove_topic("u1");
  add_topic("u1", 3);
  converge({&a});
  CHECK(a.owned == all_of("u1"));
  a.regex = "";
  CHECK((beat(a) == 0 && a.owned.empty() && stored()->regexes.empty()));
}

TEST_CASE_METHOD(ConsumerRig, "consumer: who may commit and fetch offsets") {
  CHECK(commit_as("a", 2, 0) == 69);
  TestConsumer a{"a"}, b{"b"};
  converge({&a, &b});
  CHECK(commit_as("a", 3, 0) == 0);
  CHECK(commit_as("a", 3, 0, 8) == 35);
  CHECK(commit_as("a", 4, 0) == 113);
  CHECK(commit_as("a", 1, 0) == 113);
  CHECK(commit_as("a", 2, 0) == 0);  // owned since epoch 2
  CHECK(commit_as("a", 2, 5) == 113);
  CHECK(commit_as("x", 3, 0) == 25);
  CHECK(commit_as("", -1, 0) == 25);
  CHECK(commit_as<TxnOffsetCommitRequest>("", -1, 0, 5) == 0);
  CHECK(commit_as<TxnOffsetCommitRequest>("a", 2, 5, 5) == 22);
  const auto fetch = [&](std::optional<std::string> member_id, int32_t epoch) {
    send(OffsetFetchRequest{{"g", std::move(member_id), epoch, std::nullopt}, false}, at_version(9));
    return only_reply<OffsetFetchResponse>().error_code;
  };
  CHECK((fetch("a", 3) == 0 && fetch({}, -1) == 0));
  CHECK((fetch("a", 2) == 113 && fetch("x", 3) == 25));
  REQUIRE((beat_with_epoch(b, -1) == 0 && beat(a) == 0));
  reload();
  CHECK(commit_as("a", 2, 0) == 0);
  CHECK(commit_as("a", 2, 5) == 113);  // b owned it in between
  REQUIRE(beat_with_epoch(a, -1) == 0);
  CHECK(commit_as("", -1, 0) == 0);
}

TEST_CASE_METHOD(ConsumerRig, "consumer: an empty group is deleted, expires or becomes classic") {
  const GroupLimits limits;
  TestConsumer a{.id = "a", .topics = {}, .regex = "t"};
  REQUIRE((beat(a) == 0 && commit_as("a", 2, 0) == 0));
  CHECK(ask(DeleteGroupsRequest{{"g"}}).results[0].error_code == 68);
  CHECK(ask(OffsetDeleteRequest{"g", {{"t", {{0}}}}}).topics[0].partitions[0].error_code == 86);
  now.wall_ms += limits.offsets_retention_ms;
  advance(limits.offsets_retention_check_interval_ms);
  CHECK(listed() == "consumer Empty");  // the retention counts from when the last member left
  SECTION("deleted") {
    CHECK(ask(DeleteGroupsRequest{{"g"}}).results[0].error_code == 0);
  }
  SECTION("expired") {
    advance(limits.offsets_retention_ms);
  }
  SECTION("classic") {
    TestConsumer c{""};
    join_and_sync(c);
    CHECK(listed() == "classic Stable");
    advance(45'000);
    CHECK(beat_with_epoch({"a"}, 0) == 0);
    CHECK((shard().store().records().empty() && shard().store().offsets().count("g") == 1));
    return;
  }
  reload();
  CHECK(listed().empty());
}

TEST_CASE_METHOD(ConsumerRig, "consumer: migration in both directions") {
  TestConsumer c{""}, a{"a"};
  join_and_sync(c, write_classic_assignment(all_of("t"), image));
  refuse_appends = true;
  send(full_request(a), at_version(1));
  refuse_appends = false;
  CHECK((listed() == "classic Stable" && classic_beat(c) == 0));

  CHECK((beat(a) == 0 && a.owned.empty()));
  if (GENERATE(false, true)) reload();
  CHECK(commit_as(c.id, c.epoch, 5, 7) == 0);
  for (int round = 0; round < 2; ++round) {
    CHECK((classic_beat(c) == 27 && beat(a) == 0 && a.owned.empty()));
    join_and_sync(c);
  }
  CHECK((classic_beat(c) == 0 && c.owned.size() == 3 && beat(a) == 0 && a.owned.size() == 3));
  CHECK(commit_as(c.id, c.epoch - 1, 0) == 22);
  const JoinGroupResponse first = ask(join_request({""}));
  CHECK((first.error_code == 79 && first.member_id.size() == 22));
  JoinGroupRequest foreign = join_request({""});
  foreign.protocols[0].name = "other";
  CHECK(ask(foreign).error_code == 23);

  SECTION("the last new member leaves") {
    a.epoch = kLeaveEpoch;
    refuse_appends = true;
    send(full_request(a), at_version(1));
    refuse_appends = false;
    CHECK((listed() == "consumer Stable" && shard().classic().live("g") == nullptr));
    CHECK(beat(a) == 0);
    reload();
  }
  SECTION("its session expires") {
    advance(30'000);
    CHECK(classic_beat(c) == 0);
    advance(15'000);
    CHECK(beat(a) == 25);
  }
  SECTION("it leaves while the classic member is behind") {
    add_topic("t", 8);
    CHECK((beat(a) == 0 && beat_with_epoch(a, -1) == 0 && classic_beat(c) == 27));
    join_and_sync(c);
    CHECK(classic_beat(c) == 27);
  }
  CHECK(listed() == "classic PreparingRebalance");
  CHECK((classic_beat(c) == 27 && commit_as(c.id, c.epoch, 0) == 0));
  const int32_t generation = c.epoch;
  join_and_sync(c);
  CHECK(c.epoch == generation + 1);
  check_replay();
}

TEST_CASE_METHOD(ConsumerRig, "consumer: a static member changes its protocol") {
  TestConsumer c{.id = "", .instance = "i"}, a{.id = "a", .instance = "i"}, back = c;
  join_and_sync(c, write_classic_assignment(all_of("t"), image));
  CHECK((beat(a) == 0 && a.owned == all_of("t") && classic_beat(c) == 82));
  CHECK(beat_with_epoch(a, -2) == 0);
  join_and_sync(back);
  CHECK((back.owned == all_of("t") && classic_beat(back) == 27));
  CHECK(listed() == "classic PreparingRebalance");
}

TEST_CASE_METHOD(ConsumerRig,
                 "consumer: an upgrade answers parked joins, and removes members that do not rejoin") {
  TestConsumer c{""}, a{"a"};
  join_and_sync(c);
  send(join_request({""}), at_version(3));
  send(full_request(a), at_version(1));
  CHECK(response_as<JoinGroupResponse>(take_replies().at(0).response).error_code == 27);
  CHECK(classic_beat(c) == 27);
  advance(kRebalanceMs);
  CHECK(classic_beat(c) == 25);
}

TEST_CASE_METHOD(ConsumerRig, "consumer: upgrades that are refused") {
  wire::ConsumerProtocolAssignment assignment;
  SECTION("a custom assignor's data") {
    assignment.user_data = Bytes{1};
  }
  SECTION("the policy") {
    settings["group.consumer.migration.policy"] = "downgrade";
  }
  publish();
  TestConsumer c{""};
  join_and_sync(c, wire::encode_versioned(assignment, 0));
  CHECK(beat_with_epoch({"a"}, 0) == 69);
  CHECK(classic_beat(c) == 0);
}

}  // namespace millrace::group::testing
