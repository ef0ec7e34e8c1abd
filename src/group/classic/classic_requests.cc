// Passes JoinGroup, SyncGroup, Heartbeat and LeaveGroup to the protocol of their group.
#include "group/classic/classic_protocol.h"
#include "group/consumer/consumer_protocol.h"
#include "group/shard.h"
#include "group/share/share_protocol.h"

namespace millrace::group {

template <ClassicRequest Request>
void GroupShard::handle_classic(Token token, const Request& request, const ClientContext& client, Now now,
                                Output& out) {
  if (context_.protocols()[static_cast<size_t>(GroupType::consumer)]) {
    ConsumerProtocol& consumers = protocol<ConsumerProtocol>();
    const ConsumerGroup* group = consumers.find(request.group_id);
    if (group != nullptr && !group->members.empty())
      return consumers.handle(token, request, client, now, out);
  }
  protocol<ClassicProtocol>().handle(token, request, client, now, out);
}

template void GroupShard::handle_classic(Token, const JoinGroupRequest&, const ClientContext&, Now, Output&);
template void GroupShard::handle_classic(Token, const SyncGroupRequest&, const ClientContext&, Now, Output&);
template void GroupShard::handle_classic(Token, const HeartbeatRequest&, const ClientContext&, Now, Output&);
template void GroupShard::handle_classic(Token, const LeaveGroupRequest&, const ClientContext&, Now, Output&);

void GroupShard::on_refused(const Output& refused, Now now, Output& out) {
  protocol<ShareProtocol>().cancel_work(refused);
  for (const RecordOut& record : refused.records) {
    const Result<RecordKey> key = decode_key(record.key);
    if (const auto* group_key = std::get_if<GroupKey>(&*key))
      protocol<ClassicProtocol>().reset(group_key->group, now, out);
  }
}

const ClassicProtocol& GroupShard::classic() const {
  return static_cast<const ClassicProtocol&>(*context_.protocols()[static_cast<size_t>(GroupType::classic)]);
}

}  // namespace millrace::group
