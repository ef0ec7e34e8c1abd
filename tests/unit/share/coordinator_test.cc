#include "share/coordinator.h"

#include "meta/image.h"
#include "support/catch.h"
#include "wire/versioned.h"

namespace millrace::share {
namespace {

using Op = StateOperation;
constexpr Uuid kTopicId{{7}};

/// A coordinator on a log in memory, with one topic of one partition.
struct StateHost {
  StateHost() {
    meta::Partition partition;
    partition.leader = BrokerId(1);
    partition.replicas = partition.isr = {partition.leader};
    REQUIRE(image.apply(meta::TopicRecord{"t", kTopicId}).ok());
    REQUIRE(image.apply(meta::PartitionRecord{kTopicId, PartitionId(0), partition}).ok());
    reload();
  }
  void reload() {
    machine = {};
    machine.set_metadata(std::make_shared<meta::Image>(image), {3, 1'000});
    append(std::exchange(log, {}));
    machine.on_loaded(now);
  }
  void append(const std::vector<Output::Record>& records) {
    for (const Output::Record& r : records) {
      machine.apply(r.key, r.value ? std::optional<ByteView>(*r.value) : std::nullopt, now);
      log.push_back(r);
    }
  }
  StateReply ask(Op operation, int32_t state_epoch, int32_t leader_epoch, State state = {}) {
    Output out;
    machine.handle(Token(1), {operation, key, state_epoch, LeaderEpoch(leader_epoch), std::move(state)}, {},
                   now, out);
    append(out.records);
    return out.replies.at(0).response;
  }
  void pass(int64_t ms) {
    now.mono_ms += ms;
    while (machine.next_deadline_mono_ms() <= now.mono_ms) {
      Output out;
      machine.tick(now, out);
      if (out.replaces_log) log.clear();
      append(out.records);
    }
  }

  meta::Image image;
  Coordinator machine;
  std::vector<Output::Record> log;
  StateKey key{"g", {kTopicId, 0}};
  Now now;
};

TEST_CASE("old leaders and leaders of an old state are fenced") {
  StateHost h;
  CHECK(h.ask(Op::read, 0, 4).error == ErrorCode::invalid_request);
  h.ask(Op::initialize, 0, -1);
  CHECK(h.ask(Op::read, 0, 4).state.start == kNoOffset);
  CHECK(h.ask(Op::write, 0, 4, {Offset(10)}).error == ErrorCode::none);
  CHECK(h.ask(Op::initialize, 0, -1).error == ErrorCode::none);  // repeated: no change
  CHECK(h.ask(Op::read, 0, 5).state.start == Offset(10));
  h.reload();
  CHECK(h.ask(Op::write, 0, 4, {Offset(20)}).error == ErrorCode::fenced_leader_epoch);
  CHECK(h.ask(Op::read, 0, 4).error == ErrorCode::fenced_leader_epoch);

  h.ask(Op::initialize, 3, -1, {Offset(2)});
  CHECK(h.ask(Op::initialize, 0, -1).error == ErrorCode::fenced_state_epoch);
  CHECK(h.ask(Op::read, 0, 5).state.start == Offset(2));
  CHECK(h.ask(Op::write, 0, 5, {Offset(20)}).error == ErrorCode::fenced_state_epoch);

  h.ask(Op::remove, 0, -1);
  CHECK(h.ask(Op::write, 3, 5, {Offset(20)}).error == ErrorCode::invalid_request);
  h.ask(Op::initialize, 3, -1);
  CHECK(h.ask(Op::write, 3, 5, {Offset(20)}).error == ErrorCode::fenced_state_epoch);
}

TEST_CASE("snapshots, updates and pruning keep the state; it is removed with its topic") {
  StateHost h;
  h.ask(Op::initialize, 0, -1);
  h.ask(Op::read, 0, 0);
  for (Offset at(1); at.v <= 5; ++at)
    h.ask(Op::write, 0, 0, {Offset(0), {{at, at, RecordState::acknowledged, 1}}});
  h.ask(Op::write, 0, 0, {Offset(0), {{Offset(2), Offset(2), RecordState::available, 2}}});  // late
  std::string types;
  for (const Output::Record& r : h.log) types += std::to_string(*wire::key_type(r.key));
  CHECK(types == "0111011");
  const State expected{Offset(0), {{Offset(1), Offset(5), RecordState::acknowledged, 1}}};
  h.log.erase(h.log.begin());
  h.reload();
  CHECK(h.ask(Op::read, 0, 0).state == expected);

  h.pass(1'000);
  CHECK(h.log.size() == 1);
  CHECK(h.machine.next_deadline_mono_ms() == kNoDeadline);
  h.reload();
  CHECK(h.ask(Op::read, 0, 0).state == expected);
  CHECK(h.ask(Op::summarize, 0, -1).complete_count == 5);

  REQUIRE(h.image.apply(meta::RemoveTopicRecord{kTopicId}).ok());
  h.reload();
  h.pass(1'000);
  CHECK(h.log.empty());
}

TEST_CASE("the share coordinator refuses impossible states") {
  StateHost h;
  h.ask(Op::initialize, 0, -1);
  h.ask(Op::read, 0, 0);
  CHECK(h.ask(Op::write, 0, 0, {Offset(0), {{Offset(3), Offset(2)}}}).error == ErrorCode::invalid_request);
  CHECK(h.ask(Op::write, 0, 0, {Offset(0), {{Offset(3), Offset(INT64_MAX)}}}).error ==
        ErrorCode::invalid_request);
  h.key.at.partition = 1;
  CHECK(h.ask(Op::initialize, 0, -1).error == ErrorCode::unknown_topic_or_partition);
}

}  // namespace
}  // namespace millrace::share
