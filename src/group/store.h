// The replicated state of one `__consumer_offsets` partition: the metadata record and the committed offsets
// of each group. The state changes only when a record of the partition is applied. Owned by the GroupShard.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "group/offsets.h"
#include "group/records.h"

namespace millrace::group {

class GroupStore {
 public:
  using Records = std::map<std::string, GroupMetadata, std::less<>>;

  /// Applies one record. Returns false, and changes nothing, if its type is unknown. Errors: corrupt.
  Result<bool> apply(ByteView key, std::optional<ByteView> value, ProducerId producer);
  /// Applies the control record that ends the producer's transaction.
  void apply_marker(ProducerId producer, bool committed) { offsets_.end_transaction(producer, committed); }

  const Records& records() const { return records_; }
  const OffsetStore& offsets() const { return offsets_; }
  /// nullptr if the group has no metadata record.
  const GroupMetadata* record_of(const std::string& group_id) const;
  /// Whether the group has a record or offsets.
  bool contains(const std::string& group_id) const;
  /// The next group after this one (nullopt: the first), in order of ids.
  std::optional<std::string> next_group(const std::optional<std::string>& group_id) const;

 private:
  Records records_;
  OffsetStore offsets_;
};

}  // namespace millrace::group
