#include "cli/perf/share_consumer.h"

#include <algorithm>

#include "wire/messages/share_acknowledge.h"
#include "wire/messages/share_fetch.h"
#include "wire/messages/share_group_heartbeat.h"

namespace millrace::cli::perf {
namespace {

constexpr int8_t kAccept = 1;
constexpr int32_t kFinalEpoch = -1;  // of a share session or a member

Status share_status(const char* api, int16_t error_code) {
  if (error_code == 0) return {};
  return Error(error_from_wire(error_code), api);
}

}  // namespace

wire::ShareGroupHeartbeatRequest ShareMembership::heartbeat() const {
  wire::ShareGroupHeartbeatRequest request;
  request.group_id = group;
  request.member_id = member_id;
  request.member_epoch = epoch;
  if (epoch == 0) request.subscribed_topic_names.emplace().push_back(topic);
  return request;
}

Status ShareMembership::update(const wire::ShareGroupHeartbeatResponse& response) {
  TRY(share_status("ShareGroupHeartbeat", response.error_code));
  epoch = response.member_epoch;
  heartbeat_interval_ms = response.heartbeat_interval_ms;
  if (!response.assignment) return {};
  partitions.clear();
  for (const auto& assigned : response.assignment->topic_partitions) {
    partitions.insert(assigned.partitions.begin(), assigned.partitions.end());
  }
  return {};
}

ShareConsumer::ShareConsumer(const SocketPtr& coordinator_socket, ShareMembership member, Uuid topic_id,
                             FetchLimits limits, Tally& tally)
    : coordinator_(add_channel(coordinator_socket)),
      member_(std::move(member)),
      topic_id_(topic_id),
      limits_(limits),
      tally_(tally) {}

void ShareConsumer::add_leader(const SocketPtr& socket, const std::vector<int32_t>& partitions) {
  ShareSession& session = sessions_.emplace_back();
  session.channel = &add_channel(socket);
  for (const int32_t partition : partitions) session.pending.try_emplace(partition);
}

void ShareConsumer::begin() {
  for (ShareSession& session : sessions_) fetch(session);
  heartbeat(member_.heartbeat_interval_ms);
}

template <class Request>
Request ShareConsumer::next_request(ShareSession& session) const {
  Request request;
  request.group_id = member_.group;
  request.member_id = member_.member_id;
  request.share_session_epoch = session.epoch;
  if (!session.pending.empty()) request.topics.emplace_back().topic_id = topic_id_;
  for (const auto& [index, ranges] : session.pending) {
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = index;
    for (const auto& [first, last] : ranges) {
      auto& batch = partition.acknowledgement_batches.emplace_back();
      batch.first_offset = first;
      batch.last_offset = last;
      batch.acknowledge_types.push_back(kAccept);
    }
  }
  session.pending.clear();
  return request;
}

void ShareConsumer::fetch(ShareSession& session) {
  auto request = next_request<wire::ShareFetchRequest>(session);
  request.max_wait_ms = limits_.max_wait_ms;
  request.min_bytes = limits_.min_bytes;
  request.max_bytes = limits_.max_bytes;
  request.max_records = limits_.max_records;
  request.batch_size = limits_.max_records;
  session.asked_ns = now_ns();
  session.channel->send(kVersion, request, 0, [this, &session](const wire::ShareFetchResponse& response) {
    return on_fetched(session, response);
  });
}

Status ShareConsumer::on_fetched(ShareSession& session, const wire::ShareFetchResponse& response) {
  TRY(share_status("ShareFetch", response.error_code));
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      for (const int16_t code : {partition.error_code, partition.acknowledge_error_code}) {
        if (code != 0) ++tally_.errors[error_from_wire(code)];
      }
      tally_.bytes += partition.records.size();
      for (const auto& range : partition.acquired_records) {
        if (range.first_offset < 0 || range.last_offset < range.first_offset) {
          return Error(ErrorCode::corrupt, "ShareFetch: invalid range of acquired records");
        }
        const uint64_t count = static_cast<uint64_t>(range.last_offset - range.first_offset) + 1;
        (range.delivery_count > 1 ? tally_.redelivered : tally_.records) += count;
        session.pending[partition.partition_index].emplace_back(range.first_offset, range.last_offset);
      }
    }
  }
  ++tally_.requests;
  if (session.pending.empty()) ++tally_.empty;
  tally_.latency.record(now_ns() - session.asked_ns);
  session.epoch = session.epoch == INT32_MAX ? 1 : session.epoch + 1;
  if (stopped()) {
    close(session);
  } else {
    fetch(session);
  }
  return {};
}

void ShareConsumer::close(ShareSession& session) {
  session.epoch = kFinalEpoch;
  const auto on_closed = [this](const wire::ShareAcknowledgeResponse& response) -> Status {
    TRY(share_status("ShareAcknowledge", response.error_code));
    for (const auto& topic : response.responses) {
      for (const auto& partition : topic.partitions)
        TRY(share_status("ShareAcknowledge", partition.error_code));
    }
    leave_if_closed();
    return {};
  };
  session.channel->send(kVersion, next_request<wire::ShareAcknowledgeRequest>(session), 0, on_closed);
}

void ShareConsumer::heartbeat(int64_t delay_ms) {
  const auto on_response = [this](const wire::ShareGroupHeartbeatResponse& response) -> Status {
    if (member_.epoch == kFinalEpoch) return {};
    const std::set<int32_t> before = member_.partitions;
    TRY(member_.update(response));
    if (stopped()) {
      leave_if_closed();
    } else if (member_.partitions == before) {
      heartbeat(member_.heartbeat_interval_ms);
    } else {
      return Error(ErrorCode::rebalance_in_progress, "the assignment of " + member_.group + " has changed");
    }
    return {};
  };
  coordinator_.send(kVersion, member_.heartbeat(), delay_ms, on_response);
}

void ShareConsumer::leave_if_closed() {
  if (!std::all_of(channels().begin(), channels().end(), [](const auto& c) { return c->quiet(); })) return;
  member_.epoch = kFinalEpoch;
  heartbeat(0);
}

}  // namespace millrace::cli::perf
