// The tail buffer on a real file system. The storage simulation adds power failures and failing disks.
#include "partition/write/tail_buffer.h"

#include <atomic>
#include <mutex>
#include <random>
#include <thread>

#include "io/posix_disk.h"
#include "log/directory/data_directory.h"
#include "log/segment/file_names.h"
#include "support/catch.h"
#include "support/deferred_disk.h"
#include "support/manual_loop.h"
#include "unit/io/temp_directory.h"

namespace millrace::partition {
namespace {

constexpr size_t kPiece = 4096;
constexpr size_t kBufferPieces = 64;

/// Never zero, and different at the same place of any two pieces.
Bytes bytes_at(uint64_t position, size_t count) {
  Bytes out(count);
  for (uint8_t& b : out) b = static_cast<uint8_t>(1 + (position++ * 2654435761u >> 7) % 255);
  return out;
}

struct Tail {
  std::shared_ptr<log::TailFile> file;
  uint64_t size = 0;

  /// As a SegmentWriter does it. Whether the buffer took the bytes.
  Result<bool> append(size_t count, bool wanted = true) {
    const Bytes bytes = bytes_at(size, count);
    const std::array pieces{ByteView(bytes).first(count / 3), ByteView(bytes).subspan(count / 3)};
    TRY_ASSIGN(const bool taken, file->append(size, pieces, count, wanted));
    if (!taken) TRY(file->write_at(size, pieces));
    size += count;
    return taken;
  }
  bool reads(uint64_t position, size_t count) const {
    Bytes out(count);
    const Result<size_t> got = file->read_at(position, out);
    return got.ok() && *got == count && out == bytes_at(position, count);
  }
};

struct TailRig {
  io::TempDirectory root;
  test::ManualClock clock;
  test::ManualLoop loop{clock};
  io::PosixDisk files{{}};
  test::DeferredDisk disk{files};
  Counter paced_bytes;
  std::atomic<int> failures = 0;
  std::shared_ptr<TailBuffer> buffer;

  explicit TailRig(bool threads = false) {
    TailBuffer::Environment environment;
    environment.disk = threads ? static_cast<io::Disk*>(&files) : &disk;
    environment.loop = &loop;
    environment.on_storage_failure = [this](const std::string&, const Error&) { ++failures; };
    environment.paced_bytes = &paced_bytes;
    buffer = std::make_shared<TailBuffer>(environment, TailBuffer::Options{kBufferPieces * kPiece, kPiece},
                                          root.path());
  }
  ~TailRig() { files.stop(); }

  std::string path(const std::string& partition = "t-0") const {
    return root.at(partition + "/" + log::file_name(Offset(0), log::FileKind::log));
  }
  Tail open(const std::string& partition = "t-0") {
    REQUIRE(files.make_directories(root.at(partition)).ok());
    return {buffer->files_of(partition, Uuid{{7}})(*files.open(path(partition), io::OpenMode::create),
                                                   Offset(0))};
  }
  /// A segment of 100 plain bytes, whose next append goes to the buffer.
  Tail open_ready(const std::string& partition = "t-0") {
    Tail tail = open(partition);
    REQUIRE_FALSE(*tail.append(100));
    work();
    return tail;
  }
  void work() {
    while (disk.run_one()) loop.settle();
  }
  Bytes on_disk(const std::string& partition = "t-0") { return *files.read_file(path(partition), 1 << 30); }
  /// What the start after a kill does. Returns the number of restored bytes.
  uint64_t restart() {
    files.sever();
    io::PosixDisk next({});
    return *log::restore_tails(next, root.path());
  }
  bool has_files() { return files.exists(root.at(std::string(log::kTailBufferName))); }
  void overwrite(const std::string& path, uint64_t position, ByteView bytes) {
    REQUIRE((*files.open(path, io::OpenMode::create))->write_at(position, bytes).ok());
  }
};

}  // namespace

TEST_CASE("tail buffer: a backlog throttles appends without syncs, but only beside syncs", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  const size_t backlog = kBufferPieces * kPiece * 5 / 8;
  REQUIRE(*tail.append(backlog));
  CHECK(r.buffer->charge(backlog, false) == 0);
  CHECK(r.buffer->charge(1, true) == 0);
  CHECK(r.buffer->charge(1, false) > 0);
  SECTION("until the disk has taken it") {
    r.work();
    CHECK(r.paced_bytes.value() >= backlog - 2 * kPiece);
    REQUIRE(tail.file->sync().ok());
    CHECK(r.on_disk() == bytes_at(0, tail.size));
  }
  SECTION("until the syncs have ended") {
    r.loop.settle();
    r.loop.advance(1'000);
  }
  CHECK(r.buffer->charge(backlog, false) == 0);
}

TEST_CASE("tail buffer: fewer written pieces are kept if appends wait for syncs", "[tail]") {
  const bool synced = GENERATE(false, true);
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(10 * kPiece));
  CHECK(r.buffer->charge(10 * kPiece, synced) == 0);
  r.work();
  CHECK(log::is_buffered(*tail.file, 2 * kPiece, 1) == !synced);
  CHECK(log::is_buffered(*tail.file, 9 * kPiece, 1));
  CHECK(tail.reads(0, tail.size));
}

TEST_CASE("tail buffer: buffered bytes are read back, and survive a kill", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  for (const size_t count : {1u, 3995u, 10'000u, 77u}) REQUIRE(*tail.append(count));
  CHECK(r.on_disk().size() == 100);
  CHECK(*tail.file->size() == tail.size);
  CHECK(tail.reads(0, tail.size));
  CHECK(tail.file->source_of(0, 500).length == 100);
  CHECK(to_bytes(tail.file->source_of(100, 500).memory.view()) == bytes_at(100, 500));
  CHECK(r.restart() == tail.size - 100);
  CHECK(r.on_disk() == bytes_at(0, tail.size));
  CHECK_FALSE(r.has_files());
}

TEST_CASE("tail buffer: whole pieces are written by its thread, the rest by a sync", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(20 * kPiece));
  r.work();
  CHECK(r.on_disk() == bytes_at(0, 20 * kPiece));
  CHECK(r.paced_bytes.value() == 20 * kPiece - 100);
  CHECK(tail.file->source_of(10 * kPiece, 1).file == nullptr);  // kept for readers
  REQUIRE(tail.file->sync().ok());
  CHECK(r.on_disk() == bytes_at(0, tail.size));
  REQUIRE(*tail.append(5));
  CHECK(r.restart() == 5);
}

TEST_CASE("tail buffer: one writer serves all files, until one of them is overdue", "[tail]") {
  TailRig r;
  std::array tails{r.open_ready("t-0"), r.open_ready("t-1"), r.open_ready("t-2")};
  for (Tail& tail : tails)
    REQUIRE(*tail.append(3 * kPiece));  // a small write is due, as the traffic is light
  CHECK(r.disk.waiting() == 1);
  for (int i = 0; i < 2; ++i) REQUIRE(*tails[2].append(2 * kPiece));
  CHECK(r.disk.waiting() == 2);
  r.work();
  CHECK(r.on_disk("t-0") == bytes_at(0, 3 * kPiece));
  CHECK(r.on_disk("t-2") == bytes_at(0, 7 * kPiece));
}

TEST_CASE("tail buffer: forgotten bytes are read from the segment, unless it lacks them", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(20 * kPiece));
  r.work();
  r.overwrite(r.path(), 10 * kPiece, Bytes(1));
  CHECK(tail.reads(10 * kPiece, 1));
  CHECK_FALSE(log::is_buffered(*tail.file, 0, 100));
  CHECK(log::is_buffered(*tail.file, 0, 10 * kPiece));
  tail.file->forget_cached(10 * kPiece, 11 * kPiece);
  CHECK_FALSE(log::is_buffered(*tail.file, 10 * kPiece, 10 * kPiece));
  CHECK_FALSE(tail.reads(10 * kPiece, 1));
  CHECK(tail.reads(11 * kPiece, tail.size - 11 * kPiece));
}

TEST_CASE("tail buffer: a start only continues a segment", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(3 * kPiece));
  Bytes expected = bytes_at(0, 100);
  SECTION("zeros that were written ahead are overwritten") {
    r.overwrite(r.path(), 100, Bytes(kPiece));
    expected = bytes_at(0, tail.size);
  }
  SECTION("another program has appended") {
    const Bytes foreign(kPiece, 1);
    r.overwrite(r.path(), 100, foreign);
    expected.insert(expected.end(), foreign.begin(), foreign.end());
  }
  SECTION("a power failure has left an old page in the second piece") {
    r.overwrite(r.root.at(std::string(log::kTailBufferName)), kPiece + 9, Bytes(1));
    expected = bytes_at(0, kPiece);
  }
  SECTION("another program has stopped cleanly") {
    r.overwrite(r.root.at(std::string(log::kCleanMarkerName)), 0, {});
  }
  (void)r.restart();
  CHECK(r.on_disk() == expected);
}

TEST_CASE("tail buffer: truncated bytes do not come back", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(1000));
  REQUIRE(r.buffer->leave("t-0").ok());
  CHECK(r.on_disk() == bytes_at(0, 1100));
  REQUIRE(tail.file->truncate(500).ok());
  Bytes beyond(10);
  CHECK(*tail.file->read_at(500, beyond) == 0);
  CHECK(r.restart() == 0);
}

TEST_CASE("tail buffer: it does not keep the files of a partition that has left", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(1000));
  const std::weak_ptr<io::File> file = std::exchange(tail.file, nullptr);
  CHECK_FALSE(file.expired());
  REQUIRE(r.buffer->leave("t-0").ok());
  CHECK(file.expired());
}

TEST_CASE("tail buffer: a sealed segment ends with its records", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  r.overwrite(r.path(), 100, Bytes(3 * kPiece));
  REQUIRE(*tail.append(1000));
  REQUIRE(tail.file->seal(tail.size).ok());
  SECTION("by the buffer's writer") {
    r.work();
  }
  SECTION("by a sync") {
    REQUIRE(tail.file->sync().ok());
  }
  SECTION("also if the roll fails, and more is appended") {
    REQUIRE(tail.append(50).ok());
    r.work();
    REQUIRE(tail.file->sync().ok());
  }
  CHECK(r.on_disk() == bytes_at(0, tail.size));
}

TEST_CASE("tail buffer: while the disk does nothing, the page cache takes the excess", "[tail]") {
  TailRig r;
  std::vector<Tail> tails;
  for (int i = 0; i < 10; ++i) tails.push_back(r.open_ready("t-" + std::to_string(i)));  // 8 get a place
  for (int round = 0; round < 100; ++round) {
    for (Tail& tail : tails) REQUIRE(tail.append(1000).ok());
  }
  for (const Tail& tail : tails) CHECK(tail.reads(0, tail.size));
  CHECK(r.paced_bytes.value() == 0);
  CHECK(r.restart() > 0);
  for (size_t i = 0; i < tails.size(); ++i)
    CHECK(r.on_disk("t-" + std::to_string(i)) == bytes_at(0, tails[i].size));
}

TEST_CASE("tail buffer: a log that has become quiet leaves it, and then the files are removed", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(1000));
  r.loop.advance(2'000);
  r.work();
  CHECK(r.on_disk() == bytes_at(0, 1100));
  CHECK(r.has_files());
  r.loop.advance(31'000);
  r.work();
  CHECK_FALSE(r.has_files());
  CHECK(r.loop.timers() == 0);
  CHECK(tail.reads(0, 1100));
  CHECK_FALSE(*tail.append(1));
  r.work();
  CHECK(*tail.append(1));
}

TEST_CASE("tail buffer: after a failed write its bytes stay for readers and for the next start", "[tail]") {
  TailRig r;
  Tail tail = r.open_ready();
  REQUIRE(*tail.append(20 * kPiece));
  r.files.sever();
  r.work();
  CHECK(r.failures == 1);
  CHECK(tail.append(1).code() == ErrorCode::io_error);
  CHECK(tail.file->sync().code() == ErrorCode::io_error);
  CHECK(tail.reads(0, tail.size));
  CHECK_FALSE(r.buffer->leave("t-0").ok());
  CHECK_FALSE(r.buffer->close().ok());
  CHECK(r.restart() == 20 * kPiece);
}

// The preset `tsan` also finds data races here.
TEST_CASE("tail buffer: appends, reads, syncs and its own writers run at the same time", "[tail]") {
  TailRig r(true);
  std::array tails{r.open("t-0"), r.open("t-1"), r.open("t-2")};
  std::array<std::atomic<uint64_t>, 3> ends{};
  std::mutex truncation;  // the partition's lock would keep readers away
  std::atomic<bool> over = false;
  std::atomic<int> wrong = 0;
  std::thread reader([&] {
    for (std::mt19937_64 random(1); !over; std::this_thread::yield()) {
      const std::lock_guard lock(truncation);
      const size_t i = random() % tails.size();
      const uint64_t end = ends[i];
      const auto count = static_cast<size_t>(std::min(end, random() % (20 * kPiece)));
      wrong += !Tail{tails[i].file}.reads(end - count, count);
    }
  });
  std::thread syncer([&] {
    for (size_t i = 0; !over; ++i)
      wrong += !(i % 5 == 0 ? r.buffer->leave("t-1") : tails[i % 3].file->sync()).ok();
  });
  std::mt19937_64 random(2);
  for (int step = 0; step < 3'000 || (r.paced_bytes.value() == 0 && step < 30'000); ++step) {
    const size_t i = random() % tails.size();
    wrong += !tails[i].append(1 + random() % kPiece, random() % 50 != 0).ok();
    ends[i] = tails[i].size;
    if (step % 100 == 0) r.loop.advance(random() % 4 == 0 ? 40'000 : 1'000);
    if (step % 170 == 0) wrong += !tails[i].file->seal(tails[i].size).ok();
    if (step % 410 != 0) continue;
    const std::lock_guard lock(truncation);
    ends[i] = tails[i].size -= tails[i].size / 10;
    wrong += !tails[i].file->truncate(tails[i].size).ok();
  }
  over = true;
  reader.join();
  syncer.join();
  CHECK(wrong == 0);
  CHECK(r.failures == 0);
  CHECK(r.paced_bytes.value() > 0);
  REQUIRE(r.buffer->close().ok());
  CHECK_FALSE(r.has_files());
  for (size_t i = 0; i < tails.size(); ++i)
    CHECK(r.on_disk("t-" + std::to_string(i)) == bytes_at(0, tails[i].size));
}

}  // namespace millrace::partition
