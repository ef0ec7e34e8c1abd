// The list of group protocols and of their record types in `__consumer_offsets`.
#include "group/classic_protocol.h"

namespace millrace::group {

std::optional<GroupType> protocol_of_record([[maybe_unused]] int16_t record_type) {
  return std::nullopt;
}

std::unique_ptr<GroupProtocol> make_protocol(GroupType type, ShardContext& shard) {
  ASSERT(type == GroupType::classic);
  return std::make_unique<ClassicProtocol>(shard);
}

}  // namespace millrace::group
