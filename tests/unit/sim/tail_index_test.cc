// A power failure can bring back old pages of the tail buffer and its index. The random workload of the storage
// simulation seldom cuts the power right after a truncation, so this test does nothing else.
#include "log/tail_index.h"

#include "partition/partition.h"
#include "record/builder.h"
#include "sim/disk.h"
#include "support/catch.h"

namespace millrace::sim {
namespace {

/// Appends through the tail buffer, truncates that batch and cuts the power. Returns the restored bytes.
uint64_t restored_after_truncation(uint64_t seed, bool index_is_synced) {
  Scheduler scheduler;
  NodeClock clock(scheduler);
  NodeLoop loop(scheduler);
  SimDisk disk(scheduler, Dice(seed, "disk"));
  disk.add_device("/d");
  disk.bugs.skip_tail_index_sync = !index_is_synced;
  partition::Partition::Environment environment;
  environment.disk = &disk;
  environment.clock = &clock;
  environment.self = BrokerId(1);
  environment.writing.busy_bytes = 0;
  environment.tail_buffer =
      std::make_shared<partition::TailBuffer>(partition::TailBuffer::Environment{&disk, &loop, {}, {}},
                                              partition::TailBuffer::Options{8 * 512, 512}, "/d");
  log::OpenParams params;
  params.directory = "/d/t-0";
  params.create = true;
  auto config = std::make_shared<partition::PartitionConfig>();
  config->fsync = false;
  const auto partition =
      std::make_shared<partition::Partition>(environment, partition::PartitionName{"t", PartitionId(0)},
                                             Uuid{}, "/d", config, *log::Log::open(disk, params, {}));
  REQUIRE(partition->lead({LeaderEpoch(1), {BrokerId(1)}, 1}).ok());
  for (int i = 0; i < 2; ++i) {  // the first append goes through the page cache
    record::BatchBuilder builder({});
    builder.append(0, std::nullopt, as_bytes("value"));
    Bytes batch = builder.build();
    loop.in_tick([&] { REQUIRE(partition->append(batch, false, loop, clock.now()).ok()); });
    scheduler.run_until(scheduler.now_us() + 10'000);
  }
  REQUIRE(disk.sync_directory("/d").ok());
  partition->stop(ErrorCode::not_leader_or_follower);
  REQUIRE(partition->truncation().truncate_to(Offset(1), clock.now()).ok());
  loop.kill();
  disk.power_cycle();
  return *log::restore_tails(disk, "/d");
}

TEST_CASE("a truncated batch does not come back from the tail buffer after a power failure") {
  uint64_t without_sync = 0;
  for (uint64_t seed = 0; seed < 600; ++seed) {
    REQUIRE(restored_after_truncation(seed, true) == 0);
    without_sync += restored_after_truncation(seed, false);
  }
  CHECK(without_sync > 0);
}

}  // namespace
}  // namespace millrace::sim
