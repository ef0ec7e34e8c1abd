#include "io/posix_disk.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <mutex>
#include <numeric>
#include <thread>

#include "io/aligned_bytes.h"
#include "io/posix_file.h"
#include "support/catch.h"
#include "temp_directory.h"

namespace millrace::io {
namespace {

PosixDiskOptions small(size_t descriptors) {
  return {.descriptors_max = descriptors, .threads = 2};
}

std::shared_ptr<File> must_open(Disk& disk, const std::string& path, OpenMode mode = OpenMode::create) {
  Result<std::shared_ptr<File>> file = disk.open(path, mode);
  INFO(path << (file.ok() ? "" : ": " + file.error().message));
  REQUIRE(file.ok());
  return file.value();
}

std::string text_of(const File& file, uint64_t position = 0, size_t n = 1000) {
  Bytes b(n);
  const Result<size_t> got = file.read_at(position, b);
  if (!got.ok()) return "error " + std::to_string(static_cast<int>(got.code()));
  return std::string(as_text(ByteView(b).first(got.value())));
}

void outside_write(const std::string& path, const std::string& text) {
  std::ofstream(path) << text;
}

// Collects what is posted; the test's thread runs it.
class HandLoop final : public Loop {
 public:
  void post(std::function<void()> f) override {
    {
      const std::lock_guard lock(mutex_);
      posted_.push_back(std::move(f));
    }
    arrived_.notify_one();
  }
  TimerId call_after(int64_t, std::function<void()>) override { return 0; }
  void cancel(TimerId) override {}
  bool is_here() const override { return std::this_thread::get_id() == home_; }
  void at_end_of_tick(std::function<void()> f) override { f(); }

  void run(size_t n) {
    for (size_t i = 0; i < n; ++i) {
      std::function<void()> f;
      {
        std::unique_lock lock(mutex_);
        arrived_.wait(lock, [&] { return !posted_.empty(); });
        f = std::move(posted_.front());
        posted_.erase(posted_.begin());
      }
      f();
    }
  }

 private:
  const std::thread::id home_ = std::this_thread::get_id();
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::vector<std::function<void()>> posted_;
};

TEST_CASE("a direct handle follows its file through renames and closed descriptors") {
  const TempDirectory root;
  PosixDisk disk(small(1));
  const std::shared_ptr<File> file = must_open(disk, root.at("a"));
  REQUIRE(disk.rename(root.at("a"), root.at("b")).ok());
  const Result<DirectFile> direct = file->open_direct();
  REQUIRE(direct.ok());
  REQUIRE(disk.rename(root.at("b"), root.at("c")).ok());
  const std::shared_ptr<File> other = must_open(disk, root.at("b"));
  AlignedBytes block;
  block.resize(direct->block_bytes);
  std::ranges::fill(block.view(), uint8_t{'x'});
  REQUIRE(direct->file->write_at(0, block.view()).ok());
  const int flags = ::fcntl(static_cast<PosixFile&>(*direct->file).pin()->get(), F_GETFL);
  CHECK((flags & (O_DIRECT | O_DSYNC)) == (O_DIRECT | O_DSYNC));
  CHECK(text_of(*file, 0, 3) == "xxx");
  CHECK(text_of(*other).empty());
}

// The signal can arrive inside the thread sanitizer, which does not survive the jump out of it.
#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define MILLRACE_THREAD_SANITIZER
#endif
#endif
#ifndef MILLRACE_THREAD_SANITIZER
TEST_CASE("a page that the file system cannot supply is an error of the mapping, not a signal") {
  const TempDirectory root;
  PosixDisk disk(small(10));
  int reported = 0;
  disk.watch_failures([&](const std::string&, const Error&) { ++reported; });
  const std::shared_ptr<File> file = must_open(disk, root.at("a"));
  REQUIRE(file->truncate(1 << 20).ok());
  const std::unique_ptr<Mapping> mapping = *file->map();
  REQUIRE(mapping->store(8, as_bytes("text")).ok());
  REQUIRE(mapping->store_atomically(0, 0x6e756d6265722020).ok());
  CHECK(text_of(*file, 0, 12) == "number  text");
  REQUIRE(file->truncate(0).ok());
  Bytes out(4);
  CHECK(mapping->store(8, as_bytes("text")).code() == ErrorCode::io_error);
  CHECK(mapping->store_atomically(0, 1).code() == ErrorCode::io_error);
  CHECK(mapping->load(8, out).code() == ErrorCode::io_error);
  CHECK(reported == 3);
}
#endif

TEST_CASE("failures of the medium are told with their path, and what passes is not", "[io]") {
  TempDirectory d;
  PosixDisk disk(small(4));
  std::vector<std::string> told;
  disk.watch_failures([&](const std::string& path, const Error& error) {
    // The first failure is that of a read, which damages one file and not the directory.
    CHECK(error.code == (told.empty() ? ErrorCode::corrupt : ErrorCode::io_error));
    told.push_back(path);
  });
  CHECK(disk.open(d.at("absent"), OpenMode::read).code() == ErrorCode::not_found);
  CHECK(disk.rename(d.at("absent"), d.at("x")).code() == ErrorCode::not_found);
  CHECK(disk.list(d.at("absent")).code() == ErrorCode::not_found);
  const std::shared_ptr<File> full = must_open(disk, "/dev/full", OpenMode::write);
  CHECK(full->write_at(0, as_bytes("x")).code() == ErrorCode::no_space);
  CHECK(told.empty());
  // The first page of a process is never mapped: the kernel answers EIO.
  const std::shared_ptr<File> bad = must_open(disk, "/proc/self/mem", OpenMode::write);
  Bytes out(1);
  CHECK(bad->read_at(0, out).code() == ErrorCode::io_error);
  CHECK(told == std::vector<std::string>{"/proc/self/mem"});
  CHECK(bad->write_at(0, as_bytes("x")).code() == ErrorCode::io_error);
  CHECK(told.size() == 2);
  // A sync that fails for whatever reason may have lost data: EINVAL here.
  const std::shared_ptr<File> unsyncable = must_open(disk, "/dev/null", OpenMode::write);
  CHECK(unsyncable->sync().code() == ErrorCode::io_error);
  CHECK(told.size() == 3);
}

TEST_CASE("disk: syncfs stands for the sync of a file only until that file changes") {
  const TempDirectory top;
  PosixDisk disk(small(16));
  const std::string data = top.at("data");
  REQUIRE(disk.make_directories(data).ok());
  CHECK_FALSE(disk.write_back(data));  // not locked
  const auto lock = disk.lock_directory(data);
  REQUIRE(lock.ok());
  const auto written = [&](const std::string& path) {
    const auto file = std::static_pointer_cast<PosixFile>(must_open(disk, path));
    REQUIRE(file->write_at(0, as_bytes("old")).ok());
    return file;
  };
  const auto kept = written(data + "/kept"), grown = written(data + "/grown"), cut = written(data + "/cut"),
             shared = written(data + "/shared"), outside = written(top.at("outside"));
  (void)shared->open_direct();

  const bool vouched = disk.write_back(data);  // depends on the kernel and the file system
  for (const auto& file : {kept, grown, cut}) CHECK(file->is_written_back() == vouched);
  REQUIRE(grown->write_at(3, as_bytes("new")).ok());
  REQUIRE(cut->truncate(1).ok());
  for (const auto& file : {grown, cut, shared, outside}) CHECK_FALSE(file->is_written_back());
  CHECK(kept->sync().ok());
  CHECK_FALSE(disk.write_back(data));  // an error would have been reported to the first call only
}

}  // namespace

TEST_CASE("a severed disk changes nothing more, and says so", "[posix_disk]") {
  TempDirectory directory;
  PosixDisk disk(small(10));
  const std::string path = directory.at("file");
  const auto file = must_open(disk, path);
  REQUIRE(file->write_at(0, as_bytes("before")).ok());
  std::vector<std::string> reported;
  disk.watch_failures([&](const std::string& p, const Error&) { reported.push_back(p); });
  disk.sever();
  CHECK(file->write_at(6, as_bytes("after")).code() == ErrorCode::io_error);
  CHECK(file->truncate(0).code() == ErrorCode::io_error);
  CHECK(file->sync().code() == ErrorCode::io_error);
  (void)file->reserve(1 << 20);
  CHECK(disk.open(directory.at("new"), OpenMode::create).code() == ErrorCode::io_error);
  CHECK(disk.open(directory.at("new"), OpenMode::create_new).code() == ErrorCode::io_error);
  CHECK(disk.rename(path, directory.at("other")).code() == ErrorCode::io_error);
  CHECK(disk.remove(path).code() == ErrorCode::io_error);
  CHECK(disk.remove_tree(path).code() == ErrorCode::io_error);
  CHECK(disk.make_directories(directory.at("a/b")).code() == ErrorCode::io_error);
  CHECK(disk.sync_directory(directory.path()).code() == ErrorCode::io_error);
  CHECK(reported.size() == 11);
  // What was there is there, for everybody who looks.
  CHECK(text_of(*file) == "before");
  PosixDisk another(small(10));
  CHECK(text_of(*must_open(another, path, OpenMode::read)) == "before");
  CHECK(another.list(directory.path())->size() == 1);
}

TEST_CASE("modes of opening", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(10));
  CHECK(disk.open(dir.at("absent"), OpenMode::read).code() == ErrorCode::not_found);
  CHECK(disk.open(dir.at("absent"), OpenMode::write).code() == ErrorCode::not_found);
  CHECK(disk.open(dir.path(), OpenMode::read).code() == ErrorCode::io_error);
  CHECK_FALSE(disk.exists(dir.at("absent")));
  CHECK(disk.open_descriptors() == 0);

  must_open(disk, dir.at("a"), OpenMode::create_new);
  CHECK(disk.exists(dir.at("a")));
  CHECK(disk.open(dir.at("a"), OpenMode::create_new).code() == ErrorCode::already_exists);

  const auto writer = must_open(disk, dir.at("a"), OpenMode::write);
  REQUIRE(writer->write_at(0, as_bytes("hello")).ok());
  const auto reader = must_open(disk, dir.at("a"), OpenMode::read);
  CHECK(text_of(*reader) == "hello");
  CHECK(reader->write_at(0, as_bytes("x")).code() == ErrorCode::io_error);
  CHECK(must_open(disk, dir.at("a"), OpenMode::create)->size().value() == 5);
}

TEST_CASE("reads are short only at the end", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(10));
  const auto file = must_open(disk, dir.at("a"));
  REQUIRE(file->write_at(0, as_bytes("0123456789")).ok());
  CHECK(text_of(*file, 0, 4) == "0123");
  CHECK(text_of(*file, 6, 100) == "6789");
  CHECK(text_of(*file, 10, 100).empty());
  CHECK(text_of(*file, 1'000'000, 100).empty());
  Bytes none;
  CHECK(file->read_at(0, none).value() == 0);
}

TEST_CASE("gathered writes keep their order, however many pieces", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(10));
  const auto file = must_open(disk, dir.at("a"));
  // More pieces than one pwritev takes, of sizes 0..12, some empty at the edges.
  std::string all(20'000, '.');
  for (size_t i = 0; i < all.size(); ++i) all[i] = static_cast<char>('a' + (i * 7 + i / 26) % 26);
  std::vector<ByteView> pieces{{}};
  size_t at = 0;
  for (size_t i = 0; at < all.size(); ++i) {
    const size_t n = std::min(i % 13, all.size() - at);
    pieces.push_back(as_bytes(all).subspan(at, n));
    at += n;
  }
  pieces.push_back({});
  REQUIRE(pieces.size() > 3000);
  REQUIRE(file->write_at(3, pieces).ok());
  CHECK(file->size().value() == all.size() + 3);
  CHECK(text_of(*file, 3, all.size()) == all);
  CHECK(file->write_at(0, std::vector<ByteView>{}).ok());
  CHECK(file->size().value() == all.size() + 3);
}

TEST_CASE("truncate, reserve, sync", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(10));
  const auto file = must_open(disk, dir.at("a"));
  (void)file->reserve(1 << 20);
  CHECK(file->size().value() == 0);
  REQUIRE(file->write_at(0, as_bytes("0123456789")).ok());
  REQUIRE(file->truncate(4).ok());
  CHECK(text_of(*file) == "0123");
  REQUIRE(file->truncate(6).ok());
  CHECK(text_of(*file) == std::string("0123\0\0", 6));
  CHECK(file->sync().ok());
  CHECK(disk.sync_directory(dir.path()).ok());
  CHECK(disk.sync_directory(dir.at("absent")).code() == ErrorCode::not_found);
}

TEST_CASE("a write that meets a limit says so after a short count", "[posix_disk]") {
  // /dev/full answers every write with ENOSPC.
  PosixDisk disk(small(10));
  const auto full = must_open(disk, "/dev/full", OpenMode::write);
  CHECK(full->write_at(0, as_bytes("x")).code() == ErrorCode::no_space);

  // A file size limit gives a short count first, then EFBIG. In a child, because limits are the process's.
  const TempDirectory dir;
  const auto file = must_open(disk, dir.at("a"));
  const pid_t child = ::fork();
  if (child == 0) {
    ::signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{1000, 1000};
    ::setrlimit(RLIMIT_FSIZE, &limit);
    const Bytes big(3000, 7);
    const Status s = file->write_at(0, big);
    ::_exit(s.code() == ErrorCode::io_error ? 0 : 1);
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WIFEXITED(status));
  CHECK(WEXITSTATUS(status) == 0);
  CHECK(file->size().value() == 1000);  // the torn front that callers must cut
}

TEST_CASE("a hundred files through four descriptors", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  std::vector<std::shared_ptr<File>> files;
  for (int i = 0; i < 100; ++i) {
    files.push_back(must_open(disk, dir.at(std::to_string(i))));
    REQUIRE(files.back()->write_at(0, as_bytes("file " + std::to_string(i))).ok());
    CHECK(disk.open_descriptors() <= 4);
  }
  for (int round = 0; round < 2; ++round) {
    for (size_t i = 0; i < 100; ++i) {
      const File& file = *files[i * 37 % 100];
      CHECK(text_of(file) == "file " + std::to_string(i * 37 % 100));
      CHECK(disk.open_descriptors() <= 4);
    }
  }
  REQUIRE(files[0]->write_at(0, as_bytes("FILE")).ok());
  CHECK(text_of(*files[0]) == "FILE 0");
  CHECK(files[1]->sync().ok());
  files.clear();
  CHECK(disk.open_descriptors() == 0);
}

TEST_CASE("a pinned descriptor is not closed", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(2));
  const auto file = std::static_pointer_cast<PosixFile>(must_open(disk, dir.at("pinned")));
  REQUIRE(file->write_at(0, as_bytes("still here")).ok());
  REQUIRE(file->sync().ok());
  {
    Result<PinnedDescriptor> pinned = file->pin();
    REQUIRE(pinned.ok());
    std::vector<std::shared_ptr<File>> others;
    for (int i = 0; i < 10; ++i) others.push_back(must_open(disk, dir.at(std::to_string(i))));
    CHECK(file->pin_if_open());
    char text[10] = {};
    CHECK(::pread(pinned.value().get(), text, sizeof(text), 0) == 10);
    CHECK(std::string(text, 10) == "still here");
    CHECK(disk.open_descriptors() == 2);
  }
  std::vector<std::shared_ptr<File>> others;
  for (int i = 0; i < 10; ++i) others.push_back(must_open(disk, dir.at(std::to_string(i))));
  CHECK_FALSE(file->pin_if_open());
}

TEST_CASE("more files in use than the limit", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(1));
  const auto a = std::static_pointer_cast<PosixFile>(must_open(disk, dir.at("a")));
  Result<PinnedDescriptor> pin_a = a->pin();
  const auto b = std::static_pointer_cast<PosixFile>(must_open(disk, dir.at("b")));
  Result<PinnedDescriptor> pin_b = b->pin();
  REQUIRE(pin_a.ok());
  REQUIRE(pin_b.ok());
  CHECK(pin_a.value().get() != pin_b.value().get());
  CHECK(disk.open_descriptors() == 2);
}

TEST_CASE("files without unsynced writes are closed first", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(2));
  const auto dirty = std::static_pointer_cast<PosixFile>(must_open(disk, dir.at("dirty")));
  REQUIRE(dirty->write_at(0, as_bytes("x")).ok());
  for (int i = 0; i < 5; ++i) must_open(disk, dir.at("clean"));
  std::vector<std::shared_ptr<File>> clean;
  for (int i = 0; i < 5; ++i) clean.push_back(must_open(disk, dir.at(std::to_string(i))));
  CHECK(dirty->pin_if_open());
  REQUIRE(dirty->sync().ok());
  for (int i = 5; i < 10; ++i) clean.push_back(must_open(disk, dir.at(std::to_string(i))));
  CHECK_FALSE(dirty->pin_if_open());
}

TEST_CASE("a renamed file is found again", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(1));
  REQUIRE(disk.make_directories(dir.at("t-0/deep")).ok());
  const auto file = must_open(disk, dir.at("t-0//a"));
  const auto deep = must_open(disk, dir.at("t-0/deep/b"));
  const auto neighbour = must_open(disk, dir.at("t-0.txt"));
  REQUIRE(file->write_at(0, as_bytes("a")).ok());
  REQUIRE(deep->write_at(0, as_bytes("b")).ok());
  REQUIRE(neighbour->write_at(0, as_bytes("n")).ok());
  REQUIRE(disk.rename(dir.at("t-0/a"), dir.at("t-0/a.deleted")).ok());
  CHECK(text_of(*file) == "a");
  CHECK(text_of(*deep) == "b");
  REQUIRE(disk.rename(dir.at("t-0"), dir.at("t-0.uuid-delete")).ok());
  CHECK(text_of(*neighbour) == "n");
  CHECK(text_of(*file) == "a");
  CHECK(text_of(*deep) == "b");
  CHECK(disk.rename(dir.at("t-0"), dir.at("x")).code() == ErrorCode::not_found);
}

TEST_CASE("a removed file stays readable through its handle", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  const auto kept = must_open(disk, dir.at("kept"));
  REQUIRE(kept->write_at(0, as_bytes("kept")).ok());
  REQUIRE(kept->sync().ok());
  std::vector<std::shared_ptr<File>> others;
  for (int i = 0; i < 10; ++i) others.push_back(must_open(disk, dir.at(std::to_string(i))));
  REQUIRE_FALSE(std::static_pointer_cast<PosixFile>(kept)->pin_if_open());
  REQUIRE(disk.remove(dir.at("kept")).ok());
  CHECK_FALSE(disk.exists(dir.at("kept")));
  for (const auto& f : others) CHECK(f->size().ok());
  CHECK(text_of(*kept) == "kept");

  // A new file of the same name is another file.
  const auto again = must_open(disk, dir.at("kept"), OpenMode::create_new);
  REQUIRE(again->write_at(0, as_bytes("new")).ok());
  CHECK(text_of(*kept) == "kept");
  CHECK(text_of(*again) == "new");

  CHECK(disk.remove(dir.at("kept")).ok());
  CHECK(disk.remove(dir.at("kept")).code() == ErrorCode::not_found);
  REQUIRE(disk.make_directories(dir.at("d")).ok());
  CHECK(disk.remove(dir.at("d")).code() == ErrorCode::io_error);
}

TEST_CASE("removed files whose handles are gone are closed, at the latest by stop()", "[posix_disk]") {
  const TempDirectory dir;
  const auto descriptors_open = [] {
    const std::filesystem::directory_iterator all("/proc/self/fd");
    return std::distance(begin(all), end(all));
  };
  PosixDisk disk(small(100));
  const auto before = descriptors_open();
  std::vector<std::shared_ptr<File>> files;
  for (int i = 0; i < 40; ++i) files.push_back(must_open(disk, dir.at(std::to_string(i))));
  for (int i = 0; i < 40; ++i) REQUIRE(disk.remove(dir.at(std::to_string(i))).ok());
  CHECK(descriptors_open() == before + 40);
  files.resize(1);
  disk.stop();
  CHECK(descriptors_open() == before + 1);
  files.clear();  // after stop(), at once
  CHECK(descriptors_open() == before);
}

TEST_CASE("orphans are bounded", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  std::vector<std::shared_ptr<File>> files;
  for (int i = 0; i < 20; ++i) {
    files.push_back(must_open(disk, dir.at("t/../" + std::to_string(i))));
    REQUIRE(files.back()->write_at(0, as_bytes("x")).ok());
  }
  REQUIRE(disk.remove_tree(dir.path()).ok());
  const auto readable = std::count_if(files.begin(), files.end(), [](const auto& f) {
    Bytes b(1);
    const Result<size_t> got = f->read_at(0, b);
    if (!got.ok()) CHECK(got.code() == ErrorCode::not_found);
    return got.ok();
  });
  CHECK(readable >= 3);
  CHECK(disk.open_descriptors() <= 4);
  files.clear();
  CHECK(disk.open_descriptors() == 0);
}

TEST_CASE("a file replaced behind our back is not mistaken for the old one", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(1));
  const auto file = must_open(disk, dir.at("a"));
  const auto other = must_open(disk, dir.at("b"));
  outside_write(dir.at("c"), "foreign");
  REQUIRE(::rename(dir.at("c").c_str(), dir.at("a").c_str()) == 0);
  CHECK(file->size().code() == ErrorCode::io_error);
  CHECK(other->size().ok());
}

TEST_CASE("replacing a file keeps old readers on the old one", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(2));
  REQUIRE(disk.replace_file(dir.at("meta"), as_bytes("one")).ok());
  const auto old = must_open(disk, dir.at("meta"), OpenMode::read);
  REQUIRE(disk.replace_file(dir.at("meta"), as_bytes("two, longer")).ok());
  CHECK(text_of(*old) == "one");
  CHECK(as_text(disk.read_file(dir.at("meta"), 100).value()) == "two, longer");
  CHECK(disk.read_file(dir.at("meta"), 5).code() == ErrorCode::limit_exceeded);
  CHECK(disk.read_file(dir.at("none"), 5).code() == ErrorCode::not_found);
  const auto entries = disk.list(dir.path());
  REQUIRE(entries.ok());
  REQUIRE(entries.value().size() == 1);
  CHECK(entries.value()[0].name == "meta");
}

TEST_CASE("directories", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  REQUIRE(disk.make_directories(dir.at("x/y/z")).ok());
  REQUIRE(disk.make_directories(dir.at("x/y/z")).ok());
  must_open(disk, dir.at("x/b"));
  must_open(disk, dir.at("x/a"));
  const auto entries = disk.list(dir.at("x"));
  REQUIRE(entries.ok());
  REQUIRE(entries.value().size() == 3);
  CHECK(entries.value()[0].name == "a");
  CHECK_FALSE(entries.value()[0].is_directory);
  CHECK(entries.value()[2].name == "y");
  CHECK(entries.value()[2].is_directory);
  CHECK(disk.list(dir.at("none")).code() == ErrorCode::not_found);
  CHECK(disk.make_directories(dir.at("x/a/under-a-file")).code() == ErrorCode::io_error);
  REQUIRE(disk.remove_tree(dir.at("x")).ok());
  CHECK_FALSE(disk.exists(dir.at("x")));
  CHECK(disk.remove_tree(dir.at("x")).ok());
  CHECK(disk.free_bytes(dir.path()).value() > 0);
  CHECK(disk.total_bytes(dir.path()).value() >= disk.free_bytes(dir.path()).value());
  CHECK(disk.free_bytes(dir.at("none")).code() == ErrorCode::not_found);
}

TEST_CASE("a directory is locked once", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  {
    const auto lock = disk.lock_directory(dir.path());
    REQUIRE(lock.ok());
    CHECK(disk.lock_directory(dir.path()).code() == ErrorCode::already_exists);
    PosixDisk second(small(4));
    CHECK(second.lock_directory(dir.path()).code() == ErrorCode::already_exists);
    const pid_t child = ::fork();
    if (child == 0) ::_exit(disk.lock_directory(dir.path()).code() == ErrorCode::already_exists ? 0 : 1);
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    CHECK(WEXITSTATUS(status) == 0);
  }
  CHECK(disk.lock_directory(dir.path()).ok());
  CHECK(disk.lock_directory(dir.at("none")).code() == ErrorCode::not_found);
}

TEST_CASE("cached reads never open and never wait", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(1));
  const auto file = std::static_pointer_cast<PosixFile>(must_open(disk, dir.at("a")));
  const Bytes content(300'000, 9);
  REQUIRE(file->write_at(0, content).ok());
  REQUIRE(file->sync().ok());
  Bytes out(200'000);
  const auto cached = file->read_at_cached(100'000, out);
  REQUIRE(cached.ok());
  // What was just written is cached, on file systems that can say so.
  if (cached.value().has_value()) {
    CHECK(*cached.value() == 200'000);
    CHECK(out == Bytes(200'000, 9));
    CHECK(file->read_at_cached(299'990, out).value() == std::optional<size_t>(10));
    CHECK(file->is_cached(0, content.size()));
  }
  must_open(disk, dir.at("b"));
  CHECK_FALSE(file->read_at_cached(0, out).value().has_value());
  CHECK_FALSE(file->is_cached(0, 1));
  CHECK(file->read_at(0, out).value() == out.size());

  // Dropped from the cache: not cached. Advice only, so it is checked only if the kernel followed it.
  {
    const auto pinned = file->pin();
    REQUIRE(pinned.ok());
    REQUIRE(::posix_fadvise(pinned.value().get(), 0, 0, POSIX_FADV_DONTNEED) == 0);
  }
  // It may keep the beginning, and a read of that brings the rest: asked is what is cached afterwards.
  const std::optional<size_t> read = file->read_at_cached(0, out).value();
  if (!file->is_cached(0, out.size())) CHECK_FALSE(read.has_value());
}

TEST_CASE("work runs in order and completes on the loop", "[posix_disk]") {
  const TempDirectory dir;
  HandLoop loop;
  PosixDisk disk({.descriptors_max = 4, .threads = 1});
  std::vector<int> worked;
  std::vector<int> done;
  for (int i = 0; i < 50; ++i) {
    disk.run(
        loop,
        [&worked, &loop, i] {
          if (!loop.is_here()) worked.push_back(i);
        },
        [&done, &loop, i] {
          if (loop.is_here()) done.push_back(i);
        });
  }
  loop.run(50);
  std::vector<int> expected(50);
  std::iota(expected.begin(), expected.end(), 0);
  CHECK(worked == expected);
  CHECK(done == expected);
}

TEST_CASE("stopping finishes what was queued", "[posix_disk]") {
  HandLoop loop;
  std::atomic<int> worked{0};
  {
    PosixDisk disk(small(4));
    for (int i = 0; i < 200; ++i) disk.run(loop, [&worked] { ++worked; }, [] {});
  }
  CHECK(worked == 200);
  loop.run(200);
}

TEST_CASE("many threads share few descriptors", "[posix_disk]") {
  const TempDirectory dir;
  PosixDisk disk(small(4));
  std::vector<std::shared_ptr<File>> files;
  for (int i = 0; i < 30; ++i) {
    files.push_back(must_open(disk, dir.at(std::to_string(i))));
    REQUIRE(files.back()->write_at(0, as_bytes(std::to_string(1000 + i))).ok());
  }
  std::atomic<int> wrong{0};
  std::vector<std::thread> threads;
  for (size_t t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (size_t k = 0; k < 1500; ++k) {
        const size_t i = (k * 7 + t * 11) % 30;
        if (text_of(*files[i]) != std::to_string(1000 + i)) ++wrong;
        // Names change meanwhile: each thread moves files of its own back and forth.
        if (k % 50 == 0) {
          const std::string name = dir.at(std::to_string(t));
          if (!disk.rename(name, name + ".moved").ok()) ++wrong;
          if (!disk.rename(name + ".moved", name).ok()) ++wrong;
        }
        if (k % 100 == 0) {
          const std::string own = dir.at("own" + std::to_string(t));
          auto file = disk.open(own, OpenMode::create);
          if (!file.ok() || !file.value()->write_at(0, as_bytes("own")).ok()) ++wrong;
          if (!disk.remove(own).ok()) ++wrong;
          if (file.ok() && text_of(*file.value()) != "own") ++wrong;
        }
      }
    });
  }
  for (std::thread& t : threads) t.join();
  CHECK(wrong == 0);
  // Four files in use by threads at the same moment may exceed the limit; the next opening corrects it.
  must_open(disk, dir.at("last"));
  CHECK(disk.open_descriptors() <= 5);
}

}  // namespace millrace::io
