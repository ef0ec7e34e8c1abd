// A consumer's fetches: when they are answered, and with how much.
#include "broker_rig.h"
#include "support/partition_rig.h"
#include "wire/messages/fetch.h"

namespace millrace::broker {
namespace {

using test_rig::BrokerRig;

constexpr int16_t kFetchVersion = 12;
constexpr int kBatches = 12;
constexpr int kWaitMs = 500;
constexpr int kActiveFrom = 8;  // the segment before is full

struct ReadRig : BrokerRig {
  partition::rig::Rig door;
  size_t batch_bytes = partition::rig::batch({.value_bytes = 1'000}).size();

  ReadRig() {
    add_partition(1);
    door.config.log.segment_bytes = static_cast<int32_t>(batch_bytes) * kActiveFrom;
    door.lead();
    for (int i = 0; i < kBatches; ++i) (void)door.append({.value_bytes = 1'000});
    door.run_all();
    host();
  }
  /// A new life of the partition, to which nothing is in the page cache.
  void restart_cold() {
    door.loop.in_tick([&] { door.partition->stop(ErrorCode::not_leader_or_follower); });
    REQUIRE(door.partition->close().ok());
    door.partition.reset();
    door.lead();
    door.run_all();
    door.files.is_cold = [](const std::string&, uint64_t, size_t) { return true; };
    host();
  }
  void host() {
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = topic;
    hosted->partitions.push_back(door.partition);
    auto v = view();
    v->hosted.insert_or_assign(topic, std::move(hosted));
    show(v);
  }
  auto fetch(int64_t from, size_t bytes_min, size_t partition_bytes_max, size_t bytes_max = 1 << 20) {
    wire::FetchRequest r;
    r.max_wait_ms = kWaitMs;
    r.min_bytes = static_cast<int32_t>(bytes_min);
    r.max_bytes = static_cast<int32_t>(bytes_max);
    r.session_epoch = -1;
    auto& t = r.topics.emplace_back();
    t.topic = "orders";
    auto& p = t.partitions.emplace_back();
    p.fetch_offset = from;
    p.partition_max_bytes = static_cast<int32_t>(partition_bytes_max);
    return ask(std::move(r), kFetchVersion);
  }
};

}  // namespace

TEST_CASE("whole batches that do not quite fill a limit are answered at once", "[fetch]") {
  ReadRig r;
  const size_t limit = r.batch_bytes * 5 / 2;
  const auto one = r.fetch(kActiveFrom, limit, limit);  // both are 1 MiB in many a configuration
  REQUIRE(one->has_value());
  CHECK((*one)->responses.at(0).partitions.at(0).records.view.size() == 2 * r.batch_bytes);
  // More than the answer may hold is not waited for either.
  CHECK(r.fetch(kActiveFrom, 100 * limit, 100 * limit, limit)->has_value());
}

TEST_CASE("who reads an older segment does not wait at its end", "[fetch]") {
  ReadRig r;
  CHECK(r.fetch(7, r.batch_bytes * 4, 1 << 20)->has_value());
}

TEST_CASE("a batch that does not fit into what is left of an answer counts as more", "[fetch]") {
  ReadRig r;
  const auto none = r.door.try_fetch(Offset(0), 10, false);
  REQUIRE(none.ok());
  CHECK(none->bytes == 0);
  CHECK(none->more);
  CHECK_FALSE(r.door.try_fetch(Offset(kBatches), 10, false)->more);
}

TEST_CASE("who reads old records comes on although others have used up the budget", "[fetch]") {
  ReadRig r;
  r.restart_cold();
  const auto all = ColdReadBudget::take(r.context.cold_reads(false), kColdReadBytesMax);
  const auto waits = r.fetch(0, 1, 1 << 20);
  CHECK_FALSE(waits->has_value());
  r.loop.advance(kWaitMs);
  REQUIRE(waits->has_value());
  CHECK((*waits)->responses.at(0).partitions.at(0).records.view.size() >= r.batch_bytes);
}

TEST_CASE("records that leave the disk before a cold read are looked for in the object store", "[fetch]") {
  ReadRig r;
  r.door.config.log.retention_bytes = static_cast<int64_t>(r.batch_bytes);
  r.door.config.tiering.emplace();
  r.door.config.tier = std::make_shared<meta::TierState>(meta::TierState{.end = Offset(kActiveFrom)});
  r.restart_cold();
  r.files.before_job = [&] {
    r.door.partition->keep_house(r.door.clock.now(), false, log::RetentionScope::all, Offset(kActiveFrom));
  };
  const auto answer = r.fetch(0, 1, 1 << 20);
  r.loop.advance(kWaitMs);
  REQUIRE(r.door.offsets().local_start == Offset(kActiveFrom));
  REQUIRE(answer->has_value());
  // This broker has no store. Clients retry after this error, but not after OFFSET_MOVED_TO_TIERED_STORAGE.
  CHECK(error_from_wire((*answer)->responses.at(0).partitions.at(0).error_code) ==
        ErrorCode::kafka_storage_error);
}

TEST_CASE("a partition that is named often is looked at once", "[fetch]") {
  ReadRig r;
  wire::FetchRequest request;
  request.max_wait_ms = kWaitMs;
  request.min_bytes = 1 << 20;
  request.max_bytes = 1 << 20;
  request.session_epoch = -1;
  for (int i = 0; i < 2; ++i) {
    auto& t = request.topics.emplace_back();
    t.topic = "orders";
    t.partitions.resize(500);
    for (auto& p : t.partitions) {
      p.fetch_offset = kBatches;
      p.partition_max_bytes = 1 << 20;
    }
  }
  const auto answer = r.ask(std::move(request), kFetchVersion);
  r.loop.advance(kWaitMs);
  REQUIRE(answer->has_value());
  CHECK((*answer)->responses.at(0).partitions.size() == 1);
}

TEST_CASE("who is at the end waits for as much as was asked for", "[fetch]") {
  ReadRig r;
  const auto waits = r.fetch(kBatches - 1, r.batch_bytes * 3, 1 << 20);
  CHECK_FALSE(waits->has_value());
  r.loop.advance(kWaitMs);
  REQUIRE(waits->has_value());
  CHECK((*waits)->responses.at(0).partitions.at(0).records.view.size() == r.batch_bytes);
}

}  // namespace millrace::broker
