#include "broker/storage/partition_host.h"

#include "log/directory/checkpoints.h"
#include "log/directory/commit_file.h"

#include "log/directory/partition_metadata.h"
#include "support/catch.h"
#include "support/manual_loop.h"
#include "support/memory_disk.h"
#include "support/partition_rig.h"

namespace millrace::broker {
namespace {

const std::vector<std::string> kDirs{"/a", "/b"};

struct HostRig {
  test::ManualClock clock;
  test::SeededRandom random;
  test::ManualLoop loop{clock};
  test::MemoryDisk files;
  std::unique_ptr<PartitionHost> host;
  Uuid topic = random.uuid();
  Uuid cluster = random.uuid();

  Status open(std::vector<std::string> dirs = kDirs) {
    host = nullptr;  // its locks go first
    host = std::make_unique<PartitionHost>(files, clock, random, Trace(),
                                           [this](const std::string& path, const Error& error) {
                                             if (const auto state = host->data_directories().state_of(path))
                                               (void)state->fail(error);
                                           });
    return host->open_directories({std::move(dirs), cluster.to_string(), BrokerId(1), {}});
  }
  PartitionSpec spec(int32_t partition, bool existing) const {
    auto config = std::make_shared<const partition::PartitionConfig>();
    return {{"t", PartitionId(partition)}, topic, config, {LeaderEpoch(1), {BrokerId(1)}, 1}, existing};
  }
  Result<PartitionRef> place(int32_t partition, bool existing = false) {
    const Result<OpenPlan> plan = host->plan(spec(partition, existing));
    if (!plan.ok()) return plan.error();
    return host->open(*plan);
  }
  /// Four partitions, two in each directory; closed again. The ids as they were registered.
  std::vector<Uuid> populate() {
    REQUIRE(open().ok());
    for (int32_t i = 0; i < 4; ++i) {
      const Result<PartitionRef> p = place(i);
      REQUIRE(p.ok());
      // Only what was written has a directory.
      REQUIRE((*p)->open().ok());
      Bytes bytes = partition::rig::batch();
      loop.in_tick([&] { REQUIRE((*p)->append(bytes, true, loop, clock.now()).ok()); });
      loop.settle();
      (*p)->stop(ErrorCode::not_leader_or_follower);
      REQUIRE((*p)->close().ok());
    }
    return host->missing().ids_to_register();
  }
  /// Checkpoints of what populate() wrote.
  void note_what_is_served() {
    REQUIRE(open().ok());
    std::vector<PartitionRef> served;
    for (int32_t i = 0; i < 4; ++i) served.push_back(*place(i, true));
    REQUIRE(host->recorded().write_checkpoints(served, host->recorded().checkpoints()).ok());
    for (const PartitionRef& p : served) {
      p->stop(ErrorCode::not_leader_or_follower);
      REQUIRE(p->close().ok());
    }
  }
  void fail_reads_below(const std::string& directory) {
    files.fault = [directory](test::DiskOp op, const std::string& path) {
      return path.starts_with(directory) && op != test::DiskOp::make_directories ? ErrorCode::io_error
                                                                                 : ErrorCode::none;
    };
  }
};

TEST_CASE("a directory that cannot be read is offline, the other serves", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  REQUIRE(ids.size() == 2);
  r.host->data_directories().flush_commit_files();
  r.fail_reads_below("/b");
  REQUIRE(r.open().ok());
  REQUIRE(r.host->data_directories().begin_serving().ok());
  CHECK_FALSE(r.host->data_directories().states()[0]->failed());
  CHECK(r.host->data_directories().states()[1]->failed());
  r.host->missing().expect(ids);
  // What lies there is not recreated next door.
  int served = 0;
  for (int32_t i = 0; i < 4; ++i) {
    const Result<PartitionRef> p = r.place(i, true);
    if (p.ok()) {
      ++served;
    } else {
      CHECK(p.code() == ErrorCode::kafka_storage_error);
      CHECK(p.error().message.contains("/b"));
    }
  }
  CHECK(served == 2);
  // Asked again later it is the same, and the directory's id stays registered.
  CHECK(r.place(1, false).code() == r.place(1, true).code());
  CHECK(r.host->missing().ids_to_register() == std::vector<Uuid>{ids[0], ids[1]});
  // A new partition finds a place.
  const Result<PartitionRef> fresh = r.place(4);
  REQUIRE(fresh.ok());
  CHECK((*fresh)->directory() == "/a");
}

TEST_CASE("a log of which its directory has no offsets waits for a directory that cannot be read",
          "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();  // the commit files have not been written
  r.fail_reads_below("/b");
  REQUIRE(r.open().ok());
  r.host->missing().expect(ids);
  for (int32_t i = 0; i < 4; ++i) CHECK(r.place(i, true).code() == ErrorCode::kafka_storage_error);
  r.files.fault = nullptr;
  REQUIRE(r.open().ok());
  r.host->missing().expect(ids);
  for (int32_t i = 0; i < 4; ++i) CHECK(r.place(i, true).ok());
}

TEST_CASE("an empty log goes back to an older start only if a truncation was recorded", "[broker]") {
  const bool truncating = GENERATE(false, true);
  HostRig r;
  (void)r.populate();
  r.host = nullptr;
  for (const std::string& path : r.files.paths()) {
    if (path.starts_with("/a/t-0/0")) r.files.erase(path);
  }
  r.files.put("/a/t-0/00000000000000000035.log", {});  // retention has deleted all records
  log::CommitFile::Replayed left;
  left.starts[{r.topic, PartitionId(0)}] = Offset(0);
  if (truncating) left.caps = left.starts;
  r.files.put(io::join_path("/a", log::kCommitFileName), log::CommitFile::encode_all(left));
  REQUIRE(r.open().ok());
  const Result<PartitionRef> p = r.place(0, true);
  REQUIRE(p.ok());
  CHECK((*p)->usage().offsets.log_end == Offset(truncating ? 0 : 35));
}

TEST_CASE("a directory goes offline at the start after its checkpoints were read", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  r.note_what_is_served();
  bool topic_ids_read = false;
  r.files.fault = [&](test::DiskOp, const std::string& path) {
    if (path.starts_with(io::join_path("/b", log::kTopicIdCheckpoint))) {
      topic_ids_read = true;
      return ErrorCode::none;
    }
    return topic_ids_read && path.starts_with("/b") ? ErrorCode::io_error : ErrorCode::none;
  };
  REQUIRE(r.open({"/new", "/b"}).ok());
  r.files.fault = nullptr;
  REQUIRE(r.host->data_directories().states()[1]->failed());
  r.host->missing().expect(ids);

  SECTION("a partition that other replicas have is copied again") {
    PartitionSpec spec = r.spec(1, true);
    spec.expendable = true;
    const Result<OpenPlan> plan = r.host->plan(spec);
    REQUIRE(plan.ok());
    CHECK(plan->path == "/new/t-1");
  }
  SECTION("any other partition with records there stays offline") {
    CHECK(r.place(1, false).code() == ErrorCode::kafka_storage_error);
  }
}

TEST_CASE("what was moved away while the broker was down is removed, and nothing else", "[broker]") {
  HostRig r;
  (void)r.populate();
  const auto image_of = [&](const std::vector<BrokerId>& replicas) {
    std::vector<meta::Record> records{meta::TopicRecord{"t", r.topic}};
    for (size_t i = 0; i < replicas.size(); ++i) {
      meta::Partition p;
      p.replicas = p.isr = {replicas[i]};
      p.directories.resize(1);
      p.leader = replicas[i];
      p.leader_epoch = LeaderEpoch(1);
      records.emplace_back(meta::PartitionRecord{r.topic, PartitionId(static_cast<int32_t>(i)), p});
    }
    meta::Image image;
    REQUIRE(image.apply(records, nullptr).ok());
    return image;
  };
  const meta::Image moved = image_of({BrokerId(2), BrokerId(1), BrokerId(3)});
  r.note_what_is_served();
  // A metadata log that was recreated knows no topic: that says nothing.
  REQUIRE(r.open().ok());
  CHECK(r.host->found().take_strays({}).empty());
  // 1 could not be opened, 3 has a number that the topic has not.
  REQUIRE(r.open().ok());
  const auto strays = r.host->found().take_strays(moved);
  REQUIRE(strays.size() == 2);
  CHECK(strays[0].path.ends_with("/t-0"));
  CHECK(strays[1].path.ends_with("/t-2"));
  CHECK(io::parent_path(strays[0].tombstone) == io::parent_path(strays[0].path));
  CHECK(strays[0].tombstone.ends_with("-delete"));
  CHECK(r.host->found().take_strays(moved).empty());
  // Moved in by hand, never served here: it may be the only copy.
  for (const std::string directory : {"/a", "/b"}) {
    r.files.erase(directory + "/commit-file");
    r.files.erase(directory + "/topic-id-checkpoint");
  }
  REQUIRE(r.open().ok());
  CHECK(r.host->found().take_strays(moved).empty());
}

TEST_CASE("without the metadata log's directory nothing starts, and it says so", "[broker]") {
  HostRig r;
  (void)r.populate();
  r.fail_reads_below("/a");
  const Status opened = r.open();
  CHECK(opened.code() == ErrorCode::io_error);
  CHECK(opened.error().message.contains("/a holds the metadata log"));
}

TEST_CASE("an empty disk in the place of a full one: its partitions are missed, not empty", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  r.host->data_directories().flush_commit_files();
  r.host = nullptr;
  REQUIRE(r.files.remove_tree("/b").ok());
  REQUIRE(r.open().ok());
  r.host->missing().expect(ids);
  int missed = 0;
  for (int32_t i = 0; i < 4; ++i) missed += r.place(i, true).ok() ? 0 : 1;
  CHECK(missed == 2);
  // What others have is copied from them.
  for (int32_t i = 0; i < 4; ++i) {
    if (r.host->plan(r.spec(i, true)).ok()) continue;
    PartitionSpec spec = r.spec(i, false);
    spec.expendable = true;
    spec.leads = false;
    CHECK(r.host->plan(spec).ok());
    break;
  }
  // For as long as they are missed the old id is remembered.
  std::vector<Uuid> registered = r.host->missing().ids_to_register();
  REQUIRE(registered.size() == 3);
  // What was known of the metadata was older: since then the cluster counts on the empty one.
  registered.pop_back();
  r.host->missing().expect(registered);
  CHECK(r.host->missing().ids_to_register() == registered);
  for (int32_t i = 0; i < 4; ++i) CHECK(r.place(i, false).ok());
}

TEST_CASE("what lies in a missing directory is not recreated beside a directory of its name", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  REQUIRE(r.files.has("/b/t-1/00000000000000000000.log"));
  REQUIRE(r.files.make_directories("/a/t-1").ok());
  r.files.put("/a/t-1/00000000000000000000.log", {});
  SECTION("an older topic's") {
    REQUIRE(log::write_partition_metadata(r.files, "/a/t-1", r.random.uuid()).ok());
    r.fail_reads_below("/b");
    REQUIRE(r.open().ok());
    r.host->missing().expect(ids);
    // Or a newer one's: the newest metadata will tell.
    CHECK(r.host->plan(r.spec(1, true)).code() == ErrorCode::unknown_topic_id);
    CHECK(r.host->missing().ids_to_register() == ids);
  }
  SECTION("one that does not say whose it is") {
    r.files.put("/a/t-1/partition.metadata", to_bytes("version: 0"));
    r.fail_reads_below("/b");
    REQUIRE(r.open().ok());
    r.host->missing().expect(ids);
    CHECK(r.host->plan(r.spec(1, true)).code() == ErrorCode::kafka_storage_error);
  }
  const Result<OpenPlan> plan = r.host->plan(r.spec(1, false));
  REQUIRE(plan.code() == ErrorCode::kafka_storage_error);
  CHECK(plan.error().message.contains("/b"));
}

TEST_CASE("a directory without a name belongs to the topic that it was opened for", "[broker]") {
  HostRig r;
  r.populate();
  REQUIRE(r.files.remove("/a/t-0/partition.metadata").ok());
  r.files.erase("/a/commit-file");
  REQUIRE(r.open().ok());
  const Result<OpenPlan> first = r.host->plan(r.spec(0, true));
  REQUIRE(first.ok());
  CHECK(first->path == "/a/t-0");
  // Whatever came of it, a topic that has the name later does not get these records.
  r.topic = r.random.uuid();
  const Result<OpenPlan> second = r.host->plan(r.spec(0, false));
  REQUIRE(second.ok());
  CHECK(second->create);
  CHECK(second->stale == std::vector<std::string>{"/a/t-0"});
}

TEST_CASE("a replica whose log at rest turns out to be damaged does not open", "[broker]") {
  HostRig r;
  r.populate();
  REQUIRE(r.open().ok());
  std::vector<PartitionRef> served;
  for (int32_t i = 0; i < 4; ++i) served.push_back(*r.place(i, true));
  for (const PartitionRef& p : served) {
    p->stop(ErrorCode::not_leader_or_follower);
    REQUIRE(p->close().ok());
  }
  REQUIRE(r.host->recorded().write_checkpoints(served, r.host->recorded().checkpoints()).ok());
  REQUIRE(r.host->write_clean_markers(served, BrokerEpoch(3)).ok());
  served.clear();
  const std::string log = "/a/t-0/00000000000000000000.log";
  const bool damaged = GENERATE(false, true);
  if (damaged) {
    Bytes content = r.files.content(log);
    content.pop_back();
    r.files.put(log, content);
  }
  REQUIRE(r.open().ok());
  PartitionSpec spec = r.spec(0, true);
  spec.leads = false;
  const Result<OpenPlan> plan = r.host->plan(spec);
  REQUIRE(plan.ok());
  REQUIRE(plan->rest);
  // So the controller hears of it, and it is rebuilt once others lead.
  CHECK(r.host->open(*plan).code() == (damaged ? ErrorCode::corrupt : ErrorCode::none));
}

TEST_CASE("a log that could not be removed is not taken for the next one at its path", "[broker]") {
  HostRig r;
  r.populate();
  REQUIRE(r.open().ok());
  const PartitionRef old = *r.place(0, true);
  old->stop(ErrorCode::unknown_topic_id);
  const std::string tombstone = r.host->tombstone(*old);
  r.host->forget(*old);
  r.files.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::rename ? ErrorCode::no_space : ErrorCode::none;
  };
  REQUIRE(old->remove(tombstone).code() == ErrorCode::no_space);
  r.host->note_left_behind("/a/t-0");
  SECTION("the topic is created again") {
    r.topic = r.random.uuid();
  }
  SECTION("the old directory does not name its topic") {
    REQUIRE(r.files.remove("/a/t-0/partition.metadata").ok());
    r.topic = r.random.uuid();
  }
  SECTION("the replica is copied again") {
    r.host->recorded().forget_checkpoints({"t", PartitionId(0)});
  }
  CHECK(r.place(0).code() == ErrorCode::no_space);
  r.files.fault = nullptr;
  const Result<PartitionRef> p = r.place(0);
  REQUIRE(p.ok());
  REQUIRE((*p)->open().ok());
  CHECK((*p)->usage().offsets.log_end == Offset(0));
}

TEST_CASE("a new log does not get the journal's records of the one that was left at its path", "[broker]") {
  HostRig r;
  REQUIRE(r.open({"/a"}).ok());
  const PartitionRef old = *r.place(0);
  REQUIRE(old->open().ok());
  const auto journal = r.host->data_directories().home_at(0).shared_sync;
  for (int i = 0; i < 2; ++i) {  // the first sync of a log goes to its own files
    Bytes bytes = partition::rig::batch();
    r.loop.in_tick([&] { REQUIRE(old->append(bytes, true, r.loop, r.clock.now()).ok()); });
    r.loop.settle();
  }
  REQUIRE(journal->holds("t-0"));
  old->stop(ErrorCode::unknown_topic_id);
  r.host->forget(*old);
  r.host->note_left_behind("/a/t-0");
  REQUIRE(r.place(0).ok());
  CHECK_FALSE(journal->holds("t-0"));
}

TEST_CASE("a replica that leaves and returns does not get its old log start after a crash", "[broker]") {
  HostRig r;
  // If nothing is written after the return, there is no directory, which must not count as missing.
  const bool is_written = GENERATE(true, false);
  const auto append = [&](const PartitionRef& p) {
    REQUIRE(p->open().ok());
    for (int i = 0; i < 3; ++i) {
      Bytes bytes = partition::rig::batch();
      r.loop.in_tick([&] { REQUIRE(p->append(bytes, true, r.loop, r.clock.now()).ok()); });
      r.loop.settle();
    }
  };
  REQUIRE(r.open({"/a"}).ok());
  {
    const PartitionRef old = *r.place(0);
    append(old);
    r.loop.in_tick([&] { old->group_commit().checkpoint(r.loop); });
    r.loop.settle();
    REQUIRE(old->usage().recovery_point == Offset(3));
    REQUIRE(old->retention().delete_records(Offset(2)).ok());
    REQUIRE(r.host->recorded().write_checkpoints({old}, r.host->recorded().checkpoints()).ok());
    old->stop(ErrorCode::not_leader_or_follower);
    r.host->forget(*old);
    REQUIRE(old->remove(r.host->tombstone(*old)).ok());
    const PartitionRef returned = *r.place(0);
    if (is_written) append(returned);
  }
  // With the new log's offsets, or with the departure alone.
  if (GENERATE(false, true) || !is_written) r.host->data_directories().flush_commit_files();
  REQUIRE(r.open({"/a"}).ok());
  CHECK(r.host->recorded().checkpoints()[0].high_watermarks.at({"t", PartitionId(0)}) == Offset(0));
  const Result<PartitionRef> p = r.place(0, is_written);
  REQUIRE(p.ok());
  CHECK((*p)->usage().offsets.log_start == Offset(0));
  CHECK((*p)->usage().offsets.log_end == Offset(is_written ? 3 : 0));
}

TEST_CASE("a start cancels the log start that another directory has kept of a partition", "[broker]") {
  HostRig r;
  (void)r.populate();
  r.host->data_directories().flush_commit_files();
  r.host = nullptr;
  const log::CommitKey key{r.topic, PartitionId(0)};
  const std::string path = io::join_path("/b", log::kCommitFileName);
  log::CommitFile::Replayed kept = log::CommitFile::replay(r.files.content(path));
  kept.starts[key] = Offset(40);
  r.files.put(path, log::CommitFile::encode_all(kept));
  REQUIRE(r.open().ok());
  CHECK((*r.place(0, true))->directory() == "/a");
  r.host->data_directories().flush_commit_files();
  CHECK(log::offset_in(log::CommitFile::replay(r.files.content(path)).starts, key) <= Offset(0));
}

TEST_CASE("a directory that lost its name is not given to the next topic of its partition's name",
          "[broker]") {
  HostRig r;
  r.populate();
  r.note_what_is_served();
  REQUIRE(r.files.remove("/a/t-0/partition.metadata").ok());
  REQUIRE(r.open().ok());
  r.topic = r.random.uuid();
  const Result<OpenPlan> plan = r.host->plan(r.spec(0, false));
  REQUIRE(plan.ok());
  CHECK(plan->create);
  CHECK(plan->stale == std::vector<std::string>{"/a/t-0"});
}

TEST_CASE(
    "a directory that lost its topic id before its first sync belongs to the topic that was served there",
    "[broker]") {
  HostRig r;
  r.populate();
  if (GENERATE(false, true)) r.note_what_is_served();  // the checkpoints then list an older topic
  r.topic = r.random.uuid();
  REQUIRE(r.open().ok());
  const Result<PartitionRef> unsynced = r.place(0);
  REQUIRE(unsynced.ok());
  REQUIRE((*unsynced)->open().ok());
  const std::string path = (*unsynced)->directory() + "/t-0";
  r.host->data_directories().flush_commit_files();
  (*unsynced)->stop(ErrorCode::not_leader_or_follower);
  REQUIRE((*unsynced)->close().ok());
  REQUIRE(r.files.remove(path + "/partition.metadata").ok());
  REQUIRE(r.open().ok());
  const bool is_recreated = GENERATE(false, true);
  if (is_recreated) {
    r.topic = r.random.uuid();
    CHECK(r.host->plan(r.spec(0, true)).code() == ErrorCode::unknown_topic_id);  // until the newest metadata
  }
  const Result<OpenPlan> plan = r.host->plan(r.spec(0, false));
  REQUIRE(plan.ok());
  CHECK(plan->create == is_recreated);
  CHECK(plan->stale == (is_recreated ? std::vector{path} : std::vector<std::string>()));
}

TEST_CASE("old metadata do not claim a directory without a topic id for a topic that was deleted",
          "[broker]") {
  HostRig r;
  REQUIRE(r.open({"/a"}).ok());
  const Uuid deleted = r.topic;
  const bool is_listed = GENERATE(false, true);
  for (const Uuid& topic : {deleted, r.random.uuid()}) {
    r.topic = topic;
    const PartitionRef p = r.place(0).value();
    REQUIRE(p->open().ok());
    r.host->data_directories().flush_commit_files();
    if (topic == deleted && is_listed)
      REQUIRE(r.host->recorded().write_checkpoints({p}, r.host->recorded().checkpoints()).ok());
    p->stop(ErrorCode::unknown_topic_id);
    REQUIRE((topic == deleted ? p->remove(r.host->tombstone(*p)) : p->close()).ok());
  }
  if (GENERATE(false, true)) partition::rig::fill_until_rewritten(*r.host->data_directories().recorder(0));
  REQUIRE(r.files.remove("/a/t-0/partition.metadata").ok());
  REQUIRE(r.open({"/a"}).ok());
  PartitionSpec old = r.spec(0, true);
  old.topic_id = deleted;
  CHECK(r.host->plan(old).code() == ErrorCode::unknown_topic_id);
  const OpenPlan plan = r.host->plan(r.spec(0, false)).value();
  CHECK_FALSE(plan.create);
  CHECK(plan.stale.empty());
}

TEST_CASE("a damaged partition is rebuilt once others have it, and what was there is kept", "[broker]") {
  HostRig r;
  r.populate();
  REQUIRE(r.open().ok());
  PartitionSpec spec = r.spec(0, false);
  const Result<OpenPlan> as_it_is = r.host->plan(spec);
  REQUIRE(as_it_is.ok());
  CHECK(as_it_is->stale.empty());
  CHECK_FALSE(as_it_is->create);
  const std::string path = as_it_is->path;

  r.host->found_damaged({r.topic, PartitionId(0)});
  // Nobody else vouches for it: it stays what it is.
  CHECK_FALSE(r.host->plan(spec)->create);
  spec.expendable = true;
  const Result<OpenPlan> rebuild = r.host->plan(spec);
  REQUIRE(rebuild.ok());
  CHECK(rebuild->create);
  CHECK(rebuild->stale == std::vector<std::string>{path});
  const Result<PartitionRef> opened = r.host->open(*rebuild);
  REQUIRE(opened.ok());
  CHECK((*opened)->usage().offsets.log_end == Offset(0));
  const std::vector<std::string> files = r.files.paths();
  CHECK(std::any_of(files.begin(), files.end(), [&](const std::string& f) {
    return f.starts_with(path + ".") && f.contains(".stray/");
  }));
  CHECK(std::none_of(files.begin(), files.end(),
                     [&](const std::string& f) { return f.starts_with(path + "/"); }));
}

TEST_CASE("a log that ends before what was committed is told to the controller", "[broker]") {
  HostRig r;
  r.populate();  // one record each
  REQUIRE(r.open().ok());
  const auto open_with = [&](int32_t partition, int64_t committed, bool clean) {
    Result<OpenPlan> plan = r.host->plan(r.spec(partition, false));
    REQUIRE(plan.ok());
    plan->high_watermark = Offset(committed);  // as the checkpoint had it
    plan->clean = clean;
    const Result<PartitionRef> opened = r.host->open(*plan);
    REQUIRE(opened.ok());
    r.host->opened(*plan, **opened);
  };
  open_with(0, 1, false);
  CHECK(r.host->unsynced().empty());
  open_with(1, 2, true);
  CHECK(r.host->unsynced().empty());
  open_with(2, 2, false);
  CHECK(r.host->unsynced() == std::set<log::CommitKey>{{r.topic, PartitionId(2)}});
}

TEST_CASE("the checkpoint of a partition that does not open answers the cap of its recovery point",
          "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  REQUIRE(r.files.has("/a/t-0/00000000000000000000.log"));
  const log::TopicPartition key{"t", PartitionId(0)};
  r.files.put("/a/recovery-point-offset-checkpoint", to_bytes(log::encode_checkpoint({{key, Offset(26)}})));
  REQUIRE(
      r.files.replace_file("/a/topic-id-checkpoint", as_bytes(log::encode_topic_ids({{key, r.topic}}))).ok());
  const std::pair<log::CommitKey, Offset> cap{{r.topic, PartitionId(0)}, Offset(23)};
  r.files.put("/a/commit-file", log::CommitFile::encode_caps({&cap, 1}));
  REQUIRE(r.open().ok());
  r.host->missing().expect(ids);
  REQUIRE(r.host->data_directories().begin_serving().ok());
  REQUIRE(r.host->recorded().write_checkpoints({}, r.host->recorded().checkpoints()).ok());
  CHECK(r.files.content("/a/recovery-point-offset-checkpoint") ==
        to_bytes(log::encode_checkpoint({{key, Offset(23)}})));
}

TEST_CASE("new partitions go where there is room", "[broker]") {
  HostRig r;
  REQUIRE(r.open().ok());
  CHECK(r.host->data_directories().may_place().ok());
  (void)r.host->data_directories().states()[0]->note_room(1, 1000, 100);
  for (int32_t i = 0; i < 3; ++i) {
    const Result<PartitionRef> p = r.place(i);
    REQUIRE(p.ok());
    CHECK((*p)->directory() == "/b");
  }
  CHECK(r.host->data_directories().may_place().ok());
  (void)r.host->data_directories().states()[1]->note_room(2, 1000, 100);
  const Status full = r.host->data_directories().may_place();
  CHECK(full.code() == ErrorCode::kafka_storage_error);
  CHECK(full.error().message.contains("2 bytes free"));
}

TEST_CASE("a new partition whose directory fails as it is opened finds another", "[broker]") {
  for (const bool leads : {true, false}) {
    CAPTURE(leads);
    HostRig r;
    REQUIRE(r.open().ok());
    PartitionSpec spec = r.spec(0, false);
    spec.leadership.replicas = 2;
    spec.leads = leads;
    const Result<OpenPlan> first = r.host->plan(spec);
    REQUIRE(first.ok());
    r.files.fault = [](test::DiskOp, const std::string& path) {
      return path.starts_with("/a/t-") ? ErrorCode::io_error : ErrorCode::none;
    };
    CHECK(r.host->open(*first).code() == ErrorCode::io_error);
    r.host->abandon(*first);
    const Result<OpenPlan> second = r.host->plan(spec);
    REQUIRE(second.ok());
    CHECK(second->path == "/b/t-0");
    CHECK(r.host->open(*second).ok());
  }
}

TEST_CASE("a data directory with a partition that could not be put aside gets no clean-shutdown marker",
          "[broker]") {
  HostRig r;
  (void)r.populate();
  REQUIRE(r.open().ok());
  REQUIRE(r.host->data_directories().begin_serving().ok());
  std::vector<PartitionRef> served;
  for (int32_t i = 1; i < 4; ++i) served.push_back(*r.place(i, true));
  r.topic = r.random.uuid();
  r.files.fault = [](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::rename && path.starts_with("/a/t-0") ? ErrorCode::no_space : ErrorCode::none;
  };
  REQUIRE(r.place(0).code() == ErrorCode::no_space);
  for (const PartitionRef& p : served) {
    p->stop(ErrorCode::not_leader_or_follower);
    REQUIRE(p->close().ok());
  }
  REQUIRE(r.host->write_clean_markers(served, BrokerEpoch(1)).ok());
  CHECK_FALSE(r.files.exists(io::join_path("/a", log::kCleanMarkerName)));
  CHECK(r.files.exists(io::join_path("/b", log::kCleanMarkerName)));
}

TEST_CASE("what was being deleted when the broker died is not missed", "[broker]") {
  HostRig r;
  (void)r.populate();
  r.note_what_is_served();
  REQUIRE(r.files.rename("/a/t-0", "/a/t-0.0123456789abcdef0123456789abcdef-delete").ok());
  REQUIRE(r.open().ok());
  // An older word of the metadata still has it, the newest will not.
  CHECK(r.host->plan(r.spec(0, true)).code() == ErrorCode::unknown_topic_id);
  CHECK(r.host->plan(r.spec(2, true)).ok());
}

TEST_CASE("a file belongs to the directory that holds it", "[broker]") {
  HostRig r;
  REQUIRE(r.open({"/a", "/ab"}).ok());
  CHECK(r.host->data_directories().state_of("/a/t-0/0.log") == r.host->data_directories().states()[0]);
  CHECK(r.host->data_directories().state_of("/ab/t-0/0.log") == r.host->data_directories().states()[1]);
  CHECK(r.host->data_directories().state_of("/ab") == r.host->data_directories().states()[1]);
  CHECK(r.host->data_directories().state_of("/abc/x") == nullptr);
}

TEST_CASE("a partition that nobody wrote to leaves nothing on the disk", "[broker]") {
  HostRig r;
  REQUIRE(r.open().ok());
  const std::vector<std::string> before = r.files.paths();
  const Result<PartitionRef> p = r.place(0);
  REQUIRE(p.ok());
  CHECK(r.files.paths() == before);
  r.files.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::write ? ErrorCode::no_space : ErrorCode::none;
  };
  CHECK((*p)->open().code() == ErrorCode::no_space);
  r.files.fault = nullptr;
  REQUIRE((*p)->open().ok());
  Bytes again = partition::rig::batch();
  r.loop.in_tick([&] { CHECK((*p)->append(again, true, r.loop, r.clock.now()).ok()); });
}

TEST_CASE("what power took half of when a replica was recreated does not hinder the next beginning",
          "[broker]") {
  HostRig r;
  r.populate();
  r.note_what_is_served();
  r.files.put("/a/t-0/partition.metadata", to_bytes("version: 0"));
  r.files.erase("/a/commit-file");
  REQUIRE(r.open().ok());
  PartitionSpec spec = r.spec(0, true);
  const Result<OpenPlan> kept = r.host->plan(spec);  // the checkpoints know of records
  REQUIRE(kept.ok());
  CHECK_FALSE(kept->create);
  CHECK(kept->stale.empty());
  r.host->found_damaged({r.topic, PartitionId(0)});
  spec.expendable = true;
  const Result<OpenPlan> plan = r.host->plan(spec);
  REQUIRE(plan.ok());
  CHECK(plan->create);
  CHECK(plan->stale == std::vector<std::string>{"/a/t-0"});
}

TEST_CASE("a flipped bit in its topic id does not make a partition another topic's", "[broker]") {
  HostRig r;
  r.populate();
  r.files.flip_bit("/a/t-0/partition.metadata", 24, 1);
  r.files.erase("/a/commit-file");
  REQUIRE(r.open().ok());
  const Result<OpenPlan> plan = r.host->plan(r.spec(0, true));
  REQUIRE(plan.ok());
  CHECK_FALSE(plan->create);
  const Result<PartitionRef> p = r.host->open(*plan);
  REQUIRE(p.ok());
  CHECK((*p)->usage().offsets.log_end == Offset(1));
  CHECK((*log::read_partition_metadata(r.files, "/a/t-0"))->topic_id == r.topic);
}

TEST_CASE("of two copies of a replica, only the one that the metadata name is opened", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  r.note_what_is_served();
  REQUIRE(r.host->data_directories().recorder(0)->close().ok());
  // t-0 lies in /a, and was rebuilt to /b while /a was offline.
  const std::string log = "/00000000000000000000.log";
  REQUIRE(r.files.make_directories("/b/t-0").ok());
  r.files.put("/b/t-0" + log, r.files.content("/a/t-0" + log));
  REQUIRE(log::write_partition_metadata(r.files, "/b/t-0", r.topic).ok());
  const auto plan = [&](bool existing) {
    PartitionSpec spec = r.spec(0, existing);
    spec.leadership.replicas = 3;
    spec.has_peers = true;
    spec.directory = ids[1];
    return r.host->plan(spec);
  };
  SECTION("both are there") {
    REQUIRE(r.open().ok());
    CHECK(plan(true).code() == ErrorCode::unknown_topic_id);  // these metadata may be old
    const Result<OpenPlan> chosen = plan(false);
    REQUIRE(chosen.ok());
    CHECK(chosen->path == "/b/t-0");
    CHECK(chosen->stale == std::vector<std::string>{"/a/t-0"});
  }
  SECTION("only the older one is there") {
    REQUIRE(r.open({"/a"}).ok());
    CHECK(plan(true).code() == ErrorCode::unknown_topic_id);
    const Result<OpenPlan> refused = plan(false);
    REQUIRE(refused.code() == ErrorCode::kafka_storage_error);
    CHECK(refused.error().message.starts_with("/a/t-0 is an older copy"));
  }
}

TEST_CASE("two directories of one name do not keep the broker from starting", "[broker]") {
  HostRig r;
  const std::vector<Uuid> ids = r.populate();
  const Uuid older = r.random.uuid();
  const std::string log = "/00000000000000000000.log";
  const auto copy_to_b = [&](std::optional<Uuid> id) {
    // t-0 lies in /a.
    REQUIRE(r.files.has("/a/t-0" + log));
    REQUIRE(r.files.make_directories("/b/t-0").ok());
    r.files.put("/b/t-0" + log, r.files.content("/a/t-0" + log));
    if (id) REQUIRE(log::write_partition_metadata(r.files, "/b/t-0", *id).ok());
  };
  const auto start = [&] {
    REQUIRE(r.open().ok());
    r.host->missing().expect(ids);
    REQUIRE(r.host->data_directories().begin_serving().ok());
    for (int32_t i = 1; i < 4; ++i) CHECK(r.place(i, true).ok());
    return r.host->plan(r.spec(0, true));
  };
  SECTION("one does not say whose it is, the other does") {
    copy_to_b(std::nullopt);
    const Result<OpenPlan> plan = start();
    REQUIRE(plan.ok());
    CHECK(plan->path == "/a/t-0");
    CHECK(plan->stale == std::vector<std::string>{"/b/t-0"});
  }
  SECTION("one does not say whose it is, the other is an older topic's") {
    r.host->data_directories().flush_commit_files();
    REQUIRE(r.files.remove("/a/t-0/partition.metadata").ok());
    copy_to_b(older);
    // Or a newer one's: the newest metadata will tell.
    REQUIRE(start().code() == ErrorCode::unknown_topic_id);
    const Result<OpenPlan> plan = r.host->plan(r.spec(0, false));
    REQUIRE(plan.ok());
    CHECK(plan->path == "/a/t-0");
    CHECK(plan->stale == std::vector<std::string>{"/b/t-0"});
  }
  SECTION("the first is torn, the other is an older topic's: both are moved away") {
    r.files.put("/a/t-0/partition.metadata", to_bytes("version: 0"));
    r.files.erase("/a/commit-file");
    copy_to_b(older);
    REQUIRE(start().code() == ErrorCode::unknown_topic_id);
    const Result<OpenPlan> plan = r.host->plan(r.spec(0, false));
    REQUIRE(plan.ok());
    CHECK(plan->create);
    CHECK(plan->stale == std::vector<std::string>{"/a/t-0", "/b/t-0"});
    REQUIRE(r.host->open(*plan).ok());
    CHECK_FALSE(r.files.has("/b/t-0/partition.metadata"));
  }
  SECTION("both are this topic's, and one was begun where the disk then failed") {
    copy_to_b(r.topic);
    r.files.put("/b/t-0" + log, {});
    const Result<OpenPlan> plan = start();
    REQUIRE(plan.ok());
    CHECK(plan->path == "/a/t-0");
    CHECK(plan->stale == std::vector<std::string>{"/b/t-0"});
  }
  SECTION("both are this topic's: this partition alone is offline") {
    copy_to_b(r.topic);
    const Result<OpenPlan> plan = start();
    REQUIRE_FALSE(plan.ok());
    CHECK(plan.code() == ErrorCode::corrupt);
    CHECK(plan.error().message.contains("/a/t-0 and in /b/t-0"));
    // Others have it and count on neither: both are put aside, and it is copied.
    PartitionSpec spec = r.spec(0, true);
    spec.expendable = true;
    const Result<OpenPlan> rebuild = r.host->plan(spec);
    REQUIRE(rebuild.ok());
    CHECK(rebuild->create);
    CHECK(rebuild->stale.size() == 2);
  }
}

}  // namespace
}  // namespace millrace::broker
