// The last key of each checkpoint is ff ff. Its value is a text that describes the origin and the stores,
// followed by the numbers (int64) of the StoreProgress of each store.
#include "platform/streams/state/task_state.h"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "platform/streams/state/logged_store.h"

namespace millrace::streams {
namespace {

constexpr uint8_t kCheckpointKey[] = {0xff, 0xff};
constexpr size_t kTaskStoresMax = 10'000;
constexpr size_t kTaskCacheBytesMax = size_t{4} << 30;
// A cache grows if at least this share of it is needed again. Keys that never return gain nothing from more.
constexpr size_t kReusedShare = 4;

class CachedTaskState final : public TaskState {
 public:
  CachedTaskState(std::shared_ptr<StateBackend> backend, std::vector<StoreSpec> store_specs,
                  StateOptions options)
      : backend_(std::move(backend)), specs_(std::move(store_specs)), options_(std::move(options)) {
    description_ = options_.origin;
    for (const StoreSpec& spec : specs_) {
      const StoreSetting setting{spec, stores_.size(), options_.coalesce && !spec.retain_duplicates,
                                 *backend_, changelog_};
      stores_.push_back(spec.kind == StoreKind::key_value ? make_key_value_store(setting)
                        : spec.kind == StoreKind::window  ? make_window_store(setting)
                                                          : make_session_store(setting));
      description_ += fmt::format("\n{} {} {} {} {}", spec.name, static_cast<int>(spec.kind),
                                  spec.retention_ms, spec.retain_duplicates, spec.time_ordered);
    }
  }

  Status load() {
    const std::optional<ByteView> saved = backend_->get(kCheckpointKey);
    if (!saved) return status();
    const size_t count = StoreProgress().fields().size();
    const size_t size = description_.size() + stores_.size() * count * sizeof(int64_t);
    // State of another origin, or for other stores, is dropped and then restored from the changelogs.
    if (saved->size() != size || !as_text(*saved).starts_with(description_)) return wipe();
    const uint8_t* at = saved->data() + description_.size();
    for (const auto& store : stores_)
      for (size_t i = 0; i < count; ++i)
        *store->progress().fields()[i] = load_be<int64_t>(std::exchange(at, at + sizeof(int64_t)));
    stored_ = true;
    drop_caches();
    return {};
  }

  ~CachedTaskState() override { drop_caches(); }

  const std::vector<StoreSpec>& specs() const override { return specs_; }
  KeyValueStore& key_value(size_t store) override {
    return static_cast<KeyValueStore&>(of_kind(store, StoreKind::key_value));
  }
  WindowStore& window(size_t store) override {
    return static_cast<WindowStore&>(of_kind(store, StoreKind::window));
  }
  SessionStore& session(size_t store) override {
    return static_cast<SessionStore&>(of_kind(store, StoreKind::session));
  }

  void read_ahead(const std::function<void(size_t)>& announce) override {
    const auto wants = [](const auto& store) { return store->entries().wants_read_ahead(); };
    if (std::ranges::none_of(stores_, wants) || full()) return;
    // If the keys filled the cache, it would be emptied before they are used.
    const size_t room_bytes = (cache_bytes() - cached_bytes()) / 2 / stores_.size();
    size_t records = SIZE_MAX;
    for (const auto& store : stores_) {
      if (const size_t keys = store->entries().begin_read_ahead(room_bytes))
        records = std::min(records, keys);
    }
    if (records == SIZE_MAX) return;
    announce(records);
    for (const auto& store : stores_) store->entries().read_ahead();
  }

  void set_changelog(ChangelogWriter writer) override { changelog_ = std::move(writer); }
  Status flush() override {
    for (bool again = true; again;) {  // a listener may write to a store that was flushed already
      again = false;
      for (const auto& store : stores_) again |= store->flush();
    }
    return status();
  }
  const Status& status() const override { return backend_->status(); }

  void restore(size_t store, ByteView key, std::optional<ByteView> value, int64_t timestamp) override {
    stores_[store]->restore(key, value, timestamp);
  }
  int64_t position(size_t store) const override { return stores_[store]->progress().position; }
  void set_position(size_t store, int64_t offset) override {
    advance_ += std::abs(offset - position(store));
    stores_[store]->progress().position = offset;
  }

  ChangelogMark& mark(size_t store) override { return stores_[store]->progress().mark; }
  int64_t latest_time(size_t store) const override { return stores_[store]->progress().latest_time; }

  void limit_expiry(int64_t time_ms) override {
    for (const auto& store : stores_) store->limit_expiry(time_ms);
  }

  Status checkpoint(Checkpoint when) override {
    TRY(status());
    const bool was_full = full();
    if (when == Checkpoint::if_due && !was_full && advance_ < options_.checkpoint_records) return {};
    if (advance_ > 0 || std::ranges::any_of(stores_, &LoggedStore::has_unstored)) {
      for (const auto& store : stores_) store->store();
      backend_->put(kCheckpointKey, checkpoint_value());
      backend_->commit();
      TRY(status());
      stored_ = true;
      advance_ = 0;
    }
    // Dropping everything needs no bookkeeping for each access. It costs one read for each frequent key.
    if (was_full && !grow_cache()) drop_caches();
    return {};
  }

  Status wipe() override {
    stored_ = false;
    advance_ = 0;
    drop_caches();
    for (const auto& store : stores_) store->progress() = {};
    backend_->clear();
    return status();
  }

  bool full() const override { return cached_bytes() > cache_bytes(); }
  size_t cached_bytes() const override {
    size_t sum = 0;
    for (const auto& store : stores_) sum += store->cached_bytes();
    return sum;
  }
  void set_cache_bytes(size_t bytes) override { options_.cache_bytes = bytes; }

 private:
  StateStore& of_kind(size_t store, StoreKind kind) {
    ASSERT(store < specs_.size() && specs_[store].kind == kind);
    return stores_[store]->interface();
  }

  size_t cache_bytes() const { return std::min(options_.cache_bytes + borrowed_bytes_, kTaskCacheBytesMax); }

  bool grow_cache() {
    size_t reused = 0;
    for (const auto& store : stores_) reused += store->reused_bytes();
    if (options_.shared_cache == nullptr || reused < cached_bytes() / kReusedShare) return false;
    const size_t wanted = borrowed_bytes_ + cached_bytes() / 2;
    borrowed_ = options_.shared_cache->take(wanted);
    if (options_.shared_cache->exhausted()) return false;
    borrowed_bytes_ = wanted;
    return !full();
  }

  // An empty cache needs no shared memory, so the other tasks get their turn.
  void drop_caches() {
    for (const auto& store : stores_) store->reset(stored_);
    // The allocator would keep the memory for this thread, where no other query can use it.
    if (std::exchange(borrowed_bytes_, 0) > 0) ::malloc_trim(0);
    borrowed_.reset();
  }

  Bytes checkpoint_value() const {
    Bytes value = to_bytes(description_);
    value.resize(value.size() + stores_.size() * StoreProgress().fields().size() * sizeof(int64_t));
    uint8_t* at = value.data() + description_.size();
    for (const auto& store : stores_)
      for (const int64_t* field : store->progress().fields())
        store_be(std::exchange(at, at + sizeof(int64_t)), *field);
    return value;
  }

  std::shared_ptr<StateBackend> backend_;
  std::vector<StoreSpec> specs_;
  StateOptions options_;
  std::string description_;
  ChangelogWriter changelog_;
  std::vector<std::unique_ptr<LoggedStore>> stores_;
  service::Budget::Lease borrowed_;
  size_t borrowed_bytes_ = 0;
  bool stored_ = false;  // the backend has a checkpoint
  int64_t advance_ = 0;  // of the positions since the last checkpoint
};

}  // namespace

std::unique_ptr<TaskState> TaskState::in_memory(std::vector<StoreSpec> specs, StateOptions options) {
  return *open(make_memory_backend(), std::move(specs), std::move(options));
}

Result<std::unique_ptr<TaskState>> TaskState::open(std::shared_ptr<StateBackend> backend,
                                                   std::vector<StoreSpec> specs, StateOptions options) {
  if (specs.size() > kTaskStoresMax) return Error(ErrorCode::limit_exceeded, "the task has too many stores");
  auto state = std::make_unique<CachedTaskState>(std::move(backend), std::move(specs), std::move(options));
  TRY(state->load());
  return std::unique_ptr<TaskState>(std::move(state));
}

}  // namespace millrace::streams
