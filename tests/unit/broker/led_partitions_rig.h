// A broker that leads partitions of a topic, alone or with other replicas. Their disks do nothing until the
// test says so.
#pragma once

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "broker_rig.h"
#include "support/partition_rig.h"
#include "wire/messages/produce.h"

namespace millrace::broker::test_rig {

struct LedPartitionsRig : BrokerRig {
  std::deque<partition::rig::Rig> doors;

  /// `isr`: of every partition; this broker alone, or with others.
  explicit LedPartitionsRig(size_t partitions = 1, const std::vector<int>& isr = {1}) {
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = topic;
    for (size_t i = 0; i < partitions; ++i) {
      add_partition(1);
      partition::rig::Rig& door = doors.emplace_back();
      door.config.min_insync_replicas = isr.size();
      door.open();
      partition::Partition::Leadership l;
      l.epoch = LeaderEpoch(1);
      for (const int id : isr) l.isr.emplace_back(id);
      l.replicas = isr.size();
      for (const int id : isr) l.brokers.push_back({BrokerId(id), BrokerEpoch(10 + id), true});
      REQUIRE(door.partition->lead(l).ok());
      hosted->partitions.push_back(door.partition);
    }
    auto v = view();
    v->hosted.insert_or_assign(topic, std::move(hosted));
    show(v);
  }
  /// With acks=1: nobody waits for a sync.
  void append(size_t partition = 0, int count = 1) {
    Bytes bytes = partition::rig::batch({.count = count});
    partition::rig::Rig& door = doors[partition];
    loop.in_tick([&] { REQUIRE(door.partition->append(bytes, false, loop, clock.now()).ok()); });
  }
  /// To partition 0.
  auto produce(int16_t acks, int32_t timeout_ms, const partition::rig::BatchSpec& spec = {}) {
    Bytes bytes = partition::rig::batch(spec);
    wire::ProduceRequest r;
    r.acks = acks;
    r.timeout_ms = timeout_ms;
    auto& t = r.topic_data.emplace_back();
    t.name = "orders";
    t.partition_data.emplace_back().records = wire::Records(MutableByteView(bytes));
    return ask(std::move(r), 9);
  }
  /// What the pools of all partitions have to do, and what comes of it.
  void run_disks() {
    for (bool some = true; some;) {
      some = false;
      for (partition::rig::Rig& door : doors) some = door.disk.run_one() || some;
      loop.settle();
    }
  }
  void follower_has(Offset end) {
    partition::Partition& p = *doors[0].partition;
    bool proposes = false;
    const replica::FetchOutcome heard = p.as_leader().on_replica_fetch(
        {BrokerId(2), BrokerEpoch(12), LeaderEpoch(1), end, end, LeaderEpoch(1)}, clock.now(), proposes);
    REQUIRE(heard.accepted());
    loop.settle();
  }
  static const auto& answer_of(const auto& response, size_t i = 0) {
    REQUIRE(response->has_value());
    return (*response)->topics.at(0).partitions.at(i);
  }
};

}  // namespace millrace::broker::test_rig
