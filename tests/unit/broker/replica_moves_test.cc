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
  bool compacted = false;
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
    open(existing);
  }
  void open(bool existing) {
    auto config = std::make_shared<partition::PartitionConfig>();
    config->log.segment_bytes = 4'096;
    config->log.compact_policy = compacted;
    config->log.verify_transactions = true;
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
  Result<partition::Appended> append_of(ProducerId producer) {
    REQUIRE(partition->open().ok());
    Bytes bytes = partition::rig::batch({.producer = producer, .sequence = 0});
    Result<partition::Appended> result = ErrorCode::unknown_server_error;
    loop.in_tick([&] { result = partition->append(bytes, true, loop, clock.now()); });
    loop.settle();
    return result;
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
    CHECK(!path.contains("future"));
    CHECK(!path.contains("unconfirmed"));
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

// A request to move back, and another one to move again, once deleted the log that had just arrived.
TEST_CASE("of requests that meet any step of earlier moves, the last one counts", "[broker][moves]") {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    INFO("seed " << seed);
    test::SeededRandom dice(seed);
    MoveRig r;
    r.start(false);
    for (int i = 0; i < 9; ++i) REQUIRE(r.append());
    size_t wanted = 0;
    for (int request = 0; request < 6; ++request) {
      wanted = dice.next_u64() % 2;
      r.loop.in_tick([&] { r.moves->move(r.partition, wanted); });
      for (uint64_t steps = dice.next_u64() % 4; steps > 0; --steps) r.loop.tick();
    }
    r.loop.advance(5'000);
    CHECK(r.moves->copies().empty());
    REQUIRE(r.partition->directory() == (wanted == 0 ? "/a" : "/b"));
    for (const std::string& path : r.files.paths())
      CHECK_FALSE(path.starts_with(wanted == 0 ? "/b/t-0" : "/a/t-0"));
    r.files.crash();
    r.start(true);
    REQUIRE(r.readable() == 9);
  }
}

TEST_CASE("a moved log knows the producers of deleted batches, also after a crash", "[broker][moves]") {
  for (const int deleted : {1, 8, 13}) {  // within the first segment, beyond it, and everything
    INFO(deleted << " records are deleted");
    MoveRig r;
    r.start(false);
    REQUIRE(r.append_of(ProducerId(7)).ok());
    for (int i = 0; i < 12; ++i) REQUIRE(r.append());
    REQUIRE(r.partition->retention().delete_records(Offset(deleted)).ok());
    r.partition->keep_house(r.clock.now(), true, log::RetentionScope::log_start);
    r.move_to(1);
    r.loop.advance(50);
    REQUIRE(r.partition->directory() == "/b");
    r.files.crash();
    r.start(true);
    const Result<partition::Appended> again = r.append_of(ProducerId(7));
    REQUIRE(again.ok());
    CHECK(again->base_offset == Offset(0));
  }
}

TEST_CASE("the move of a replica that is removed ends", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.append());
  r.busy = true;
  r.move_to(1);
  r.partition->stop(ErrorCode::not_leader_or_follower);
  REQUIRE(r.partition->remove(r.host->tombstone(*r.partition)).ok());
  r.busy = false;
  r.loop.advance(5'000);
  CHECK(r.moves->copies().empty());
  for (const std::string& path : r.files.paths()) CHECK_FALSE(path.starts_with("/b/t-0"));
}

TEST_CASE("a compaction that began before a move does not touch the moved log", "[broker][moves]") {
  MoveRig r;
  r.compacted = true;
  r.start(false);
  for (int i = 0; i < 20; ++i) REQUIRE(r.append());
  r.partition->group_commit().checkpoint(r.loop);  // only segments below the recovery point are compacted
  r.loop.settle();
  const auto run = r.partition->compaction().begin({}, r.clock.now());
  REQUIRE((run.ok() && *run != nullptr));
  r.move_to(1);
  r.loop.advance(50);
  REQUIRE(r.moved == 1);
  CHECK(r.partition->compaction().compact(**run, 1 << 20, r.clock.now()).code() == ErrorCode::cancelled);
  CHECK(r.readable() == 20);
}

TEST_CASE("a move does not cancel the verification of a transaction", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.append());
  const auto verification = r.partition->gate().begin_verification(ProducerId(7), ProducerEpoch(0));
  REQUIRE(verification.has_value());
  r.move_to(1);
  r.loop.advance(50);
  REQUIRE(r.moved == 1);
  r.partition->gate().confirm_verification(*verification, false);
  Bytes bytes = partition::rig::batch({.producer = ProducerId(7), .sequence = 0, .transactional = true});
  r.loop.in_tick([&] { CHECK(r.partition->append(bytes, true, r.loop, r.clock.now()).ok()); });
}

TEST_CASE("a copy loses its mark before it takes appends", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.append());
  r.loop.in_tick([&] { r.moves->move(r.partition, 1); });
  while (r.partition->directory() == "/a") REQUIRE(r.loop.tick());
  r.files.crash();
  CHECK_FALSE(r.files.exists("/b/t-0/unconfirmed-copy"));
}

TEST_CASE("the new directory has recorded the durable end when a move is done", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  for (int i = 0; i < 3; ++i) REQUIRE(r.append());
  r.move_to(1);
  REQUIRE(r.moved == 1);
  const auto recorded = log::CommitFile::replay(r.files.content(io::join_path("/b", log::kCommitFileName)));
  CHECK(recorded.ends == log::DurableEnds{{{r.topic, PartitionId(0)}, Offset(3)}});
}

TEST_CASE("a move whose original cannot be renamed takes its copy back", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.append());
  r.files.fault = [](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::rename && path == "/a/t-0" ? ErrorCode::no_space : ErrorCode::none;
  };
  r.move_to(1);
  r.loop.advance(50);
  for (const std::string& path : r.files.paths()) CHECK_FALSE(path.starts_with("/b/t-0"));
  REQUIRE(r.append());
  CHECK(r.readable() == 2);
}

TEST_CASE("a moved log does not get a log start that its new directory still has", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  for (int i = 0; i < 5; ++i) REQUIRE(r.append());
  REQUIRE(r.host->data_directories().recorder(1)->advance_start({r.topic, PartitionId(0)}, Offset(3)).ok());
  r.move_to(1);
  r.loop.advance(50);
  REQUIRE(r.moved == 1);
  r.files.crash();
  r.start(true);
  CHECK(r.partition->offsets()->log_start == Offset(0));
  CHECK(r.readable() == 5);
}

// After a move back and a crash, the journal's records were once written over a log that had been compacted.
TEST_CASE("a log moves only after it has left the journal", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  for (int i = 0; i < 3; ++i) REQUIRE(r.append());
  const auto journal = r.host->data_directories().home_at(0).shared_sync;
  REQUIRE(journal->holds("t-0"));
  r.files.fault = [](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::write && path.starts_with("/a/record-journal") ? ErrorCode::no_space
                                                                              : ErrorCode::none;
  };
  r.move_to(1);
  r.loop.advance(50);
  CHECK(r.moved == 0);
  r.files.fault = nullptr;
  r.move_to(1);
  r.loop.advance(50);
  CHECK(r.moved == 1);
  CHECK_FALSE(journal->holds("t-0"));
  CHECK(r.readable() == 3);
}

// The new log once began inside that copy, whose mark made the next start remove it.
TEST_CASE("a new replica does not use the copy that a failed move has left", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.partition->open().ok());
  r.files.fault = [](test::DiskOp op, const std::string& path) {
    const bool fails = op == test::DiskOp::rename && (path == "/a/t-0" || path == "/b/t-0");
    return fails ? ErrorCode::no_space : ErrorCode::none;
  };
  r.move_to(1);
  r.loop.advance(50);
  r.files.fault = nullptr;
  REQUIRE(r.files.exists("/b/t-0/unconfirmed-copy"));
  r.partition->stop(ErrorCode::not_leader_or_follower);
  REQUIRE(r.partition->remove(r.host->tombstone(*r.partition)).ok());
  r.host->forget(*r.partition);
  r.host->placement().prefer({"t", PartitionId(0)}, 1);
  r.open(false);
  REQUIRE(r.partition->directory() == "/b");
  REQUIRE(r.append());
  CHECK_FALSE(r.files.exists("/b/t-0/unconfirmed-copy"));
}

// The next start would otherwise prefer the original, if that comes back, to a copy that has newer records.
TEST_CASE("a copy that is served after a crash is no longer marked as a copy", "[broker][moves]") {
  MoveRig r;
  r.start(false);
  REQUIRE(r.append());
  REQUIRE(r.files.open("/a/t-0/unconfirmed-copy", io::OpenMode::create).ok());
  REQUIRE(r.files.sync_directory("/a/t-0").ok());
  r.files.crash();
  r.start(true);
  REQUIRE(r.append());
  r.files.crash();
  CHECK_FALSE(r.files.exists("/a/t-0/unconfirmed-copy"));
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
