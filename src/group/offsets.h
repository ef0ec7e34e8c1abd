// Committed offsets of all groups of one `__consumer_offsets` partition: replicated state, changed only by
// applied records. Offsets committed in a transaction are stored under their producer until the transaction's
// marker is applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "group/records.h"

namespace millrace::group {

class OffsetStore {
 public:
  using Partitions = std::map<int32_t, CommittedOffset>;
  using Topics = std::map<std::string, Partitions, std::less<>>;

  /// Stores an offset committed outside a transaction. Drops the key's pending offsets of open transactions.
  void put(const OffsetKey& key, CommittedOffset value);
  /// A tombstone: removes the committed offset and everything pending for it.
  void erase(const OffsetKey& key);
  /// A commit in an open transaction: invisible until the transaction ends.
  void put_pending(ProducerId producer, const OffsetKey& key, CommittedOffset value);
  /// Ends the transaction: its offsets become visible if it was committed, otherwise they are dropped.
  /// Of two committed offsets for a key, the later record wins, as in compaction; markers may come in any order.
  void end_transaction(ProducerId producer, bool committed);

  const CommittedOffset* find(std::string_view group, std::string_view topic, int32_t partition) const;
  /// The group's committed offsets by topic; nullptr if the group has none.
  const Topics* topics_of(std::string_view group) const;
  /// Number of partitions for which the group has a committed offset.
  size_t count(std::string_view group) const;
  bool has_pending(std::string_view group) const;
  bool has_pending(std::string_view group, std::string_view topic, int32_t partition) const;
  /// Keys that so far have offsets only from open transactions.
  std::vector<OffsetKey> pending_only(std::string_view group) const;
  /// The next group with committed or pending offsets after `group` (nullopt: the first); nullopt when there
  /// is none.
  std::optional<std::string> next_group(const std::optional<std::string>& group) const;
  size_t group_count() const { return groups_.size(); }

 private:
  struct GroupOffsets {
    Topics topics;
    size_t count = 0;
    std::map<OffsetKey, std::vector<std::pair<ProducerId, CommittedOffset>>> pending;  // in log order
  };
  void put_visible(GroupOffsets& group, const OffsetKey& key, CommittedOffset value);
  void forget_if_unused(const std::string& group);

  std::map<std::string, GroupOffsets, std::less<>> groups_;
  std::map<ProducerId, std::map<OffsetKey, bool>> transactions_;  // the keys that each open transaction wrote
};

}  // namespace millrace::group
