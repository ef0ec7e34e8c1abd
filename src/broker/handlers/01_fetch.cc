// Fetch (1), versions 4-18.
//   4 isolation level | 5 log start offset | 7 sessions (KIP-227) | 9 leader epoch | 10 zstd
//   11 rack, preferred replica (KIP-392) | 12 flexible, diverging epoch | 13 topic ids | 15 replica state
//   16 node endpoints | 17 directory id; only in Millrace: durable end
//   18 the high watermark that a replica knows (KIP-1166). The field is not read: the replica's session has
//   the same information.
//
// Replicas are served only on the internal listener, and read up to the log end. An empty request outside a session
// completes the waiting fetch of the same connection at once: the replica has more to ask for.
#include <algorithm>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/fetch/fetch_run.h"
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"

namespace millrace::broker {
namespace {

constexpr size_t kRepeatedMax = 64;  // with more partitions, a request is checked for duplicates

// A partition that is named a thousand times would be looked at a thousand times on every change. A few
// duplicates do no harm.
void drop_repeated(wire::FetchRequest& request) {
  size_t count = 0;
  for (const auto& t : request.topics) count += t.partitions.size();
  if (count <= kRepeatedMax) return;
  std::vector<std::tuple<std::string_view, Uuid, int32_t>> named;
  named.reserve(count);
  for (const auto& t : request.topics) {
    for (const auto& p : t.partitions) named.emplace_back(t.topic, t.topic_id, p.partition);
  }
  std::sort(named.begin(), named.end());
  if (std::adjacent_find(named.begin(), named.end()) == named.end()) return;
  named.erase(std::unique(named.begin(), named.end()), named.end());
  std::vector<bool> seen(named.size());
  for (auto& t : request.topics) {
    std::erase_if(t.partitions, [&](const wire::FetchRequest::FetchPartition& p) {
      const auto at = std::lower_bound(named.begin(), named.end(),
                                       std::tuple(std::string_view(t.topic), t.topic_id, p.partition));
      const auto i = static_cast<size_t>(at - named.begin());
      if (seen[i]) return true;
      seen[i] = true;
      return false;
    });
  }
}

}  // namespace

void handle(Call call, wire::FetchRequest& request) {
  const int32_t replica = call.version() >= 15 ? request.replica_state.replica_id : request.replica_id;
  if (replica < 0) drop_repeated(request);
  wire::FetchResponse refusal;
  if (call.has_quotas()) {
    if (throttle_new_fetcher(call)) {
      // The session has not seen this request. The error makes the client replace it by a full fetch.
      if (request.session_epoch > 0)
        refusal.error_code = static_cast<int16_t>(ErrorCode::invalid_fetch_session_epoch);
      return call.reply(refusal);
    }
    request.max_bytes = fetch_bytes_within_quota(call, request.max_bytes);
  }
  FetchSessions::Opened opened;
  if (replica >= 0 && (!from_broker(call) || call.version() < 17)) {
    refusal.error_code = static_cast<int16_t>(ErrorCode::cluster_authorization_failed);
  } else {
    if (replica >= 0) call.broker().lease().note_fetch(BrokerId(replica), call.now().mono_ms);
    if (replica >= 0 && request.topics.empty() && request.session_epoch < 0) {
      const auto& waiting = call.loop_state().parked_replicas;
      if (const auto own = waiting.find(call.connection().id); own != waiting.end()) {
        if (const auto parked = own->second.lock()) parked->answer_now();
      }
      call.reply(refusal);
      return;
    }
    FetchSessions::Settings settings;
    const int64_t slots = call.broker().fetch_session_slots();
    settings.slots = static_cast<size_t>(slots) / call.broker().environment().loops.size();
    // Any number will do, as long as the id of an old session is not used again soon.
    const auto fresh =
        static_cast<uint64_t>(call.broker().environment().clock->mono_ns()) * 0x9E3779B97F4A7C15u;
    opened = call.loop_state().fetch_sessions.open(request, call.version(), fresh >> 16, settings,
                                                   call.now().mono_ms, call.principal().text);
    refusal.error_code = static_cast<int16_t>(wire_code(opened.error));
  }
  if (refusal.error_code != 0) {
    // Below v7 there is no top-level error: every partition carries it.
    for (const auto& t : request.topics) {
      if (call.version() >= 7) break;
      wire::FetchResponse::FetchableTopicResponse& out = refusal.responses.emplace_back();
      out.topic = t.topic;
      for (const auto& p : t.partitions) {
        wire::FetchResponse::PartitionData& refused = out.partitions.emplace_back();
        refused.partition_index = p.partition;
        refused.error_code = refusal.error_code;
        refused.high_watermark = -1;
      }
    }
    call.reply(refusal);
    return;
  }
  run_fetch(std::move(call), request, replica, std::move(opened));
}

}  // namespace millrace::broker
