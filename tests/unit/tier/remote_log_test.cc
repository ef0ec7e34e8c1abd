#include "tier/remote_log.h"

#include "base/binary/endian.h"
#include "record/builder.h"
#include "record/control_batch.h"
#include "sim/world/object_store.h"
#include "support/catch.h"
#include "tier/manifest_edit.h"
#include "tier/object_names.h"

namespace millrace::tier {
namespace {

/// A partition with one record in each block, and four blocks in a page.
struct Tier {
  explicit Tier(const std::vector<int64_t>& timestamps, size_t cache_bytes = 1 << 20)
      : storage(store, clock, cache_bytes, nullptr) {
    uint64_t names = 0;
    const auto new_key = [&](std::string_view suffix) {
      return object_key("p/", 1, meta::kRootTimeline, ++names, suffix);
    };
    for (const int64_t timestamp : timestamps) {
      record::BatchBuilder builder;
      builder.append(timestamp, std::nullopt, as_bytes("value"));
      Bytes& batch = batches.emplace_back(builder.build());
      store_be(batch.data(), edit.state().end.v);
      NewObject piece{new_key(kPieceSuffix)};
      edit.append({Slice(batch)}, 0, piece);
      std::vector<NewObject> objects = edit.finish({}, PartitionId(0), true, 4, new_key);
      objects.push_back(piece);
      loop.in_tick([&] {
        for (const NewObject& object : objects)
          store.put(object.key, object.content, loop, [](const Status&) {});
      });
    }
    pass();
  }

  void pass() { scheduler.run_until(scheduler.now_us() + 30'000'000); }
  /// Runs `attempt` until it succeeds, which is counted in `successes`.
  void begin(const std::function<Status(const RemoteLog&)>& attempt) {
    loop.in_tick([&] {
      retry_while_pending(
          loop, 29'000,
          [this, attempt](const WaiterRef& waiter) {
            return attempt({storage, edit.state(), edit.state().end, waiter});
          },
          [this](const Status& status) { successes += status.ok(); });
    });
  }
  void begin_read(size_t at) {
    begin([this, at](const RemoteLog& log) -> Status {
      TRY_ASSIGN(const Batches read, log.read(Offset(static_cast<int64_t>(at)), 1, true));
      CHECK(to_bytes(read.bytes.view()) == batches[at]);
      return {};
    });
  }

  sim::Scheduler scheduler;
  sim::NodeClock clock{scheduler};
  sim::NodeLoop loop{scheduler};
  sim::SimObjectStore store{scheduler, sim::Dice(1)};
  RemoteStorage storage;
  ManifestEdit edit{{}, {}};
  std::vector<Bytes> batches;
  int successes = 0;
};

TEST_CASE("searches by time equal a plain scan, across pages and from every start") {
  sim::Dice dice(7);
  std::vector<int64_t> times(23);
  for (int64_t& time : times) time = dice.between(0, 50);
  Tier tier(times);
  for (auto start = times.begin(); start != times.end(); ++start) {
    tier.edit.state().start = Offset(start - times.begin());
    tier.begin([&](const RemoteLog& log) -> Status {
      TRY_ASSIGN(const int64_t greatest, log.max_data_timestamp());
      CHECK(greatest == *std::max_element(start, times.end()));
      for (int64_t wanted = 0; wanted <= 51; ++wanted) {
        TRY_ASSIGN(const std::vector<Bytes> found, log.first_batches_since(wanted, false));
        const auto first = std::find_if(start, times.end(), [&](int64_t time) { return time >= wanted; });
        REQUIRE(found.size() == (first == times.end() ? 0 : 1));
        if (!found.empty()) CHECK(found[0] == tier.batches[static_cast<size_t>(first - times.begin())]);
      }
      return {};
    });
    tier.pass();
  }
  CHECK(tier.successes == 23);
}

TEST_CASE("a later manifest shows whether it continues an earlier state, across pages") {
  const meta::TierHistory earlier = Tier({1, 2, 3}).edit.state().history;
  for (const int64_t first : {1, 100}) {
    Tier later({first, 2, 3, 4, 5, 6, 7, 8, 9, 10});
    later.edit.state().end = earlier.end;
    later.begin([&](const RemoteLog& log) -> Status {
      TRY_ASSIGN(const meta::TierHistory found, log.history());
      CHECK(found.last_crc == earlier.last_crc);
      CHECK(found.matches(earlier) == (first == 1));
      return {};
    });
    later.pass();
    CHECK(later.successes == 1);
  }
}

TEST_CASE("a block lists an aborted transaction that began earlier, unless its batches contradict that") {
  const ProducerId producer(7);
  const auto marker = [&](bool commit) {
    return record::build_marker({producer, ProducerEpoch(0), commit}, 0);
  };
  const auto data = [](record::BatchOptions options) {
    record::BatchBuilder builder(options);
    builder.append(0, std::nullopt, as_bytes("value"));
    return builder.build();
  };
  const Bytes own =
      data({.producer_id = producer, .producer_epoch = ProducerEpoch(0), .transactional = true});
  using List = std::vector<log::AbortedTxn>;
  const auto txn = [&](int64_t first, int64_t last) { return List{{producer, Offset(first), Offset(last)}}; };
  const auto listed_with = [&](Bytes batch, List local = {}) {
    record::set_base_offset(batch, Offset(5));
    return overlapping_aborts({Slice(std::move(batch)), std::move(local)}, txn(0, 100));
  };

  CHECK(listed_with(data({})) == txn(0, 6));
  CHECK(listed_with(data({}), txn(0, 100)) == txn(0, 100));
  CHECK(listed_with(marker(false)) == txn(0, 5));
  CHECK(listed_with(own, txn(5, 9)) == txn(0, 9));
  CHECK(listed_with(own).empty());
  CHECK(listed_with(marker(true)).empty());
  CHECK(listed_with(record::build_control_batch(record::ControlType::seal, {}, 0)).empty());
}

TEST_CASE("readers share downloads, and each object is read once") {
  Tier tier(std::vector<int64_t>(21));
  for (size_t reader = 0; reader < 42; ++reader) tier.begin_read(reader / 2);
  tier.pass();
  CHECK(tier.successes == 42);
  CHECK(tier.store.gets == 21 + 5 + 1);  // blocks, pages and the manifest
}

TEST_CASE("more readers than fit in the cache take turns") {
  Tier tier(std::vector<int64_t>(40), 64 << 10);
  for (size_t reader = 0; reader < 40; ++reader) tier.begin_read(reader);
  tier.pass();
  CHECK(tier.successes == 40);
}

TEST_CASE("a changed or shortened manifest is rejected") {
  const Bytes whole = Manifest{{{.range = {"a", 0, 1, 2}, .end = Offset(1)}}}.encode();
  REQUIRE(Manifest::decode(Slice(whole)).ok());
  for (size_t at = 0; at < whole.size(); ++at) {
    Bytes changed = whole;
    changed[at] ^= 4;
    CHECK(Manifest::decode(Slice(changed)).code() == ErrorCode::corrupt);
    CHECK(Manifest::decode(Slice(whole).sub(0, at)).code() == ErrorCode::corrupt);
  }
}

}  // namespace
}  // namespace millrace::tier
