// A consumer's fetches: when they are answered, and with how much.
#include <deque>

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

/// A consumer with a session of many partitions, which is at the end of all of them.
struct ConsumerSessionRig : BrokerRig {
  static constexpr size_t kPartitions = 40;
  using Indexes = std::vector<int32_t>;
  std::deque<partition::rig::Rig> doors;
  int32_t session = 0;
  int32_t epoch = 0;

  ConsumerSessionRig() {
    auto hosted = std::make_shared<HostedTopic>();
    hosted->id = topic;
    std::map<int32_t, int64_t> all;
    for (size_t i = 0; i < kPartitions; ++i) {
      add_partition(1);
      doors.emplace_back().lead();
      hosted->partitions.push_back(doors.back().partition);
      all[static_cast<int32_t>(i)] = 0;
    }
    auto v = view();
    v->hosted.insert_or_assign(topic, std::move(hosted));
    show(v);
    session = fetch(all, 0)->value().session_id;
  }
  std::shared_ptr<std::optional<wire::FetchResponse>> fetch(const std::map<int32_t, int64_t>& offsets = {},
                                                            int32_t wait_ms = kWaitMs) {
    wire::FetchRequest r;
    r.max_wait_ms = wait_ms;
    r.min_bytes = 1;
    r.max_bytes = 1 << 20;
    r.session_id = session;
    r.session_epoch = epoch++;
    if (!offsets.empty()) r.topics.emplace_back().topic = "orders";
    for (const auto& [index, offset] : offsets) {
      auto& p = r.topics.front().partitions.emplace_back();
      p.partition = index;
      p.fetch_offset = offset;
      p.partition_max_bytes = 1 << 20;
    }
    return ask(std::move(r), kFetchVersion);
  }
  void append(size_t index) {
    (void)doors[index].append();
    doors[index].run_all();
    loop.settle();
  }
  static Indexes with_records(const std::optional<wire::FetchResponse>& response) {
    Indexes found;
    for (const auto& t : response.value().responses) {
      for (const auto& p : t.partitions) {
        if (!p.records.view.empty()) found.push_back(p.partition_index);
      }
    }
    return found;
  }
  uint64_t looks() { return broker.loop_state(0).fetch_sessions.looks(session); }
};

}  // namespace

TEST_CASE("a consumer's session looks only at the partitions that have changed", "[fetch]") {
  ConsumerSessionRig r;
  using Indexes = ConsumerSessionRig::Indexes;
  const auto woken = r.fetch();
  CHECK_FALSE(woken->has_value());
  r.append(5);
  CHECK(r.with_records(*woken) == Indexes{5});
  r.append(9);  // while no fetch waits
  CHECK(r.with_records(*r.fetch({{5, 1}})) == Indexes{9});
  CHECK(r.with_records(*r.fetch()) == Indexes{9});  // its offset has not advanced
  const auto again = r.fetch({{9, 1}});
  CHECK_FALSE(again->has_value());
  r.append(9);
  CHECK(r.with_records(*again) == Indexes{9});
  CHECK(r.looks() == r.kPartitions + 5);
}

TEST_CASE("a consumer's session looks at all partitions when the metadata change", "[fetch]") {
  ConsumerSessionRig r;
  auto changed = r.view();
  changed->hosted.erase(r.topic);
  r.show(changed);
  CHECK(r.fetch()->value().responses.at(0).partitions.size() == r.kPartitions);
}

TEST_CASE("an abandoned session stops watching a partition that changes", "[fetch]") {
  ConsumerSessionRig r;
  r.append(3);
  CHECK(r.doors[3].partition->usage().data_watches == 0);
}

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
