// ListOffsets (2), versions 1-11.
//   2 isolation level | 4 leader epoch | 6 flexible | 7 timestamp -3 | 8 timestamp -4
//   9 timestamp -5 (KIP-1005) | 10 timeout (KIP-1075) | 11 timestamp -6 (KIP-1023)
// An answer that depends on the high watermark waits a moment, until that has reached the log end at the time
// of the request: clients expect the answer to include records that were acknowledged with acks=1.
//
// A search by time reads the disk, so a request with such a search runs where blocking is allowed.
// A search that has not begun within the request's timeout is answered with REQUEST_TIMED_OUT.
#include <algorithm>
#include <map>

#include "broker/handlers/handlers.h"
#include "broker/produce/end_wait.h"
#include "broker/request/handler_context.h"
#include "broker/tiering/remote_reads.h"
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
  std::map<std::pair<std::string, int32_t>, TimeSearch> searches;  // by topic and partition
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

bool reads_disk(int64_t timestamp) {
  return timestamp >= 0 || timestamp == kMaxTimestamp;
}

partition::Isolation isolation_of(const ListRequest& request) {
  return request.isolation_level == 1 ? partition::Isolation::read_committed
                                      : partition::Isolation::read_uncommitted;
}

// The answer to one of the timestamps -2, -4, -5 and -6.
Offset tier_boundary(int64_t timestamp, const partition::Offsets& offsets,
                     const partition::PartitionConfig& config) {
  if (timestamp == kEarliest) return offsets.log_start;
  if (timestamp == kEarliestLocal) return std::max(offsets.log_start, offsets.local_start);
  const bool has_uploaded = config.tier && !config.tier->empty();
  if (timestamp == kLatestTiered) return has_uploaded ? config.tier->end - 1 : kNoOffset;
  if (!config.tiering) return kNoOffset;
  return has_uploaded ? config.tier->end : offsets.log_start;
}

ListAnswer answer_one(const ListJob& job, std::string_view topic,
                      const ListRequest::ListOffsetsPartition& asked, const PartitionRef& partition) {
  const ListRequest& request = job.request;
  const int16_t version = job.call->version();
  if (asked.timestamp < kEarliestPendingUpload || version < version_of_special(asked.timestamp)) {
    return list_refused(asked.partition_index, ErrorCode::unsupported_version);
  }
  const partition::EpochCheck check{LeaderEpoch(asked.current_leader_epoch)};
  const partition::Isolation isolation = isolation_of(request);
  if (partition->in_doubt(job.call->now()))
    return list_refused(asked.partition_index, ErrorCode::not_leader_or_follower);
  const Result<partition::Offsets> offsets = partition->offsets(check);
  if (!offsets.ok()) return list_refused(asked.partition_index, offsets.code());

  ListAnswer a;
  a.partition_index = asked.partition_index;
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
  if (!reads_disk(asked.timestamp)) {
    const Offset boundary = tier_boundary(asked.timestamp, *offsets, *partition->config());
    a.offset = boundary.v;
    if (boundary != kNoOffset) a.leader_epoch = partition->lookup().epoch_of(boundary).v;
    return a;
  }
  const Result<partition::TimestampAnswer> found =
      job.searches.at({std::string(topic), asked.partition_index}).finish();
  if (!found.ok()) return list_refused(asked.partition_index, found.code());
  // The record may be one that an earlier leader committed, above the high watermark that this leader knows.
  if (!offsets->end_known && (found->offset < Offset(0) || asked.timestamp == kMaxTimestamp))
    return list_refused(asked.partition_index, end_unknown);
  a.offset = found->offset.v;
  a.timestamp = found->timestamp_ms;
  a.leader_epoch = found->epoch.v;
  return a;
}

void run_list(ListJob& job) {
  std::map<std::pair<std::string_view, int32_t>, size_t> mentions;
  for (const auto& topic : job.request.topics) {
    for (const auto& p : topic.partitions) ++mentions[{topic.name, p.partition_index}];
  }
  for (size_t t = 0; t < job.request.topics.size(); ++t) {
    const auto& topic = job.request.topics[t];
    auto& out = job.response.topics.emplace_back();
    out.name = topic.name;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto& p = topic.partitions[i];
      if (mentions[{topic.name, p.partition_index}] > 1) {
        out.partitions.push_back(list_refused(p.partition_index, ErrorCode::invalid_request));
      } else if (!job.partitions[t][i]) {
        out.partitions.push_back(list_refused(p.partition_index, job.absences[t][i]));
      } else if (reads_disk(p.timestamp) && job.call->now().mono_ms > job.deadline_ms) {
        out.partitions.push_back(list_refused(p.partition_index, ErrorCode::request_timed_out));
      } else {
        out.partitions.push_back(answer_one(job, topic.name, p, job.partitions[t][i]));
      }
    }
  }
}

void answer_list(const std::shared_ptr<ListJob>& job) {
  Call& call = *job->call;
  if (job->searches.empty()) {
    run_list(*job);
    return call.reply(job->response);
  }
  const BrokerEnvironment& env = call.broker().environment();
  const auto on_searched = [&env, job, left = std::make_shared<size_t>(job->searches.size())] {
    if (--*left > 0) return;
    env.disk->run_in(
        io::Lane::read, job->call->loop(), [job] { run_list(*job); },
        [job] { job->call->reply(job->response); });
  };
  // A quarter of the request's time is left for the disk.
  const int64_t timeout_ms =
      job->deadline_ms == kNoDeadline
          ? call.broker().config().setting_int(*call.view().image, "remote.list.offsets.request.timeout.ms")
          : std::max<int64_t>(job->deadline_ms - call.now().mono_ms, 0) * 3 / 4;
  for (auto& [key, search] : job->searches) search.search_remote(env, call.loop(), timeout_ms, on_searched);
}

}  // namespace

void handle(Call call, ListRequest& request) {
  auto job = std::make_shared<ListJob>();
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
      if (found != nullptr && reads_disk(p.timestamp)) {
        job->searches[{known->name, p.partition_index}] = {
            *found,
            p.timestamp < 0 ? std::nullopt : std::optional(p.timestamp),
            isolation_of(request),
            {LeaderEpoch(p.current_leader_epoch)}};
      }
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
  std::make_shared<EndWait>(job->call, now_ms + wait_ms, [job] { answer_list(job); })->start(ends);
}

}  // namespace millrace::broker
