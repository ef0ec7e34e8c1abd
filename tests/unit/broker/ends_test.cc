// Ends that clients ask for: records that were acknowledged with acks=1 are among them, though they are
// synced, and copied to other replicas, a moment later.
#include "led_partitions_rig.h"
#include "wire/messages/delete_records.h"
#include "wire/messages/list_offsets.h"

namespace millrace::broker {
namespace {

constexpr int16_t kListVersion = 11;
constexpr int16_t kDeleteVersion = 2;
constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kMaxTimestamp = -3;
constexpr int64_t kFirstRecordMs = 1'700'000'000'000;  // of partition::rig::batch

struct EndsRig : test_rig::LedPartitionsRig {
  using LedPartitionsRig::LedPartitionsRig;

  int16_t list_version = kListVersion;
  int32_t list_timeout_ms = 30'000;

  auto list(const std::vector<int64_t>& timestamps, int8_t isolation = 0) {
    wire::ListOffsetsRequest r;
    r.replica_id = -1;
    r.timeout_ms = list_timeout_ms;
    r.isolation_level = isolation;
    auto& t = r.topics.emplace_back();
    t.name = "orders";
    for (size_t i = 0; i < timestamps.size(); ++i) {
      auto& p = t.partitions.emplace_back();
      p.partition_index = static_cast<int32_t>(i);
      p.timestamp = timestamps[i];
    }
    return ask(std::move(r), list_version);
  }
  auto delete_up_to(int64_t offset, int32_t timeout_ms = 10'000) {
    wire::DeleteRecordsRequest r;
    r.timeout_ms = timeout_ms;
    auto& t = r.topics.emplace_back();
    t.name = "orders";
    t.partitions.emplace_back().offset = offset;
    return ask(std::move(r), kDeleteVersion);
  }
};

}  // namespace

TEST_CASE("the end of a log is told when what it held is committed", "[ends]") {
  EndsRig r;
  r.append(0, 3);
  const auto latest = r.list({kLatest});
  const auto committed = r.list({kLatest}, 1);
  const auto by_time = r.list({kFirstRecordMs + 2});
  const auto greatest = r.list({kMaxTimestamp});
  for (const auto& waits : {latest, committed, by_time, greatest}) CHECK_FALSE(waits->has_value());
  r.run_disks();
  CHECK(r.answer_of(latest).offset == 3);
  CHECK(r.answer_of(committed).offset == 3);
  CHECK(r.answer_of(by_time).offset == 2);
  CHECK(r.answer_of(greatest).offset == 2);
  // Nothing is left to wait for.
  CHECK(r.list({kLatest})->has_value());
  CHECK(r.doors[0].partition->usage().data_watches == 0);
}

TEST_CASE("where a log begins is told at once", "[ends]") {
  EndsRig r;
  r.append();
  CHECK(r.answer_of(r.list({kEarliest})).offset == 0);
}

TEST_CASE("what a request waits for is synced at once, for all its partitions together", "[ends]") {
  EndsRig r(5);
  for (size_t i = 0; i < 4; ++i) r.append(i, static_cast<int>(i) + 1);
  for (const auto& door : r.doors) CHECK(door.disk.waiting() == 0);  // they have a few milliseconds
  const auto ends = r.list({kLatest, kLatest, kLatest, kLatest, kLatest});
  for (size_t i = 0; i < 5; ++i) CHECK(r.doors[i].disk.waiting() == (i < 4 ? 1 : 0));
  for (size_t i = 0; i < 4; ++i) {
    CHECK_FALSE(ends->has_value());
    REQUIRE(r.doors[i].disk.run_one());
    r.loop.settle();
  }
  for (size_t i = 0; i < 5; ++i)
    CHECK(r.answer_of(ends, i).offset == static_cast<int64_t>(i < 4 ? i + 1 : 0));
}

TEST_CASE("appends that go on do not hold up who asks for an end", "[ends]") {
  EndsRig r;
  r.append();
  const auto end = r.list({kLatest});
  REQUIRE(r.doors[0].disk.run_one());
  r.append();
  r.loop.settle();
  CHECK(r.answer_of(end).offset == 1);
}

TEST_CASE("a disk that stands still delays an answer for a moment, not for ever", "[ends]") {
  EndsRig r;
  r.append();
  const auto end = r.list({kLatest});
  r.loop.advance(999);
  CHECK_FALSE(end->has_value());
  r.loop.advance(1);
  CHECK(r.answer_of(end).offset == 0);  // readers see no more either
  CHECK(r.doors[0].partition->usage().data_watches == 0);
}

TEST_CASE("ListOffsets keeps to the timeout of its request", "[ends]") {
  EndsRig r;
  r.append();
  r.list_timeout_ms = 200;
  const auto end = r.list({kLatest});
  r.loop.advance(99);
  CHECK_FALSE(end->has_value());
  r.loop.advance(1);
  CHECK(r.answer_of(end).offset == 0);

  const auto search = r.list({kFirstRecordMs});
  r.clock.advance(201);  // the loop was busy
  r.run_disks();
  CHECK(r.answer_of(search).error_code == static_cast<int16_t>(ErrorCode::request_timed_out));
}

TEST_CASE("the timestamps of tiered storage need their version of ListOffsets", "[ends]") {
  EndsRig r;
  r.append();
  r.run_disks();
  const auto answer = [&](int16_t version, int64_t timestamp) {
    r.list_version = version;
    const auto found = r.answer_of(r.list({timestamp}));
    return found.error_code == 0 ? std::to_string(found.offset)
                                 : std::string(error_name(error_from_wire(found.error_code)));
  };
  CHECK(answer(8, -4) == "0");
  CHECK(answer(9, -5) == "-1");
  CHECK(answer(11, -6) == "-1");
  CHECK(answer(8, -5) == "UNSUPPORTED_VERSION");
  CHECK(answer(10, -6) == "UNSUPPORTED_VERSION");
  CHECK(answer(11, -7) == "UNSUPPORTED_VERSION");
}

TEST_CASE("with other replicas the end is told when they have it", "[ends]") {
  EndsRig r(1, {1, 2});
  r.append(0, 2);
  const auto end = r.list({kLatest});
  r.run_disks();
  CHECK_FALSE(end->has_value());
  r.follower_has(Offset(2));
  CHECK(r.answer_of(end).offset == 2);
}

TEST_CASE("who does not lead any more says so at once", "[ends]") {
  EndsRig r;
  r.append();
  const auto end = r.list({kLatest});
  const auto deleted = r.delete_up_to(1);
  CHECK_FALSE(end->has_value());
  r.loop.in_tick([&] { r.doors[0].partition->stop(ErrorCode::not_leader_or_follower); });
  r.loop.settle();
  CHECK(r.answer_of(end).error_code == static_cast<int16_t>(ErrorCode::not_leader_or_follower));
  CHECK(r.answer_of(deleted).error_code == static_cast<int16_t>(ErrorCode::not_leader_or_follower));
}

TEST_CASE("an ISR that is too small commits nothing, and is not waited for", "[ends]") {
  EndsRig r(1, {1, 2});
  r.append();
  partition::Partition::Leadership alone;
  alone.epoch = LeaderEpoch(1);
  alone.isr = {BrokerId(1)};
  alone.replicas = 2;
  alone.partition_epoch = 1;
  alone.brokers = {{BrokerId(1), BrokerEpoch(11), true}, {BrokerId(2), BrokerEpoch(12), true}};
  r.loop.in_tick([&] { REQUIRE(r.doors[0].partition->as_leader().on_assignment(alone)); });
  CHECK(r.answer_of(r.list({kLatest})).offset == 0);
}

TEST_CASE("acknowledged records can be deleted", "[ends]") {
  EndsRig r;
  r.append(0, 4);
  const auto some = r.delete_up_to(2);
  CHECK_FALSE(some->has_value());
  r.run_disks();
  CHECK(r.answer_of(some).error_code == 0);
  CHECK(r.answer_of(some).low_watermark == 2);
  r.append(0, 4);
  const auto all = r.delete_up_to(-1);
  CHECK_FALSE(all->has_value());
  r.run_disks();
  CHECK(r.answer_of(all).low_watermark == 8);
}

TEST_CASE("a deletion waits for commits no longer than its client", "[ends]") {
  EndsRig r;
  r.append(0, 4);
  const auto beyond = r.delete_up_to(5);  // beyond the log end: no waiting helps
  r.loop.settle();
  CHECK(r.answer_of(beyond).error_code == static_cast<int16_t>(ErrorCode::offset_out_of_range));
  const auto late = r.delete_up_to(4, 3'000);
  r.loop.advance(2'999);
  CHECK_FALSE(late->has_value());
  r.loop.advance(1);
  CHECK(r.answer_of(late).error_code == static_cast<int16_t>(ErrorCode::request_timed_out));
}

}  // namespace millrace::broker
