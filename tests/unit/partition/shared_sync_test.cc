// Many partitions, one sync: what the journal takes, when it is emptied, and who goes his own way.
#include "partition/write/shared_sync.h"

#include <set>

#include "log/segment/file_names.h"
#include "support/catch.h"
#include "support/deferred_disk.h"
#include "support/manual_loop.h"
#include "support/memory_disk.h"

namespace millrace::partition {
namespace {

const std::string kRoot = "/data";

struct SharedRig {
  test::ManualClock clock;
  test::ManualLoop loop{clock};
  test::MemoryDisk files;
  test::DeferredDisk disk{files};
  std::vector<std::string> failures;
  std::shared_ptr<SharedSync> shared;
  std::vector<std::string> told;  // "a-0 ok", "a-0 alone", "a-0 failed"
  std::vector<std::string> settled;
  std::set<std::string> stuck;  // cannot be settled

  explicit SharedRig(uint64_t file_bytes = 1 << 20) {
    for (const char* p : {"a-0", "a-1", "a-2"}) files.put(segment(p), {});
    SharedSync::Environment environment;
    environment.disk = &disk;
    environment.clock = &clock;
    environment.on_storage_failure = [this](const std::string& directory, const Error&) {
      failures.push_back(directory);
    };
    shared = std::make_shared<SharedSync>(environment, SharedSync::Options{file_bytes}, kRoot);
  }
  static std::string segment(const std::string& partition) {
    return io::join_path(io::join_path(kRoot, partition), log::file_name(Offset(0), log::FileKind::log));
  }
  std::string content(const std::string& partition) {
    return std::string(as_text(files.content(segment(partition))));
  }
  void write(const std::string& partition, std::string_view bytes, bool (*is_intact)(ByteView) = nullptr) {
    const auto file = *files.open(segment(partition), io::OpenMode::write);
    const uint64_t from = *file->size();
    REQUIRE(file->write_at(from, as_bytes(bytes)).ok());
    SharedSync::Request r;
    r.loop = &loop;
    r.partition = partition;
    r.records = {file, Offset(0), from, from + bytes.size(), is_intact};
    r.done = [this, partition](const Status& s) { told.push_back(partition + (s.ok() ? " ok" : " failed")); };
    r.alone = [this, partition] { told.push_back(partition + " alone"); };
    r.settle = [this, partition, file]() -> Status {
      if (stuck.contains(partition)) return ErrorCode::io_error;
      settled.push_back(partition);
      return file->sync();
    };
    loop.in_tick([&] { shared->add(std::move(r)); });
  }
  void run_all() {
    do loop.settle();
    while (disk.run_one());
  }
  std::vector<std::string> take() { return std::exchange(told, {}); }
};

using Words = std::vector<std::string>;

}  // namespace

TEST_CASE("shared sync: many partitions share one", "[shared]") {
  SharedRig r;
  r.write("a-0", "x");
  r.run_all();  // the file is made
  (void)r.take();
  const uint64_t before = r.files.syncs;
  r.loop.in_tick([&] {
    for (const char* p : {"a-0", "a-1", "a-2"}) r.write(p, "one ");
  });
  r.run_all();
  CHECK(r.files.syncs == before + 1);
  CHECK(r.take() == Words{"a-0 ok", "a-1 ok", "a-2 ok"});
  r.files.crash();
  REQUIRE(log::complete_segments(r.files, kRoot).ok());
  CHECK(r.content("a-0") == "xone ");
  CHECK(r.content("a-2") == "one ");
}

TEST_CASE("shared sync: a partition whose records were read with damage syncs its own files", "[shared]") {
  SharedRig r;
  r.loop.in_tick([&] {
    r.write("a-0", "one ", [](ByteView) { return false; });
    r.write("a-1", "uno ", [](ByteView copy) { return as_text(copy) == "uno "; });
  });
  r.run_all();
  CHECK(r.take() == Words{"a-0 alone", "a-1 ok"});
  r.files.crash();
  REQUIRE(log::complete_segments(r.files, kRoot).ok());
  CHECK(r.content("a-0").empty());
  CHECK(r.content("a-1") == "uno ");
}

TEST_CASE("disk pace: only large and long writes show that the bytes per second are the limit", "[shared]") {
  constexpr int64_t kMs = 1'000'000;
  const auto [bytes, took_ms, slow] = GENERATE(table<uint64_t, int64_t, bool>({
      {400'000, 10, true},     // 40 MB/s
      {1'000'000, 8, true},    // 125 MB/s
      {4'096, 10, false},      // a disk with a long latency
      {100'000, 1, false},     // one write of a disk on the network
      {8'000'000, 10, false},  // a fast disk under heavy load
  }));
  DiskPace pace;
  int64_t now_ns = 0;
  while (now_ns < 1'000 * kMs) pace.note_write(bytes, took_ms * kMs, now_ns += took_ms * kMs);
  CHECK(pace.is_slow(now_ns) == slow);
  CHECK_FALSE(pace.is_slow(now_ns + 60'000 * kMs));
}

TEST_CASE("disk pace: the stalls of a fast disk do not make it slow", "[shared]") {
  constexpr int64_t kMs = 1'000'000;
  DiskPace pace;
  int64_t now_ns = 0;
  for (int stall = 0; stall < 10; ++stall) {
    pace.note_write(400'000, 500 * kMs, now_ns += 500 * kMs);
    CHECK_FALSE(pace.is_slow(now_ns));
    for (int write = 0; write < 200; ++write) pace.note_write(400'000, kMs, now_ns += kMs);
  }
}

TEST_CASE("disk pace: small syncs go to their segments while the average stays large", "[shared]") {
  DiskPace pace;
  CHECK_FALSE(pace.admit_to_segment(16'384));
  CHECK(pace.admit_to_segment(49'152));
  CHECK_FALSE(pace.admit_to_segment(4'000));
  CHECK(pace.admit_to_segment(16'384));
  CHECK_FALSE(pace.admit_to_segment(16'384));
  pace.note_growth(16'384);
  CHECK(pace.admit_to_segment(16'384));
}

TEST_CASE("shared sync: a slow disk leaves it only the small syncs", "[shared]") {
  SharedRig r;
  CHECK(r.shared->takes(64'000));
  CHECK_FALSE(r.shared->takes(200'000));
  r.files.fault = [&](test::DiskOp op, const std::string& path) {
    if (op == test::DiskOp::sync && path.ends_with("record-journal-0")) r.clock.advance(300);
    return ErrorCode::none;
  };
  for (int sample = 0; sample < 3; ++sample) {
    r.write("a-0", std::string(100'000, 't'));
    r.run_all();
  }
  CHECK_FALSE(r.shared->takes(64'000));
  CHECK(r.shared->takes(4'000));
}

TEST_CASE("shared sync: who leaves is done, and the journal forgets him", "[shared]") {
  SharedRig r;
  r.write("a-0", "one ");
  r.run_all();
  (void)r.take();
  CHECK(r.shared->holds("a-0"));
  CHECK_FALSE(r.shared->holds("a-1"));
  r.write("a-0", "two ");
  r.write("a-1", "uno ");
  CHECK(r.shared->holds("a-1"));
  REQUIRE(r.shared->leave("a-0", {}).ok());
  CHECK_FALSE(r.shared->holds("a-0"));
  r.run_all();
  CHECK(r.take() == Words{"a-0 ok", "a-1 ok"});
  r.files.crash();
  REQUIRE(log::complete_segments(r.files, kRoot).ok());
  CHECK(r.content("a-0").empty());
  CHECK(r.content("a-1") == "uno ");
}

TEST_CASE("shared sync: who is closed waits no more", "[shared]") {
  SharedRig r;
  r.write("a-0", "one ");
  r.write("a-1", "uno ");
  r.shared->cancel("a-0", ErrorCode::closed);
  r.run_all();
  CHECK(r.take() == Words{"a-0 failed", "a-1 ok"});
}

TEST_CASE("shared sync: a full file grows while it is young, or while the other is not empty", "[shared]") {
  SharedRig r(1'000);
  const auto write = [&](const std::string& partition) {
    r.write(partition, std::string(1'000, 't'));
    r.run_all();
    return r.take();
  };
  r.stuck.insert("a-1");
  CHECK(write("a-0") == Words{"a-0 ok"});
  CHECK(write("a-0") == Words{"a-0 ok"});
  CHECK(r.settled.empty());
  r.clock.advance(2'000);
  CHECK(write("a-1") == Words{"a-1 ok"});
  CHECK(r.settled == Words{"a-0"});
  r.clock.advance(2'000);
  CHECK(write("a-2") == Words{"a-2 ok"});
  r.clock.advance(2'000);
  CHECK(write("a-2") == Words{"a-2 ok"});
  CHECK(write("a-2") == Words{"a-2 ok"});
  CHECK(write("a-2") == Words{"a-2 alone"});
  r.files.crash();
  REQUIRE(log::complete_segments(r.files, kRoot).ok());
  CHECK(r.content("a-2").size() == 3'000);
}

TEST_CASE("shared sync: a full file is emptied when its partitions are on disk", "[shared]") {
  SharedRig r(64);
  const std::string text(200, 't');
  r.write("a-0", text);  // full at once
  r.run_all();
  r.write("a-1", text);  // into the other file
  r.run_all();
  CHECK(r.take() == Words{"a-0 ok", "a-1 ok"});
  CHECK(r.settled == Words{"a-0"});
  CHECK_FALSE(r.shared->holds("a-0"));
  r.stuck.insert("a-1");
  r.write("a-2", text);
  r.run_all();
  CHECK(r.take() == Words{"a-2 ok"});
  // The next one finds both full: one is not settled.
  CHECK(r.shared->holds("a-1"));
  r.write("a-0", text);
  r.run_all();
  CHECK(r.take() == Words{"a-0 alone"});
  CHECK_FALSE(r.shared->available());
  r.files.crash();
  REQUIRE(log::complete_segments(r.files, kRoot).ok());
  CHECK(r.content("a-0") == text);
  CHECK(r.content("a-1") == text);
  CHECK(r.content("a-2") == text);
}

TEST_CASE("shared sync: a failed one fails everybody and fences the directory", "[shared]") {
  SharedRig r;
  r.write("a-0", "one ");
  r.run_all();
  (void)r.take();
  r.files.fault = [](test::DiskOp op, const std::string&) {
    return op == test::DiskOp::sync ? ErrorCode::io_error : ErrorCode::none;
  };
  r.loop.in_tick([&] {
    for (const char* p : {"a-0", "a-1"}) r.write(p, "two ");
  });
  r.run_all();
  CHECK(r.take() == Words{"a-0 failed", "a-1 failed"});
  CHECK(r.failures == Words{kRoot});
  r.files.fault = nullptr;
  r.write("a-0", "three ");
  r.run_all();
  CHECK(r.take() == Words{"a-0 failed"});
}

TEST_CASE("shared sync: without room everybody goes his own way, for a while", "[shared]") {
  SharedRig r;
  r.files.capacity = r.files.used() + 100;
  r.write("a-0", "one ");
  r.run_all();
  CHECK(r.take() == Words{"a-0 alone"});
  CHECK_FALSE(r.shared->available());
  r.loop.advance(10'000);
  CHECK(r.shared->available());
}

TEST_CASE("shared sync: a file that finds no room for its new life tries again", "[shared]") {
  SharedRig r(64);
  const std::string text(200, 't');
  r.write("a-0", text);
  r.run_all();
  r.files.fault = [](test::DiskOp op, const std::string& path) {
    return op == test::DiskOp::write && path.ends_with("record-journal-0") ? ErrorCode::no_space
                                                                           : ErrorCode::none;
  };
  r.write("a-1", text);  // into the other file; this one is to start over
  r.run_all();
  CHECK(r.shared->holds("a-0"));
  r.files.fault = nullptr;
  r.loop.advance(10'000);
  r.run_all();
  CHECK_FALSE(r.shared->holds("a-0"));
}

TEST_CASE("shared sync: a clean end leaves no journal", "[shared]") {
  SharedRig r;
  r.write("a-0", "one ");
  r.run_all();
  SECTION("all are on disk") {
    REQUIRE(r.shared->close().ok());
    CHECK_FALSE(r.files.has(kRoot + "/record-journal-0"));
  }
  SECTION("one is not") {
    r.stuck.insert("a-0");
    CHECK_FALSE(r.shared->close().ok());
    CHECK(r.files.has(kRoot + "/record-journal-0"));
  }
}

}  // namespace millrace::partition
