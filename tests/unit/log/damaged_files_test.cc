// Damage to one file costs no more than that file had.
#include "log/directory/checked_file.h"

#include "log/inspect/repair.h"
#include "log_fixture.h"

namespace millrace::log {
namespace {

using namespace fixture;

TEST_CASE("a checked file: every flipped bit is noticed, another program's rewrite is no damage") {
  test::MemoryDisk disk;
  REQUIRE(disk.make_directories("/d").ok());
  const std::string path = "/d/cleaner-offset-checkpoint";
  const std::string text = "0\n1\nt 0 12\n";
  CHECK(read_checked_file(disk, path).code() == ErrorCode::not_found);
  for (int i = 0; i < 2; ++i) REQUIRE(replace_checked_file(disk, path, as_bytes(text)).ok());
  for (size_t bit = 0; bit < text.size() * 8; ++bit) {
    disk.flip_bit(path, bit / 8, static_cast<int>(bit % 8));
    CHECK(read_checked_file(disk, path).code() == ErrorCode::corrupt);
    disk.flip_bit(path, bit / 8, static_cast<int>(bit % 8));
  }
  CHECK(*read_checked_file(disk, path) == to_bytes(text));
  SECTION("lost") {
    disk.erase(path);
    CHECK(read_checked_file(disk, path).code() == ErrorCode::corrupt);
  }
  SECTION("rewritten as Kafka and earlier releases do it, with one other bit") {
    REQUIRE(disk.replace_file(path, as_bytes("0\n1\nt 0 13\n")).ok());
    CHECK(read_checked_file(disk, path).ok());
  }
  SECTION("another program ended before its rename") {
    disk.put(path + ".tmp", to_bytes("0\n1\nt 0 1"));
    CHECK(read_checked_file(disk, path).ok());
  }
  SECTION("a crash between checksum and file") {
    disk.fault = [](test::DiskOp op, const std::string& at) {
      return op == test::DiskOp::rename && at.ends_with(".next.tmp") ? ErrorCode::io_error : ErrorCode::none;
    };
    REQUIRE_FALSE(replace_checked_file(disk, path, as_bytes("0\n0\n")).ok());
    CHECK(*read_checked_file(disk, path) == to_bytes(text));
  }
}

// Cluster seed 700345.
TEST_CASE("a lookup by time does not answer from a damaged batch, nor pass over it") {
  constexpr size_t kFirstTimestamp = 27, kMaxTimestamp = 35;
  Fixture f;
  f.config.index_interval_bytes = 1;
  f.open();
  for (int64_t i = 0; i < 4; ++i) f.append(BatchSpec{.timestamp = kT0 + 1'000 * i});
  const size_t third = 2 * batch({}).size();
  const std::string segment = f.path(Offset(0), FileKind::log);
  SECTION("a later timestamp") {
    f.disk.flip_bit(segment, third + kFirstTimestamp + 1, 0);
  }
  SECTION("an earlier timestamp") {
    f.disk.flip_bit(segment, third + kMaxTimestamp + 2, 0);
  }
  CHECK(f.log->reader().offset_for_timestamp(kT0 + 2'000, Offset(4)).code() == ErrorCode::corrupt);
  CHECK((*f.log->reader().offset_for_timestamp(kT0 + 3'000, Offset(4)))->offset == Offset(3));
}

// Storage seed 720496.
TEST_CASE("a producer snapshot whose sync failed is written again by the next start") {
  Fixture f;
  f.open();
  f.append({.producer = ProducerId(1), .epoch = ProducerEpoch(0), .sequence = 0});
  REQUIRE(f.log->sync().flush().ok());
  f.disk.settle();
  REQUIRE(f.log->producer_history().write_snapshot().ok());
  const std::string snapshot = f.path(Offset(1), FileKind::snapshot);
  const Bytes written = f.disk.content(snapshot);
  f.disk.fault = [&](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::sync && path == snapshot ? ErrorCode::io_error : ErrorCode::none;
  };
  REQUIRE_FALSE(f.log->sync().flush().ok());
  f.disk.fault = nullptr;
  f.reopen_unclean(Offset(1));
  REQUIRE(f.log->sync().flush().ok());
  f.log.reset();
  f.disk.crash();
  CHECK(f.disk.content(snapshot) == written);
}

TEST_CASE("records whose sync failed are written again by the next start") {
  Fixture f;
  f.open();
  f.append(BatchSpec{});
  REQUIRE(f.log->sync().flush().ok());
  f.disk.settle();
  f.append(BatchSpec{});
  const std::string segment = f.path(Offset(0), FileKind::log);
  const Bytes written = f.disk.content(segment);
  f.disk.fault = [&](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::sync && path == segment ? ErrorCode::io_error : ErrorCode::none;
  };
  REQUIRE_FALSE(f.log->sync().flush().ok());  // the page cache keeps the batch, and takes it for clean
  f.disk.fault = nullptr;
  f.reopen_unclean(Offset(1));
  REQUIRE(f.log->sync().flush().ok());
  f.log.reset();
  f.disk.crash();
  CHECK(f.disk.content(segment) == written);
}

TEST_CASE("a read does not pass over a batch whose base offset has become too low") {
  Fixture f;
  const size_t batch_bytes = batch({}).size();
  f.config.segment_bytes = 5 * static_cast<int32_t>(batch_bytes);
  f.open();
  for (int i = 0; i < 12; ++i) f.append(BatchSpec{});
  REQUIRE(f.log->sync().flush().ok());
  const Offset victim(GENERATE(5, 7, 9));  // the first, a middle and the last batch of the second segment
  constexpr size_t kBaseOffsetLowAt = 7;
  f.disk.flip_bit(f.path(Offset(5), FileKind::log),
                  static_cast<size_t>(victim.v - 5) * batch_bytes + kBaseOffsetLowAt, 0);

  const auto read = [&](Offset from) {
    return f.log->reader().read(from, 1, Offset(12), true, ReadMode::may_block);
  };
  CHECK(read(victim).code() == ErrorCode::corrupt);
  CHECK(read(victim + 1)->base_offset == victim + 1);
}

TEST_CASE("a read that begins at a remembered place checks the base offset there") {
  Fixture f;
  f.open();
  for (int i = 0; i < 8; ++i) f.append(BatchSpec{});
  REQUIRE(f.log->sync().flush().ok());
  const size_t batch_bytes = batch({}).size();
  REQUIRE(f.read(Offset(4), batch_bytes).next_offset == Offset(5));
  f.disk.flip_bit(f.path(Offset(0), FileKind::log), 5 * batch_bytes + sizeof(int64_t) - 1, GENERATE(0, 1, 2));
  CHECK(f.log->reader().read(Offset(5), 1, Offset(8), true).code() == ErrorCode::corrupt);
}

TEST_CASE("a batch whose base offset has become too high is blamed, and not its neighbour") {
  Fixture f;
  f.config.index_interval_bytes = GENERATE(1, 4'096);
  f.open();
  for (int64_t i = 0; i < 5; ++i) f.append(BatchSpec{.timestamp = kT0 + i});
  REQUIRE(f.log->sync().flush().ok());
  const bool is_clean = GENERATE(false, true);
  REQUIRE(f.log->close(is_clean).ok());
  const int64_t victim = GENERATE(2, 4);  // only the durable end shows that the newest batch is wrong
  const size_t position = static_cast<size_t>(victim) * batch({}).size();
  f.disk.flip_bit(f.path(Offset(0), FileKind::log), position + sizeof(int64_t) - 1, GENERATE(0, 3));

  PartitionCheck check;
  check.durable_end = Offset(5);
  CHECK(verify_partition(f.disk, kDirectory, check)->findings.damages > 0);
  const Result<RepairPlan> plan = plan_repair(f.disk, kDirectory, RepairMode::skip_damaged, check);
  REQUIRE(plan.ok());
  REQUIRE_FALSE(plan->losses.empty());
  CHECK(plan->losses.front().position == position);
  CHECK(plan->losses.front().bytes == batch({}).size());
  CHECK(plan->losses.back().to == Offset(victim + 1));

  OpenParams params = f.params();
  params.create = false;
  params.clean_shutdown = is_clean;
  params.recovery_point = Offset(5);
  // A start reads only from the last index entry on.
  if (const Status opened = f.try_open(params); victim == 4 || !opened) {
    CHECK(opened.code() == ErrorCode::corrupt);
  } else {
    CHECK(f.log->reader().offset_for_timestamp(kT0 + victim, Offset(5)).code() == ErrorCode::corrupt);
  }
}

TEST_CASE("a wrong base offset is found beside a gap that is legitimate") {
  Fixture f;
  f.open();
  for (const int64_t offset : {0, 10, 11, 12, 13, 20}) {
    Bytes bytes = batch({});
    store_be(bytes.data(), offset);
    REQUIRE(f.log->append_as_follower(bytes, at_ms(0)).ok());
  }
  f.reopen_clean();
  const size_t batch_bytes = batch({}).size();
  const auto flip = [&](size_t index, int bit) {
    f.disk.flip_bit(f.path(Offset(0), FileKind::log), index * batch_bytes + sizeof(int64_t) - 1, bit);
  };
  PartitionCheck check;
  check.durable_end = Offset(21);
  const auto first_loss = [&] {
    return plan_repair(f.disk, kDirectory, RepairMode::skip_damaged, check)->losses.at(0);
  };

  SECTION("either of two batches may be the wrong one") {
    flip(2, 0);
    CHECK(f.log->reader().read(Offset(10), 1, Offset(21), true).code() == ErrorCode::corrupt);
    CHECK(f.read(Offset(12), 1).base_offset == Offset(12));
    CHECK(first_loss().bytes == 2 * batch_bytes);
    CHECK(first_loss().to == Offset(12));
  }
  SECTION("the batch after the gap was moved up") {
    flip(1, 0);
    CHECK(f.read(Offset(11), 1).regions.at(0).position == 2 * batch_bytes);
    CHECK(first_loss().bytes == batch_bytes);
  }
  SECTION("the newest batch") {
    flip(5, 6);
    CHECK(first_loss().position == 5 * batch_bytes);
    OpenParams params = f.params();
    params.durable_end = Offset(21);
    CHECK(f.try_open(params).code() == ErrorCode::corrupt);
  }
}

TEST_CASE("a truncation does not trust a damaged index entry") {
  Fixture f;
  f.config.index_interval_bytes = 1;
  f.open();
  for (int64_t i = 0; i < 6; ++i) f.append(BatchSpec{.timestamp = kT0 + 1'000 * i});
  REQUIRE(f.log->sync().flush().ok());
  f.disk.flip_bit(f.path(Offset(0), FileKind::offset_index), 2 * OffsetIndex::kEntrySize - 1,
                  0);  // of offset 2
  f.reopen_clean();
  REQUIRE(f.log->truncate_to(Offset(3), at_ms(0)).ok());
  CHECK(base_offsets(f.everything()) == std::vector{Offset(0), Offset(1), Offset(2)});
}

}  // namespace
}  // namespace millrace::log
