// Random operations on the stores and on sorted maps, with commits, checkpoints and crashes in between.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <random>

#include "platform/streams/state/state_backend.h"
#include "platform/streams/state/state_directory.h"
#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::streams {
namespace {

class StateModel {
 public:
  StateModel(uint32_t seed, StateDirectory* directory) : random_(seed), directory_(directory) {
    options_ = {.cache_bytes = seed % 3 == 0 ? 1'000'000u : 20'000u,
                .coalesce = seed % 2 == 0,
                .checkpoint_records = 900};
    for (const StoreKind kind :
         {StoreKind::key_value, StoreKind::window, StoreKind::session, StoreKind::window})
      specs_.push_back({fmt::format("{}-{}", seed, specs_.size()), kind, kRetentionMs,
                        specs_.size() == kDuplicates, seed % 4 < 2});
    crash();
  }

  void step() {
    now_ += 100;
    const size_t store = below(specs_.size());
    const size_t choice = below(1000);
    if (choice < 3) return crash();
    if (choice < 20) return commit();
    if (choice < 650) return put(store, some_id(store), store != kDuplicates && below(3) == 0);
    if (choice < 850) return check_get(store % kDuplicates);
    if (store == kKeys) return check_key_range();
    choice < 970 ? check_times_of_key(store) : check_all_times(store);
  }

 private:
  static constexpr size_t kKeys = 0, kWindows = 1, kSessions = 2, kDuplicates = 3;
  static constexpr int64_t kRetentionMs = 100'000;

  struct Id {
    int64_t time = 0;
    std::string key;
    int64_t suffix = 0;  // start of a session, arrival of a duplicate
    auto operator<=>(const Id&) const = default;
  };
  struct Logged {
    Bytes key;
    std::optional<Bytes> value;
    int64_t timestamp;
  };
  struct Content {
    std::map<Id, std::string> rows;  // as text()
    int64_t latest = -1;
    size_t log_end = 0;
  };
  using Rows = std::vector<std::string>;

  size_t below(size_t limit) { return random_() % limit; }
  int64_t some_time() {
    return std::max<int64_t>(0, now_ / 10'000 - static_cast<int64_t>(below(13))) * 10'000;
  }
  std::string some_key(size_t store) {
    std::string key(below(5) == 0 ? 130 : 0, 'k');
    for (size_t size = below(store == kKeys ? 6 : 3); size > 0; --size) key += "\0a\xff"[below(3)];
    return key;
  }
  Id some_id(size_t store) {
    Id id{store == kKeys ? 0 : some_time(), some_key(store)};
    id.suffix = store == kDuplicates ? now_ : store == kSessions && below(2) == 0 ? id.time : 0;
    return id;
  }

  static std::string text(const StoreEntry& e) {
    return fmt::format("{} {} {} {} {}", as_text(e.key), e.start, e.end, as_text(e.value), e.timestamp);
  }
  static std::string text(size_t store, const Id& id, StoredValue v) {
    if (store == kSessions) return text({as_bytes(id.key), v.value, v.timestamp, id.suffix, id.time});
    return text({as_bytes(id.key), v.value, v.timestamp, id.time});
  }
  Rows expected(size_t store, const std::function<bool(const Id&)>& wanted) const {
    Rows rows;
    for (const auto& [id, row] : model_[store].rows)
      if (wanted(id)) rows.push_back(row);
    return rows;
  }

  void put(size_t store, const Id& id, bool erase) {
    Content& content = model_[store];
    // A coalesced put and deletion of the latest window leave no record from which its time could be restored.
    if (erase && store != kKeys && id.time == content.latest) return;
    const Bytes bytes(below(below(300) == 0 ? 70'000 : 30), static_cast<uint8_t>('a' + now_ / 100 % 26));
    const std::optional<ByteView> value = erase ? std::nullopt : std::optional<ByteView>(bytes);
    if (store == kKeys)
      state_->key_value(store).put(as_bytes(id.key), value, now_);
    else if (store == kSessions)
      state_->session(store).put(as_bytes(id.key), id.suffix, id.time, value, now_);
    else
      state_->window(store).put(as_bytes(id.key), id.time, value, now_);
    content.rows.erase(id);
    if (erase) return;
    content.rows[id] = text(store, id, {bytes, now_});
    content.latest = std::max(content.latest, id.time);
    content.rows.erase(content.rows.begin(),
                       content.rows.lower_bound({content.latest - kRetentionMs + 1, ""}));
  }

  void check_get(size_t store) {
    const Id id = some_id(store);
    const ByteView key = as_bytes(id.key);
    const auto found = store == kKeys      ? state_->key_value(store).get(key)
                       : store == kWindows ? state_->window(store).get(key, id.time)
                                           : state_->session(store).get(key, id.suffix, id.time);
    const auto row = model_[store].rows.find(id);
    REQUIRE((found ? text(store, id, *found) : "") == (row == model_[store].rows.end() ? "" : row->second));
  }

  void check_key_range() {
    const std::string from = some_key(kKeys), to = some_key(kKeys);
    const bool by_prefix = below(2) == 0, consume = below(8) == 0;
    const Rows wanted = expected(kKeys, [&](const Id& id) {
      return by_prefix ? id.key.starts_with(from) : from <= id.key && id.key < to;
    });
    KeyValueStore& store = state_->key_value(kKeys);
    Rows rows;
    const auto visit = [&](const StoreEntry& entry) {
      rows.push_back(text(entry));
      if (!consume) return true;
      put(kKeys, {0, std::string(as_text(entry.key))}, below(8) != 0);
      store.scan(as_bytes(some_key(kKeys)), std::nullopt, [](const StoreEntry&) { return false; });
      return true;
    };
    by_prefix ? store.scan_prefix(as_bytes(from), visit) : store.scan(as_bytes(from), as_bytes(to), visit);
    REQUIRE(rows == wanted);
  }

  void check_times_of_key(size_t store) {
    const std::string key = some_key(store);
    const int64_t from = below(4) == 0 ? INT64_MIN : some_time(),
                  to = below(4) == 0 ? INT64_MAX : some_time();
    const bool descending = store != kSessions && below(2) == 0;
    const Rows wanted = expected(store, [&](const Id& id) {
      return id.key == key && id.time >= from && (store == kSessions ? id.suffix : id.time) <= to;
    });
    Rows rows;
    const auto visit = [&](const StoreEntry& entry) {
      rows.insert(descending ? rows.begin() : rows.end(), text(entry));
      if (store == kWindows && below(3) == 0) put(store, {entry.start, key}, below(2) == 0);
      return true;
    };
    if (store == kSessions)
      state_->session(store).scan(as_bytes(key), from, to, visit);
    else
      state_->window(store).scan(as_bytes(key), from, to,
                                 descending ? ScanOrder::descending : ScanOrder::ascending, visit);
    REQUIRE(rows == wanted);
  }

  void check_all_times(size_t store) {
    const int64_t from = some_time(), to = some_time();
    Rows wanted = expected(store, [&](const Id& id) { return from <= id.time && id.time <= to; });
    Rows rows;
    Bytes resume;
    for (bool paused = true; std::exchange(paused, false);) {
      const auto visit = [&](const StoreEntry& entry) {
        rows.push_back(text(entry));
        paused = below(10) == 0;
        return !paused;
      };
      store == kSessions ? state_->session(store).scan_all(from, to, visit, &resume)
                         : state_->window(store).scan_all(from, to, visit, &resume);
    }
    if (!specs_[store].time_ordered)
      for (Rows* list : {&rows, &wanted}) std::sort(list->begin(), list->end());
    REQUIRE(rows == wanted);
  }

  void commit() {
    REQUIRE(state_->flush().ok());
    for (size_t store = 0; store < specs_.size(); ++store) {
      model_[store].log_end = logs_[store].size();
      state_->set_position(store, std::ssize(logs_[store]));
    }
    committed_ = model_;
    REQUIRE(state_->checkpoint(Checkpoint::if_due).ok());
    REQUIRE_FALSE(state_->full());
  }

  /// Everything after the last commit is lost, as in an aborted transaction.
  void crash() {
    state_.reset();
    state_ = *(directory_ ? directory_->open_task("a", "0_0", specs_, options_)
                          : TaskState::open(memory_, specs_, options_));
    const bool wiped = below(6) == 0;
    if (wiped) REQUIRE(state_->wipe().ok());
    state_->set_changelog(
        [this](size_t store, ByteView key, std::optional<ByteView> value, int64_t timestamp) {
          logs_[store].push_back(
              {to_bytes(key), value ? std::optional(to_bytes(*value)) : std::nullopt, timestamp});
        });
    model_ = committed_;
    int64_t replayed = 0;
    for (size_t store = 0; store < specs_.size(); ++store) {
      logs_[store].resize(model_[store].log_end);
      for (auto at = logs_[store].begin() + state_->position(store); at != logs_[store].end();
           ++at, ++replayed)
        state_->restore(store, at->key, at->value, at->timestamp);
    }
    if (!wiped) REQUIRE(replayed < options_.checkpoint_records);
    commit();
  }

  std::mt19937 random_;
  StateDirectory* directory_;
  std::shared_ptr<StateBackend> memory_ = make_memory_backend();
  std::vector<StoreSpec> specs_;
  StateOptions options_;
  std::unique_ptr<TaskState> state_;
  std::array<Content, 4> model_;
  std::array<Content, 4> committed_;
  std::array<std::vector<Logged>, 4> logs_;
  int64_t now_ = 0;
};

TEST_CASE("state: stores agree with a model through checkpoints and crashes") {
  const io::TempDirectory folder;
  const auto directory = *StateDirectory::open(folder.path(), "service");
  const char* more = std::getenv("MILLRACE_STATE_SEEDS");
  for (uint32_t seed = 0; seed < (more ? std::stoul(more) : 8); ++seed) {
    CAPTURE(seed);
    StateModel model(seed, seed % 8 < 4 ? directory.get() : nullptr);
    for (int i = 0; i < 4000; ++i) model.step();
  }
}

}  // namespace
}  // namespace millrace::streams
