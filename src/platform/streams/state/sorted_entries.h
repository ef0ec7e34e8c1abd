// A set of cache entries in the order of their keys: a list of short sorted blocks. Entries are sorted in only
// when the order is needed, so a store that is never scanned sorts once for each checkpoint.
#pragma once

#include "platform/streams/state/entry_cache.h"
#include "platform/streams/state/store.h"

namespace millrace::streams {

class SortedEntries {
 public:
  /// The place before an entry, or at the end of a block.
  struct Place {
    size_t block = 0;
    size_t index = 0;
  };

  explicit SortedEntries(const EntryCache& cache) : cache_(cache) {}

  /// The set must not contain the entry.
  void add(EntryId id) {
    unsorted_.push_back(id);
    ++size_;
    ++version_;
  }
  void clear();
  size_t size() const { return size_; }
  /// Places are valid as long as this number stays the same.
  uint64_t version() const { return version_; }

  /// The place before the first entry whose key is not less than `key`. No key: after the last entry.
  Place seek(std::optional<ByteView> key);
  /// The entry after or before the place; 0 if there is none.
  EntryId peek(Place& place, ScanOrder order) const;
  /// Moves over the entry that peek() has returned.
  static void skip(Place& place, ScanOrder order) {
    order == ScanOrder::ascending ? ++place.index : --place.index;
  }
  /// Removes the entry that peek() has returned. `place` stays valid.
  void remove(Place& place, ScanOrder order);

 private:
  Place find(std::string_view key) const;
  void insert(EntryId id);
  void rebuild();

  const EntryCache& cache_;
  std::vector<std::vector<EntryId>> blocks_;  // none is empty
  std::vector<EntryId> unsorted_;
  size_t size_ = 0;
  uint64_t version_ = 0;
};

}  // namespace millrace::streams
