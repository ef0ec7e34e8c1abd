#include "cli/perf/group_member.h"

#include "wire/messages/consumer_group_heartbeat.h"
#include "wire/messages/offset_commit.h"

namespace millrace::cli::perf {
namespace {

constexpr int32_t kLeavingEpoch = -1;
constexpr int32_t kMemberRebalanceTimeoutMs = 60'000;
constexpr int16_t kMemberCommitVersion = 9;  // the first with member epochs

}  // namespace

void GroupMember::heartbeat(int64_t delay_ms) {
  wire::ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group;
  request.member_id = options_.member_id;
  request.member_epoch = epoch_;
  if (epoch_ == 0) {
    request.rebalance_timeout_ms = kMemberRebalanceTimeoutMs;
    request.subscribed_topic_names.emplace().push_back(options_.topic);
    request.topic_partitions.emplace();
  }
  coordinator_.send(kHeartbeatVersion, request, delay_ms,
                    [this](const wire::ConsumerGroupHeartbeatResponse& response) -> Status {
                      if (response.error_code != 0)
                        return Error(error_from_wire(response.error_code), "ConsumerGroupHeartbeat");
                      if (epoch_ == kLeavingEpoch) return {};
                      epoch_ = response.member_epoch;
                      commit();
                      return {};
                    });
}

void GroupMember::commit() {
  wire::OffsetCommitRequest request;
  request.group_id = options_.group;
  request.member_id = options_.member_id;
  request.generation_id_or_member_epoch = epoch_;
  auto& topic = request.topics.emplace_back();
  topic.name = options_.topic;
  for (const FetchChannel* fetcher : options_.fetchers) {
    for (const FetchPosition& position : fetcher->positions()) {
      auto& partition = topic.partitions.emplace_back();
      partition.partition_index = position.partition;
      partition.committed_offset = position.offset;
    }
  }
  const auto on_response = [this, is_last = stopped()](const wire::OffsetCommitResponse& response) -> Status {
    for (const auto& committed : response.topics) {
      for (const auto& partition : committed.partitions) {
        if (partition.error_code != 0) return Error(error_from_wire(partition.error_code), "OffsetCommit");
      }
    }
    if (is_last) epoch_ = kLeavingEpoch;
    heartbeat(stopped() ? 0 : options_.commit_interval_ms);
    return {};
  };
  coordinator_.send(kMemberCommitVersion, request, 0, on_response);
}

}  // namespace millrace::cli::perf
