// Which directories count as an old copy.
#include "broker/quorum/generations.h"

#include "broker/storage/data_directories.h"
#include "support/catch.h"
#include "support/manual_loop.h"
#include "support/memory_disk.h"

namespace millrace::broker {
namespace {

const Uuid kSeries{{1}};
const Uuid kEarlierProcess{{2}};
const Uuid kThisProcess{{3}};

ledger::GenerationFile generation_file(int64_t number, uint8_t directory, const Uuid& series = kSeries) {
  return {{BrokerId(1), series, kEarlierProcess, number}, Uuid{{directory}}};
}

struct GenerationsRig {
  test::ManualClock clock;
  test::ManualLoop loop{clock};
  test::MemoryDisk disk;
  test::SeededRandom random;
  BrokerEnvironment env;
  BrokerConfig config;
  DataDirectories directories{disk, clock, random, Trace(), nullptr};
  Generations generations{env, config, directories};

  GenerationsRig() {
    env.clock = &clock;
    env.random = &random;
    config.log_dirs = {"/a", "/b"};
  }
  void store(const std::string& directory, const ledger::GenerationFile& file) {
    REQUIRE(disk.make_directories(directory).ok());
    REQUIRE(disk.replace_file(io::join_path(directory, kGenerationFile), ledger::encode(file)).ok());
  }
  /// The directory that is refused; empty: none.
  std::string refused() {
    const auto read = read_generation(disk, config.log_dirs);
    return read.ok() ? "" : read.error().message.substr(0, 2);
  }
  Status learn(const ledger::Generation& g) { return generations.learn(BrokerId(2), {&g, 1}); }
};

TEST_CASE("generations: a node's directories are compared with each other") {
  GenerationsRig rig;
  ledger::GenerationFile first = generation_file(10, 1);
  first.directories = {{Uuid{{2}}, 7}};  // it has been offline since
  rig.store("/a", first);
  const auto refused_with = [&rig](const ledger::GenerationFile& second) {
    rig.store("/b", second);
    return rig.refused();
  };
  CHECK(rig.refused().empty());
  CHECK(refused_with(generation_file(7, 2)).empty());
  CHECK(refused_with(generation_file(6, 2)) == "/b");
  CHECK(refused_with(generation_file(11, 2)).empty());  // a crash between the two writes
  CHECK(refused_with(generation_file(12, 2)) == "/a");
  CHECK(refused_with(generation_file(6, 2, Uuid{{9}})).empty());
}

TEST_CASE("generations: only a later number of another process shows an old copy") {
  GenerationsRig rig;
  rig.generations.adopt(generation_file(10, 1), kThisProcess);
  CHECK(rig.learn({BrokerId(1), kSeries, kEarlierProcess, 10}).ok());
  CHECK(rig.learn({BrokerId(1), kSeries, kThisProcess, 11}).ok());
  CHECK(rig.learn({BrokerId(1), Uuid{{9}}, kEarlierProcess, 11}).ok());
  CHECK(rig.learn({BrokerId(1), kSeries, kEarlierProcess, 11}).code() == ErrorCode::inconsistent_cluster_id);
}

TEST_CASE("generations: a clone that is behind does not end the original") {
  GenerationsRig rig;
  rig.env.disk = &rig.disk;
  rig.env.control_loop = &rig.loop;
  REQUIRE(rig.directories.open({rig.config.log_dirs, "", BrokerId(1), {}}).ok());
  rig.generations.adopt(generation_file(10, 1), kThisProcess);
  for (int i = 0; i < 3; ++i) {
    rig.loop.in_tick([&] { rig.generations.step(true, true, [] {}); });
    rig.loop.settle();
    rig.clock.advance(10'000);
  }
  CHECK(rig.learn({BrokerId(1), kSeries, kEarlierProcess, 13}).ok());
  CHECK_FALSE(rig.learn({BrokerId(1), kSeries, kEarlierProcess, 14}).ok());
}

TEST_CASE("generations: of each node the series with the highest numbers are kept") {
  GenerationsRig rig;
  rig.generations.adopt(std::nullopt, kThisProcess);
  for (uint8_t series = 1; series <= 9; ++series)
    REQUIRE(rig.learn({BrokerId(2), Uuid{{series}}, kEarlierProcess, series}).ok());
  REQUIRE(rig.learn({BrokerId(2), Uuid{{9}}, kEarlierProcess, 1}).ok());
  std::vector<int64_t> numbers;
  for (const ledger::Generation& g : rig.generations.known()) numbers.push_back(g.number);
  CHECK(numbers == std::vector<int64_t>{7, 8, 9});
}

}  // namespace
}  // namespace millrace::broker
