#include "platform/streams/state/logged_store.h"

namespace millrace::streams {

LoggedStore::LoggedStore(const StoreSetting& setting)
    : setting_(setting),
      entries_(setting.backend, static_cast<uint16_t>(2 * setting.index), setting.spec.retain_duplicates),
      by_time_(setting.backend, static_cast<uint16_t>(2 * setting.index + 1)) {}

bool LoggedStore::flush() {
  if (!entries_.has_unlogged()) return false;
  entries_.flush([&](const StoreEntry& entry) {
    publish(entry);
    return true;
  });
  return true;
}

void LoggedStore::store() {
  const Bytes first = first_kept();
  entries_.store(first);
  by_time_.store(first);
}

void LoggedStore::reset(bool stored) {
  entries_.reset(stored);
  by_time_.reset(stored && setting_.spec.time_ordered);
}

void LoggedStore::write(ByteView key, std::optional<ByteView> value, int64_t timestamp) {
  // First, because `value` may be a view of the entry that the put overwrites.
  if (!setting_.coalesce && setting_.backend.status().ok())
    publish({.key = key, .value = value.value_or(ByteView()), .timestamp = timestamp, .deleted = !value});
  entries_.put(key, value, timestamp, setting_.coalesce);
}

void LoggedStore::log(ByteView changelog_key, const StoreEntry& entry) const {
  if (!setting_.changelog) return;
  setting_.changelog(setting_.index, changelog_key, entry.deleted ? std::nullopt : std::optional(entry.value),
                     entry.timestamp);
}

bool LoggedStore::listen(std::function<void(const StoreEntry&)> listener) {
  if (setting_.coalesce) listener_ = std::move(listener);
  return setting_.coalesce;
}

}  // namespace millrace::streams
