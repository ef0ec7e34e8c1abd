// ShareFetch (78) and ShareAcknowledge (79), versions 1-2 (KIP-932).
//   2 acquire mode (KIP-1206), renewal of locks (KIP-1222)
//
// Both become a ShareRequest (broker/shares/share_request.h). BatchSize is a hint for brokers that keep state for
// each acquired batch, and is ignored.
#include <algorithm>

#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/leader_hints.h"
#include "broker/request/throttling.h"
#include "broker/shares/share_request.h"
#include "control/features.h"
#include "group/limits.h"
#include "link/client_traffic.h"
#include "wire/messages/share_acknowledge.h"
#include "wire/messages/share_fetch.h"

namespace millrace::broker {
namespace {

/// Fills in the members that both requests have. Returns the top-level error.
template <class Message>
ErrorCode read_share_request(const Call& call, Message& message, ShareRequest& request) {
  if (!control::is_enabled(*call.view().image, "share.version")) return ErrorCode::unsupported_version;
  request.group = std::move(message.group_id).value_or("");
  if (!call.may(Operation::read, Resource::group(request.group)))
    return ErrorCode::group_authorization_failed;
  request.client = copy_identity(call);
  request.member = std::move(message.member_id).value_or("");
  request.principal = call.principal().text;
  request.epoch = message.share_session_epoch;
  request.connection = {call.loop_state().index, call.connection().id};
  request.renews = message.is_renew_ack;
  for (const std::string* id : {&request.group, &request.member}) {
    if (id->empty() || id->size() > group::kIdBytesMax) return ErrorCode::invalid_request;
  }
  if (request.epoch == 0 && !request.is_fetch) return ErrorCode::invalid_share_session_epoch;
  for (auto& t : message.topics) {
    for (auto& p : t.partitions) {
      auto& list = request.partitions[{t.topic_id, p.partition_index}];
      for (auto& b : p.acknowledgement_batches)
        list.push_back({Offset(b.first_offset), Offset(b.last_offset), std::move(b.acknowledge_types)});
      if ((request.epoch == 0 && !list.empty()) || request.partitions.size() > kSharePartitionsMax)
        return ErrorCode::invalid_request;
    }
  }
  return ErrorCode::none;
}

template <class Message>
void reply_share(Call& call, ShareResponse response) {
  const meta::Image& image = *call.view().image;
  Message message;
  size_t record_bytes = 0;
  message.error_code = static_cast<int16_t>(wire_code(response.error));
  message.acquisition_lock_timeout_ms = response.lock_ms;
  for (auto& [at, result] : response.partitions) {
    if (message.responses.empty() || message.responses.back().topic_id != at.topic_id)
      message.responses.emplace_back().topic_id = at.topic_id;
    auto& p = message.responses.back().partitions.emplace_back();
    p.partition_index = at.partition;
    p.error_code = static_cast<int16_t>(wire_code(result.acknowledge_error));
    if constexpr (requires { p.records; }) {
      p.acknowledge_error_code =
          std::exchange(p.error_code, static_cast<int16_t>(wire_code(result.fetch_error)));
      for (const share::Acquired& a : result.delivery.acquired)
        p.acquired_records.push_back({a.first.v, a.last.v, a.deliveries});
      call.loop_state().metrics.bytes_out->add(result.delivery.records.size());
      record_bytes += result.delivery.records.size();
      if (const PartitionRef* source = call.view().partition(at.topic_id, at.partition))
        (*source)->traffic().fetched_bytes.add(result.delivery.records.size());
      if (call.connection().traffic && !result.delivery.records.empty())
        call.connection().traffic->on_fetched(at.topic_id, result.delivery.records.size());
      p.records = wire::Records(std::move(result.delivery.records));
    }
    p.current_leader = {kNoBroker.v, kNoLeaderEpoch.v};
    if (p.error_code == 0) continue;
    hint_leader(image, call.broker().config().node_id, call.connection().listener, image.topic(at.topic_id),
                at.partition, p, message);
  }
  charge_fetch(call, record_bytes);
  call.reply(message);
}

// The Call is moved out when it is answered, so that the group's loop never destroys it.
void submit_share(Call call, ErrorCode error, ShareRequest request, void (*reply)(Call&, ShareResponse)) {
  if (error != ErrorCode::none) return reply(call, {error});
  LoopState& home = ShareSessions::of(call.loop_state()).route(call.connection().id, request.group);
  io::Loop& back = call.loop();
  const auto done = [&back, reply, shared = share(std::move(call))](ShareResponse response) {
    back.post([reply, shared, answer = std::move(response)]() mutable {
      Call own = std::move(*shared);
      reply(own, std::move(answer));
    });
  };
  home.loop->post([&home, done, moved = std::move(request)]() mutable {
    run_share_request(home, std::move(moved), done);
  });
}

}  // namespace

void handle(Call call, wire::ShareFetchRequest& message) {
  ShareRequest request;
  request.is_fetch = true;
  ErrorCode error = read_share_request(call, message, request);
  const bool fetches = message.max_records != 0 || message.max_bytes != 0 || message.min_bytes != 0 ||
                       message.max_wait_ms != 0;
  if ((message.is_renew_ack && fetches) || message.share_acquire_mode < 0 || message.share_acquire_mode > 1)
    error = ErrorCode::invalid_request;
  for (const auto& t : message.forgotten_topics_data) {
    for (const int32_t number : t.partitions) request.forgotten.push_back({t.topic_id, number});
  }
  request.demand = {.records = message.max_records, .exact = message.share_acquire_mode == 1};
  // With 0 bytes no records are acquired, but acknowledgements and the session are still processed.
  message.max_bytes = throttle_new_fetcher(call) ? 0 : fetch_bytes_within_quota(call, message.max_bytes);
  request.bytes_max =
      std::min(static_cast<size_t>(std::max(message.max_bytes, 0)), call.broker().config().fetch_bytes_max);
  request.bytes_min = std::min(static_cast<size_t>(std::max(message.min_bytes, 0)), request.bytes_max);
  request.deadline_mono_ms = call.now().mono_ms + message.max_wait_ms;
  submit_share(std::move(call), error, std::move(request), reply_share<wire::ShareFetchResponse>);
}

void handle(Call call, wire::ShareAcknowledgeRequest& message) {
  ShareRequest request;
  const ErrorCode error = read_share_request(call, message, request);
  submit_share(std::move(call), error, std::move(request), reply_share<wire::ShareAcknowledgeResponse>);
}

}  // namespace millrace::broker
