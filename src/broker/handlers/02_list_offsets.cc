// ListOffsets (2), versions 1-11.
//   2 isolation level | 4 leader epoch | 6 flexible | 7 timestamp -3 | 8 timestamp -4
//   9 timestamp -5 (KIP-1005) | 10 timeout (KIP-1075) | 11 timestamp -6 (KIP-1023)
// An answer that depends on the high watermark waits a moment, until that has reached the log end at the time
// of the request: clients expect the answer to include records that were acknowledged with acks=1.
//
// A search by time reads the disk, so a request with such a search runs where blocking is allowed.
// A search that has not begun within the request's timeout is answered with REQUEST_TIMED_OUT.
#include <algorithm>
#include <set>

#include "broker/handlers/handlers.h"
#include "broker/produce/end_wait.h"
#include "broker/request/handler_context.h"
#include "wire/messages/list_offsets.h"

namespace millrace::broker {
namespace {

using ListRequest = wire::ListOffsetsRequest;
using ListResponse = wire::ListOffsetsResponse;
using ListAnswer = ListResponse::ListOffsetsPartitionResponse;

constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kMaxTimestamp = -3;
constexpr int64_t kEarliestLocal = -4;
constexpr int64_t kLatestTiered = -5;
constexpr int64_t kEarliestPendingUpload = -6;
constexpr int32_t kDebuggingReplica = -2;  // may see beyond the high watermark
// The longest wait for the high watermark. Some applications wait only a second or two, whatever timeout
// their client library puts into the request.
constexpr int64_t kEndWaitMs = 1'000;

struct ListJob {
  SharedCall call;
  ListRequest request;
  ListResponse response;
  int64_t deadline_ms = kNoDeadline;                  // monotonic
  std::vector<std::vector<PartitionRef>> partitions;  // as in the request; null where there is none
  std::vector<std::vector<ErrorCode>> absences;       // the errors for those
};

int16_t version_of_special(int64_t timestamp) {
  switch (timestamp) {
    case kMaxTimestamp:
      return 7;
    case kEarliestLocal:
      return 8;
    case kLatestTiered:
      return 9;
    case kEarliestPendingUpload:
      return 11;
    default:
      return 1;
  }
}

ListAnswer list_refused(int32_t index, ErrorCode code) {
  ListAnswer a;
  a.partition_index = index;
  a.error_code = static_cast<int16_t>(wire_code(code));
  return a;
}

ListAnswer answer_one(const ListRequest& request, int16_t version, Now now,
                      const ListRequest::ListOffsetsPartition& asked, const PartitionRef& partition) {
  if (asked.timestamp < kEarliestPendingUpload || version < version_of_special(asked.timestamp)) {
    return list_refused(asked.partition_index, ErrorCode::unsupported_version);
  }
  const partition::EpochCheck check{LeaderEpoch(asked.current_leader_epoch)};
  const auto isolation = request.isolation_level == 1 ? partition::Isolation::read_committed
                                                      : partition::Isolation::read_uncommitted;
  if (partition->in_doubt(now)) return list_refused(asked.partition_index, ErrorCode::not_leader_or_follower);
  const Result<partition::Offsets> offsets = partition->offsets(check);
  if (!offsets.ok()) return list_refused(asked.partition_index, offsets.code());

  ListAnswer a;
  a.partition_index = asked.partition_index;
  // Without tiered storage these offsets do not exist: the answer is -1.
  if (asked.timestamp == kLatestTiered || asked.timestamp == kEarliestPendingUpload) return a;
  // Older clients do not know OFFSET_NOT_AVAILABLE.
  const ErrorCode end_unknown =
      version >= 5 ? ErrorCode::offset_not_available : ErrorCode::leader_not_available;
  if (asked.timestamp == kLatest) {
    if (!offsets->end_known) return list_refused(asked.partition_index, end_unknown);
    const Offset end =
        isolation == partition::Isolation::read_committed ? offsets->last_stable : offsets->high_watermark;
    a.offset = request.replica_id == kDebuggingReplica ? offsets->log_end.v : end.v;
    a.leader_epoch = partition->leader_epoch().v;
    return a;
  }
  if (asked.timestamp == kEarliest || asked.timestamp == kEarliestLocal) {
    a.offset = offsets->log_start.v;
    a.leader_epoch = partition->lookup().epoch_of(offsets->log_start).v;
    return a;
  }
  const Result<partition::TimestampAnswer> found =
      asked.timestamp == kMaxTimestamp
          ? partition->lookup().offset_of_max_timestamp(isolation, check)
          : partition->lookup().offset_for_timestamp(asked.timestamp, isolation, check);
  if (!found.ok()) return list_refused(asked.partition_index, found.code());
  // The record may be one that an earlier leader committed, above the high watermark that this leader knows.
  if (!offsets->end_known && (found->offset < Offset(0) || asked.timestamp == kMaxTimestamp))
    return list_refused(asked.partition_index, end_unknown);
  a.offset = found->offset.v;
  a.timestamp = found->timestamp_ms;
  a.leader_epoch = found->epoch.v;
  return a;
}

bool reads_disk(int64_t timestamp) {
  return timestamp >= 0 || timestamp == kMaxTimestamp;
}

void run_list(ListJob& job) {
  const int16_t version = job.call->version();
  for (size_t t = 0; t < job.request.topics.size(); ++t) {
    const auto& topic = job.request.topics[t];
    std::set<int32_t> twice;
    std::set<int32_t> seen;
    for (const auto& p : topic.partitions) {
      if (!seen.insert(p.partition_index).second) twice.insert(p.partition_index);
    }
    auto& out = job.response.topics.emplace_back();
    out.name = topic.name;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& p = topic.partitions[i];
      if (twice.contains(p.partition_index)) {
        out.partitions.push_back(list_refused(p.partition_index, ErrorCode::invalid_request));
      } else if (!job.partitions[t][i]) {
        out.partitions.push_back(list_refused(p.partition_index, job.absences[t][i]));
      } else if (reads_disk(p.timestamp) && job.call->now().mono_ms > job.deadline_ms) {
        out.partitions.push_back(list_refused(p.partition_index, ErrorCode::request_timed_out));
      } else {
        out.partitions.push_back(answer_one(job.request, version, job.call->now(), p, job.partitions[t][i]));
      }
    }
  }
}

void answer_list(const std::shared_ptr<ListJob>& job, bool disk) {
  if (!disk) {
    run_list(*job);
    job->call->reply(job->response);
    return;
  }
  job->call->broker().environment().disk->run_in(
      io::Lane::read, job->call->loop(), [job] { run_list(*job); },
      [job] { job->call->reply(job->response); });
}

}  // namespace

void handle(Call call, ListRequest& request) {
  auto job = std::make_shared<ListJob>();
  bool disk = false;
  std::vector<PartitionRef> ends;
  for (const auto& topic : request.topics) {
    std::vector<PartitionRef>& row = job->partitions.emplace_back();
    std::vector<ErrorCode>& absences = job->absences.emplace_back();
    const bool allowed = call.may(Operation::describe, Resource::topic(topic.name));
    const meta::Topic* known = allowed ? call.view().image->topic(topic.name) : nullptr;
    for (const auto& p : topic.partitions) {
      const PartitionRef* found =
          known == nullptr ? nullptr : call.view().partition(known->id, p.partition_index);
      row.push_back(found == nullptr ? nullptr : *found);
      absences.push_back(allowed ? absence(known, p.partition_index, call.broker().config().node_id)
                                 : ErrorCode::topic_authorization_failed);
      disk = disk || reads_disk(p.timestamp);
      const bool from_mark =
          (p.timestamp == kLatest && request.replica_id != kDebuggingReplica) || reads_disk(p.timestamp);
      if (found != nullptr && from_mark) ends.push_back(*found);
    }
  }
  const int64_t now_ms = call.now().mono_ms;
  int64_t wait_ms = kEndWaitMs;
  if (request.timeout_ms > 0) {
    job->deadline_ms = now_ms + request.timeout_ms;
    wait_ms = std::min<int64_t>(wait_ms, request.timeout_ms / 2);  // leaves time for the search and the reply
  }
  job->request = std::move(request);
  job->call = share(std::move(call));
  std::make_shared<EndWait>(job->call, now_ms + wait_ms, [job, disk] {
    answer_list(job, disk);
  })->start(ends);
}

}  // namespace millrace::broker
