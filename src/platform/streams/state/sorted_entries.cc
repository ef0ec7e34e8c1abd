#include "platform/streams/state/sorted_entries.h"

#include <algorithm>

#include "base/binary/endian.h"

namespace millrace::streams {
namespace {

constexpr ptrdiff_t kSortedBlockSize = 128;  // a block is split at twice this size

struct SortItem {
  uint64_t digits = 0;  // eight bytes of the key
  EntryId id = 0;
};

/// Sorts keys that agree in their first `depth` bytes by eight bytes at a time. Comparing whole keys would
/// miss the processor's cache at each comparison.
void sort_by_key(const EntryCache& cache, std::span<SortItem> items, size_t depth) {
  if (items.size() <= 8 || depth >= 64) {
    std::ranges::sort(
        items, [&](const SortItem& a, const SortItem& b) { return cache.key(a.id) < cache.key(b.id); });
    return;
  }
  for (SortItem& item : items) {
    const std::string_view key = cache.key(item.id);
    uint8_t digits[8] = {};
    if (key.size() > depth) std::memcpy(digits, key.data() + depth, std::min<size_t>(key.size() - depth, 8));
    item.digits = load_be<uint64_t>(digits);
  }
  const auto less = [](const SortItem& a, const SortItem& b) { return a.digits < b.digits; };
  if (!std::is_sorted(items.begin(), items.end(), less)) std::sort(items.begin(), items.end(), less);
  for (size_t begin = 0, end = 0; begin < items.size(); begin = end) {
    while (end < items.size() && items[end].digits == items[begin].digits) ++end;
    if (end - begin > 1) sort_by_key(cache, items.subspan(begin, end - begin), depth + 8);
  }
}

}  // namespace

void SortedEntries::clear() {
  blocks_.clear();
  unsorted_ = std::vector<EntryId>();
  size_ = 0;
  ++version_;
}

SortedEntries::Place SortedEntries::seek(std::optional<ByteView> key) {
  if (unsorted_.size() * 2 > size_)
    rebuild();
  else
    for (const EntryId id : unsorted_) insert(id);
  unsorted_.clear();
  return key && !blocks_.empty() ? find(as_text(*key)) : Place{blocks_.size(), 0};
}

EntryId SortedEntries::peek(Place& place, ScanOrder order) const {
  if (order == ScanOrder::ascending) {
    if (place.block < blocks_.size() && place.index == blocks_[place.block].size())
      place = {place.block + 1, 0};
    if (place.block == blocks_.size()) return 0;
    const std::vector<EntryId>& block = blocks_[place.block];
    if (place.index + 4 < block.size()) __builtin_prefetch(&cache_[block[place.index + 4]]);
    return block[place.index];
  }
  if (place.index == 0 && place.block > 0) place = {place.block - 1, blocks_[place.block - 1].size()};
  return place.index == 0 ? 0 : blocks_[place.block][place.index - 1];
}

void SortedEntries::remove(Place& place, ScanOrder order) {
  if (order == ScanOrder::descending) --place.index;
  std::vector<EntryId>& block = blocks_[place.block];
  block.erase(block.begin() + static_cast<ptrdiff_t>(place.index));
  if (block.empty()) blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(place.block));
  --size_;
  ++version_;
}

SortedEntries::Place SortedEntries::find(std::string_view key) const {
  const auto is_before = [&](EntryId id) { return cache_.key(id) < key; };
  const auto block =
      std::partition_point(blocks_.begin(), blocks_.end() - 1,
                           [&](const std::vector<EntryId>& ids) { return is_before(ids.back()); });
  const auto entry = std::partition_point(block->begin(), block->end(), is_before);
  return {static_cast<size_t>(block - blocks_.begin()), static_cast<size_t>(entry - block->begin())};
}

void SortedEntries::insert(EntryId id) {
  const Place place = find(cache_.key(id));
  const auto block = blocks_.begin() + static_cast<ptrdiff_t>(place.block);
  block->insert(block->begin() + static_cast<ptrdiff_t>(place.index), id);
  if (std::ssize(*block) < 2 * kSortedBlockSize) return;
  std::vector<EntryId> upper(block->begin() + kSortedBlockSize, block->end());
  block->resize(kSortedBlockSize);
  blocks_.insert(block + 1, std::move(upper));
}

void SortedEntries::rebuild() {
  std::vector<SortItem> items;
  items.reserve(size_);
  blocks_.push_back(std::exchange(unsorted_, {}));
  for (const std::vector<EntryId>& block : blocks_)
    for (const EntryId id : block) items.push_back({0, id});
  blocks_.clear();
  sort_by_key(cache_, items, 0);
  for (const SortItem& item : items) {
    if (blocks_.empty() || std::ssize(blocks_.back()) == kSortedBlockSize)
      blocks_.emplace_back().reserve(kSortedBlockSize);
    blocks_.back().push_back(item.id);
  }
}

}  // namespace millrace::streams
