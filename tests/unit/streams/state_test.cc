#include <fmt/format.h>

#include <fstream>

#include "platform/streams/state/state_backend.h"
#include "platform/streams/state/state_directory.h"
#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::streams {
namespace {

TEST_CASE("state: a flush publishes the last value of each key, also of those that listeners write") {
  const auto state = TaskState::in_memory({{"first"}, {"second"}}, {.coalesce = true});
  std::string log;
  state->set_changelog([&](size_t store, ByteView key, std::optional<ByteView> value, int64_t timestamp) {
    log += fmt::format("{}:{}={}@{} ", store, as_text(key), value ? as_text(*value) : "null", timestamp);
  });
  KeyValueStore& second = state->key_value(1);
  REQUIRE(
      second.on_flush([&](const StoreEntry& e) { state->key_value(0).put(e.value, e.key, e.timestamp); }));
  second.put(as_bytes("k"), as_bytes("old"), 1);
  second.put(as_bytes("brief"), as_bytes("x"), 2);
  second.put(as_bytes("k"), as_bytes("new"), 3);
  second.put(as_bytes("brief"), std::nullopt, 4);
  CHECK(log.empty());
  REQUIRE(state->flush().ok());
  CHECK(log == "1:k=new@3 0:new=k@3 ");
}

TEST_CASE("state: expired windows leave the backend") {
  const auto backend = make_memory_backend();
  const auto state = *TaskState::open(backend, {{"windows", StoreKind::window, 120'000, false, true}}, {});
  for (int64_t minute = 0; minute < 100; ++minute) {
    state->window(0).put(as_bytes("k"), minute * 60'000, as_bytes("v"), 0);
    REQUIRE(state->checkpoint(Checkpoint::now).ok());
  }
  const auto cursor = backend->cursor();
  cursor->start({}, as_bytes("\xff"), ScanOrder::ascending);
  int pairs = 0;
  while (cursor->next()) ++pairs;
  CHECK(pairs == 6);  // three segments, each with its entry in the order of time
}

TEST_CASE("state: a scan in the order of time does not fill the cache") {
  const auto state =
      TaskState::in_memory({{"windows", StoreKind::window, 1000, false, true}}, {.cache_bytes = 1});
  for (int64_t start = 0; start < 100; ++start) state->window(0).put(as_bytes("k"), start, as_bytes("v"), 0);
  REQUIRE(state->checkpoint(Checkpoint::now).ok());
  int found = 0;
  state->window(0).scan_all(0, 99,
                            [&](const StoreEntry& e) { return as_text(e.value) == "v" && ++found > 0; });
  CHECK(found == 100);
  CHECK(state->cached_bytes() == 0);
}

TEST_CASE("state: a merged session is logged before the deletion of its parts") {
  const auto state = TaskState::in_memory({{"sessions", StoreKind::session}}, {.coalesce = true});
  std::string log;
  state->set_changelog([&](size_t, ByteView, std::optional<ByteView> value, int64_t) {
    log += fmt::format("{} ", value ? as_text(*value) : "null");
  });
  SessionStore& sessions = state->session(0);
  sessions.put(as_bytes("k"), 1, 1, as_bytes("a"), 1);
  REQUIRE(state->flush().ok());
  sessions.put(as_bytes("k"), 1, 1, std::nullopt, 2);
  sessions.put(as_bytes("k"), 1, 2, as_bytes("ab"), 2);
  REQUIRE(state->flush().ok());
  CHECK(log == "a ab null ");
}

TEST_CASE("state: a directory is refused with the way out") {
  const io::TempDirectory folder;
  const auto check_refusal = [&](std::string_view service, std::string_view reason) {
    const auto opened = StateDirectory::open(folder.path(), service);
    REQUIRE_FALSE(opened.ok());
    CAPTURE(opened.error().message);
    CHECK(opened.error().message.contains(fmt::format("{} {}: set state.dir", folder.path(), reason)));
  };
  std::filesystem::create_directory(folder.at("photos"));
  check_refusal("one", "has files of another program");
  std::filesystem::remove(folder.at("photos"));
  auto first = *StateDirectory::open(folder.path(), "one");
  check_refusal("one", "is in use by another process");
  first.reset();
  check_refusal("two", "belongs to the service 'one', not to 'two'");
  CHECK(StateDirectory::open(folder.path(), "one").ok());
  std::ofstream(folder.at("millrace-state.properties")) << "version=7\nservice.id=one\n";
  check_refusal("one", "has format version 7, but this program reads version 1");
}

TEST_CASE("state: the files of a task") {
  const io::TempDirectory folder;
  const auto directory = *StateDirectory::open(folder.path(), "service");
  const auto open_task = [&](const char* origin = "") {
    return directory->open_task("app", "0_1", {{"store"}}, {.origin = origin});
  };
  const auto table_file = [&] {
    for (const auto& file : std::filesystem::directory_iterator(folder.at("app/0_1")))
      if (file.path().extension() == ".sst") return file.path();
    return std::filesystem::path();
  };
  auto state = *open_task();
  const ByteView key = as_bytes("k");
  state->key_value(0).put(key, Bytes(10'000, 'v'), 1);  // fills the first block of the file
  state->set_position(0, 5);
  REQUIRE(state->checkpoint(Checkpoint::now).ok());
  CHECK(directory->applications() == std::vector<std::string>{"app"});
  CHECK(directory->tasks("app") == std::vector<std::string>{"0_1"});
  CHECK(open_task().code() == ErrorCode::already_exists);
  CHECK(directory->remove_application("app").code() == ErrorCode::already_exists);
  CHECK(directory->remove_task("app", "..").code() == ErrorCode::invalid_argument);
  state.reset();

  bool kept = false;
  SECTION("survive a crash at the end of a checkpoint") {
    std::filesystem::create_hard_link(table_file(), folder.at("app/0_1/batch"));
    state = *open_task();
    state->key_value(0).put(as_bytes("other"), key, 2);
    CHECK(state->checkpoint(Checkpoint::now).ok());
    kept = true;
  }
  SECTION("are discarded for other changelogs") {
    CHECK(open_task("other").ok());
  }
  SECTION("are discarded if one is missing") {
    std::filesystem::remove(table_file());
  }
  SECTION("are discarded after a read has found damage") {
    std::fstream(table_file()).seekp(100) << "damage";
    state = *open_task();
    state->set_changelog([](size_t, ByteView, std::optional<ByteView>, int64_t) { FAIL("logged"); });
    CHECK_FALSE(state->key_value(0).get(key));
    state->key_value(0).put(key, key, 2);
    CHECK(state->flush().code() == ErrorCode::corrupt);
    CHECK(state->checkpoint(Checkpoint::now).code() == ErrorCode::corrupt);
  }
  SECTION("can be removed") {
    CHECK(directory->remove_application("app").ok());
  }
  state.reset();
  state = *open_task();
  CHECK(state->position(0) == (kept ? 5 : 0));
  CHECK(state->key_value(0).get(key).has_value() == kept);
}

TEST_CASE("state: keys that are not cached are read ahead") {
  constexpr size_t kKeys = 250 * kExpectedMax;
  const io::TempDirectory folder;
  const auto directory = *StateDirectory::open(folder.path(), "service");
  const auto state = *directory->open_task("app", "0_1", {{"store"}}, {.cache_bytes = 1});
  KeyValueStore& store = state->key_value(0);
  std::vector<std::string> keys(kKeys), expected(kKeys, "none");
  std::vector<StateStore::Probe> probes;
  for (size_t i = 0; i < kKeys; ++i)
    probes.push_back({as_bytes(keys[i] = std::to_string(i * 7919 % kKeys)), 0});
  // Each round but the last becomes a file. Those of 5 and 7 delete.
  for (const size_t step : {2u, 3u, 5u, 11u, 13u, 17u, 7u}) {
    REQUIRE(state->checkpoint(Checkpoint::now).ok());
    for (size_t i = 0; i < kKeys; i += step) {
      const bool deletes = step == 5 || step == 7;
      expected[i] = deletes ? "none" : fmt::format("{} in round {}", i, step);
      store.put(probes[i].key, deletes ? std::nullopt : std::optional(as_bytes(expected[i])), 1);
    }
  }
  state->set_cache_bytes(1 << 20);
  const auto announce = [&](size_t first) {
    size_t end = first;
    state->read_ahead([&](size_t records) {
      for (; end < std::min(kKeys, first + records); ++end) store.prefetch({&probes[end], 1});
    });
    return end;
  };

  SECTION("with their latest values") {
    for (size_t i = 0; i < kKeys;) {
      const size_t end = announce(i);
      const size_t cached = state->cached_bytes();
      REQUIRE(end > i);
      for (; i < end; ++i) {
        const std::optional<StoredValue> found = store.get(probes[i].key);
        REQUIRE((found ? as_text(found->value) : "none") == expected[i]);
      }
      CHECK(state->cached_bytes() == cached);
    }
  }
  SECTION("but not for long if a filter drops most records") {
    size_t i = 0;
    for (size_t end = announce(0); end > i; end = announce(i)) {
      for (; i < end; ++i) {
        if (i % kExpectedMax == 0) store.get(probes[i].key);
      }
    }
    CHECK(i < 15 * kExpectedMax);
  }
  SECTION("and only as long as their values fit") {
    const Bytes large(10'000, 'x');
    for (size_t i = 0; i < 400; ++i) store.put(probes[i].key, large, 2);
    REQUIRE(state->checkpoint(Checkpoint::now).ok());
    for (size_t i = 400; i < kKeys; ++i) store.get(probes[i].key);
    REQUIRE(announce(0) * large.size() > (1 << 20));
    CHECK_FALSE(state->full());
    for (size_t i = 0; i < 400; ++i) REQUIRE(store.get(probes[i].key)->value.size() == large.size());
  }
}

TEST_CASE("state: a cache grows within the shared memory, if keys return") {
  constexpr size_t kOwnBytes = 10'000;
  const auto fillings = [](service::Budget& shared, int keys, size_t bytes_max) {
    const auto state = TaskState::in_memory({{"store"}}, {.cache_bytes = kOwnBytes, .shared_cache = &shared});
    int count = 0;
    for (int i = 0; i < 20'000; ++i) {
      const std::string key = std::to_string(i % keys);
      const std::optional<StoredValue> found = state->key_value(0).get(as_bytes(key));
      REQUIRE((found ? found->timestamp : -1) == std::max(i - keys, -1));
      state->key_value(0).put(as_bytes(key), as_bytes("value"), i);
      count += state->full();
      REQUIRE(state->checkpoint(Checkpoint::if_due).ok());
      REQUIRE(state->cached_bytes() <= bytes_max);
    }
    return count;
  };
  service::Budget shared(100'000);
  CHECK(fillings(shared, 20'000, kOwnBytes) > 100);
  CHECK(fillings(shared, 5'000, kOwnBytes + 100'000) > 50);
  for (int task = 0; task < 3; ++task) CHECK(fillings(shared, 1'000, kOwnBytes + 100'000) < 15);
}

}  // namespace
}  // namespace millrace::streams
