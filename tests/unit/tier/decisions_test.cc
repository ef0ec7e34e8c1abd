#include <fmt/format.h>

#include "support/catch.h"
#include "tier/claims.h"
#include "tier/collection.h"
#include "tier/reconciliation.h"

namespace millrace::tier {
namespace {

using Id = meta::TimelineId;

// The timelines 1 and 2 are shared. Each began after the points up to ten times its id.
const Ancestry kOriginal{{Id(1), 10}, {Id(2), 20}, {Id(3), 30}};
const Ancestry kCopy{{Id(1), 10}, {Id(2), 20}, {Id(4), 25}};

Claims claims_of(std::initializer_list<uint64_t> claimed, std::initializer_list<uint64_t> retired = {}) {
  Claims claims;
  for (const uint64_t id : claimed) claims.sizes[Id(id)] = 1;
  for (const uint64_t id : retired) claims.retired.insert(Id(id));
  return claims;
}

StoredPoint point_in(uint64_t timeline, int64_t number) {
  const PointName name{number, number, Id(timeline)};
  return {name, {point_key(Uuid(), name)}};
}

meta::TierState records_between(int64_t start, int64_t end) {
  return {.start = Offset(start), .end = Offset(end), .history = {.end = Offset(end)}};
}

TEST_CASE("timelines: a cluster deletes only while all live claims are its own", "[backup]") {
  const auto may_delete = [](const Claims& claims) { return ownership_of({kOriginal}, claims).may_delete(); };
  CHECK(may_delete(claims_of({2, 3})));
  CHECK_FALSE(may_delete(claims_of({})));
  CHECK_FALSE(may_delete(claims_of({3, 4})));
  CHECK(may_delete(claims_of({3, 4}, {4})));
  CHECK_FALSE(may_delete(claims_of({3, 4}, {3})));
  CHECK_FALSE(may_delete(claims_of({3, continuation_of(Id(2)).v})));
}

TEST_CASE("timelines: only the oldest own claims are outdated", "[backup]") {
  meta::Timelines own;
  Claims claims = claims_of({99});
  for (Id id(1); id <= Id(10); ++id) {
    own.ancestry.push_back({id});
    claims.sizes[id] = 1;
  }
  CHECK(ownership_of(own, claims).outdated == std::vector{Id(2), Id(1)});
}

TEST_CASE("timelines: a point belongs to a history that began it before it left its timeline", "[backup]") {
  CHECK(is_point_of(kCopy, point_in(0, 10).name));
  CHECK_FALSE(is_point_of(kCopy, point_in(0, 11).name));
  CHECK(is_point_of(kCopy, point_in(2, 25).name));
  CHECK_FALSE(is_point_of(kCopy, point_in(2, 26).name));
  CHECK_FALSE(is_point_of(kCopy, point_in(3, 5).name));
  CHECK(is_point_of(kCopy, point_in(4, 99).name));
}

TEST_CASE("timelines: the points of a copy differ from those of another cluster with the same id",
          "[backup]") {
  const Ancestry stranger{{Id(7), 0}};
  CHECK(is_point_of_relative(kOriginal, {kCopy, stranger}, point_in(4, 40).name));
  CHECK(is_point_of_relative(kOriginal, {}, point_in(2, 40).name));
  CHECK_FALSE(is_point_of_relative(kOriginal, {kCopy, stranger}, point_in(7, 40).name));
  CHECK_FALSE(is_point_of_relative(kOriginal, {kCopy, stranger}, point_in(0, 5).name));
}

TEST_CASE("timelines: a restore takes a point only if all live histories agree on it", "[backup]") {
  const StoredPoints points{point_in(0, 5), point_in(2, 22), point_in(2, 28), point_in(4, 40)};
  const auto choose = [&](const std::vector<Ancestry>& claimed, const std::set<Id>& retired, Id wanted,
                          int64_t at_ms) {
    const Result<History> history = choose_history(histories_of(claimed, retired, points), wanted, at_ms);
    return history ? history->points.back().name.number : -1;
  };
  const Ancestry shared(kCopy.begin(), kCopy.end() - 1);
  CHECK(choose({shared, kOriginal, kCopy}, {}, Id(0), -1) == -1);
  CHECK(choose({shared, kOriginal, kCopy}, {}, Id(0), 25) != -1);
  CHECK(choose({shared, kOriginal, kCopy}, {}, Id(3), -1) == 28);
  CHECK(choose({shared, kOriginal, kCopy}, {Id(4)}, Id(0), -1) == 28);
  CHECK(choose({shared, kOriginal, kCopy}, {Id(4)}, Id(4), -1) == 40);
  // The original was lost before it had noticed the copy.
  CHECK(choose({shared, kCopy}, {}, Id(0), -1) == -1);
  CHECK(choose({shared, kCopy}, {}, continuation_of(Id(2)), -1) == 28);
  CHECK(choose({}, {}, Id(0), -1) == 40);
}

TEST_CASE("timelines: a claim on behalf of a stopped original has its points until it returns", "[backup]") {
  const Ancestry shared(kCopy.begin(), kCopy.end() - 1);
  const Ancestry stopped = with_continuation(kCopy, Id(2));
  const StoredPoints points{point_in(2, 22), point_in(4, 40)};
  const std::vector<History> histories = histories_of({shared, stopped, kCopy}, {}, points);
  CHECK_FALSE(choose_history(histories, Id(0), -1).ok());
  CHECK(choose_history(histories, stopped.back().id, -1)->points.back().name.number == 22);
  CHECK(histories_of({shared, stopped, kCopy, kOriginal}, {}, points).size() == 2);
  CHECK(with_continuation(shared, Id(2)) == stopped);  // an object never changes
  CHECK(with_continuation(kCopy, meta::kRootTimeline).size() == 1);
}

TEST_CASE("timelines: names of the root timeline and of later ones are read back", "[backup]") {
  CHECK(object_name_of("p/", "p/00000000002a-000003e8-00000000000000ff.piece")->timeline ==
        meta::kRootTimeline);
  for (const Id id : {meta::kRootTimeline, Id(7), Id(UINT64_MAX)}) {
    CHECK(object_name_of("p/", object_key("p/", 42, id, 1, kPieceSuffix))->timeline == id);
    CHECK(point_name_of(Uuid(), point_key(Uuid(), {1, 2, id}))->timeline == id);
    CHECK(timeline_of(Uuid(), timeline_key(Uuid(), id, kClaimSuffix), kClaimSuffix) == id);
  }
  CHECK_FALSE(object_name_of("p/", "p/notes.txt"));
}

TEST_CASE("reconciliation: only a leader that lacks records looks at later manifests", "[backup]") {
  CHECK_FALSE(lacks_records(records_between(0, 10), true, Offset(10), true));
  CHECK(lacks_records(records_between(0, 10), false, Offset(5), false));
  CHECK(lacks_records(records_between(0, 10), true, Offset(11), false));
  CHECK_FALSE(lacks_records({}, true, Offset(5), false));
  CHECK(lacks_records({}, true, Offset(5), true));
}

TEST_CASE("reconciliation: a later manifest must reach the log, and is compared where that is possible",
          "[backup]") {
  const meta::TierState own = records_between(0, 10);
  CHECK(judge_candidate(own, records_between(0, 14), Offset(15)) == Candidate::useless);
  CHECK(judge_candidate(own, records_between(0, 15), Offset(15)) == Candidate::adopt_if_same_history);
  CHECK(judge_candidate(own, records_between(10, 20), Offset(15)) == Candidate::adopt);
  CHECK(judge_candidate({}, records_between(15, 20), Offset(15)) == Candidate::useless);
  CHECK(judge_candidate({}, records_between(3, 20), Offset(15)) == Candidate::adopt);
}

TEST_CASE("collection: an upload in progress and spared objects are no garbage", "[backup]") {
  const meta::TierState state{.sequence = 9, .spared_after = 3, .spared_to = 5};
  std::string superseded;
  for (int64_t sequence = 3; sequence <= 10; ++sequence) {
    if (is_superseded({sequence}, state)) superseded += fmt::format("{} ", sequence);
  }
  CHECK(superseded == "3 6 7 8 9 ");
}

TEST_CASE("upload: a backup is refreshed when it is bloated, or has had compacted records for too long",
          "[backup]") {
  const meta::TierState backup{
      .end = Offset(50), .bytes = 1'000, .begun_ms = 100, .begun_cleaned_end = Offset(20)};
  CHECK_FALSE(needs_refresh(backup, {600, Offset(20)}, 0, 9'000, 1'000));
  CHECK_FALSE(needs_refresh(backup, {600, Offset(30)}, 0, 1'099, 1'000));
  CHECK(needs_refresh(backup, {600, Offset(30)}, 0, 1'100, 1'000));
  CHECK(needs_refresh(backup, {499, Offset(20)}, 0, 100, 1'000));
}

Task<int> sum_of(std::vector<Done<int>>& waiting, int count) {
  int sum = 0;
  for (int i = 0; i < count; ++i) {
    CO_TRY_ASSIGN(const int part,
                  co_await Callback<int>([&](Done<int> done) { waiting.push_back(std::move(done)); }));
    sum += part;
  }
  co_return sum;
}

TEST_CASE("task: it ends with its result, with the first error, or with the callback that it waits for") {
  std::vector<Done<int>> waiting;
  const auto result = std::make_shared<Result<int>>(0);
  spawn(sum_of(waiting, 2), [result](Result<int> sum) { *result = std::move(sum); });
  std::exchange(waiting, {}).at(0)(3);
  SECTION("a value") {
    std::exchange(waiting, {}).at(0)(4);
    CHECK(**result == 7);
  }
  SECTION("an error") {
    std::exchange(waiting, {}).at(0)(ErrorCode::closed);
    CHECK(result->code() == ErrorCode::closed);
  }
  waiting.clear();
  CHECK(result.use_count() == 1);
}

TEST_CASE("task: many steps that end at once need no stack") {
  size_t steps = 0;
  Status status = ErrorCode::timed_out;
  const auto step = [&](size_t) -> Task<> {
    ++steps;
    co_return co_await Callback<>([](const Done<void>& done) { done({}); });
  };
  spawn(for_each_at_once(200'000, 4, step), [&](const Status& all) { status = all; });
  CHECK((status.ok() && steps == 200'000));
}

}  // namespace
}  // namespace millrace::tier
