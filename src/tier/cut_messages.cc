#include "tier/cut_messages.h"

#include <utility>

#include "base/binary/protobuf_bytes.h"
#include "proto/tier.pb.h"

namespace millrace::tier {

Bytes CutMessage::encode() const {
  internal::v1::CutMessage message;
  message.set_step(static_cast<uint32_t>(step));
  message.set_id(id);
  message.set_problem(problem);
  for (const Uuid& topic : topics) message.add_topics(protobuf_uuid(topic));
  for (const auto& [where, position] : positions) {
    auto& out = *message.add_positions();
    out.set_topic_id(protobuf_uuid(where.topic_id));
    out.set_partition(where.partition.v);
    out.set_start(position.start.v);
    out.set_stable(position.cut.stable.v);
    out.set_end(position.cut.end.v);
    out.set_last_epoch(position.cut.last_epoch.v);
    out.set_leader_epoch(position.cut.leader_epoch.v);
    out.set_is_restoring(position.is_restoring);
  }
  return protobuf_bytes(message);
}

Result<CutMessage> CutMessage::decode(ByteView bytes) {
  const auto damaged = [] { return Error(ErrorCode::corrupt, "this is not a message about a cut"); };
  internal::v1::CutMessage message;
  if (!parse_protobuf(bytes, message)) return damaged();
  if (message.step() > std::to_underlying(Step::renew) &&
      message.step() != std::to_underlying(Step::reconcile))
    return damaged();
  CutMessage out{static_cast<Step>(message.step()), message.id()};
  out.problem = message.problem();
  for (const std::string& topic : message.topics()) {
    if (!parse_protobuf_uuid(topic, out.topics.emplace_back())) return damaged();
  }
  for (const auto& in : message.positions()) {
    meta::TierKey where{{}, PartitionId(in.partition())};
    const bool ascends = in.start() >= 0 && in.start() <= in.stable() && in.stable() <= in.end();
    if (!parse_protobuf_uuid(in.topic_id(), where.topic_id) || !ascends) return damaged();
    out.positions[where] = {
        Offset(in.start()),
        {Offset(in.stable()), Offset(in.end()), LeaderEpoch(in.last_epoch()), LeaderEpoch(in.leader_epoch())},
        in.is_restoring()};
  }
  return out;
}

}  // namespace millrace::tier
