// An object store (io/object_store.h) for the tasks on one loop.
#pragma once

#include "io/object_store.h"
#include "tier/remote_log.h"
#include "tier/task.h"

namespace millrace::tier {

/// Cheap to copy. Await the results of its functions at once.
struct Store {
  using Objects = std::vector<io::ObjectListing::Object>;

  io::Loop& loop;
  io::ObjectStore& objects;

  Callback<> put(std::string key, Payload content) const;
  Callback<Slice> get(std::string key, uint64_t position, size_t size,
                      io::ObjectStore::Check check = {}) const;
  /// Verifies the checksum. Unlike a cache, it shows what the store has now.
  Callback<Slice> get(const meta::ObjectRange& range) const;
  Callback<io::ObjectListing> list(std::string folder, std::string after) const;
  /// All pages of the listing, sorted by key. Error also: limit_exceeded.
  Task<Objects> list_all(std::string folder, std::string after = {}) const;
  /// See retry_while_pending().
  Callback<> read_cached(std::function<Status(const WaiterRef&)> attempt, int64_t timeout_ms = 60'000) const;
};

/// Several at a time.
Task<> remove_objects(Store store, std::vector<std::string> keys);

/// Through the cache.
Task<std::shared_ptr<const Manifest>> read_manifest(Store store, const RemoteStorage& storage,
                                                    meta::ObjectRange range);

}  // namespace millrace::tier
