// A consumer group (KIP-848) of up to 50 members of both protocols under random joins, crashes, lost responses,
// refused appends, topic changes and coordinator changes.
#include <algorithm>
#include <random>

#include "unit/group/consumer_rig.h"

namespace millrace::group::testing {
namespace {

class ConsumerChurn : public ConsumerRig {
 public:
  ConsumerChurn(uint32_t seed, size_t size) : random_(seed), clients_(size) {
    settings["group.consumer.assignment.interval.ms"] = seed % 3 == 0 ? "0" : "1000";
    settings["group.consumer.assignors"] = seed % 2 == 0 ? "uniform" : "range";
    settings["group.consumer.migration.policy"] = "upgrade";
    add_topic("t", static_cast<int32_t>(size) * 2);
    add_topic("u", 5);
    for (size_t i = 0; i < size; ++i) restart(i);
  }

  void step() {
    const size_t i = below(clients_.size());
    const size_t action = below(200);
    if (action < 8) {
      if (action < 6 && !is_classic(i))
        beat_with_epoch(clients_[i], clients_[i].instance ? kStaticLeaveEpoch : kLeaveEpoch);
      restart(i);
    } else if (action < 12) {
      if (!is_classic(i)) subscribe(i);
    } else if (action == 12) {
      if (below(2) == 0) remove_topic("u");
      add_topic("u", 1 + static_cast<int32_t>(below(12)));
    } else if (action == 13) {
      const wire::ConsumerGroupDescribeRequest describe{{"g"}, false};
      const auto before = ask(describe);
      reload();
      REQUIRE((ask(describe) == before));
    } else if (action < 30) {
      advance(static_cast<int64_t>(below(3'000)));
    } else if (action < 60 && !is_classic(i)) {
      refuse_appends = action < 40;
      send(full_request(clients_[i]), at_version(1));
      take_replies();
      refuse_appends = false;
    } else {
      poll(i);
    }
    owned_once();
  }

  /// Without faults, every subscribed partition gets an owner.
  void finish() {
    for (int round = 0; round < 22; ++round) {
      advance(4'000);
      for (size_t i = 0; i < clients_.size(); ++i) poll(i);
    }
    REQUIRE(listed() == "consumer Stable");
    REQUIRE(stored()->members.size() == clients_.size());
    PartitionSet wanted;
    for (const TestConsumer& c : clients_) {
      for (const std::string topic : {"t", "u"}) {
        if (c.regex.empty() && !std::ranges::contains(c.topics, topic)) continue;
        for (const TopicIdPartition& each : all_of(topic)) wanted.push_back(each);
      }
    }
    normalize(wanted);
    REQUIRE(owned_once() == wanted);
  }

 private:
  size_t below(size_t n) { return random_() % n; }
  static bool is_classic(size_t i) { return i % 4 == 3; }

  void subscribe(size_t i) {
    const std::vector<std::string> choices[] = {{"t"}, {"u"}, {"t", "u"}};
    clients_[i].topics = choices[below(3)];
    clients_[i].regex = !is_classic(i) && below(4) == 0 ? "[tu]" : "";
  }
  void restart(size_t i) {
    clients_[i] = {is_classic(i) ? "" : fmt::format("m{}", ++started_)};
    if (i % 3 == 1) clients_[i].instance = fmt::format("i{}", i);
    subscribe(i);
  }

  void poll(size_t i) {
    TestConsumer& c = clients_[i];
    if (is_classic(i) && (stored() == nullptr || stored()->members.empty())) return;
    const bool joins = is_classic(i) && c.id.empty();
    const int error = joins ? 27 : is_classic(i) ? classic_beat(c) : beat(c);
    if (error == 27) return join_and_sync(c);
    if (error == 25) return restart(i);
    // Lost responses never fence a member.
    if (error != 111) REQUIRE(error == 0);
  }

  /// The partitions that the group's members believe to own. None may have two owners.
  PartitionSet owned_once() {
    PartitionSet all;
    const ConsumerGroup* group = stored();
    for (const TestConsumer& c : clients_) {
      if (group == nullptr || !group->members.contains(c.id)) continue;
      for (const TopicIdPartition& each : c.owned) {
        if (image.topic(each.topic_id) != nullptr) all.push_back(each);
      }
    }
    const size_t count = all.size();
    normalize(all);
    REQUIRE(all.size() == count);
    return all;
  }

  std::mt19937 random_;
  std::vector<TestConsumer> clients_;
  int started_ = 0;
};

}  // namespace

TEST_CASE("consumer: random churn never gives a partition two owners") {
  for (uint32_t seed = 0; seed < 12; ++seed) {
    INFO("seed " << seed);
    ConsumerChurn churn(seed, seed < 2 ? 50 : seed);
    for (int i = 0; i < 1'500; ++i) churn.step();
    churn.finish();
  }
}

}  // namespace millrace::group::testing
