#include "tier/collection.h"

namespace millrace::tier {

Task<ObjectKeys> reached_from(Store store, const RemoteStorage& storage,
                              std::vector<meta::ObjectRange> manifests) {
  ObjectKeys reached;
  for (const meta::ObjectRange& root : manifests) {
    if (root.key.empty() || !reached.insert(root.key).second) continue;
    CO_TRY_ASSIGN(const auto manifest, co_await read_manifest(store, storage, root));
    for (const Extent& extent : manifest->extents) {
      if (!reached.insert(extent.range.key).second || !extent.is_page) continue;
      CO_TRY(co_await store.read_cached([&](const WaiterRef& waiter) -> Status {
        TRY_ASSIGN(const auto page, storage.page(extent, waiter));
        for (const Extent& block : page->extents) reached.insert(block.range.key);
        return {};
      }));
      storage.manifests->release(extent.range);
    }
  }
  co_return reached;
}

bool is_superseded(const ObjectName& name, const meta::TierState& state) {
  const bool is_spared = name.sequence > state.spared_after && name.sequence <= state.spared_to;
  return name.sequence <= state.sequence && !is_spared;
}

// The first round deletes only manifests. So a manifest that exists has all its objects, also for metadata that have gone back.
Task<size_t> collect(Store store, const RemoteStorage& storage, Collection collection) {
  const meta::TierState state = collection.state.value_or(meta::TierState{.sequence = INT64_MAX});
  collection.borrowers.push_back(state.manifest);
  CO_TRY_ASSIGN(const ObjectKeys reached,
                co_await reached_from(store, storage, std::move(collection.borrowers)));
  size_t removed = 0;
  for (const bool only_manifests : {true, false}) {
    bool has_more = false;
    std::string after;
    do {
      CO_TRY_ASSIGN(const io::ObjectListing listing, co_await store.list(collection.folder, after));
      std::vector<std::string> garbage;
      for (const auto& [key, bytes] : listing.objects) {
        const std::optional<ObjectName> name = object_name_of(collection.folder, key);
        if (!name || reached.contains(key) || !is_superseded(*name, state)) continue;
        if (only_manifests && !key.ends_with(kManifestSuffix)) {
          has_more = true;
        } else {
          garbage.push_back(key);
        }
      }
      removed += garbage.size();
      CO_TRY(co_await remove_objects(store, std::move(garbage)));
      after = listing.next;
    } while (!after.empty());
    if (!has_more) break;
  }
  co_return removed;
}

}  // namespace millrace::tier
