// OffsetForLeaderEpoch (23), versions 2-4: the end offset of an epoch, for a client that checks for
// truncation (KIP-320). If a log is at rest, its old epochs are only in its files: then the request runs on
// the disk's thread pool.
#include "broker/handlers/handlers.h"
#include "broker/request/handler_context.h"
#include "wire/messages/offset_for_leader_epoch.h"

namespace millrace::broker {
namespace {

struct EpochEndsJob {
  SharedCall call;
  std::shared_ptr<const View> view;
  wire::OffsetForLeaderEpochRequest request;
  wire::OffsetForLeaderEpochResponse response;
  std::set<std::string> denied;  // topics
};

using EpochEndAsked = wire::OffsetForLeaderEpochRequest::OffsetForLeaderPartition;
using EpochEndAnswer = wire::OffsetForLeaderEpochResponse::EpochEndOffset;

/// nullopt: a log has to be opened first.
std::optional<EpochEndAnswer> answer_epoch_end(const EpochEndsJob& job, const meta::Topic* topic,
                                               const EpochEndAsked& asked, bool may_block) {
  EpochEndAnswer answer;
  answer.partition = asked.partition;
  const PartitionRef* found = topic == nullptr ? nullptr : job.view->partition(topic->id, asked.partition);
  if (found == nullptr) {
    const ErrorCode why = absence(topic, asked.partition, job.call->broker().config().node_id);
    answer.error_code = static_cast<int16_t>(wire_code(why));
    return answer;
  }
  const auto ask = [&] {
    return (*found)->lookup().end_offset_for_epoch(LeaderEpoch(asked.leader_epoch),
                                                   {LeaderEpoch(asked.current_leader_epoch)});
  };
  auto end = ask();
  if (end.ok() && !*end && may_block) {
    const Status opened = (*found)->open();
    if (opened.ok()) {
      end = ask();
    } else {
      end = opened.error();
    }
  }
  if (end.ok() && !*end) {
    if (!may_block) return std::nullopt;
    end = ErrorCode::not_leader_or_follower;  // the log was laid to rest again in between
  }
  if (!end.ok()) {
    answer.error_code = static_cast<int16_t>(wire_code(end.code()));
    return answer;
  }
  answer.leader_epoch = (*end)->epoch.v;
  answer.end_offset = (*end)->end_offset.v;
  return answer;
}

/// False if that would block.
bool run_epoch_ends(EpochEndsJob& job, bool may_block) {
  job.response = {};
  for (const auto& topic : job.request.topics) {
    auto& out = job.response.topics.emplace_back();
    out.topic = topic.topic;
    const meta::Topic* known = job.view->image->topic(topic.topic);
    for (const EpochEndAsked& p : topic.partitions) {
      if (job.denied.contains(topic.topic)) {
        out.partitions.push_back({.error_code = static_cast<int16_t>(ErrorCode::topic_authorization_failed),
                                  .partition = p.partition});
        continue;
      }
      std::optional<EpochEndAnswer> answer = answer_epoch_end(job, known, p, may_block);
      if (!answer) return false;
      out.partitions.push_back(std::move(*answer));
    }
  }
  return true;
}

}  // namespace

void handle(Call call, wire::OffsetForLeaderEpochRequest& request) {
  auto job = std::make_shared<EpochEndsJob>();
  job->view = call.loop_state().view;
  if (!call.may_quietly(Operation::cluster_action, Resource::cluster())) {
    for (const auto& t : request.topics) {
      if (!call.may(Operation::describe, Resource::topic(t.topic))) job->denied.insert(t.topic);
    }
  }
  job->request = std::move(request);
  job->call = share(std::move(call));
  if (run_epoch_ends(*job, false)) return job->call->reply(job->response);
  job->call->broker().environment().disk->run_in(
      io::Lane::read, job->call->loop(), [job] { (void)run_epoch_ends(*job, true); },
      [job] { job->call->reply(job->response); });
}

}  // namespace millrace::broker
