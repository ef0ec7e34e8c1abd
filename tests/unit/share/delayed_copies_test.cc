#include "share/delayed_copies.h"

#include <random>

#include "support/catch.h"

namespace millrace::share {
namespace {

TEST_CASE("each record has its copy when it is due, with few passes and within the memory") {
  constexpr int64_t kRecords = 20'000;
  const size_t bytes_max = GENERATE(size_t{100}, size_t{2'000});  // less and more than the first estimate
  std::mt19937 dice(bytes_max);
  const auto copy = [&] { return Bytes(1 + dice() % bytes_max); };
  DelayedRecords records({Offset(0)}, {});
  DelayedCopies copies(records, std::make_shared<CopyMemory>(1'000 * bytes_max));
  Now now{0, 1'000'000};
  // All are near enough to be copied as they arrive, in random order, but only a tenth fits.
  CHECK(copies.plan_ahead(now).empty());
  for (Offset at(0); at.v < kRecords; ++at) {
    const Due due{now.wall_ms + 1 + static_cast<int64_t>(dice() % 20'000), at};
    copies.keep_ahead(due, copy());
    REQUIRE(records.add(due, now));
  }
  records.set_scanned_end(Offset(kRecords));
  int passes = 0;
  for (int64_t delivered = 0; delivered < kRecords; now.wall_ms += 100) {
    records.release_due(now);
    REQUIRE((copies.plan_due(now).empty() && !copies.is_over_limit()));
    Demand demand{kRecords};
    for (const Acquired& one : copies.deliver(Holder(1), demand, SIZE_MAX, now).acquired) {
      records.acknowledge(one.first, AcknowledgeType::accept, now);
      ++delivered;
    }
    const std::vector<Due> wanted = copies.plan_ahead(now);
    passes += wanted.empty() ? 0 : 1;
    for (const Due& due : wanted) copies.keep_ahead(due, copy());
  }
  CHECK(passes < 80);
}

TEST_CASE("the users of the memory have equal parts, and a larger record is still delivered") {
  const auto memory = std::make_shared<CopyMemory>(10'000);
  DelayedRecords records({Offset(0)}, {});
  DelayedCopies copies(records, memory);
  Now now{0, 1'000'000};
  const Due due{now.wall_ms + 1, Offset(0)};
  REQUIRE(records.add(due, now));
  REQUIRE(copies.plan_ahead(now) == std::vector{due});
  copies.keep_ahead(due, Bytes(6'000));
  {
    const DelayedCopies other(records, memory);
    CHECK(other.bytes_max() == 5'000);
    copies.trim(now);
    CHECK(copies.covered() < due);
    ++now.wall_ms;
    records.release_due(now);
    REQUIRE(copies.plan_due(now) == std::vector{due});
    copies.keep_due(due, Bytes(6'000), now);
    Demand demand{1};
    CHECK(copies.deliver(Holder(1), demand, 1, now).batches.size() == 6'000);
  }
  CHECK(copies.bytes_max() == 10'000);
}

}  // namespace
}  // namespace millrace::share
