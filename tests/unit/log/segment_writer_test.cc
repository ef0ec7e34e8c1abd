// Zeros written ahead: when they are written, and that nothing takes them for records or for damage.
#include "log/inspect/dump.h"
#include "log/inspect/repair.h"
#include "log_fixture.h"

namespace millrace::log {
namespace {

using namespace fixture;

constexpr uint32_t kZeros = 4096;

struct Padded : Fixture {
  const std::string first = path(Offset(0), FileKind::log);

  Padded() {
    open();
    log->writer().set_options({.busy_bytes = 1000, .zeros_bytes = kZeros}, {});
  }
  void fill(int64_t ms = 0) {
    for (int i = 0; i < 10; ++i) append(BatchSpec{.value_bytes = 400}, ms);
  }
  uint64_t zeros() const { return disk.content(first).size() - log->segments().front().bytes; }
};

}  // namespace

TEST_CASE("zeros are written ahead of a busy log only") {
  Padded f;
  for (int second = 0; second < 5; ++second) f.append(BatchSpec{.value_bytes = 2000}, second * 2000);
  CHECK(f.zeros() == 0);
  f.fill(20'000);
  CHECK(f.zeros() > 0);
  CHECK(f.disk.content(f.first).size() % kZeros == 0);
}

TEST_CASE("zeros are gone for good after a roll or a clean close, even if all records were synced before") {
  Padded f;
  f.fill();
  const Bytes records = f.everything();
  REQUIRE(f.log->sync().flush().ok());
  SECTION("roll") {
    const SyncPlan earlier = *f.log->sync().plan_sync(SyncScope::records);
    REQUIRE(f.log->roll(at_ms(0)).ok());
    f.log->sync().synced(earlier, {});
    REQUIRE(f.log->sync().flush().ok());
  }
  SECTION("close") {
    REQUIRE(f.log->close(true).ok());
  }
  REQUIRE(f.disk.sync_directory("/").ok());
  f.disk.crash();
  CHECK(f.disk.content(f.first) == records);
}

TEST_CASE("a failed append over zeros is in doubt only if a part of it was written") {
  Padded f;
  f.fill();
  f.disk.torn_bytes = GENERATE(0U, 40U);
  f.disk.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::write ? ErrorCode::no_space : ErrorCode::none;
  };
  CHECK(f.append_error({}) == ErrorCode::no_space);
  CHECK(f.log->appender().append_in_doubt() == (f.disk.torn_bytes > 0));
}

TEST_CASE("after a kill, zeros are the end of the log for recovery, verify, repair and dump") {
  Padded f;
  f.fill();
  REQUIRE(f.log->sync().flush().ok());
  const Offset end = f.log->log_end_offset();
  PartitionCheck check;
  check.durable_end = end;
  const Findings findings = verify_partition(f.disk, kDirectory, check)->findings;
  CHECK(std::ranges::none_of(findings.list, [&](const Finding& found) { return found.path == f.first; }));
  CHECK(plan_repair(f.disk, kDirectory, RepairMode::drop_from_damage, check)->losses.empty());
  const SegmentDump dump = *dump_segment(f.disk, f.first, nullptr);
  CHECK(dump.problems.empty());
  CHECK(dump.zero_bytes == f.zeros());
  f.reopen_unclean(Offset(0), end);
  CHECK(f.log->log_end_offset() == end);
  CHECK(f.stats.cut_reason.empty());
  CHECK(f.zeros() == 0);
}

TEST_CASE("zeros that a crash left in a closed segment stop neither adopt nor repair") {
  Padded f;
  f.fill();
  const Bytes with_zeros = f.disk.content(f.first);
  REQUIRE(f.log->roll(at_ms(0)).ok());
  const Bytes records = f.disk.content(f.first);
  f.append(BatchSpec{});
  f.disk.put(f.first, with_zeros);
  CHECK(adopt(f.disk, kDirectory, {Uuid{{1}}, LeaderEpoch(0)}).ok());
  f.disk.flip_bit(f.path(Offset(10), FileKind::log), 70, 1);
  const RepairPlan plan = *plan_repair(f.disk, kDirectory, RepairMode::drop_from_damage, {});
  CHECK(plan.end == Offset(10));
  REQUIRE(carry_out(f.disk, plan).ok());
  CHECK(f.disk.content(f.first) == records);
}

TEST_CASE("zeros in the place of durable records, or after a clean stop, are damage") {
  Padded f;
  f.fill();
  PartitionCheck check;
  OpenParams params = f.params();
  SECTION("durable") {
    params.durable_end = check.durable_end = f.log->log_end_offset() + 1;
  }
  SECTION("clean") {
    params.clean_shutdown = check.clean = true;
  }
  CHECK(verify_partition(f.disk, kDirectory, check)->findings.damages > 0);
  CHECK(f.try_open(params).code() == ErrorCode::corrupt);
}

}  // namespace millrace::log
