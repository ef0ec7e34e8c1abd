// Clients of both protocols for one consumer group "g" on a ShardHost.
#pragma once

#include "group/consumer/classic_consumer.h"
#include "group/consumer/consumer_protocol.h"
#include "unit/group/shard_host.h"

namespace millrace::group::testing {

struct TestConsumer {
  std::string id;
  std::vector<std::string> topics = {"t"};
  std::optional<std::string> instance = {};
  std::string regex = {};
  std::optional<std::string> assignor = {};
  int32_t epoch = 0;
  PartitionSet owned = {};
  int32_t interval_ms = 0;
};

class ConsumerRig : public ShardHost {
 public:
  static constexpr int32_t kRebalanceMs = 20'000;

  ConsumerRig() : ShardHost({.initial_rebalance_delay_ms = 0}) {
    settings["group.consumer.assignment.interval.ms"] = "0";
    add_topic("t", 6);
  }

  static ClientContext at_version(int16_t api_version) { return {"c", "/h", api_version, "", {}}; }
  template <class Request>
  typename Request::Response ask(const Request& request, int16_t api_version = Request::kMaxVersion) {
    send(request, at_version(api_version));
    return only_reply<typename Request::Response>();
  }

  static wire::ConsumerGroupHeartbeatRequest full_request(const TestConsumer& c) {
    wire::ConsumerGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = c.id;
    request.member_epoch = c.epoch;
    request.instance_id = c.instance;
    request.rebalance_timeout_ms = kRebalanceMs;
    request.subscribed_topic_names = c.topics;
    request.subscribed_topic_regex = c.regex;
    request.server_assignor = c.assignor;
    list_partitions(c.owned, request.topic_partitions.emplace());
    return request;
  }
  static int16_t accept(TestConsumer& c, const wire::ConsumerGroupHeartbeatResponse& response) {
    if (response.error_code != 0) return response.error_code;
    c.epoch = response.member_epoch;
    c.interval_ms = response.heartbeat_interval_ms;
    if (response.assignment) c.owned = partition_set(response.assignment->topic_partitions);
    return 0;
  }
  /// One heartbeat; the error.
  int16_t beat(TestConsumer& c) { return accept(c, ask(full_request(c))); }
  int16_t beat_with_epoch(TestConsumer c, int32_t epoch) {
    c.epoch = epoch;
    return beat(c);
  }
  void converge(std::initializer_list<TestConsumer*> consumers) {
    for (int round = 0; round < 4; ++round) {
      for (TestConsumer* c : consumers) REQUIRE(beat(*c) == 0);
    }
  }

  /// The JoinGroup of a classic consumer that rebalances cooperatively.
  JoinGroupRequest join_request(const TestConsumer& c) const {
    wire::ConsumerProtocolSubscription subscription;
    subscription.topics = c.topics;
    for (const TopicIdPartition& each : c.owned) {
      if (const meta::Topic* topic = image.topic(each.topic_id))
        subscription.owned_partitions.push_back({topic->name, {each.partition}});
    }
    JoinGroupRequest request;
    request.group_id = "g";
    request.member_id = c.id;
    request.group_instance_id = c.instance;
    request.session_timeout_ms = 45'000;
    request.rebalance_timeout_ms = kRebalanceMs;
    request.protocol_type = "consumer";
    request.protocols.push_back({"custom", wire::encode_versioned(subscription, 1)});
    return request;
  }
  /// JoinGroup and SyncGroup. As the leader of a classic group, the member assigns `own` to itself.
  void join_and_sync(TestConsumer& c, const Bytes& own = {}) {
    const JoinGroupResponse joined = ask(join_request(c), c.instance ? int16_t{9} : int16_t{3});
    REQUIRE(joined.error_code == 0);
    c.id = joined.member_id;
    c.epoch = joined.generation_id;
    auto sync = classic_request<SyncGroupRequest>(c);
    if (joined.leader == c.id) sync.assignments.push_back({c.id, own});
    const SyncGroupResponse synced = ask(sync);
    REQUIRE(synced.error_code == 0);
    c.owned = read_classic_assignment(synced.assignment, image).value().partitions;
  }
  int16_t classic_beat(const TestConsumer& c) { return ask(classic_request<HeartbeatRequest>(c)).error_code; }

  template <class Request = OffsetCommitRequest>
  int16_t commit_as(const std::string& member_id, int32_t epoch, int32_t partition, int16_t api_version = 9) {
    Request request;
    request.group_id = "g";
    request.member_id = member_id;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.topic_id = image.topic("t")->id;
    topic.partitions.push_back({partition, 7, -1, std::nullopt});
    return ask(request, api_version).topics.at(0).partitions.at(0).error_code;
  }

  /// "consumer Stable"; empty if there is no group.
  std::string listed() {
    const ListGroupsResponse response = ask(ListGroupsRequest());
    return response.groups.empty() ? ""
                                   : response.groups[0].group_type + " " + response.groups[0].group_state;
  }
  const ConsumerGroup* stored() { return shard().protocol<ConsumerProtocol>().find("g"); }
  PartitionSet all_of(const std::string& name) const {
    PartitionSet set;
    for (size_t p = 0; p < image.topic(name)->partitions.size(); ++p)
      set.push_back({image.topic(name)->id, static_cast<int32_t>(p)});
    return set;
  }

 private:
  template <class Request>
  static Request classic_request(const TestConsumer& c) {
    Request request;
    request.group_id = "g";
    request.member_id = c.id;
    request.group_instance_id = c.instance;
    request.generation_id = c.epoch;
    return request;
  }
};

}  // namespace millrace::group::testing
