// A partition with a tail buffer on the simulated disk, in orders of events that the random workload of the
// storage simulation seldom reaches.
#include "log/directory/tail_index.h"
#include "log/segment/file_names.h"
#include "partition/partition.h"
#include "record/builder.h"
#include "sim/world/disk.h"
#include "support/catch.h"

namespace millrace::sim {
namespace {

/// Has two batches of one record: the first went through the page cache, the second is in the tail buffer.
struct BufferedPartition {
  Scheduler scheduler;
  NodeClock clock{scheduler};
  NodeLoop loop{scheduler};
  SimDisk disk;
  std::shared_ptr<partition::TailBuffer> buffer;
  std::shared_ptr<partition::Partition> partition;

  explicit BufferedPartition(uint64_t seed) : disk(scheduler, Dice(seed, "disk")) {
    disk.add_device("/d");
    partition::Partition::Environment environment;
    environment.disk = &disk;
    environment.clock = &clock;
    environment.self = BrokerId(1);
    partition::LogHome home{"/d"};
    home.writing.busy_bytes = 0;
    home.tail_buffer = buffer =
        std::make_shared<partition::TailBuffer>(partition::TailBuffer::Environment{&disk, &loop, {}, {}},
                                                partition::TailBuffer::Options{8 * 512, 512}, "/d");
    log::OpenParams params;
    params.directory = "/d/t-0";
    params.create = true;
    auto config = std::make_shared<partition::PartitionConfig>();
    config->fsync = false;
    partition =
        std::make_shared<partition::Partition>(environment, partition::PartitionName{"t", PartitionId(0)},
                                               Uuid{}, home, config, *log::Log::open(disk, params, {}));
    REQUIRE(partition->lead({LeaderEpoch(1), {BrokerId(1)}, 1}).ok());
    for (int i = 0; i < 2; ++i) {
      record::BatchBuilder builder(record::BatchOptions{});
      builder.append(0, std::nullopt, as_bytes("value"));
      Bytes batch = builder.build();
      loop.in_tick([&] { REQUIRE(partition->append(batch, false, loop, clock.now()).ok()); });
      scheduler.run_until(scheduler.now_us() + 10'000);
    }
  }
  ~BufferedPartition() { loop.kill(); }
};

/// Truncates the buffered batch and cuts the power. Returns the restored bytes.
uint64_t restored_after_truncation(uint64_t seed, bool index_is_synced) {
  BufferedPartition p(seed);
  p.disk.bugs.skip_tail_index_sync = !index_is_synced;
  REQUIRE(p.disk.sync_directory("/d").ok());
  p.partition->stop(ErrorCode::not_leader_or_follower);
  REQUIRE(p.partition->truncation().truncate_to(Offset(1), p.clock.now()).ok());
  p.loop.kill();
  p.disk.power_cycle();
  return *log::restore_tails(p.disk, "/d");
}

TEST_CASE("a truncated batch does not come back from the tail buffer after a power failure") {
  uint64_t without_sync = 0;
  for (uint64_t seed = 0; seed < 600; ++seed) {
    REQUIRE(restored_after_truncation(seed, true) == 0);
    without_sync += restored_after_truncation(seed, false);
  }
  CHECK(without_sync > 0);
}

TEST_CASE("a batch that was verified in the tail buffer is verified again in the segment") {
  const std::string path = "/d/t-0/" + log::file_name(Offset(0), log::FileKind::log);
  constexpr auto kAll = partition::Isolation::read_uncommitted;
  for (uint64_t seed = 0; seed < 20; ++seed) {  // the disk also reports a cached page as missing at times
    BufferedPartition p(seed);
    REQUIRE(p.buffer->leave("t-0").ok());  // writes the batch, and keeps a copy for readers
    REQUIRE((*p.disk.open(path, io::OpenMode::write))->sync().ok());
    p.disk.flip_bit(path, p.disk.content(path)->size() - 2, 0);
    p.disk.evict(path);
    partition::Offsets offsets;
    // Gets the second batch from the buffer, and loads its damaged bytes into the page cache.
    REQUIRE(p.partition->fetch_cold(Offset(0), 1000, true, kAll, {}, offsets)->bytes ==
            p.disk.content(path)->size());
    p.scheduler.run_until(p.scheduler.now_us() + 5'000'000);
    REQUIRE(p.partition->fetch(Offset(1), 1000, true, kAll, {}, offsets)->cold);
    CHECK(p.partition->fetch_cold(Offset(1), 1000, true, kAll, {}, offsets).code() ==
          ErrorCode::kafka_storage_error);
  }
}

}  // namespace
}  // namespace millrace::sim
