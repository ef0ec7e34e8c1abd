// Reading what the page cache does not hold: never on the loop, never without a look at the checksum.

#include "support/partition_rig.h"

namespace millrace::partition {
namespace {

using namespace rig;

constexpr size_t kPlenty = 1 << 20;

struct ColdRig : Rig {
  bool cold = false;
  ColdRig() {
    files.is_cold = [this](const std::string&, uint64_t, size_t) { return cold; };
  }
  Result<Fetched> fetch_cold(Offset from, size_t bytes_max = kPlenty) {
    return partition->fetch_cold(from, bytes_max, true, Isolation::read_uncommitted, {}, seen);
  }
  /// A new life: what lies there was written by another process.
  void restart() {
    run_all();
    loop.in_tick([&] { partition->stop(ErrorCode::not_leader_or_follower); });
    REQUIRE(partition->close().ok());
    partition.reset();
    lead();
    run_all();
  }
  static std::vector<int64_t> offsets_of(ByteView bytes) {
    std::vector<int64_t> out;
    record::BatchIterator batches(bytes);
    while (true) {
      const auto next = batches.next();
      REQUIRE(next.ok());
      if (!*next) return out;
      out.push_back((*next)->base_offset().v);
    }
  }
  std::string log_file() const { return kLogDirectory + "/00000000000000000000.log"; }
};

TEST_CASE("a replica gets the batches that compaction has emptied, a consumer does not") {
  Rig r;
  r.open();
  record::BatchOptions options;
  options.leader_epoch = LeaderEpoch(1);
  options.last_offset_delta = 0;
  const Bytes emptied = record::BatchBuilder(options).build();
  ReplicaAnswer answer;
  answer.records = emptied;
  r.follow_with(answer);
  r.config.log.compact_policy = true;  // only now, or the batch would have to be fetched twice
  r.configure();
  r.run_all();
  REQUIRE(r.partition->lead({LeaderEpoch(7), {BrokerId(1)}, 1}).ok());
  REQUIRE(r.append().base_offset == Offset(1));
  r.run_all();
  CHECK(r.fetch(Offset(0), 1) == std::vector<int64_t>{1});
  const Result<Fetched> copied = r.partition->fetch(Offset(0), 1, true, Isolation::replica, {}, r.seen);
  REQUIRE(copied.ok());
  CHECK(copied->bytes == emptied.size());
}

TEST_CASE("cold data is not read by fetch, and is by fetch_cold", "[cold]") {
  ColdRig r;
  r.lead();
  for (int i = 0; i < 3; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  r.cold = true;
  const uint64_t reads = r.files.reads;
  const auto asked = r.try_fetch(Offset(1));
  REQUIRE(asked.ok());
  CHECK(asked->cold);
  CHECK(asked->bytes == 0);
  CHECK(r.files.reads == reads);
  const auto fetched = r.fetch_cold(Offset(1));
  REQUIRE(fetched.ok());
  CHECK_FALSE(fetched->cold);
  CHECK(fetched->regions.empty());
  CHECK(ColdRig::offsets_of(fetched->verified) == std::vector<int64_t>{1, 2});
  CHECK(fetched->bytes == fetched->verified.size());
  CHECK(r.seen.high_watermark == Offset(3));
  r.cold = false;
  CHECK(r.fetch(Offset(1)) == std::vector<int64_t>{1, 2});
}

TEST_CASE("what this process just wrote is not asked for", "[cold]") {
  ColdRig r;
  r.lead();
  (void)r.append();
  r.run_all();
  const uint64_t reads = r.files.reads;
  CHECK(r.try_fetch(Offset(0))->regions.size() == 1);
  CHECK(r.files.reads == reads);
}

TEST_CASE("fetch_cold minds its limits and bounds", "[cold]") {
  ColdRig r;
  r.lead();
  for (int i = 0; i < 4; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  r.cold = true;
  const auto one = r.fetch_cold(Offset(0), 10);
  REQUIRE(one.ok());
  CHECK(ColdRig::offsets_of(one->verified) == std::vector<int64_t>{0});
  const auto end = r.fetch_cold(Offset(4));
  REQUIRE(end.ok());
  CHECK(end->bytes == 0);
  CHECK(r.fetch_cold(Offset(5)).code() == ErrorCode::offset_out_of_range);
  r.partition->stop(ErrorCode::not_leader_or_follower);
  CHECK(r.fetch_cold(Offset(0)).code() == ErrorCode::not_leader_or_follower);
}

TEST_CASE("a wrong leader epoch is damage for a follower, but not for a consumer", "[cold]") {
  constexpr size_t kLastByteOfEpoch = 15;
  ColdRig r;
  r.lead();
  for (int i = 0; i < 3; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  r.files.flip_bit(r.log_file(), r.files.content(r.log_file()).size() / 3 + kLastByteOfEpoch, 2);
  r.cold = true;
  CHECK(ColdRig::offsets_of(r.fetch_cold(Offset(0))->verified) == std::vector<int64_t>{0, 1, 2});
  CHECK_FALSE(r.partition->damaged());
  CHECK(r.partition->fetch_cold(Offset(0), 1 << 20, true, Isolation::replica, {}, r.seen).code() ==
        ErrorCode::kafka_storage_error);
  CHECK(r.partition->damaged());
}

TEST_CASE("a batch with a wrong checksum is never given out; the others are", "[cold]") {
  ColdRig r;
  r.lead();
  for (int i = 0; i < 3; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  const size_t batch = r.files.content(r.log_file()).size() / 3;
  SECTION("in its records") {
    r.files.flip_bit(r.log_file(), batch + batch / 2, 4);
  }
  SECTION("in its base offset, which no checksum covers") {
    r.files.flip_bit(r.log_file(), batch, 4);
  }
  r.cold = true;
  const auto before = r.fetch_cold(Offset(0));
  REQUIRE(before.ok());
  CHECK(ColdRig::offsets_of(before->verified) == std::vector<int64_t>{0});
  const auto at = r.fetch_cold(Offset(1));
  CHECK(at.code() == ErrorCode::kafka_storage_error);
  CHECK(at.error().message.contains(r.log_file()));
  CHECK(at.error().message.contains("position " + std::to_string(batch)));
  const auto behind = r.fetch_cold(Offset(2));
  REQUIRE(behind.ok());
  CHECK(ColdRig::offsets_of(behind->verified) == std::vector<int64_t>{2});
  // One place, however often it is met; the partition still serves.
  (void)r.fetch_cold(Offset(1));
  CHECK(r.partition->usage().damages == 1);
  CHECK(r.failures.empty());
  r.cold = false;
  CHECK(r.append().base_offset == Offset(3));
}

/// Three segments of batches with one to three records, and one flipped bit in the base offset of one batch.
struct MovedBatch : ColdRig {
  static constexpr size_t kBatches = 15;
  struct Written {
    std::string path;
    size_t position = 0;
    Offset base;
    Bytes bytes;
  };
  std::vector<Written> written;
  Offset end;

  MovedBatch(int32_t index_interval_bytes, size_t victim, int bit) {
    config.log.segment_bytes = 1'000;
    config.log.index_interval_bytes = index_interval_bytes;
    lead();
    for (size_t i = 0; i < kBatches; ++i) {
      (void)append({.count = i % 4 == 3 ? 3 : 1, .value_bytes = 60 + i});
      run_all();
    }
    restart();
    while (written.size() < kBatches) {
      const Offset from = written.empty() ? Offset(0) : end;
      const Bytes bytes = fetch_cold(from, 1)->verified;
      const auto region = try_fetch(from, 1)->regions.at(0);
      written.push_back({region->file->path(), region->position, from, bytes});
      end = record::BatchView::parse(bytes)->next_offset();
    }
    restart();
    files.flip_bit(written[victim].path, written[victim].position + sizeof(int64_t) - 1, bit);
  }

  void scrub() {
    for (auto target = partition->scrub().target(Offset(0)); target;
         target = partition->scrub().target(target->next_base)) {
      log::SegmentScrub run(files, *target);
      REQUIRE(*run.step(kPlenty));
      for (const log::DamagedRange& range : run.damaged())
        partition->scrub().note_damage(range, target->file);
    }
  }

  /// As a fetch does it. Empty after an error.
  Bytes read(Offset from, size_t bytes_max) {
    Result<Fetched> fetched = try_fetch(from, bytes_max);
    if (fetched && fetched->cold) fetched = fetch_cold(from, bytes_max);
    if (!fetched) {
      CHECK(fetched.code() == ErrorCode::kafka_storage_error);
      return {};
    }
    for (const auto& region : fetched->regions) {
      const Bytes& file = files.content(region->file->path());
      return to_bytes(ByteView(file).subspan(region->position, region->length));
    }
    return fetched->verified;
  }
};

TEST_CASE("no fetch skips or moves a record after any low bit of a base offset has flipped", "[cold]") {
  const int32_t index_interval_bytes = GENERATE(1, 300, 4'096);
  const bool is_scrubbed = GENERATE(false, true);
  const size_t bytes_max = GENERATE(size_t{1}, size_t{400}, kPlenty);
  for (size_t victim = 0; victim < MovedBatch::kBatches; ++victim) {
    for (int bit = 0; bit < 6; ++bit) {
      MovedBatch r(index_interval_bytes, victim, bit);
      if (is_scrubbed) r.scrub();
      // The second pass meets what the first has cached: verified ranges, positions and rebuilt indexes.
      for (size_t turn = 0; turn < 2 * MovedBatch::kBatches; ++turn) {
        const size_t first = turn % MovedBatch::kBatches;
        CAPTURE(index_interval_bytes, is_scrubbed, bytes_max, victim, bit, turn);
        const Bytes got = r.read(r.written[first].base, bytes_max);
        Bytes expected;
        for (size_t i = first; i < MovedBatch::kBatches && expected.size() < got.size(); ++i)
          expected.insert(expected.end(), r.written[i].bytes.begin(), r.written[i].bytes.end());
        REQUIRE(got == expected);
        if (r.written[first].path != r.written[victim].path) REQUIRE_FALSE(got.empty());
      }
      CHECK(r.partition->damaged());
    }
  }
}

TEST_CASE("damage counts until it is deleted", "[cold]") {
  ColdRig r;
  r.config.log.segment_bytes = 1'500;
  r.lead();
  for (int i = 0; i < 6; ++i) {
    (void)r.append({.value_bytes = 500});
    r.run_all();
  }
  r.restart();
  const size_t batch = r.files.content(r.log_file()).size() / 2;
  r.files.flip_bit(r.log_file(), batch + batch / 2, 4);
  SECTION("found by a read") {
    r.cold = true;
    CHECK(r.fetch_cold(Offset(1)).code() == ErrorCode::kafka_storage_error);
    r.cold = false;
  }
  SECTION("found by the scrub") {
    const auto target = r.partition->scrub().target(Offset(0));
    REQUIRE(target);
    CHECK(r.partition->scrub().note_damage({Offset(0), batch, 2 * batch, "damaged"}, target->file));
  }
  CHECK(r.partition->damaged());
  REQUIRE(r.partition->retention().delete_records(Offset(1)).ok());
  CHECK(r.partition->damaged());
  REQUIRE(r.partition->retention().delete_records(Offset(2)).ok());
  CHECK_FALSE(r.partition->damaged());
}

TEST_CASE("what was verified and comes from the medium again is verified again", "[cold]") {
  ColdRig r;
  r.lead();
  for (int i = 0; i < 3; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  const size_t batch = r.files.content(r.log_file()).size() / 3;
  const auto rot = [&] {
    r.files.flip_bit(r.log_file(), 2 * batch + batch / 2, 4);
    r.cold = true;
  };
  SECTION("read by itself") {
    REQUIRE(r.fetch_cold(Offset(0)).ok());
    CHECK_FALSE(r.try_fetch(Offset(2))->cold);
    rot();
    CHECK(r.fetch_cold(Offset(2)).code() == ErrorCode::kafka_storage_error);
  }
  SECTION("read ahead, as a neighbour") {
    REQUIRE(r.fetch_cold(Offset(1)).ok());
    CHECK_FALSE(r.try_fetch(Offset(2))->cold);
    rot();
    REQUIRE(r.fetch_cold(Offset(0), 1).ok());
  }
  r.cold = false;
  CHECK(r.try_fetch(Offset(2))->cold);
}

TEST_CASE("a log that is cut while it is read is not damaged", "[cold]") {
  ColdRig r;
  r.lead();
  for (int i = 0; i < 3; ++i) (void)r.append({.value_bytes = 500});
  r.restart();
  r.cold = true;
  size_t reads = 0;
  size_t last = 0;  // the one of the records, without the lock
  r.files.fault = [&](test::DiskOp op, const std::string& path) {
    if (op != test::DiskOp::read || path != r.log_file() || ++reads != last) return ErrorCode::none;
    // Another one leads, and this one follows, while the disk is slow.
    r.partition->stop(ErrorCode::not_leader_or_follower);
    REQUIRE(r.partition->truncation().truncate_to(Offset(1), r.clock.now()).ok());
    return ErrorCode::none;
  };
  REQUIRE(r.fetch_cold(Offset(0)).ok());
  last = std::exchange(reads, 0);
  const auto cut = r.fetch_cold(Offset(0));
  REQUIRE(reads > last);
  CHECK(cut.code() == ErrorCode::not_leader_or_follower);
  CHECK(r.partition->usage().damages == 0);
}

TEST_CASE("indexes of closed segments are not loaded on the loop", "[cold]") {
  ColdRig r;
  r.config.log.segment_bytes = 2'000;
  r.lead();
  for (int i = 0; i < 40; ++i) (void)r.append({.value_bytes = 500});
  r.restart();  // keeps the newest in memory
  const uint64_t reads = r.files.reads;
  const auto asked = r.try_fetch(Offset(0));
  REQUIRE(asked.ok());
  CHECK(asked->cold);
  CHECK(r.files.reads == reads);
  const auto fetched = r.fetch_cold(Offset(0));
  REQUIRE(fetched.ok());
  CHECK(ColdRig::offsets_of(fetched->verified).front() == 0);
}

}  // namespace
}  // namespace millrace::partition
