// Pending records continue a segment, and never change another copy of the partition.
#include "log/directory/pending_records.h"

#include "base/binary/endian.h"
#include "log_fixture.h"

namespace millrace::log {
namespace {

Bytes placed_batch(int64_t offset, char fill) {
  Bytes bytes = fixture::batch({.fill = fill});
  store_be(bytes.data(), offset);
  return bytes;
}

TEST_CASE("pending records only continue a segment") {
  test::MemoryDisk disk;
  const std::string path = "/b/t-0/" + file_name(Offset(0), FileKind::log);
  const Bytes first = placed_batch(0, 'a'), second = placed_batch(1, 'b');
  const Bytes whole = joined({first, second});
  const auto after_restore = [&](const Bytes& before) {
    disk.put(path, before);
    REQUIRE(restore_pending(disk, {"t-0", Uuid{{1}}, {{Offset(0), first.size(), second}}}, "/b/t-0").ok());
    disk.crash();
    return disk.content(path);
  };
  CHECK(after_restore(first) == whole);
  CHECK(after_restore(whole) == whole);
  CHECK(after_restore(joined({first, Bytes(second.size(), 0x55)})) == whole);  // a torn tail
  CHECK(after_restore({}).empty());                                            // no gap
  const Bytes other = joined({first, placed_batch(1, 'c')});
  CHECK(after_restore(other) == other);
}

TEST_CASE("pending records are added to their file, and damage is noticed") {
  test::MemoryDisk disk;
  REQUIRE(disk.make_directories("/a").ok());
  const Uuid topic{{1}};
  for (const uint64_t position : {0u, 3u})
    REQUIRE(keep_pending(disk, "/a", {"t-7", topic, {{Offset(5), position, to_bytes("abc")}}}).ok());
  const std::string path = "/a/pending-" + topic.to_string() + "-7";
  REQUIRE(read_pending(disk, path)->pieces.size() == 2);
  disk.flip_bit(path, 30, 1);
  CHECK(read_pending(disk, path).code() == ErrorCode::corrupt);
}

}  // namespace
}  // namespace millrace::log
