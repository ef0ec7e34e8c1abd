// What the commit file is told, when, and what that is worth after a crash.

#include "partition/write/commit_recorder.h"

#include "support/partition_rig.h"

namespace millrace::partition {
namespace {

using namespace rig;

const log::CommitKey kRecorderKey{Uuid{}, PartitionId(0)};
const std::string kCommitFilePath = "/data/commit-file";

struct RecorderRig {
  test::ManualClock clock;
  test::ManualLoop loop{clock};
  test::MemoryDisk files;
  test::DeferredDisk disk{files};
  std::vector<ErrorCode> failures;
  std::shared_ptr<CommitRecorder> recorder;

  RecorderRig() {
    REQUIRE(files.make_directories(kHome).ok());
    files.settle();
    open();
  }
  void open() {
    CommitRecorder::Environment environment;
    environment.disk = &disk;
    environment.loop = &loop;
    environment.on_storage_failure = [this](const std::string& directory, const Error& error) {
      CHECK(directory == kHome);
      failures.push_back(error.code);
    };
    auto opened = CommitRecorder::open(environment, kHome);
    REQUIRE(opened.ok());
    recorder = *opened;
  }
  static log::CommitKey key(int32_t partition) { return {Uuid{}, PartitionId(partition)}; }
  std::optional<Offset> on_disk(int32_t partition) const {
    const auto replayed = log::CommitFile::replay(files.content(kCommitFilePath));
    const auto it = replayed.ends.find(key(partition));
    return it == replayed.ends.end() ? std::nullopt : std::optional<Offset>(it->second);
  }
  void pass(int64_t ms) {
    loop.settle();
    loop.advance(ms);
    while (disk.run_one()) loop.settle();
  }
};

TEST_CASE("noted ends are written together, within 50 ms, and synced", "[recorder]") {
  RecorderRig r;
  const uint64_t syncs = r.files.syncs;
  for (int i = 0; i < 100; ++i) r.recorder->note(RecorderRig::key(i % 10), Offset(i));
  CHECK_FALSE(r.on_disk(3));
  r.pass(50);
  CHECK(r.files.syncs == syncs + 2);  // where the new ones begin, then their ends
  CHECK(r.on_disk(3) == Offset(93));
  r.pass(1'000);
  CHECK(r.files.syncs == syncs + 2);  // nothing new, nothing written
  r.recorder->note(RecorderRig::key(3), Offset(94));
  r.pass(50);
  CHECK(r.files.syncs == syncs + 3);
  CHECK(r.on_disk(3) == Offset(94));
  r.files.crash();
  r.open();
  REQUIRE(r.recorder->known(RecorderRig::key(3)));
  CHECK(r.recorder->known(RecorderRig::key(3))->durable_end == Offset(94));
  CHECK_FALSE(r.recorder->known(RecorderRig::key(11)));
}

TEST_CASE("a lowered end is on disk on return, and what is noted later stays above it", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(50));
  r.pass(50);
  r.recorder->note(RecorderRig::key(0), Offset(60));
  REQUIRE(r.recorder->lower(RecorderRig::key(0), Offset(20)).ok());
  CHECK(r.on_disk(0) == Offset(20));
  r.pass(50);  // the 60 of before is not written after it
  CHECK(r.on_disk(0) == Offset(20));
  r.recorder->note(RecorderRig::key(0), Offset(25));
  r.pass(50);
  CHECK(r.on_disk(0) == Offset(25));
  r.files.crash();
  r.open();
  CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(25));
  // The checkpoint file may still say more.
  CHECK(r.recorder->known(RecorderRig::key(0))->recovery_cap == Offset(20));
}

TEST_CASE("a log start is on disk on return, moves up alone, and goes back with a truncation", "[recorder]") {
  RecorderRig r;
  CHECK_FALSE(r.recorder->known(RecorderRig::key(0)));
  r.recorder->note(RecorderRig::key(0), Offset(50), Offset(3));
  r.pass(50);
  REQUIRE(r.recorder->advance_start(RecorderRig::key(0), Offset(30)).ok());
  REQUIRE(r.recorder->advance_start(RecorderRig::key(0), Offset(20)).ok());  // of one that came late
  r.files.crash();
  r.open();
  CHECK(r.recorder->known(RecorderRig::key(0))->log_start == Offset(30));
  CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(50));
  REQUIRE(r.recorder->lower(RecorderRig::key(0), Offset(10)).ok());
  r.files.crash();
  r.open();
  CHECK(r.recorder->known(RecorderRig::key(0))->log_start == Offset(10));
  CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(10));
}

TEST_CASE("a log start that found no room is not taken for recorded", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(50));
  r.pass(50);
  r.files.capacity = 0;
  CHECK(r.recorder->advance_start(RecorderRig::key(0), Offset(5)).code() == ErrorCode::no_space);
  CHECK(r.recorder->advance_start(RecorderRig::key(0), Offset(5)).code() == ErrorCode::no_space);
  r.files.capacity = UINT64_MAX;
  REQUIRE(r.recorder->advance_start(RecorderRig::key(0), Offset(5)).ok());
  r.files.crash();
  r.open();
  CHECK(r.recorder->known(RecorderRig::key(0))->log_start == Offset(5));
}

TEST_CASE("a log that cannot be recreated for want of room begins where it did", "[recorder]") {
  for (int failing = 0;; ++failing) {
    CAPTURE(failing);
    REQUIRE(failing < 10);
    RecorderRig r;
    r.recorder->note(RecorderRig::key(0), Offset(50), Offset(30));
    r.pass(50);
    int writes = 0;
    r.files.fault = [&](test::DiskOp op, const std::string&) {
      return op == test::DiskOp::write && writes++ == failing ? ErrorCode::no_space : ErrorCode::none;
    };
    const Status lowered = r.recorder->lower(RecorderRig::key(0), Offset(0), Offset(70));
    r.files.fault = nullptr;
    r.files.crash();
    r.open();
    REQUIRE(r.recorder->known(RecorderRig::key(0)));
    CHECK(r.recorder->known(RecorderRig::key(0))->log_start == Offset(lowered.ok() ? 70 : 30));
    if (!lowered.ok()) continue;
    CHECK(failing > 0);
    CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(0));
    break;
  }
}

// With the end alone lowered, a segment that is lost later would look like a torn tail.
TEST_CASE("a truncation that finds the disk full changes no recorded offset", "[recorder]") {
  for (uint64_t room = 0;; ++room) {
    CAPTURE(room);
    REQUIRE(room < 1'000);
    RecorderRig r;
    r.recorder->note(RecorderRig::key(0), Offset(50), Offset(30));
    r.pass(50);
    r.files.capacity = r.files.used() + room;
    const bool lowered = r.recorder->lower(RecorderRig::key(0), Offset(0), Offset(70)).ok();
    r.files.capacity = UINT64_MAX;
    r.pass(50);
    r.files.crash();
    r.open();
    CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(lowered ? 0 : 50));
    CHECK(r.recorder->known(RecorderRig::key(0))->log_start == Offset(lowered ? 70 : 30));
    if (!lowered) continue;
    CHECK(room > 0);
    break;
  }
}

TEST_CASE("a cap of the recovery point goes when the checkpoint file was written after it", "[recorder]") {
  RecorderRig r;
  REQUIRE(r.recorder->lower(RecorderRig::key(0), Offset(5)).ok());
  const uint64_t gathered = r.recorder->serial();
  REQUIRE(r.recorder->lower(RecorderRig::key(1), Offset(7)).ok());  // while the checkpoint is being written
  REQUIRE(r.recorder->checkpointed(gathered, {}).ok());
  r.files.crash();
  r.open();
  CHECK_FALSE(r.recorder->known(RecorderRig::key(0))->recovery_cap);
  CHECK(r.recorder->known(RecorderRig::key(1))->recovery_cap == Offset(7));
  // Those found at the start go with the first checkpoint.
  REQUIRE(r.recorder->checkpointed(r.recorder->serial(), {}).ok());
  r.files.crash();
  r.open();
  CHECK_FALSE(r.recorder->known(RecorderRig::key(1))->recovery_cap);
}

TEST_CASE("a second truncation further up leaves the cap of the first", "[recorder]") {
  RecorderRig r;
  REQUIRE(r.recorder->lower(RecorderRig::key(0), Offset(5)).ok());
  REQUIRE(r.recorder->lower(RecorderRig::key(0), Offset(9)).ok());
  r.files.crash();
  r.open();
  CHECK(r.recorder->known(RecorderRig::key(0))->recovery_cap == Offset(5));
  CHECK(r.recorder->known(RecorderRig::key(0))->durable_end == Offset(9));
}

TEST_CASE("a failed sync of the commit file fences the directory, once", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(1));
  r.files.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::sync ? ErrorCode::io_error : ErrorCode::none;
  };
  r.pass(50);
  CHECK(r.failures == std::vector<ErrorCode>{ErrorCode::io_error});
  r.files.fault = nullptr;
  const uint64_t syncs = r.files.syncs;
  r.recorder->note(RecorderRig::key(0), Offset(2));
  r.pass(2'000);
  CHECK(r.files.syncs == syncs);  // never retried
  CHECK(r.failures.size() == 1);
  CHECK(r.recorder->flush().code() == ErrorCode::kafka_storage_error);
  CHECK(r.recorder->lower(RecorderRig::key(0), Offset(0)).code() == ErrorCode::kafka_storage_error);
}

TEST_CASE("a full disk fences nothing: the newest ends are written when there is room", "[recorder]") {
  RecorderRig r;
  r.files.capacity = r.files.used() + 20;  // not even a frame
  r.recorder->note(RecorderRig::key(0), Offset(1));
  r.recorder->note(RecorderRig::key(1), Offset(8));
  r.pass(50);
  CHECK(r.failures.empty());
  CHECK_FALSE(r.on_disk(0));
  CHECK(r.recorder->lower(RecorderRig::key(5), Offset(3)).code() == ErrorCode::no_space);
  r.recorder->note(RecorderRig::key(0), Offset(2));
  r.pass(50);
  r.files.capacity = UINT64_MAX;
  r.pass(50);
  CHECK(r.on_disk(0) == Offset(2));
  CHECK(r.on_disk(1) == Offset(8));
  CHECK(r.failures.empty());
}

TEST_CASE("deleted topics are forgotten; the file does not grow without end", "[recorder]") {
  RecorderRig r;
  for (int i = 0; i < 3; ++i) r.recorder->note(RecorderRig::key(i), Offset(1));
  REQUIRE(r.recorder->flush().ok());
  r.recorder->forget(RecorderRig::key(1));
  CHECK_FALSE(r.recorder->known(RecorderRig::key(1)));
  uint64_t largest = 0;
  for (int i = 0; i < 150'000; ++i) {
    r.recorder->note(RecorderRig::key(0), Offset(i));
    REQUIRE(r.recorder->flush().ok());
    largest = std::max(largest, r.recorder->size_bytes());
  }
  CHECK(largest < (5u << 20));
  CHECK(r.recorder->size_bytes() < largest);  // was rewritten
  CHECK_FALSE(r.on_disk(1));
  CHECK(r.on_disk(2) == Offset(1));
}

TEST_CASE("the file says that a partition has left for as long as a checkpoint lists it", "[recorder]") {
  RecorderRig r;
  for (int i = 0; i < 3; ++i) r.recorder->note_served(RecorderRig::key(i));
  REQUIRE(r.recorder->flush().ok());
  r.recorder->forget(RecorderRig::key(1));
  r.recorder->forget(RecorderRig::key(2));
  REQUIRE(r.recorder->flush().ok());
  REQUIRE(r.recorder->checkpointed(r.recorder->serial(), {RecorderRig::key(1)}).ok());
  rig::fill_until_rewritten(*r.recorder);
  r.open();
  CHECK(r.recorder->presence(RecorderRig::key(0)) == log::Presence::served);
  CHECK(r.recorder->presence(RecorderRig::key(1)) == log::Presence::left);
  CHECK_FALSE(r.recorder->presence(RecorderRig::key(2)));
}

TEST_CASE("what is forgotten, also twice, is not missed after a crash", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(4));
  REQUIRE(r.recorder->flush().ok());
  r.recorder->forget(RecorderRig::key(0));
  r.recorder->forget(RecorderRig::key(0));
  REQUIRE(r.recorder->flush().ok());
  CHECK(r.on_disk(0).value_or(Offset(0)) == Offset(0));
}

TEST_CASE("a partition that returns does not get the offsets of its earlier stay", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(20), Offset(15));
  REQUIRE(r.recorder->flush().ok());
  r.recorder->forget(RecorderRig::key(0));
  if (GENERATE(false, true)) {
    r.files.capacity = 0;
    CHECK(r.recorder->flush().code() == ErrorCode::no_space);
    r.files.capacity = UINT64_MAX;
  }
  const bool returns = GENERATE(false, true);
  if (returns) r.recorder->note(RecorderRig::key(0), Offset(9), Offset(5));
  REQUIRE(r.recorder->flush().ok());
  r.files.crash();
  r.open();
  const log::CommitEntry known = r.recorder->known(RecorderRig::key(0)).value();
  CHECK(known.log_start == (returns ? std::optional(Offset(5)) : std::nullopt));
  CHECK(known.durable_end == Offset(returns ? 9 : 0));
  CHECK(known.recovery_cap == Offset(0));  // the checkpoint files may still have the old offsets
}

TEST_CASE("a write that finds the disk full does not bring back a partition that has left meanwhile",
          "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(20), Offset(15));
  r.files.fault = [&](test::DiskOp op, const std::string&) {
    if (op != test::DiskOp::write) return ErrorCode::none;
    r.recorder->forget(RecorderRig::key(0));
    return ErrorCode::no_space;
  };
  REQUIRE(r.recorder->flush().code() == ErrorCode::no_space);
  r.files.fault = nullptr;
  REQUIRE(r.recorder->flush().ok());
  r.files.crash();
  r.open();
  CHECK_FALSE(r.recorder->known(RecorderRig::key(0)));
}

TEST_CASE("durable ends of topics that are gone are pruned at start", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(4));
  r.recorder->note(RecorderRig::key(1), Offset(4));
  REQUIRE(r.recorder->close().ok());
  r.open();
  r.recorder->keep_only([](const log::CommitKey& k) { return k.partition == PartitionId(1); });
  CHECK_FALSE(r.recorder->known(RecorderRig::key(0)));
  CHECK(r.recorder->known(RecorderRig::key(1)));
}

TEST_CASE("after close nothing is written", "[recorder]") {
  RecorderRig r;
  r.recorder->note(RecorderRig::key(0), Offset(4));
  REQUIRE(r.recorder->close().ok());
  CHECK(r.on_disk(0) == Offset(4));
  r.recorder->note(RecorderRig::key(0), Offset(5));
  const size_t runs = r.disk.runs;
  r.pass(1'000);
  CHECK(r.disk.runs == runs);
  CHECK(r.on_disk(0) == Offset(4));
}

// --- with a partition ---

struct DurableRig : Rig {
  std::shared_ptr<CommitRecorder> recorder;

  DurableRig() { open_all(); }
  log::OpenParams params() {
    CommitRecorder::Environment environment;
    environment.disk = &disk;
    environment.loop = &loop;
    auto opened = CommitRecorder::open(environment, kHome);
    REQUIRE(opened.ok());
    recorder = *opened;
    log::OpenParams p;
    p.directory = kLogDirectory;
    p.config = config.log;
    p.now = clock.now();
    p.create = true;
    if (const auto known = recorder->known(kRecorderKey)) {
      p.durable_end = known->durable_end;
      if (known->recovery_cap) p.recovery_point = std::min(p.recovery_point, *known->recovery_cap);
    }
    return p;
  }
  void open_all() {
    auto opened = log::Log::open(disk, params(), Trace());
    REQUIRE(opened.ok());
    Partition::Environment environment;
    environment.disk = &disk;
    environment.clock = &clock;
    environment.self = BrokerId(1);
    partition =
        std::make_shared<Partition>(environment, PartitionName{"orders", PartitionId(0)}, Uuid{},
                                    LogHome{.path = kHome, .recorder = recorder},
                                    std::make_shared<const PartitionConfig>(config), std::move(*opened));
  }
  /// What opening would say now.
  Status reopen() {
    auto opened = log::Log::open(disk, params(), Trace());
    return opened.ok() ? Status() : Status(opened.error());
  }
  void settle_all() {
    loop.settle();
    loop.advance(60);
    run_all();
    loop.advance(60);
    run_all();
  }
  std::string log_file() const { return kLogDirectory + "/00000000000000000000.log"; }
};

TEST_CASE("durable ends reach the commit file without delaying a reply", "[recorder]") {
  DurableRig r;
  r.lead();
  (void)r.append({.count = 3});
  CHECK_FALSE(r.await_commit(Offset(3), 1));
  r.run_disk();
  CHECK(r.waiter->commits == Told{{1, ErrorCode::none}});
  r.settle_all();
  r.files.crash();
  (void)r.params();
  REQUIRE(r.recorder->known(kRecorderKey));
  CHECK(r.recorder->known(kRecorderKey)->durable_end == Offset(3));
}

TEST_CASE("in mode replicated the recorded end is what was synced", "[recorder]") {
  DurableRig r;
  r.config.fsync = false;
  r.lead();
  r.configure();
  (void)r.append();
  r.settle_all();
  CHECK(r.high_watermark() == Offset(1));
  (void)r.params();
  CHECK(r.recorder->known(kRecorderKey)->durable_end == Offset(0));
}

TEST_CASE("damage below the recorded end keeps the log closed and is named; above it is cut", "[recorder]") {
  DurableRig r;
  r.lead();
  (void)r.append({.value_bytes = 100});
  (void)r.append({.value_bytes = 100});
  r.settle_all();
  const size_t synced = r.files.content(r.log_file()).size();
  (void)r.append({.value_bytes = 100});  // in the cache only
  r.files.settle();                      // a kill: the kernel writes it later
  r.partition.reset();
  const Bytes before = r.files.content(r.log_file());
  SECTION("below: a flipped bit") {
    r.files.flip_bit(r.log_file(), synced - 5, 2);
    const Bytes flipped = r.files.content(r.log_file());
    const Status status = r.reopen();
    CHECK(status.code() == ErrorCode::corrupt);
    INFO(status.error().message);
    CHECK(status.error().message.contains(r.log_file()));
    CHECK(status.error().message.contains("position " + std::to_string(synced / 2)));
    CHECK(r.files.content(r.log_file()) == flipped);  // never truncated
  }
  SECTION("below: the file is shorter") {
    auto file = r.files.open(r.log_file(), io::OpenMode::write);
    REQUIRE(file.ok());
    REQUIRE((*file)->truncate(synced / 2).ok());
    CHECK(r.reopen().code() == ErrorCode::corrupt);
    CHECK(r.files.content(r.log_file()).size() == synced / 2);
  }
  SECTION("below: the segment is missing") {
    r.files.erase(r.log_file());
    CHECK(r.reopen().code() == ErrorCode::corrupt);
  }
  SECTION("below: the directory is missing") {
    for (const std::string& path : r.files.paths()) {
      if (path.starts_with(kLogDirectory)) r.files.erase(path);
    }
    r.files.erase(kLogDirectory);
    CHECK(r.reopen().code() == ErrorCode::corrupt);
  }
  SECTION("above: a flipped bit") {
    r.files.flip_bit(r.log_file(), before.size() - 5, 2);
    REQUIRE(r.reopen().ok());
    CHECK(r.files.content(r.log_file()).size() == synced);
  }
}

TEST_CASE("a truncation is recorded before it is done, and appends go on", "[recorder]") {
  DurableRig r;
  r.lead();
  for (int i = 0; i < 4; ++i) (void)r.append({.count = 5});
  r.settle_all();
  r.loop.in_tick([&] { r.partition->group_commit().checkpoint(r.loop); });
  r.settle_all();
  r.loop.in_tick([&] { r.partition->stop(ErrorCode::not_leader_or_follower); });
  SECTION("whole") {
    REQUIRE(r.partition->truncation().truncate_to(Offset(12), r.clock.now()).ok());  // inside the third batch
    CHECK(r.partition->usage().offsets.log_end == Offset(10));
    r.files.crash();  // at once
    r.partition.reset();
    (void)r.params();
    CHECK(r.recorder->known(kRecorderKey)->durable_end <= Offset(10));
    CHECK(r.recorder->known(kRecorderKey)->recovery_cap <= Offset(10));
    CHECK(r.reopen().ok());
  }
  SECTION("in or after a gap that compaction has left") {
    record::BatchOptions options;
    options.base_offset = Offset(40);
    options.leader_epoch = LeaderEpoch(5);
    record::BatchBuilder builder(options);
    builder.append(1'700'000'000'000, as_bytes("key"), as_bytes("value"));
    const Bytes after_gap = builder.build();
    ReplicaAnswer answer;
    answer.records = after_gap;
    r.follow_with(answer);
    r.settle_all();
    REQUIRE(r.partition->usage().durable_end == Offset(41));
    REQUIRE(r.partition->truncation().truncate_to(Offset(GENERATE(30, 40)), r.clock.now()).ok());
    r.files.crash();
    r.partition.reset();
    CHECK(r.reopen().ok());
    CHECK(r.recorder->known(kRecorderKey)->durable_end == Offset(20));
  }
  SECTION("cut off before the log was touched") {
    r.files.fault = [](test::DiskOp op, const std::string& path) {
      return op == test::DiskOp::truncate && path.ends_with(".log") ? ErrorCode::io_error : ErrorCode::none;
    };
    CHECK_FALSE(r.partition->truncation().truncate_to(Offset(12), r.clock.now()).ok());
    r.files.fault = nullptr;
    r.files.crash();
    r.partition.reset();
    CHECK(r.reopen().ok());
  }
  SECTION("nothing is cut when the commit file cannot be written") {
    const Bytes before = r.files.content(r.log_file());
    r.files.capacity = r.files.used();
    CHECK(r.partition->truncation().truncate_to(Offset(12), r.clock.now()).code() == ErrorCode::no_space);
    CHECK(r.files.content(r.log_file()) == before);
    CHECK(r.partition->usage().offsets.log_end == Offset(20));
  }
  SECTION("nothing is emptied when the new beginning cannot be written down") {
    for (int failing = 0;; ++failing) {
      CAPTURE(failing);
      REQUIRE(failing < 10);
      int writes = 0;
      r.files.fault = [&](test::DiskOp op, const std::string& path) {
        const bool chosen = op == test::DiskOp::write && path.ends_with("commit-file") && writes++ == failing;
        return chosen ? ErrorCode::no_space : ErrorCode::none;
      };
      if (r.restart_at(Offset(100))) break;
      CHECK(r.partition->usage().offsets.log_end == Offset(20));
    }
    CHECK(r.partition->usage().offsets.log_end == Offset(100));
  }
  SECTION("a fresh start") {
    REQUIRE(r.restart_at(Offset(100)));
    REQUIRE(r.partition->lead({LeaderEpoch(7), {BrokerId(1)}, 1}).ok());
    CHECK(r.append().base_offset == Offset(100));
  }
}

}  // namespace
}  // namespace millrace::partition
