// What the three kinds of stores have in common, and what TaskState needs of them.
#pragma once

#include <array>

#include "platform/streams/state/cached_map.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {

/// The numbers that a checkpoint holds for each store.
struct StoreProgress {
  int64_t position = 0;
  int64_t latest_time = -1;  // the greatest window start or session end
  int64_t sequence = 0;      // of the last entry, if the store retains duplicates
  ChangelogMark mark;

  auto fields() {
    return std::array{&position, &latest_time, &sequence, &mark.offset, &mark.checksum, &mark.complete_ms};
  }
};

/// All references are to parts of the TaskState.
struct StoreSetting {
  const StoreSpec& spec;
  size_t index;
  bool coalesce;
  StateBackend& backend;
  const ChangelogWriter& changelog;
};

class LoggedStore {
 public:
  explicit LoggedStore(const StoreSetting& setting);
  virtual ~LoggedStore() = default;

  /// This object as KeyValueStore, WindowStore or SessionStore.
  virtual StateStore& interface() = 0;
  virtual void restore(ByteView key, std::optional<ByteView> value, int64_t timestamp) = 0;
  /// Returns whether there was anything to flush.
  virtual bool flush();
  /// Adds the changes since the last call to the backend's batch.
  void store();
  /// See CachedMap::reset().
  virtual void reset(bool stored);

  StoreProgress& progress() { return progress_; }
  void limit_expiry(int64_t time_ms) { expiry_limit_ms_ = time_ms; }
  bool has_unstored() const { return entries_.has_unstored() || by_time_.has_unstored(); }
  CachedMap& entries() { return entries_; }
  size_t cached_bytes() const { return entries_.cached_bytes() + by_time_.cached_bytes(); }
  /// The part of cached_bytes() that would probably be read from the backend again.
  virtual size_t reused_bytes() const { return entries_.loaded_bytes(); }

 protected:
  /// Calls log() and notify() for an entry of `entries_`.
  virtual void publish(const StoreEntry& entry) = 0;
  /// The keys before this one have expired in both maps.
  virtual Bytes first_kept() const { return {}; }

  /// Writes to `entries_`, and publishes the entry now or at the next flush.
  void write(ByteView key, std::optional<ByteView> value, int64_t timestamp);
  void log(ByteView changelog_key, const StoreEntry& entry) const;
  bool listen(std::function<void(const StoreEntry&)> listener);
  void notify(const StoreEntry& entry) const {
    if (listener_) listener_(entry);
  }

  const StoreSetting setting_;
  StoreProgress progress_;
  int64_t expiry_limit_ms_ = INT64_MAX;
  CachedMap entries_;
  CachedMap by_time_;  // empty unless StoreSpec::time_ordered

 private:
  std::function<void(const StoreEntry&)> listener_;
};

std::unique_ptr<LoggedStore> make_key_value_store(const StoreSetting& setting);
std::unique_ptr<LoggedStore> make_window_store(const StoreSetting& setting);
std::unique_ptr<LoggedStore> make_session_store(const StoreSetting& setting);

}  // namespace millrace::streams
