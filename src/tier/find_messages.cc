#include "tier/find_messages.h"

#include <utility>

#include "base/binary/protobuf_bytes.h"
#include "proto/tier.pb.h"

namespace millrace::tier {

Bytes FindRequest::encode() const {
  internal::v1::FindRequest message;
  message.set_asker(asker.v);
  message.set_key(key);
  return protobuf_bytes(message);
}

Result<FindRequest> FindRequest::decode(ByteView bytes) {
  internal::v1::FindRequest message;
  if (!parse_protobuf(bytes, message)) return Error(ErrorCode::corrupt, "this is not a search for an object");
  return FindRequest{BrokerId(message.asker()), message.key()};
}

Bytes FindReply::encode() const {
  internal::v1::FindReply message;
  message.set_verdict(std::to_underlying(verdict));
  message.set_problem(problem);
  return protobuf_bytes(message);
}

Result<FindReply> FindReply::decode(ByteView bytes) {
  internal::v1::FindReply message;
  if (!parse_protobuf(bytes, message) || message.verdict() > std::to_underlying(Verdict::found_again))
    return Error(ErrorCode::corrupt, "this is not the result of a search for an object");
  return FindReply{static_cast<Verdict>(message.verdict()), message.problem()};
}

}  // namespace millrace::tier
