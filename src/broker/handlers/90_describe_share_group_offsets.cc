// DescribeShareGroupOffsets (90), versions 0-1 (KIP-932).
//   1 lag (KIP-1226): the offsets from the start offset to the high watermark that are not complete
//
// The group's coordinator lists the partitions that have state. Their share coordinators know the start
// offsets, and their leaders the high watermarks. A partition without state has start offset and lag -1; the
// lag is also -1 if the leader does not answer.
#include "broker/groups/gather.h"
#include "broker/handlers/handlers.h"
#include "broker/request/broker_requests.h"
#include "broker/shares/share_state_channel.h"
#include "broker/shares/share_work.h"
#include "wire/messages/describe_share_group_offsets.h"
#include "wire/messages/list_offsets.h"

namespace millrace::broker {
namespace {

class ShareOffsetsRun : public std::enable_shared_from_this<ShareOffsetsRun> {
 public:
  using Response = wire::DescribeShareGroupOffsetsResponse;
  using Asked = wire::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup;

  /// Fills in the group `index` of the response.
  ShareOffsetsRun(std::shared_ptr<Gather<Response>> gather, size_t index)
      : gather_(std::move(gather)), call_(*gather_->call()), group_(gather_->response.groups[index]) {}

  void start(const Asked& asked, const group::ShareStateReply& listed) {
    group_.group_id = asked.group_id;
    if (!listed.status) return fail(listed.status.code());
    list(asked, listed.partitions);
    std::vector<share::StateRequest> requests;
    for (auto& topic : group_.topics) {
      for (auto& p : topic.partitions) {
        p.start_offset = -1;
        if (!group::has_partition(listed.partitions, {topic.topic_id, p.partition_index})) continue;
        if (!rows_.try_emplace({topic.topic_name, p.partition_index}, Row{&p, requests.size()}).second)
          continue;
        requests.push_back({.key = {group_.group_id, {topic.topic_id, p.partition_index}}});
      }
    }
    ShareStateChannel::of(call_.loop_state())
        .ask_all(std::move(requests), [self = shared_from_this()](std::vector<share::StateReply> replies) {
          self->summaries_ = std::move(replies);
          self->on_summaries();
        });
  }

 private:
  static constexpr int16_t kListOffsetsVersion = 6;
  static constexpr int64_t kLeaderTimeoutMs = 5'000;
  struct Row {
    Response::DescribeShareGroupOffsetsResponsePartition* out;
    size_t summary;
  };

  void list(const Asked& asked, const group::PartitionSet& with_state) {
    const meta::Image& image = *call_.view().image;
    std::vector<wire::ShareGroupDescribeResponse::TopicPartitions> topics;
    if (asked.topics) {
      for (const auto& t : *asked.topics) {
        const meta::Topic* known = image.topic(t.topic_name);
        topics.push_back({known == nullptr ? Uuid() : known->id, t.topic_name, t.partitions});
      }
    } else {
      group::list_named_partitions(with_state, image, topics);
    }
    for (const auto& t : topics) {
      if (!asked.topics && !call_.may_quietly(Operation::describe, Resource::topic(t.topic_name))) continue;
      const bool allowed = call_.may(Operation::describe, Resource::topic(t.topic_name));
      auto& topic = group_.topics.emplace_back();
      topic.topic_name = t.topic_name;
      if (allowed) topic.topic_id = t.topic_id;
      for (const int32_t number : t.partitions) {
        topic.partitions.emplace_back().partition_index = number;
        if (!allowed)
          topic.partitions.back().error_code = group::wire_number(ErrorCode::topic_authorization_failed);
      }
    }
  }

  void on_summaries() {
    std::map<BrokerId, wire::ListOffsetsRequest> by_leader;
    for (const auto& [name, row] : rows_) {
      const share::StateReply& summary = summaries_[row.summary];
      if (summary.error != ErrorCode::none) return fail(ErrorCode::coordinator_not_available);
      row.out->start_offset = summary.state.start.v;
      row.out->waiting_count = summary.waiting_count;
      row.out->leader_epoch = std::max(summary.leader_epoch.v, 0);
      const meta::Topic* topic = call_.view().image->topic(name.first);
      const auto number = static_cast<size_t>(name.second);
      if (summary.complete_count < 0 || topic == nullptr || number >= topic->partitions.size()) continue;
      auto& topics = by_leader[topic->partitions[number].leader].topics;
      if (topics.empty() || topics.back().name != name.first) topics.emplace_back().name = name.first;
      topics.back().partitions.push_back({.partition_index = name.second, .timestamp = -1});
    }
    leaders_left_ = by_leader.size();
    if (leaders_left_ == 0) gather_->part_done();
    for (auto& [leader, request] : by_leader) {
      request.replica_id = -1;
      requests_of(call_.loop_state())
          .send(leader, kListOffsetsVersion, request, kLeaderTimeoutMs,
                [self = shared_from_this()](const Result<wire::ListOffsetsResponse>& ends) {
                  if (ends) self->set_lags(*ends);
                  if (--self->leaders_left_ == 0) self->gather_->part_done();
                });
    }
  }

  void set_lags(const wire::ListOffsetsResponse& ends) {
    for (const auto& topic : ends.topics) {
      for (const auto& p : topic.partitions) {
        const auto row = rows_.find({topic.name, p.partition_index});
        if (row == rows_.end() || p.error_code != 0 || p.offset < 0) continue;
        const share::StateReply& summary = summaries_[row->second.summary];
        row->second.out->lag =
            std::max<int64_t>(
                p.offset - summary.state.start.v - summary.passed_count - summary.complete_count, 0) +
            summary.waiting_count;
      }
    }
  }

  void fail(ErrorCode code) {
    group_.topics.clear();
    group_.error_code = group::wire_number(code);
    gather_->part_done();
  }

  const std::shared_ptr<Gather<Response>> gather_;
  Call& call_;
  Response::DescribeShareGroupOffsetsResponseGroup& group_;
  std::map<std::pair<std::string, int32_t>, Row> rows_;  // the partitions with state
  std::vector<share::StateReply> summaries_;
  size_t leaders_left_ = 0;
};

}  // namespace

void handle(Call call, wire::DescribeShareGroupOffsetsRequest& request) {
  std::set<std::string> seen;  // a group is described once, which limits the size of the response
  std::erase_if(request.groups, [&seen](const auto& g) { return !seen.insert(g.group_id).second; });
  const size_t count = request.groups.size();
  const auto gather = std::make_shared<Gather<ShareOffsetsRun::Response>>(share(std::move(call)), count);
  gather->response.groups.resize(count);
  if (count == 0) gather->finish();
  for (size_t i = 0; i < count; ++i) {
    ask_share_group(gather->call(), Operation::describe, group::ListShareState{request.groups[i].group_id},
                    [gather, i, asked = request.groups[i]](const group::ShareStateReply& listed) {
                      std::make_shared<ShareOffsetsRun>(gather, i)->start(asked, listed);
                    });
  }
}

}  // namespace millrace::broker
