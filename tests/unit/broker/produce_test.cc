// Produce requests of one tick: one write for each partition, an answer for each request, true about its own
// batches.
#include <deque>

#include "broker/produce/append_queue.h"
#include "broker/produce/tick_appends.h"
#include "broker_rig.h"
#include "support/partition_rig.h"
#include "wire/messages/produce.h"

namespace millrace::broker {
namespace {

using test_rig::BrokerRig;
using Spec = partition::rig::BatchSpec;

constexpr int16_t kProduceVersion = 9;

struct ProduceRig : BrokerRig {
  std::deque<partition::rig::Rig> doors;

  explicit ProduceRig(size_t partitions = 2, bool fsync = false) {
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = topic;
    for (size_t i = 0; i < partitions; ++i) {
      add_partition(1);
      partition::rig::Rig& door = doors.emplace_back();
      door.config.fsync = fsync;
      door.open();
      REQUIRE(door.partition->lead({LeaderEpoch(1), {BrokerId(1)}, 1}).ok());
      door.files.writes = 0;
      hosted->partitions.push_back(door.partition);
    }
    auto v = view();
    v->hosted.insert_or_assign(topic, std::move(hosted));
    show(v);
  }
  using Answer = std::shared_ptr<std::optional<wire::ProduceResponse>>;
  Answer produce(const std::vector<std::pair<int, Spec>>& batches, int16_t acks = 1) {
    std::deque<Bytes> kept;
    wire::ProduceRequest r;
    r.acks = acks;
    r.timeout_ms = 1000;
    auto& t = r.topic_data.emplace_back();
    t.name = "orders";
    for (const auto& [number, spec] : batches) {
      auto& p = t.partition_data.emplace_back();
      p.index = number;
      p.records = wire::Records(MutableByteView(kept.emplace_back(partition::rig::batch(spec))));
    }
    // The bytes are gone when the handler returns, as a connection's are.
    Answer answer = ask(std::move(r), kProduceVersion);
    for (Bytes& b : kept) std::fill(b.begin(), b.end(), uint8_t{0xee});
    return answer;
  }
  static int64_t base_of(const Answer& answer, size_t i = 0) {
    REQUIRE(answer->has_value());
    const auto& p = (*answer)->responses.at(0).partition_responses.at(i);
    CHECK(p.error_code == 0);
    return p.base_offset;
  }
  static ErrorCode error_of(const Answer& answer, size_t i = 0) {
    REQUIRE(answer->has_value());
    return static_cast<ErrorCode>((*answer)->responses.at(0).partition_responses.at(i).error_code);
  }
  int64_t end_of(size_t i) const { return doors[i].offsets().log_end.v; }
};

Spec sent_by(int64_t producer, int32_t sequence, int count = 1) {
  return {.count = count, .producer = ProducerId(producer), .sequence = sequence};
}

TEST_CASE("a transaction that nobody could end is not begun") {
  ProduceRig rig;
  Spec spec = sent_by(7, 0);
  spec.transactional = true;
  CHECK(ProduceRig::error_of(rig.produce({{0, spec}})) == ErrorCode::invalid_txn_state);
  CHECK(rig.end_of(0) == 0);
}

TEST_CASE("requests of one tick are written once for each partition") {
  ProduceRig rig;
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    answers.push_back(rig.produce({{0, {.count = 2}}}));
    answers.push_back(rig.produce({{0, {}}, {1, {.count = 3}}}));
    answers.push_back(rig.produce({{0, {}}}, -1));
    answers.push_back(rig.produce({{0, {}}, {7, {}}}));
    CHECK(rig.doors[0].files.writes == 0);
    for (const auto& a : answers) CHECK_FALSE(a->has_value());
  });
  CHECK(ProduceRig::base_of(answers[0]) == 0);
  CHECK(ProduceRig::base_of(answers[1]) == 2);
  CHECK(ProduceRig::base_of(answers[1], 1) == 0);
  CHECK(ProduceRig::base_of(answers[2]) == 3);
  CHECK(ProduceRig::base_of(answers[3]) == 4);
  CHECK(ProduceRig::error_of(answers[3], 1) == ErrorCode::unknown_topic_or_partition);
  CHECK(rig.doors[0].files.writes == 3);  // acks=all has a write of its own between the others
  CHECK(rig.doors[1].files.writes == 1);
  CHECK(rig.doors[0].fetch(Offset(0)) == std::vector<int64_t>{0, 2, 3, 4});
  CHECK(rig.end_of(1) == 3);
  // The next tick begins with nothing.
  CHECK(ProduceRig::base_of(rig.produce({{0, {}}})) == 5);
  CHECK(rig.doors[0].files.writes == 4);
}

TEST_CASE("a large batch does not overtake small ones that came before it") {
  ProduceRig rig;
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    answers.push_back(rig.produce({{0, sent_by(1, 0)}}));
    answers.push_back(rig.produce({{0, {.value_bytes = TickAppends::kBatchBytesMax}}, {1, {}}}));
    answers.push_back(rig.produce({{0, sent_by(1, 1)}}));
  });
  for (int i = 0; i < 3; ++i) CHECK(ProduceRig::base_of(answers[static_cast<size_t>(i)]) == i);
  CHECK(rig.end_of(1) == 1);
}

TEST_CASE("one that cannot be appended does not harm the others of its tick") {
  ProduceRig rig;
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(1, 0)}})) == 0);
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    answers.push_back(rig.produce({{0, sent_by(1, 1)}}));
    answers.push_back(rig.produce({{0, sent_by(1, 0)}}));  // a duplicate
    answers.push_back(rig.produce({{0, sent_by(1, 2)}}));
    answers.push_back(rig.produce({{0, sent_by(2, 0)}}));
    answers.push_back(rig.produce({{0, sent_by(2, 5)}}));  // out of order
    answers.push_back(rig.produce({{0, {}}}));
  });
  CHECK(ProduceRig::base_of(answers[0]) == 1);
  CHECK(ProduceRig::base_of(answers[1]) == 0);
  CHECK(ProduceRig::base_of(answers[2]) == 2);
  CHECK(ProduceRig::base_of(answers[3]) == 3);
  CHECK(ProduceRig::error_of(answers[4]) == ErrorCode::out_of_order_sequence_number);
  CHECK(ProduceRig::base_of(answers[5]) == 4);
  CHECK(rig.end_of(0) == 5);
}

// A leader that has stopped serving for a moment, and serves again before it has read all that was on its
// way.
struct RefusingRig : ProduceRig {
  RefusingRig() : ProduceRig(2) { CHECK(base_of(produce({{0, sent_by(1, 0)}}, -1)) == 0); }
  void serve(bool serves, int32_t epoch) {
    if (serves) {
      REQUIRE(doors[0].partition->lead({LeaderEpoch(epoch), {BrokerId(1)}, 1}).ok());
    } else {
      doors[0].partition->follow(LeaderEpoch(epoch), BrokerId(2));
    }
  }
};

TEST_CASE("what comes behind a refused batch is refused with it, not called out of order") {
  RefusingRig rig;
  rig.serve(false, 2);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 1)}}, -1)) == ErrorCode::not_leader_or_follower);
  rig.serve(true, 3);
  for (int sequence = 2; sequence < 4; ++sequence)
    CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, sequence)}}, -1)) ==
          ErrorCode::not_leader_or_follower);
  // Others, and other partitions, are not concerned; nor is a repetition of what came before it.
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(2, 0)}}, -1)) == 1);
  CHECK(ProduceRig::base_of(rig.produce({{1, sent_by(1, 0)}}, -1)) == 0);
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(1, 0)}}, -1)) == 0);
  // The client begins again where it was refused.
  for (int sequence = 1; sequence < 5; ++sequence)
    CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(1, sequence)}}, -1)) == sequence + 1);
}

TEST_CASE("a producer that nothing is known of does not begin with its second batch") {
  RefusingRig rig;
  rig.serve(false, 2);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(5, 0)}}, -1)) == ErrorCode::not_leader_or_follower);
  rig.serve(true, 3);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(5, 1)}}, -1)) == ErrorCode::not_leader_or_follower);
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(5, 0)}}, -1)) == 1);
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(5, 1)}}, -1)) == 2);
}

TEST_CASE("a gap that nobody here made is told as one") {
  RefusingRig rig;
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 5)}}, -1)) ==
        ErrorCode::out_of_order_sequence_number);
  rig.serve(false, 2);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 1)}}, -1)) == ErrorCode::not_leader_or_follower);
  rig.serve(true, 3);
  // It may have been on its way; repeated it was not.
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 5)}}, -1)) == ErrorCode::not_leader_or_follower);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 5)}}, -1)) ==
        ErrorCode::out_of_order_sequence_number);
  // A new epoch starts over, another connection has nothing on its way.
  rig.serve(false, 4);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 1)}}, -1)) == ErrorCode::not_leader_or_follower);
  rig.serve(true, 5);
  rig.broker.loop_state(0).refused_batches.forget(rig.connection->id);
  CHECK(rig.broker.loop_state(0).refused_batches.empty());
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 2)}}, -1)) ==
        ErrorCode::out_of_order_sequence_number);
}

TEST_CASE("what comes behind a batch in doubt is refused until that one is known to be there") {
  RefusingRig rig;
  rig.doors[0].config.fsync = true;
  rig.doors[0].configure();
  const ProduceRig::Answer doubtful = rig.produce({{0, sent_by(1, 1)}}, -1);
  CHECK_FALSE(doubtful->has_value());
  rig.serve(false, 2);
  rig.loop.settle();
  CHECK(ProduceRig::error_of(doubtful) == ErrorCode::request_timed_out);
  rig.serve(true, 3);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 2)}}, 1)) == ErrorCode::not_leader_or_follower);
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(1, 1)}}, 1)) == 1);
  CHECK(ProduceRig::base_of(rig.produce({{0, sent_by(1, 2)}}, 1)) == 2);
}

TEST_CASE("within a tick, too, what comes behind a refused batch is refused with it") {
  RefusingRig rig;
  rig.serve(false, 2);
  CHECK(ProduceRig::error_of(rig.produce({{0, sent_by(1, 1)}}, -1)) == ErrorCode::not_leader_or_follower);
  rig.serve(true, 3);
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    answers.push_back(rig.produce({{0, sent_by(2, 0)}}, -1));
    for (const int32_t sequence : {2, 3}) answers.push_back(rig.produce({{0, sent_by(1, sequence)}}, -1));
    answers.push_back(rig.produce({{0, sent_by(2, 1)}}, -1));
    for (const int32_t sequence : {1, 2, 3}) answers.push_back(rig.produce({{0, sent_by(1, sequence)}}, -1));
  });
  CHECK(ProduceRig::base_of(answers[0]) == 1);
  CHECK(ProduceRig::error_of(answers[1]) == ErrorCode::not_leader_or_follower);
  CHECK(ProduceRig::error_of(answers[2]) == ErrorCode::not_leader_or_follower);
  for (size_t i = 3; i < 7; ++i) CHECK(ProduceRig::base_of(answers[i]) == static_cast<int64_t>(i) - 1);
}

TEST_CASE("an acknowledgement proves what came before it") {
  RefusedBatches refused;
  const auto number = [](int32_t sequence) { return BatchNumber{ProducerId(1), ProducerEpoch(0), sequence}; };
  const auto refuse = [&](int32_t sequence, int64_t now_ms = 0, uint64_t connection = 1) {
    return refused.refuse_behind(connection, "t", 0, number(sequence), now_ms);
  };
  refused.note(1, "t", 0, number(INT32_MAX), ErrorCode::request_timed_out, true, 0);
  CHECK(refuse(3) == ErrorCode::not_leader_or_follower);
  CHECK(refuse(INT32_MAX - 5) == ErrorCode::none);
  CHECK(refuse(4, 0, 2) == ErrorCode::none);
  refused.note_acknowledged(1, "t", 0, number(INT32_MAX));  // not of those behind it
  CHECK_FALSE(refused.empty());
  refused.note_acknowledged(1, "t", 0, number(3));
  CHECK(refused.empty());

  // What is in doubt does not call back those that were refused behind it; what was refused again does.
  refused.note(1, "t", 0, number(5), ErrorCode::not_leader_or_follower, false, 0);
  refused.note(1, "t", 0, number(1), ErrorCode::request_timed_out, true, 0);
  CHECK(refuse(2) == ErrorCode::none);
  refused.note(1, "t", 0, number(1), ErrorCode::not_leader_or_follower, false, 0);
  CHECK(refuse(2) == ErrorCode::not_leader_or_follower);
  // Nothing is on its way for ever.
  CHECK(refuse(7, RefusedBatches::kUnderWayMs) == ErrorCode::none);
}

TEST_CASE("a write that fails appends nothing of a tick") {
  ProduceRig rig;
  bool full = true;
  auto& files = rig.doors[0].files;
  files.fault = [&](test::DiskOp op, const std::string&) {
    return full && op == test::DiskOp::write ? ErrorCode::no_space : ErrorCode::none;
  };
  files.torn_bytes = 100;
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    for (int i = 0; i < 3; ++i) answers.push_back(rig.produce({{0, {}}, {1, {}}}, -1));
  });
  for (size_t i = 0; i < 3; ++i) {
    // What was written before the disk refused is there again if power fails now.
    CHECK(ProduceRig::error_of(answers[i], 0) == ErrorCode::request_timed_out);
    CHECK(ProduceRig::base_of(answers[i], 1) == static_cast<int64_t>(i));
  }
  CHECK(rig.end_of(0) == 0);
  full = false;
  while (rig.doors[0].disk.run_one()) rig.loop.settle();
  CHECK(ProduceRig::base_of(rig.produce({{0, {}}})) == 0);
  CHECK(rig.doors[0].fetch(Offset(0)) == std::vector<int64_t>{0});
}

TEST_CASE("every batch of a write that broke off half-way is in doubt, whatever the disk takes afterwards") {
  for (const bool room_again : {false, true}) {
    ProduceRig rig(1);
    auto& files = rig.doors[0].files;
    int writes = 0;
    files.fault = [&](test::DiskOp op, const std::string&) {
      if (op != test::DiskOp::write) return ErrorCode::none;
      // The second write finds the disk full to the last byte, or emptier.
      if (++writes > 1) files.torn_bytes = 0;
      return writes == 1 || !room_again ? ErrorCode::no_space : ErrorCode::none;
    };
    files.torn_bytes = 150;
    std::vector<ProduceRig::Answer> answers;
    rig.loop.in_tick([&] {
      for (int i = 0; i < 3; ++i) answers.push_back(rig.produce({{0, sent_by(1, i)}}, -1));
    });
    for (const ProduceRig::Answer& a : answers)
      CHECK(ProduceRig::error_of(a) == ErrorCode::request_timed_out);
    CHECK(rig.end_of(0) == 0);
  }
}

TEST_CASE("with acks=all and fsync each request of a tick is answered when its own is durable") {
  ProduceRig rig(1, true);
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    answers.push_back(rig.produce({{0, {}}}, -1));
    answers.push_back(rig.produce({{0, {}}}, -1));
    answers.push_back(rig.produce({{0, {}}}, 1));
  });
  CHECK_FALSE(answers[0]->has_value());
  CHECK_FALSE(answers[1]->has_value());
  CHECK(ProduceRig::base_of(answers[2]) == 2);
  while (rig.doors[0].disk.run_one()) rig.loop.settle();
  CHECK(ProduceRig::base_of(answers[0]) == 0);
  CHECK(ProduceRig::base_of(answers[1]) == 1);
  CHECK(rig.doors[0].files.writes == 2);
}

TEST_CASE("more than fits a tick's memory is appended meanwhile") {
  ProduceRig rig(1);
  const size_t enough = 2 * TickAppends::kBytesMax / 4000;
  std::vector<ProduceRig::Answer> answers;
  rig.loop.in_tick([&] {
    for (size_t i = 0; i < enough; ++i) answers.push_back(rig.produce({{0, {.value_bytes = 3900}}}));
    CHECK(rig.doors[0].files.writes >= 1);
  });
  for (size_t i = 0; i < enough; ++i) CHECK(ProduceRig::base_of(answers[i]) == static_cast<int64_t>(i));
  CHECK(rig.doors[0].files.writes <= 4);
}

TEST_CASE("what was gathered can be appended before the tick ends") {
  ProduceRig rig;
  link::ConnectionContext other;
  rig.loop.in_tick([&] {
    const ProduceRig::Answer answer = rig.produce({{0, {}}});
    AppendQueue& gathered = *rig.broker.loop_state(0).appends;
    CHECK(gathered.any_of(*rig.connection));
    CHECK_FALSE(gathered.any_of(other));
    gathered.append_now();
    CHECK(ProduceRig::base_of(answer) == 0);
    CHECK(rig.end_of(0) == 1);
    CHECK_FALSE(gathered.any_of(*rig.connection));
    CHECK(ProduceRig::base_of(rig.produce({{0, {.value_bytes = TickAppends::kBatchBytesMax}}})) == 1);
  });
}

}  // namespace
}  // namespace millrace::broker
