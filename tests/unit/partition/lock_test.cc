// Nothing waits for the medium while a partition's lock is held: data loops and the loop that votes take it.
#include <chrono>
#include <future>

#include "support/partition_rig.h"

namespace millrace::partition {
namespace {

using namespace rig;

// Longer than any answer takes: only a lock that is held makes it pass.
constexpr std::chrono::seconds kPatience{10};

/// Whatever waits for the medium waits until another thread has got answers of the partition.
struct LockRig : Rig {
  bool cold = false;
  std::string held;  // the first operation that waited with the lock held

  LockRig() {
    config.log.segment_bytes = 2'000;
    config.log.index_interval_bytes = 500;
    files.is_cold = [this](const std::string&, uint64_t, size_t) {
      cached_ = !cold;
      return cold;
    };
    files.fault = [this](test::DiskOp op, const std::string& path) {
      const bool cached = std::exchange(cached_, false);
      const bool waits = op == test::DiskOp::sync || op == test::DiskOp::sync_directory ||
                         (op == test::DiskOp::read && !cached);
      if (waits && partition && held.empty()) ask((op == test::DiskOp::read ? "read " : "sync ") + path);
      return ErrorCode::none;
    };
  }
  ~LockRig() { files.fault = nullptr; }

  /// Some closed segments, an active one, and nothing of it in memory.
  void begin(int batches = 20) {
    lead();
    for (int i = 0; i < batches; ++i) (void)append({.value_bytes = 500});
    run_all();
    loop.in_tick([&] { partition->stop(ErrorCode::not_leader_or_follower); });
    REQUIRE(partition->close().ok());
    partition.reset();
    lead();
    run_all();
    cold = true;
    held.clear();
  }

 private:
  void ask(std::string operation) {
    asking_.push_back(std::async(std::launch::async, [this] {
      (void)partition->config();
      (void)partition->offsets();
      (void)partition->usage();
      (void)partition->leader_epoch();
      (void)partition->as_leader().tick(clock.now());
    }));
    if (asking_.back().wait_for(kPatience) != std::future_status::ready) held = std::move(operation);
  }

  bool cached_ = false;                    // the next read asks the page cache alone
  std::vector<std::future<void>> asking_;  // the last member: who waits is let go first
};

TEST_CASE("look-ups and reads of a cold log hold up nobody", "[lock]") {
  LockRig r;
  r.begin();
  SECTION("by time") {
    const auto found =
        r.partition->lookup().offset_for_timestamp(1'700'000'000'000, Isolation::read_uncommitted, {});
    REQUIRE(found.ok());
    CHECK(found->offset == Offset(0));
  }
  SECTION("of the greatest timestamp") {
    REQUIRE(r.partition->lookup().offset_of_max_timestamp(Isolation::read_committed, {}).ok());
  }
  SECTION("of records") {
    const auto read =
        r.partition->fetch_cold(Offset(5), 1 << 20, true, Isolation::read_committed, {}, r.seen);
    REQUIRE(read.ok());
    CHECK(read->bytes > 0);
  }
  SECTION("of indexes that are rebuilt") {
    REQUIRE(r.partition->scrub().rebuild_indexes_of(Offset(0)).ok());
  }
  CHECK(r.held == "");
}

TEST_CASE("what a look-up has loaded is kept", "[lock]") {
  LockRig r;
  r.begin();
  for (int i = 0; i < 2; ++i) r.partition->keep_house(r.clock.now());
  REQUIRE(r.partition->needs_opening());
  REQUIRE(r.partition->open().ok());
  const auto look_up = [&] {
    REQUIRE(
        r.partition->lookup().offset_for_timestamp(1'700'000'000'000, Isolation::read_uncommitted, {}).ok());
  };
  look_up();
  std::string index;  // that is read once more
  r.files.fault = [&index](test::DiskOp op, const std::string& path) {
    if (op == test::DiskOp::read && path.ends_with("index")) index = path;
    return ErrorCode::none;
  };
  look_up();
  CHECK(index == "");
}

TEST_CASE("a leader that begins syncs what it holds, and holds up nobody", "[lock]") {
  LockRig r;
  r.lead();
  (void)r.append({}, false);
  r.held.clear();
  REQUIRE(r.partition->lead({LeaderEpoch(6), {BrokerId(1)}, 1}).ok());
  CHECK(r.held == "");
  CHECK(r.high_watermark() == Offset(1));
}

TEST_CASE("what is appended while a leader begins waits for its own sync", "[lock]") {
  Rig r;
  r.lead();
  (void)r.append({}, false);
  bool once = false;
  std::optional<Offset> when_it_began;
  r.files.fault = [&](test::DiskOp op, const std::string&) {
    if (op != test::DiskOp::sync) return ErrorCode::none;
    if (!std::exchange(once, true)) {
      (void)r.append();
    } else if (!when_it_began && r.partition->leader_epoch() == LeaderEpoch(6)) {
      when_it_began = r.high_watermark();
    }
    return ErrorCode::none;
  };
  REQUIRE(r.partition->lead({LeaderEpoch(6), {BrokerId(1)}, 1}).ok());
  REQUIRE(once);
  CHECK(when_it_began == Offset(1));
  r.run_all();
  CHECK(r.high_watermark() == Offset(2));
}

TEST_CASE("a log that is cut, closed or removed holds up nobody", "[lock]") {
  LockRig r;
  r.begin();
  r.loop.in_tick([&] { r.partition->stop(ErrorCode::not_leader_or_follower); });
  SECTION("cut") {
    r.partition->follow(LeaderEpoch(6), BrokerId(2));
    REQUIRE(r.partition->truncation().truncate_to(Offset(7), r.clock.now()).ok());
    CHECK(r.partition->usage().offsets.log_end == Offset(7));
  }
  SECTION("recreated") {
    REQUIRE(r.restart_at(Offset(50)));
    CHECK(r.partition->usage().offsets.log_end == Offset(50));
  }
  SECTION("closed") {
    REQUIRE(r.partition->close().ok());
    CHECK(r.partition->resting().has_value());
  }
  SECTION("removed") {
    REQUIRE(r.partition->remove("/data/orders-0.x-delete").ok());
  }
  CHECK(r.held == "");
}

TEST_CASE("housekeeping holds up nobody", "[lock]") {
  LockRig r;
  SECTION("retention") {
    r.config.log.retention_ms = 1;
    r.config.log.file_delete_delay_ms = 0;
    r.begin();
    r.clock.advance(10);
    r.partition->keep_house(r.clock.now());
    CHECK(r.offsets().log_start == Offset(20));
    r.partition->keep_house(r.clock.now());
  }
  SECTION("a log that nobody uses") {
    r.begin();
    r.partition->keep_house(r.clock.now());
    r.partition->keep_house(r.clock.now());
    CHECK(r.partition->resting().has_value());
  }
  SECTION("a checkpoint") {
    r.begin();
    (void)r.append();
    r.partition->group_commit().checkpoint(r.loop);
    r.run_all();
  }
  CHECK(r.held == "");
}

TEST_CASE("an idle log that gets a second replica during its last sync stays open", "[lock]") {
  const bool appends = GENERATE(false, true);
  Rig r;
  r.lead();
  (void)r.append();
  r.run_all();
  r.partition->keep_house(r.clock.now());
  bool synced = false;
  r.files.fault = [&](test::DiskOp op, const std::string&) {
    if (op == test::DiskOp::sync && !std::exchange(synced, true)) {
      if (appends) (void)r.append();
      r.partition->configure(r.partition->config(), 2);
    }
    return ErrorCode::none;
  };
  r.partition->keep_house(r.clock.now());
  r.files.fault = nullptr;
  REQUIRE(synced);
  CHECK_FALSE(r.partition->resting());
  CHECK(r.partition->usage().durable_end == Offset(appends ? 2 : 1));
}

TEST_CASE("compaction holds up nobody", "[lock]") {
  LockRig r;
  r.config.log.compact_policy = true;
  r.config.log.delete_policy = false;
  r.share_syncs();  // which has to forget what it would put back
  r.begin();
  const auto need = r.partition->compaction().need(r.clock.now());
  REQUIRE(need.ok());
  CHECK(need->dirty_bytes > 0);
  auto begun = r.partition->compaction().begin({}, r.clock.now());
  REQUIRE(begun.ok());
  REQUIRE(*begun);
  (void)r.append();
  r.run_all();
  while (true) {
    const auto more = r.partition->compaction().compact(**begun, 1 << 20, r.clock.now());
    REQUIRE(more.ok());
    if (!*more) break;
  }
  CHECK(r.partition->usage().cleaned_end > Offset(0));
  CHECK(r.held == "");
}

TEST_CASE("a log that is cut is not lost to whoever asks meanwhile", "[lock]") {
  Rig r;
  r.lead();
  for (int i = 0; i < 4; ++i) (void)r.append();
  r.run_all();
  r.loop.in_tick([&] { r.partition->stop(ErrorCode::not_leader_or_follower); });
  r.partition->follow(LeaderEpoch(6), BrokerId(2));
  bool asked = false;
  r.files.fault = [&](test::DiskOp op, const std::string&) {
    if (op != test::DiskOp::truncate || std::exchange(asked, true)) return ErrorCode::none;
    // Another leader is elected, and read from, while the log is away.
    r.partition->follow(LeaderEpoch(7), BrokerId(3));
    CHECK(r.partition->leader_epoch() == LeaderEpoch(7));
    CHECK_FALSE(r.partition->as_follower().next_fetch(r.clock.now(), nullptr).has_value());
    CHECK(r.partition->as_follower().next_fetch_mono_ms() != kNoDeadline);
    CHECK_FALSE(r.partition->resting().has_value());
    CHECK(r.partition->usage().recovery_point == Offset(0));  // a checkpoint of now promises nothing
    const EpochCheck any{kNoLeaderEpoch, true};
    Offsets seen;
    CHECK(r.partition->fetch_cold(Offset(0), 100, true, Isolation::read_uncommitted, any, seen).code() ==
          ErrorCode::not_leader_or_follower);
    return ErrorCode::none;
  };
  REQUIRE(r.partition->truncation().truncate_to(Offset(2), r.clock.now()).ok());
  REQUIRE(asked);
  const auto position = r.partition->as_follower().next_fetch(r.clock.now(), nullptr);
  REQUIRE(position.has_value());
  CHECK(position->fetch_offset == Offset(2));
  CHECK(position->durable_end == Offset(2));
  CHECK(position->leader_epoch == LeaderEpoch(7));
}

}  // namespace
}  // namespace millrace::partition
