// DeleteRecords (21), versions 0-2: moves the log start; -1 means up to the high watermark. Topics that are
// only compacted refuse it (POLICY_VIOLATION). The answer is sent when all replicas in sync have the new log
// start, so that no later leader brings the deleted records back. REQUEST_TIMED_OUT: some replicas do not
// have it yet.
//
// Only committed records are deleted: the request waits until the records that the log held when it arrived
// are committed.
#include <set>

#include "broker/handlers/handlers.h"
#include "broker/produce/end_wait.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "broker/tiering/tier_commit.h"
#include "wire/messages/delete_records.h"

namespace millrace::broker {
namespace {

constexpr int64_t kReplicasStepMs = 5;

struct DeleteRecordsJob {
  struct Awaited {
    size_t topic = 0, partition = 0;  // of the response
    PartitionRef replica;
    Offset start;
  };
  SharedCall call;
  wire::DeleteRecordsRequest request;
  wire::DeleteRecordsResponse response;
  std::shared_ptr<const View> view;
  std::vector<Awaited> awaited;
  std::set<std::string> denied;  // topics
  int64_t deadline_ms = 0;
};

/// The partition and its new log start.
Result<std::pair<PartitionRef, Offset>> delete_one(const DeleteRecordsJob& job, const std::string& topic,
                                                   int32_t index, int64_t offset) {
  if (job.denied.contains(topic)) return ErrorCode::topic_authorization_failed;
  const meta::Topic* known = job.view->image->topic(topic);
  const PartitionRef* found = known == nullptr ? nullptr : job.view->partition(known->id, index);
  if (found == nullptr) return absence(known, index, job.call->broker().config().node_id);
  if (meta::is_coordinator_topic(topic)) return ErrorCode::invalid_topic_exception;
  const std::shared_ptr<const partition::PartitionConfig> config = (*found)->config();
  if (config->mirror || (config->log.compact_policy && !config->log.delete_policy))
    return ErrorCode::policy_violation;
  TRY_ASSIGN(const Offset start, (*found)->retention().delete_records(Offset(offset)));
  return std::pair(*found, start);
}

// A partition that is named twice is answered once, and its new log start is synced once.
void run_delete_records(DeleteRecordsJob& job) {
  std::set<std::pair<std::string_view, int32_t>> seen;
  for (const auto& t : job.request.topics) {
    auto& out = job.response.topics.emplace_back();
    out.name = t.name;
    for (const auto& p : t.partitions) {
      if (!seen.emplace(t.name, p.partition_index).second) continue;
      auto& answer = out.partitions.emplace_back();
      answer.partition_index = p.partition_index;
      answer.low_watermark = -1;
      auto done = delete_one(job, t.name, p.partition_index, p.offset);
      answer.error_code = static_cast<int16_t>(wire_code(done.code()));
      if (!done.ok()) continue;
      answer.low_watermark = done->second.v;
      job.awaited.push_back(
          {job.response.topics.size() - 1, out.partitions.size() - 1, std::move(done->first), done->second});
    }
  }
}

void await_replicas(const std::shared_ptr<DeleteRecordsJob>& job) {
  const bool over = !job->call->connected() || job->call->now().mono_ms >= job->deadline_ms;
  std::erase_if(job->awaited, [&](const DeleteRecordsJob::Awaited& a) {
    const Result<Offset> least = a.replica->as_leader().log_start_of_isr();
    if (least.ok() && *least >= a.start) return true;
    if (least.ok() && !over) return false;
    auto& answer = job->response.topics[a.topic].partitions[a.partition];
    answer.low_watermark = -1;
    answer.error_code =
        static_cast<int16_t>(wire_code(least.ok() ? ErrorCode::request_timed_out : least.code()));
    return true;
  });
  if (job->awaited.empty()) return job->call->reply(job->response);
  job->call->loop().call_after(kReplicasStepMs, [job] { await_replicas(job); });
}

// The partitions that must commit more records before the request can be answered.
std::vector<PartitionRef> partitions_behind(const DeleteRecordsJob& job) {
  std::vector<PartitionRef> behind;
  for (const auto& t : job.request.topics) {
    const meta::Topic* known = job.view->image->topic(t.name);
    if (known == nullptr || job.denied.contains(t.name)) continue;
    for (const auto& p : t.partitions) {
      const PartitionRef* found = job.view->partition(known->id, p.partition_index);
      const Result<partition::Offsets> offsets =
          found == nullptr ? ErrorCode::not_leader_or_follower : (*found)->offsets();
      if (!offsets.ok() || p.offset > offsets->log_end.v) continue;
      if (p.offset == -1 || p.offset > offsets->high_watermark.v) behind.push_back(*found);
    }
  }
  return behind;
}

void delete_and_answer(const std::shared_ptr<DeleteRecordsJob>& job) {
  job->call->broker().environment().disk->run(
      job->call->loop(), [job] { run_delete_records(*job); },
      [job] {
        for (const DeleteRecordsJob::Awaited& a : job->awaited)
          job->call->audit(fmt::format("records of {} below offset {}", a.replica->name().text(), a.start.v),
                           ErrorCode::none);
        job->call->broker().request_checkpoint();  // so that the log start survives a crash
        await_replicas(job);
      });
}

// The start of a tiered partition is in the metadata, and moves before the local one. The object store is not needed. If
// the controller has not moved it, delete_records() fails.
void move_tiered_starts(const std::shared_ptr<DeleteRecordsJob>& job) {
  const auto left = std::make_shared<size_t>(1);
  const auto on_moved = [job, left](const Status&) {
    if (--*left == 0) delete_and_answer(job);
  };
  std::set<const PartitionRef*> seen;
  for (auto& t : job->request.topics) {
    const meta::Topic* known = job->view->image->topic(t.name);
    if (job->view->image->mirrored(t.name) != nullptr) continue;
    if (known == nullptr || job->denied.contains(t.name) || !job->view->tiered.contains(known->id)) continue;
    for (auto& p : t.partitions) {
      const PartitionRef* found = job->view->partition(known->id, p.partition_index);
      if (found == nullptr || !seen.insert(found).second) continue;
      const LeaderEpoch epoch = (*found)->leader_epoch();
      const Result<partition::Offsets> offsets = (*found)->offsets({epoch});
      if (offsets && p.offset == -1) p.offset = offsets->high_watermark.v;
      if (!offsets || p.offset <= 0 || p.offset > offsets->high_watermark.v) continue;
      ++*left;
      commit_tier(job->call->broker().controller(), job->call->loop(),
                  start_move(known->id, PartitionId(p.partition_index), Offset(p.offset),
                             job->call->broker().config().node_id, epoch),
                  on_moved);
    }
  }
  on_moved({});
}

}  // namespace

void handle(Call call, wire::DeleteRecordsRequest& request) {
  auto job = std::make_shared<DeleteRecordsJob>();
  job->deadline_ms = call.now().mono_ms + std::max(request.timeout_ms, 0);
  for (const auto& t : request.topics) {
    if (!call.may(Operation::remove, Resource::topic(t.name))) job->denied.insert(t.name);
  }
  job->request = std::move(request);
  job->view = call.loop_state().view;
  job->call = share(std::move(call));
  std::make_shared<EndWait>(job->call, job->deadline_ms, [job] {
    move_tiered_starts(job);
  })->start(partitions_behind(*job));
}

}  // namespace millrace::broker
