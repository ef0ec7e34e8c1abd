// The journal of a data directory: what a power cut takes from segments is put back, and nothing else.
#include "log/directory/journal_file.h"

#include "base/binary/endian.h"
#include "log/directory/data_directory.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/segment/file_names.h"
#include "record/control_batch.h"
#include "support/catch.h"
#include "support/memory_disk.h"

namespace millrace::log {
namespace {

const std::string kRoot = "/data";
const Uuid kTopic{{1, 2, 3}};

struct JournalRig {
  test::MemoryDisk disk;
  std::unique_ptr<JournalFile> journal;

  JournalRig() {
    for (const char* p : {"a-0", "a-1"}) disk.put(segment(p), {});
  }
  static std::string segment(const std::string& partition) {
    return io::join_path(io::join_path(kRoot, partition), file_name(Offset(0), FileKind::log));
  }
  void begin(uint64_t life = 1, size_t number = 0) {
    auto made = JournalFile::create(disk, kRoot, number, life);
    REQUIRE(made.ok());
    journal = std::move(*made);
  }
  /// Writes to the segment and does not sync it.
  Stretch write(const std::string& partition, std::string_view bytes) {
    auto file = disk.open(segment(partition), io::OpenMode::write);
    REQUIRE(file.ok());
    const uint64_t from = *(*file)->size();
    REQUIRE((*file)->write_at(from, as_bytes(bytes)).ok());
    return {*file, Offset(0), from, from + bytes.size()};
  }
  void add(const std::string& partition, std::string_view bytes) {
    REQUIRE(journal->add(partition, kTopic, write(partition, bytes)).ok());
  }
  std::string content(const std::string& partition) {
    return std::string(as_text(disk.content(segment(partition))));
  }
  Redone redo() {
    const Result<Redone> done = complete_segments(disk, kRoot);
    REQUIRE(done.ok());
    return *done;
  }
};

std::function<uint64_t(uint64_t)> dice(uint64_t state) {
  return [state](uint64_t n) mutable {
    state = state * 6364136223846793005ull + 1442695040888963407ull;
    return (state >> 33) % n;
  };
}

}  // namespace

TEST_CASE("journal: what a power cut takes from segments is put back") {
  JournalRig r;
  r.begin();
  r.add("a-0", "one ");
  r.add("a-1", "uno ");
  REQUIRE(r.journal->commit().ok());
  r.add("a-0", "two ");
  REQUIRE(r.journal->commit().ok());
  r.add("a-0", "three");        // added, never written
  (void)r.write("a-1", "due");  // written, never synced
  r.disk.crash();
  REQUIRE(r.content("a-0").empty());
  const Redone done = r.redo();
  CHECK(done.partitions == 2);
  CHECK(done.bytes == 12);
  CHECK(r.content("a-0") == "one two ");
  CHECK(r.content("a-1") == "uno ");
  r.disk.crash();  // what was put back is durable, and the journal is gone
  CHECK(r.content("a-0") == "one two ");
  CHECK_FALSE(r.disk.has(kRoot + "/record-journal-0"));
  CHECK(r.redo().partitions == 0);
}

TEST_CASE("journal: who has left it is not touched, who came back since is") {
  JournalRig r;
  r.begin();
  r.add("a-0", "old ");
  r.add("a-1", "old ");
  REQUIRE(r.journal->commit().ok());
  r.journal->add_left("a-0");
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-0"), to_bytes("new "));
  SECTION("left") {
    r.disk.crash();
    CHECK(r.redo().partitions == 1);
    CHECK(r.content("a-0") == "new ");
  }
  SECTION("and came back") {
    r.add("a-0", "more");
    REQUIRE(r.journal->commit().ok());
    r.disk.crash();
    CHECK(r.redo().partitions == 2);
    CHECK(r.content("a-0") == "new more");
  }
  CHECK(r.content("a-1") == "old ");
}

TEST_CASE("journal: frames of an earlier life do not come back") {
  JournalRig r;
  r.begin(7);
  for (const char* text : {"aaaa", "bbbb", "cccc"}) {
    r.add("a-0", text);
    REQUIRE(r.journal->commit().ok());
  }
  r.disk.settle();
  REQUIRE(r.journal->begin(8).ok());
  r.add("a-1", "dddd");  // as long as the first one was: the old second frame follows it
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-0"), to_bytes("xx"));
  r.disk.crash();
  CHECK(r.redo().partitions == 1);
  CHECK(r.content("a-0") == "xx");
  CHECK(r.content("a-1") == "dddd");
}

TEST_CASE("journal: power may fail while a file starts over") {
  for (uint64_t seed = 0; seed < 64; ++seed) {
    JournalRig r;
    r.begin();
    r.add("a-0", "stale");
    REQUIRE(r.journal->commit().ok());
    r.add("a-1", std::string(9'000, 'x'));  // pages in between
    r.journal->add_left("a-0");
    REQUIRE(r.journal->commit().ok());
    r.disk.put(JournalRig::segment("a-0"), to_bytes("newer"));
    r.disk.fault = [](test::DiskOp op, const std::string&) {
      return op == test::DiskOp::sync ? ErrorCode::io_error : ErrorCode::none;
    };
    CHECK_FALSE(r.journal->begin(2).ok());
    r.disk.fault = nullptr;
    r.disk.crash(dice(seed));
    (void)r.redo();
    REQUIRE(r.content("a-0") == "newer");
  }
}

TEST_CASE("journal: a removal that is interrupted leaves the younger file") {
  JournalRig r;
  r.begin(3, 1);
  r.add("a-0", "stale");
  REQUIRE(r.journal->commit().ok());
  const std::unique_ptr<JournalFile> elder = std::move(r.journal);
  r.begin(4, 0);
  r.journal->add_left("a-0");
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-0"), to_bytes("newer"));
  int removed = 0;
  r.disk.fault = [&](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::remove && ++removed == 2 ? ErrorCode::io_error : ErrorCode::none;
  };
  CHECK_FALSE(complete_segments(r.disk, kRoot).ok());
  r.disk.fault = nullptr;
  r.disk.settle();
  (void)r.redo();
  CHECK(r.content("a-0") == "newer");
}

TEST_CASE("journal: a directory that may have been replaced is only continued") {
  const auto batch_at = [](int64_t offset, int64_t timestamp_ms) {
    Bytes batch = record::build_marker({}, timestamp_ms);
    store_be(batch.data(), offset);
    return std::string(as_text(batch));
  };
  const std::string first = batch_at(0, 1), second = batch_at(1, 1), foreign = batch_at(0, 2);
  JournalRig r;
  r.begin();
  r.add("a-0", first);
  r.add("a-0", second);
  r.add("a-1", "old ");
  REQUIRE(r.journal->commit().ok());
  const bool is_replaced = GENERATE(false, true);
  r.disk.put(JournalRig::segment("a-0"), to_bytes(is_replaced ? foreign : first));
  r.disk.put(JournalRig::segment("a-1"), {});
  REQUIRE(complete_segments(r.disk, kRoot, GENERATE("a-0", "a-1")).ok());  // a-0 has no topic id
  CHECK(r.content("a-0") == (is_replaced ? foreign : first + second));
  CHECK(r.content("a-1") == "old ");
}

TEST_CASE("journal: of another topic of that name it does not speak") {
  JournalRig r;
  r.begin();
  r.add("a-0", "old ");
  r.add("a-1", "old ");
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-0"), to_bytes("other"));
  REQUIRE(write_partition_metadata(r.disk, kRoot + "/a-0", Uuid{{9}}).ok());
  REQUIRE(write_partition_metadata(r.disk, kRoot + "/a-1", kTopic).ok());
  CHECK(r.redo().partitions == 1);
  CHECK(r.content("a-0") == "other");
  CHECK(r.content("a-1") == "old ");
}

TEST_CASE("journal: it knows whose a directory is that does not say so") {
  JournalRig r;
  const std::string path = kRoot + "/a-0/partition.metadata";
  REQUIRE(write_partition_metadata(r.disk, kRoot + "/a-0", kTopic).ok());
  r.disk.settle();
  r.begin();
  r.add("a-0", "kept");
  REQUIRE(r.journal->commit().ok());
  SECTION("a flipped bit makes another id of it") {
    r.disk.flip_bit(path, 24, 1);
    REQUIRE((*read_partition_metadata(r.disk, kRoot + "/a-0"))->topic_id != kTopic);
  }
  SECTION("cut short") {
    r.disk.put(path, to_bytes("version: 0"));
  }
  SECTION("lost") {
    r.disk.erase(path);
  }
  r.disk.settle();
  r.disk.crash();
  CHECK(r.redo().partitions == 1);
  CHECK(r.content("a-0") == "kept");
  r.disk.crash();
  CHECK((*read_partition_metadata(r.disk, kRoot + "/a-0"))->topic_id == kTopic);
}

TEST_CASE("journal: who stopped cleanly since had everything in its place") {
  JournalRig r;
  r.begin();
  r.add("a-0", "old ");
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-0"), to_bytes("newer"));
  r.disk.put(io::join_path(kRoot, kCleanMarkerName), {});
  CHECK(r.redo().partitions == 0);
  CHECK(r.content("a-0") == "newer");
  CHECK_FALSE(r.disk.has(kRoot + "/record-journal-0"));
}

TEST_CASE("journal: records whose partition is gone wait for it") {
  JournalRig r;
  r.begin();
  r.add("a-0", "lost");
  REQUIRE(r.journal->commit().ok());
  const auto gone = [](const std::string& path) { return path.starts_with(kRoot + "/a-0"); };
  for (const std::string& path : r.disk.paths()) {
    if (gone(path)) r.disk.erase(path);
  }
  r.disk.erase(kRoot + "/a-0");
  CHECK(r.redo().partitions == 0);
  r.disk.crash();
  const Result<PendingRecords> pending =
      read_pending(r.disk, kRoot + "/pending-" + kTopic.to_string() + "-0");
  REQUIRE(pending.ok());
  r.disk.put(JournalRig::segment("a-0"), {});
  CHECK(restore_pending(r.disk, *pending, kRoot + "/a-0")->bytes == 4);
  CHECK(r.content("a-0") == "lost");
}

TEST_CASE("journal: what a write without room left behind follows on nothing") {
  JournalRig r;
  r.begin();
  r.add("a-0", "one ");
  REQUIRE(r.journal->commit().ok());
  r.add("a-0", std::string(26, 'b'));
  r.add("a-1", "stale");
  r.disk.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::write ? ErrorCode::no_space : ErrorCode::none;
  };
  r.disk.torn_bytes = 1'000;  // all of it
  REQUIRE(r.journal->commit().code() == ErrorCode::no_space);
  r.disk.fault = nullptr;
  // These two end where the frame of the stale records begins.
  r.journal->add_left("a-1");
  REQUIRE(r.journal->commit().ok());
  r.add("a-0", "four");
  REQUIRE(r.journal->commit().ok());
  r.disk.put(JournalRig::segment("a-1"), to_bytes("newer"));
  r.disk.settle();
  (void)r.redo();
  CHECK(r.content("a-1") == "newer");
}

TEST_CASE("journal: without room a file stays in the life it has") {
  JournalRig r;
  r.begin(5);
  r.add("a-0", "one ");
  REQUIRE(r.journal->commit().ok());
  r.disk.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::write ? ErrorCode::no_space : ErrorCode::none;
  };
  r.disk.torn_bytes = 0;
  REQUIRE(r.journal->begin(6).code() == ErrorCode::no_space);
  r.disk.fault = nullptr;
  CHECK(r.journal->life() == 5);
  r.add("a-0", "two ");
  REQUIRE(r.journal->commit().ok());
  r.disk.crash();
  (void)r.redo();
  CHECK(r.content("a-0") == "one two ");
}

TEST_CASE("journal: of two files the younger life counts last") {
  JournalRig r;
  r.begin(3, 1);
  r.add("a-0", "first");
  REQUIRE(r.journal->commit().ok());
  const std::unique_ptr<JournalFile> elder = std::move(r.journal);
  r.begin(4, 0);
  r.journal->add_left("a-0");
  REQUIRE(r.journal->commit().ok());
  r.disk.crash();
  CHECK(r.redo().partitions == 0);
  CHECK(r.content("a-0").empty());
}

TEST_CASE("journal: whatever becomes of its last write, the one before is whole") {
  for (uint64_t seed = 0; seed < 200; ++seed) {
    JournalRig r;
    r.begin();
    r.add("a-0", std::string(700, 'a'));
    REQUIRE(r.journal->commit().ok());
    r.add("a-0", std::string(1500, 'b'));
    r.disk.fault = [](test::DiskOp op, const std::string&) {
      return op == test::DiskOp::sync ? ErrorCode::io_error : ErrorCode::none;
    };
    CHECK_FALSE(r.journal->commit().ok());
    r.disk.fault = nullptr;
    r.disk.crash(dice(seed));
    (void)r.redo();
    const std::string found = r.content("a-0");
    REQUIRE(found.substr(0, 700) == std::string(700, 'a'));
  }
}

TEST_CASE("journal: partitions and segments that are gone are passed over, strange names too") {
  JournalRig r;
  r.begin();
  r.add("a-0", "gone");
  REQUIRE(r.journal->add("../elsewhere", kTopic, r.write("a-1", "evil")).ok());
  REQUIRE(r.journal->commit().ok());
  r.disk.erase(JournalRig::segment("a-0"));
  r.disk.crash();
  CHECK(r.redo().partitions == 0);
  CHECK(r.content("a-1").empty());
}

TEST_CASE("journal: a full disk still takes the word that somebody left") {
  JournalRig r;
  r.begin();
  r.add("a-0", "old ");
  REQUIRE(r.journal->commit().ok());
  r.disk.capacity = r.disk.used();
  r.journal->add_left("a-0");
  REQUIRE(r.journal->commit().ok());
  r.disk.crash();
  // Records do not take what is kept for it.
  r.disk.capacity = UINT64_MAX;
  const Stretch more = r.write("a-1", std::string(1'000, 'm'));
  r.begin();
  r.disk.capacity = r.disk.used();
  for (int i = 0; i < 100; ++i) {
    REQUIRE(r.journal->add("a-1", kTopic, more).ok());
    (void)r.journal->commit();
  }
  for (int i = 0; i < 1'000; ++i) {
    r.journal->add_left("a-0");
    REQUIRE(r.journal->commit().ok());
  }
}

}  // namespace millrace::log
