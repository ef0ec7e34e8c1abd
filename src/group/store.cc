#include "group/store.h"

#include <utility>

namespace millrace::group {

Result<bool> GroupStore::apply(ByteView key, std::optional<ByteView> value, ProducerId producer) {
  TRY_ASSIGN(const RecordKey decoded, decode_key(key));
  if (const auto* offset_key = std::get_if<OffsetKey>(&decoded)) {
    if (!value) {
      offsets_.erase(*offset_key);
      return true;
    }
    TRY_ASSIGN(CommittedOffset offset, decode_offset_value(*value));
    if (producer == kNoProducerId) {
      offsets_.put(*offset_key, std::move(offset));
    } else {
      offsets_.put_pending(producer, *offset_key, std::move(offset));
    }
    return true;
  }
  const auto* group_key = std::get_if<GroupKey>(&decoded);
  if (group_key == nullptr) return false;
  if (!value) {
    records_.erase(group_key->group);
    return true;
  }
  TRY_ASSIGN(GroupMetadata metadata, decode_group_value(*value));
  records_.insert_or_assign(group_key->group, std::move(metadata));
  return true;
}

const GroupMetadata* GroupStore::record_of(const std::string& group_id) const {
  const auto it = records_.find(group_id);
  return it == records_.end() ? nullptr : &it->second;
}

bool GroupStore::contains(const std::string& group_id) const {
  return records_.contains(group_id) || offsets_.topics_of(group_id) != nullptr;
}

std::optional<std::string> GroupStore::next_group(const std::optional<std::string>& group_id) const {
  std::optional<std::string> next = offsets_.next_group(group_id);
  const auto record = group_id ? records_.upper_bound(*group_id) : records_.begin();
  if (record != records_.end() && (!next || record->first < *next)) next = record->first;
  return next;
}

}  // namespace millrace::group
