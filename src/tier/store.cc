#include "tier/store.h"

#include <algorithm>

namespace millrace::tier {
namespace {

constexpr size_t kListedObjectsMax = 1'000'000;
constexpr size_t kRemovalsAtOnce = 8;

}  // namespace

Callback<> Store::put(std::string key, Payload content) const {
  return Callback<>([this, key = std::move(key), content = std::move(content)](Done<void> done) mutable {
    objects.put(std::move(key), std::move(content), loop, std::move(done));
  });
}

Callback<Slice> Store::get(std::string key, uint64_t position, size_t size,
                           io::ObjectStore::Check check) const {
  return Callback<Slice>(
      [this, key = std::move(key), position, size, check = std::move(check)](Done<Slice> done) {
        if (size == 0 || size > kRangeBytesMax)
          return done(Error(ErrorCode::corrupt, "its size is impossible"));
        objects.get(key, position, size, check, loop, std::move(done));
      });
}

Callback<Slice> Store::get(const meta::ObjectRange& range) const {
  return get(range.key, range.position, range.size, std::bind_front(verify_range, range));
}

Callback<io::ObjectListing> Store::list(std::string folder, std::string after) const {
  return Callback<io::ObjectListing>(
      [this, folder = std::move(folder), after = std::move(after)](Done<io::ObjectListing> done) {
        objects.list(folder, after, loop, std::move(done));
      });
}

Task<Store::Objects> Store::list_all(std::string folder, std::string after) const {
  Objects all;
  do {
    CO_TRY_ASSIGN(io::ObjectListing listing, co_await list(folder, after));
    all.append_range(std::move(listing.objects));
    if (all.size() > kListedObjectsMax)
      co_return Error(ErrorCode::limit_exceeded, folder + " has too many objects");
    after = std::move(listing.next);
  } while (!after.empty());
  std::ranges::sort(all, {}, &io::ObjectListing::Object::key);
  co_return all;
}

Task<> remove_objects(Store store, std::vector<std::string> keys) {
  co_return co_await for_each_at_once(keys.size(), kRemovalsAtOnce, [&](size_t i) -> Task<> {
    const Status removed = co_await Callback<>(
        [&](Done<void> done) { store.objects.remove(keys[i], store.loop, std::move(done)); });
    if (removed) co_return {};
    co_return Error(ErrorCode::io_error, keys[i] + " cannot be deleted: " + removed.error().message +
                                             ". Check that the brokers have the right to delete objects");
  });
}

Callback<> Store::read_cached(std::function<Status(const WaiterRef&)> attempt, int64_t timeout_ms) const {
  return Callback<>([this, attempt = std::move(attempt), timeout_ms](Done<void> done) {
    retry_while_pending(loop, timeout_ms, attempt, std::move(done));
  });
}

Task<std::shared_ptr<const Manifest>> read_manifest(Store store, const RemoteStorage& storage,
                                                    meta::ObjectRange range) {
  std::shared_ptr<const Manifest> manifest;
  CO_TRY(co_await store.read_cached([&](const WaiterRef& waiter) -> Status {
    TRY_ASSIGN(manifest, storage.manifests->get(range, waiter));
    return {};
  }));
  co_return manifest;
}

}  // namespace millrace::tier
