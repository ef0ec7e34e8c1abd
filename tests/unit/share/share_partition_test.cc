#include "share/share_partition.h"

#include <algorithm>
#include <random>

#include "support/catch.h"

namespace millrace::share {
namespace {

constexpr Holder kOne{1};
constexpr Holder kTwo{2};
constexpr int8_t kAccept = 1;
constexpr int8_t kRelease = 2;
constexpr int8_t kReject = 3;
constexpr int8_t kRenew = 4;

/// A share-partition on a log of batches with ten records each.
struct Queue {
  explicit Queue(DeliveryLimits limits = {}, const State& stored = {Offset(0)}) : records(stored, limits) {
    for (Offset at(0); at < end; at += 10) log.push_back({at, at + 9});
  }
  std::vector<Acquired> acquire(Holder holder, Demand demand) {
    const std::optional<Offset> from = records.next_offset();
    return from ? records.acquire(holder, *from, end, log, demand, now) : std::vector<Acquired>();
  }
  /// "first-last/deliveries " for each acquired range.
  std::string take(Holder holder, Demand demand) {
    std::string text;
    for (const Acquired& a : acquire(holder, demand))
      text += std::to_string(a.first.v) + "-" + std::to_string(a.last.v) + "/" +
              std::to_string(a.deliveries) + " ";
    return text;
  }
  ErrorCode ack(Holder holder, int64_t first, int64_t last, std::vector<int8_t> types) {
    const Acknowledgement one{Offset(first), Offset(last), std::move(types)};
    return records.acknowledge(holder, {&one, 1}, true, now);
  }
  void pass(int64_t ms) {
    now.mono_ms += ms;
    if (records.next_deadline_mono_ms() <= now.mono_ms) records.tick(now);
  }

  SharePartition records;
  std::vector<LogBatch> log;
  Offset end{200};
  Now now;
};

TEST_CASE("acquisition ends with a batch, or exactly at the limit") {
  Queue q({.in_flight_max = 35});
  CHECK(q.take(kOne, {11}) == "0-19/1 ");
  CHECK(q.take(kTwo, {3, true}) == "20-22/1 ");
  CHECK(q.take(kTwo, {100}) == "23-39/1 ");
  CHECK(!q.records.next_offset());
  CHECK(q.ack(kTwo, 20, 39, {kAccept}) == ErrorCode::none);
  CHECK(!q.records.next_offset());  // the start offset has not moved
  CHECK(q.ack(kOne, 0, 19, {kAccept}) == ErrorCode::none);
  CHECK(q.take(kOne, {100, true}) == "40-74/1 ");
  CHECK(q.records.take_changes() == State{Offset(40)});
}

TEST_CASE("a huge batch is acquired in parts") {
  Queue q;
  q.end = Offset(1'000'000);
  q.log = {{Offset(0), q.end - 1}};
  CHECK(q.take(kOne, {1}) == "0-11999/1 ");
}

TEST_CASE("wrong acknowledgements change nothing") {
  Queue q;
  q.take(kOne, {10});
  q.take(kTwo, {10});
  CHECK(q.ack(kOne, 0, 10, {kAccept}) == ErrorCode::invalid_record_state);
  CHECK(q.ack(kTwo, 10, INT64_MAX, {kAccept}) == ErrorCode::invalid_record_state);
  CHECK(q.ack(kOne, 0, 1, {5}) == ErrorCode::invalid_request);
  CHECK(q.ack(kOne, 0, 0, {}) == ErrorCode::invalid_request);
  CHECK(q.ack(kOne, 0, 2, {kAccept, kAccept}) == ErrorCode::invalid_request);
  CHECK(q.ack(kOne, -1, 0, {kAccept}) == ErrorCode::invalid_request);
  CHECK(q.records.version() == 0);
  CHECK(q.ack(kOne, 1, 1, {kAccept}) == ErrorCode::none);
  CHECK(q.ack(kOne, 1, 1, {kAccept}) == ErrorCode::invalid_record_state);
  CHECK(q.ack(kOne, 0, 0, {kAccept}) == ErrorCode::none);
  CHECK(q.ack(kOne, 1, 1, {kAccept}) == ErrorCode::none);  // below the start offset
}

TEST_CASE("locks end unless they are renewed") {
  Queue q;
  q.take(kOne, {10});
  q.pass(29'999);
  CHECK(q.ack(kOne, 2, 3, {kRenew}) == ErrorCode::none);
  CHECK(q.records.version() == 0);
  q.pass(1);
  CHECK(q.ack(kOne, 0, 0, {kAccept}) == ErrorCode::invalid_record_state);
  CHECK(q.take(kTwo, {9}) == "0-1/2 4-9/2 10-19/1 ");
  q.pass(29'999);
  CHECK(q.take(kOne, {1}) == "2-3/2 ");
}

TEST_CASE("a record is delivered five times, from the fourth time alone") {
  Queue q;
  for (const char* expected : {"0-9/1 ", "0-9/2 ", "0-9/3 ", "0-0/4 ", "0-0/5 ", "1-1/4 "}) {
    CHECK(q.take(kOne, {10}) == expected);
    q.records.release_all(kOne, q.now);
  }
  CHECK(q.take(kOne, {.records = 10, .any = true}).empty());
}

TEST_CASE("offsets without records are archived, and acquired ones stay") {
  Queue q;
  q.take(kOne, {10});
  q.log = {{Offset(50), Offset(51)}, {Offset(53), Offset(53)}};
  CHECK(q.take(kTwo, {10}) == "50-51/1 53-53/1 ");
  CHECK(q.ack(kOne, 0, 9, {kRelease}) == ErrorCode::none);
  CHECK(q.take(kOne, {10}).empty());
  CHECK(q.records.take_changes().start == Offset(50));
}

TEST_CASE("dead records hold the start offset until they are written, also after a change of leader") {
  const DeliveryLimits limits{.deliveries_max = 2, .dead_letters = true};
  Queue q(limits);
  q.take(kOne, {3, true});
  CHECK(q.ack(kOne, 0, 2, {kReject, kRelease, kAccept}) == ErrorCode::none);
  CHECK(q.take(kOne, {1, true}) == "1-1/2 ");
  q.pass(30'000);
  Queue next(limits, q.records.take_changes());
  CHECK(next.records.next_offset() == Offset(3));
  const std::vector<DeadRange> dead = next.records.dead_ranges(10);
  REQUIRE(dead.size() == 2);
  CHECK((dead[0].rejected && !dead[1].rejected));
  next.records.archive(dead);
  CHECK(next.records.take_changes() == State{Offset(3)});
}

TEST_CASE("ranges agree with a model of single records; writes may be repeated and reordered") {
  struct Single {
    Holder holder{};
    int deliveries = 0;
    bool complete = false;
  };
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    std::mt19937 dice(seed);
    Queue q({.in_flight_max = 60});
    std::vector<Single> model(200);
    std::vector<State> writes;
    for (int step = 0; step < 100; ++step) {
      const Holder holder(1 + dice() % 3);
      for (const Acquired& a : q.acquire(holder, {static_cast<int64_t>(1 + dice() % 15), step % 2 == 0})) {
        for (Offset at = a.first; at <= a.last; ++at) {
          Single& s = model.at(static_cast<size_t>(at.v));
          REQUIRE((!s.complete && s.holder == Holder() && ++s.deliveries == a.deliveries));
          s.holder = holder;
        }
      }
      if (dice() % 3 == 0) writes.push_back(q.records.take_changes());
      for (int64_t at = 0; at < 200; ++at) {
        Single& s = model[static_cast<size_t>(at)];
        if (s.holder != holder || dice() % 2 == 0) continue;
        const bool releases = dice() % 2 == 0;
        REQUIRE(q.ack(holder, at, at, {releases ? kRelease : kAccept}) == ErrorCode::none);
        s = {Holder(), s.deliveries, !releases || s.deliveries == 5};
      }
    }
    writes.push_back(q.records.take_changes());
    std::shuffle(writes.begin(), writes.end(), dice);
    State stored;
    for (const State& write : writes) stored.merge(write);
    stored.merge(writes.front());

    Queue next({}, stored);
    for (auto got = next.acquire(kOne, {200}); !got.empty(); got = next.acquire(kOne, {200})) {
      for (const Acquired& a : got) {
        for (Offset at = a.first; at <= a.last; ++at) {
          Single& s = model.at(static_cast<size_t>(at.v));
          REQUIRE((!s.complete && a.deliveries == s.deliveries + (s.holder == Holder() ? 1 : 0)));
          s.complete = true;
        }
      }
    }
    CHECK(std::all_of(model.begin(), model.end(), [](const Single& s) { return s.complete; }));
  }
}

}  // namespace
}  // namespace millrace::share
