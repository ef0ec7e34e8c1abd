// A partition that changes its data directory while it serves, and what a crash at any moment leaves of it.
#include "broker/storage/replica_moves.h"

#include <limits>

#include "broker/storage/partition_host.h"
#include "support/catch.h"
#include "support/manual_loop.h"
#include "support/memory_disk.h"
#include "support/partition_rig.h"

namespace millrace::broker {
namespace {

struct MoveRig {
  test::ManualClock clock;
  test::SeededRandom random;
  test::ManualLoop loop{clock};
  test::MemoryDisk files;
  Uuid topic = random.uuid();
  Uuid cluster = random.uuid();
  std::unique_ptr<PartitionHost> host;
  PartitionRef partition;
  std::unique_ptr<ReplicaMoves> moves;
  bool busy = false;
  int moved = 0;

  void start(bool existing) {
    partition = nullptr;
    host = nullptr;  // its locks go first
    host = std::make_unique<PartitionHost>(files, clock, random, Trace(),
                                           [this](const std::string& path, const Error& error) {
                                             if (const auto state = host->data_directories().state_of(path))
                                               (void)state->fail(error);
                                           });
    REQUIRE(host->open_directories({{"/a", "/b"}, cluster.to_string(), BrokerId(1), {}}).ok());
    auto config = std::make_shared<partition::PartitionConfig>();
    config->log.segment_bytes = 4'096;
    const Result<OpenPlan> plan = host->plan(
        {{"t", PartitionId(0)}, topic, config, {LeaderEpoch(existing ? 2 : 1), {BrokerId(1)}, 1}, existing});
    INFO((plan.ok() ? std::string() : plan.error().message));
    REQUIRE(plan.ok());
    Result<PartitionRef> opened = host->open(*plan);
    INFO((opened.ok() ? std::string() : opened.error().message));
    REQUIRE(opened.ok());
    partition = *opened;
    ReplicaMoves::Environment e;
    e.loop = &loop;
    e.disk = &files;
    e.clock = &clock;
    e.random = &random;
    e.host = host.get();
    e.bytes_per_second_max = [] { return std::numeric_limits<int64_t>::max(); };
    e.busy = [this] { return busy; };
    e.on_exchanged = [] {};
    e.on_moved = [this](const PartitionRef&) { ++moved; };
    moves = std::make_unique<ReplicaMoves>(std::move(e));
  }
  /// Whether it was taken; a batch of one record whose value is its offset's turn.
  bool append() {
    Bytes bytes = partition::rig::batch({.value_bytes = 700});
    bool ok = partition->open().ok();
    if (!ok) return false;
    if (partition->needs_opening()) REQUIRE(partition->open().ok());
    loop.in_tick([&] { ok = partition->append(bytes, true, loop, clock.now()).ok(); });
    loop.settle();
    return ok;
  }
  /// Committed so far, which a crash must not take.
  Offset committed() const {
    const Result<partition::Offsets> o = partition->offsets();
    return o.ok() ? o->high_watermark : Offset(0);
  }
  void move_to(size_t directory) {
    loop.in_tick([&] { moves->move(partition, directory); });
    loop.settle();
  }
  /// Every record from the first on, as a consumer reads them.
  int64_t readable() const {
    Offset next{0};
    partition::Offsets seen;
    while (true) {
      const Result<partition::Fetched> f = partition->fetch_cold(
          next, size_t{1} << 20, true, partition::Isolation::read_uncommitted, {}, seen);
      if (!f.ok() || f->verified.empty()) return next.v;
      record::BatchIterator batches(f->verified);
      while (true) {
        const auto batch = batches.next();
        REQUIRE(batch.ok());
        if (!*batch) break;
        CHECK((*batch)->base_offset() == next);
        next = (*batch)->next_offset();
      }
    }
  }
};

}  // namespace

TEST_CASE("a partition moves to another directory while it is written and read", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.partition->directory() == "/a");
  for (int i = 0; i < 20; ++i) REQUIRE(r.append());
  r.busy = true;  // the exchange waits
  r.move_to(1);
  r.loop.advance(10);
  REQUIRE(r.moves->copies().size() == 1);
  CHECK(r.moves->copies()[0].directory == "/b");
  CHECK(r.moves->copies()[0].end == Offset(20));
  for (int i = 0; i < 5; ++i) REQUIRE(r.append());
  CHECK(r.partition->directory() == "/a");
  r.busy = false;
  r.loop.advance(50);
  CHECK(r.moved == 1);
  CHECK(r.partition->directory() == "/b");
  CHECK(r.moves->copies().empty());
  CHECK(r.readable() == 25);
  REQUIRE(r.append());
  CHECK(r.committed() == Offset(26));
  for (const std::string& path : r.files.paths()) {
    CHECK_FALSE(path.starts_with("/a/t-0"));
    CHECK(path.find("future") == std::string::npos);
    CHECK(path.find("unconfirmed") == std::string::npos);
  }
  r.files.crash();
  r.start(true);
  CHECK(r.partition->directory() == "/b");
  CHECK(r.readable() == 26);
}

TEST_CASE("an empty partition moves, too, and back", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  r.move_to(1);
  r.loop.advance(50);
  CHECK(r.partition->directory() == "/b");
  REQUIRE(r.append());
  r.move_to(0);
  r.loop.advance(50);
  CHECK(r.partition->directory() == "/a");
  CHECK(r.readable() == 1);
}

TEST_CASE("a move that is given up leaves nothing", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  for (int i = 0; i < 5; ++i) REQUIRE(r.append());
  r.busy = true;
  r.move_to(1);
  r.move_to(0);
  r.busy = false;
  r.loop.advance(50);
  CHECK(r.moved == 0);
  CHECK(r.moves->copies().empty());
  for (const std::string& path : r.files.paths()) CHECK_FALSE(path.starts_with("/b/t-0"));
  REQUIRE(r.append());
}

// Power is cut at every operation of a move in turn; what was committed must be there after the start.
TEST_CASE("a crash at any step of a move loses nothing", "[broker][moves]") {
  uint64_t steps = 0;
  bool whole = false;
  size_t in_a = 0;
  size_t in_b = 0;
  for (uint64_t cut_at = 0; !whole; ++cut_at) {
    for (uint64_t how = 0; how < 3; ++how) {
      MoveRig r;
      r.start(false);
      for (int i = 0; i < 9; ++i) REQUIRE(r.append());
      uint64_t operations = 0;
      bool out = false;
      r.files.fault = [&](test::DiskOp op, const std::string&) {
        if (op != test::DiskOp::read && op != test::DiskOp::open && operations++ >= cut_at) out = true;
        return out ? ErrorCode::io_error : ErrorCode::none;
      };
      Offset committed = r.committed();
      r.move_to(1);
      for (int i = 0; i < 8 && !out; ++i) {
        (void)r.append();
        if (!out) committed = std::max(committed, r.committed());
        r.loop.advance(3);
        if (!out) committed = std::max(committed, r.committed());
      }
      whole = !out;
      steps = std::max(steps, operations);
      r.files.fault = nullptr;
      r.moves = nullptr;
      test::SeededRandom dice(cut_at * 3 + how);
      if (how == 0) {
        r.files.crash();
      } else if (how == 1) {
        r.files.crash([&](uint64_t n) { return dice.next_u64() % n; });
      } else {
        r.files.settle();  // the process alone was killed
      }
      INFO("cut at operation " << cut_at << ", kind " << how);
      r.start(true);
      CHECK(r.readable() >= committed.v);
      CHECK(r.append());
      ++(r.partition->directory() == "/a" ? in_a : in_b);
    }
    REQUIRE(cut_at < 10'000);
  }
  CHECK(steps > 30);
  CHECK(in_a > 0);
  CHECK(in_b > 0);
}

}  // namespace millrace::broker
