// The list of group protocols and of their record types in `__consumer_offsets`.
#include "group/classic/classic_protocol.h"
#include "group/consumer/consumer_protocol.h"
#include "group/share/share_protocol.h"
#include "group/streams/streams_protocol.h"

namespace millrace::group {

std::optional<GroupType> protocol_of_record(int16_t record_type) {
  if ((record_type >= 3 && record_type <= 8) || record_type == 16) return GroupType::consumer;
  if (record_type >= 17 && record_type <= 23) return GroupType::streams;
  if (record_type >= 10 && record_type <= 15) return GroupType::share;
  return std::nullopt;
}

std::unique_ptr<GroupProtocol> make_protocol(GroupType type, ShardContext& shard) {
  if (type == GroupType::consumer) return std::make_unique<ConsumerProtocol>(shard);
  if (type == GroupType::streams) return std::make_unique<StreamsProtocol>(shard);
  if (type == GroupType::share) return std::make_unique<ShareProtocol>(shard);
  ASSERT(type == GroupType::classic);
  return std::make_unique<ClassicProtocol>(shard);
}

}  // namespace millrace::group
