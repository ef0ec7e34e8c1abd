#include "share/delayed_records.h"

#include <random>

#include "share/share_partition.h"
#include "support/catch.h"

namespace millrace::share {
namespace {

constexpr Holder kWorker{1};

/// A share-partition with its log and its stored state, driven as a leader does it.
struct TimedQueue {
  explicit TimedQueue(DeliveryLimits given) : limits(given) { fail_over(); }

  void fail_over() { records.emplace(stored, limits); }
  void store() {
    State changes = records->take_changes();
    changes.delays = DelayState::decode(changes.delays.encode());
    REQUIRE((changes.valid() && stored.delays.accepts(changes.delays)));
    stored.merge(changes);
    stored.merge(changes);
  }
  std::vector<Due> times_in(Offset from, Offset to) const {
    std::vector<Due> found;
    for (Offset at = from; at < to; ++at) {
      if (const int64_t time_ms = log[static_cast<size_t>(at.v)]; time_ms > 0) found.push_back({time_ms, at});
    }
    return found;
  }
  Offset readable_to(Offset from) const {
    const Offset to(std::min<int64_t>(from.v + 100, std::ssize(log)));
    return from >= damaged.end ? to : std::clamp(damaged.first, from, to);
  }
  /// One step of a search, and one fetch of each kind. Returns the deliveries by offset.
  std::map<int64_t, int16_t> fetch(int64_t count) {
    DelayedRecords& delayed = records->delayed();
    if (const auto search = delayed.waiting().search()) {
      const Offset to = readable_to(search->from);
      to == search->from ? delayed.set_aside(damaged.first, damaged.end)
                         : delayed.on_searched(times_in(search->from, to), to);
    }
    if (const Offset from = delayed.waiting().aside().first; delayed.can_take_back())
      delayed.take_back(times_in(from, readable_to(from)), readable_to(from));
    std::map<int64_t, int16_t> got;
    delayed.release_due(now);
    std::vector<Due> due;
    delayed.for_each_due(now, [&](Due one) {
      due.push_back(one);
      return true;
    });
    Demand demand{count, true};
    for (const Due& one : due) {
      if (const int16_t deliveries = delayed.acquire(kWorker, one.offset, demand, now))
        got[one.offset.v] = deliveries;
    }
    const std::optional<Offset> from = records->next_offset();
    if (!from || from->v >= std::ssize(log)) return got;
    const LogBatch batch{*from, Offset(std::min<int64_t>(from->v + 50, std::ssize(log)) - 1)};
    const Offset to = records->schedule(times_in(batch.first, batch.last + 1), batch.last + 1, now);
    demand = {count, true};
    for (const Acquired& a : records->acquire(kWorker, *from, to, {&batch, 1}, demand, now)) {
      for (Offset at = a.first; at <= a.last; ++at) got[at.v] = a.deliveries;
    }
    return got;
  }
  ErrorCode ack(int64_t offset, AcknowledgeType type) {
    const Acknowledgement one{Offset(offset), Offset(offset), {static_cast<int8_t>(type)}};
    return records->acknowledge(kWorker, {&one, 1}, true, now);
  }

  DeliveryLimits limits;
  std::vector<int64_t> log;  // the delivery times; 0: none
  AsideSpan damaged;         // for searches
  State stored{Offset(0)};
  std::optional<SharePartition> records;
  Now now{0, 1'000'000};
};

TEST_CASE(
    "no delayed record is early, lost or delivered after its acceptance, with failovers, damage and wrong "
    "clocks") {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    std::mt19937 dice(seed);
    const bool has_wrong_clocks = seed % 4 >= 2;
    TimedQueue q(
        {.deliveries_max = 1'000, .in_flight_max = 20, .redelivery_delay_ms = int64_t{seed % 2} * 30});
    std::set<int64_t> held, accepted, unstored;
    for (int step = 0; step < 1'500; ++step) {
      const bool is_calm = step >= 300;
      while (!is_calm && dice() % 4 != 0)
        q.log.push_back(dice() % 3 == 0 ? 0 : q.now.wall_ms - 100 + static_cast<int64_t>(dice() % 1'000));
      q.now.wall_ms += 10;
      for (const auto& [offset, deliveries] : q.fetch(static_cast<int64_t>(1 + dice() % 8))) {
        // A record that an earlier leader has found due stays so.
        REQUIRE((has_wrong_clocks || q.log[static_cast<size_t>(offset)] <= q.now.wall_ms));
        REQUIRE((!accepted.contains(offset) && !unstored.contains(offset) && held.insert(offset).second));
      }
      std::erase_if(held, [&](int64_t offset) {
        if (dice() % 2 == 0) return false;
        const bool accepts = is_calm || dice() % 4 != 0;
        REQUIRE(q.ack(offset, accepts ? AcknowledgeType::accept : AcknowledgeType::release) ==
                ErrorCode::none);
        if (accepts) unstored.insert(offset);
        return true;
      });
      if (dice() % 3 == 0 || is_calm) {
        q.store();
        accepted.merge(unstored);
        const int64_t start = q.stored.first_incomplete().v;
        REQUIRE((is_calm || std::distance(accepted.begin(), accepted.lower_bound(start)) == start));
      }
      if (step % 100 == 0) q.damaged = {};
      if (seed % 3 == 0 && !is_calm && step % 100 == 40) {
        const Offset first(static_cast<int64_t>(dice() % q.log.size()));
        q.damaged = {first, first + 30};
        if (dice() % 2 == 0) q.records->delayed().set_aside(q.damaged.first, q.damaged.end);
      }
      if (is_calm || dice() % 25 != 0) continue;
      q.fail_over();
      for (const int64_t offset : std::exchange(held, {}))
        REQUIRE(q.ack(offset, AcknowledgeType::accept) == ErrorCode::invalid_record_state);
      unstored.clear();
      if (has_wrong_clocks) q.now.wall_ms += static_cast<int64_t>(dice() % 800) - 400;
    }
    REQUIRE(accepted.size() == q.log.size());
    CHECK((q.stored.first_incomplete().v == std::ssize(q.log) && q.stored.delays.count() == 0));
  }
}

TEST_CASE("waiting records hold up no others, and the stored state stays small") {
  TimedQueue q({.in_flight_max = 100});
  q.log.assign(20'000, q.now.wall_ms + 1);
  q.log.front() = q.log.back() = 0;
  std::map<int64_t, int16_t> got;
  for (int i = 0; i < 400; ++i) got.merge(q.fetch(10));
  CHECK(got == std::map<int64_t, int16_t>{{0, 1}, {19'999, 1}});
  q.store();
  CHECK(
      (q.stored.batches.size() == 1 && q.stored.delays.records.empty() && q.stored.delays.count() == 19'998));
}

TEST_CASE("a record waits for its time although a clock that was ahead has released later ones") {
  TimedQueue q({});
  q.log = {q.now.wall_ms};
  CHECK(q.fetch(1).size() == 1);
  q.now.wall_ms -= 500;
  q.log.push_back(q.now.wall_ms + 100);
  CHECK(q.fetch(1).empty());
  q.now.wall_ms += 100;
  CHECK(q.fetch(1).contains(1));
}

TEST_CASE(
    "the delay before a redelivery doubles up to its limit, survives a failover, and ends in a dead letter") {
  TimedQueue q({.dead_letters = true, .redelivery_delay_ms = 100, .redelivery_delay_max_ms = 500});
  q.log = {0};
  int16_t deliveries = 0;
  for (const int64_t delay_ms : {100, 200, 400, 500}) {
    REQUIRE(q.fetch(1)[0] == ++deliveries);
    REQUIRE(q.ack(0, AcknowledgeType::release) == ErrorCode::none);
    q.store();
    q.fail_over();
    q.now.wall_ms += delay_ms - 1;
    CHECK(q.fetch(1).empty());
    ++q.now.wall_ms;
  }
  CHECK(q.fetch(1)[0] == 5);
  q.now.mono_ms += q.limits.lock_ms;
  q.records->tick(q.now);
  REQUIRE(q.records->dead_ranges(10).size() == 1);
  q.records->archive(q.records->dead_ranges(10));
  q.store();
  CHECK(q.stored.first_incomplete() == Offset(1));
}

TEST_CASE("more waiting records than fit into memory are released in order, each once") {
  const auto seed = GENERATE(1u, 2u);
  std::mt19937 dice(seed);
  WaitingRecords waiting({}, 16);
  std::vector<Due> log, released;
  for (int64_t now_ms = 0; now_ms < 20'000; ++now_ms) {
    if (now_ms < 1'000) {
      log.push_back({now_ms + 1 + static_cast<int64_t>(dice() % 700), Offset(now_ms)});
      REQUIRE(waiting.add(log.back(), now_ms));
      waiting.set_scanned_end(Offset(now_ms + 1));
    }
    if (const auto search = waiting.search()) {
      const Offset to = std::min(search->from + 90, search->to);
      waiting.on_searched(std::span(log).first(static_cast<size_t>(to.v)), to);
    }
    REQUIRE(waiting.upcoming({}, {INT64_MAX}, 100).size() <= 16);
    while (const auto due = waiting.take_due(now_ms)) released.push_back(*due);
  }
  std::ranges::sort(log);
  CHECK(released == log);
  CHECK(waiting.empty());
}

TEST_CASE("a damaged batch holds up only its own waiting records, which come when it can be read again") {
  TimedQueue q({});
  const int64_t begin_ms = q.now.wall_ms;
  q.log = {begin_ms + 30, begin_ms + 10, begin_ms + 20, begin_ms + 90, begin_ms + 40};
  const auto accepted_at = [&](int64_t ms) {
    q.now.wall_ms = begin_ms + ms;
    std::vector<int64_t> offsets;
    for (int i = 0; i < 4; ++i) {
      for (const auto& [offset, deliveries] : q.fetch(10)) {
        REQUIRE(q.ack(offset, AcknowledgeType::accept) == ErrorCode::none);
        offsets.push_back(offset);
      }
    }
    q.store();
    q.fail_over();
    return offsets;
  };
  CHECK(accepted_at(0).empty());
  CHECK(accepted_at(10) == std::vector<int64_t>{1});
  q.damaged = {Offset(1), Offset(4)};
  CHECK(accepted_at(50) == std::vector<int64_t>{0, 4});
  CHECK(q.stored.first_incomplete() == Offset(1));
  q.damaged = {};
  CHECK(accepted_at(60) == std::vector<int64_t>{2});
  CHECK(accepted_at(90) == std::vector<int64_t>{3});
  CHECK(q.stored.first_incomplete() == Offset(5));
}

TEST_CASE("the upcoming records are the earliest ones between two others") {
  std::mt19937 dice(GENERATE(1U, 2U));
  WaitingRecords waiting({});
  std::vector<Due> all;
  for (Offset at(0); at.v < 5'000; ++at) {
    all.push_back({1 + static_cast<int64_t>(dice() % 1'000), at});
    REQUIRE(waiting.add(all.back(), 0));
  }
  std::ranges::sort(all);
  for (const auto& [after, last, count] :
       {std::tuple(0L, 4'999L, 1L), {100, 4'999, 300}, {100, 150, 300}, {2'000, 4'999, 9'000}}) {
    std::vector<Due> found =
        waiting.upcoming(all.begin()[after], all.begin()[last], static_cast<size_t>(count));
    std::ranges::sort(found);
    CHECK(found == std::vector(all.begin() + after + 1, all.begin() + std::min(last, after + count) + 1));
  }
}

TEST_CASE("a write of delays is accepted only in its turn") {
  const DelayState stored{5};
  CHECK((stored.accepts({6}) && stored.accepts({5})));
  CHECK_FALSE((stored.accepts({7}) || stored.accepts({}) || stored.accepts({5, {.count = 1}})));
  Bytes cut = stored.encode();
  cut.pop_back();
  CHECK_FALSE(DelayState::decode(cut).valid());
}

}  // namespace
}  // namespace millrace::share
