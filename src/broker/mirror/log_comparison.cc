#include "broker/mirror/log_comparison.h"

#include <fmt/format.h>

#include "broker/request/broker_requests.h"
#include "client/offsets.h"
#include "record/batch_iterator.h"

namespace millrace::broker {
namespace {

constexpr int32_t kComparisonWaitMs = 5'000;  // for a batch in tiered storage

wire::FetchRequest request_for_batch(const Uuid& topic, int32_t partition, int64_t offset) {
  wire::FetchRequest request;
  request.max_wait_ms = kComparisonWaitMs;
  request.min_bytes = 1;
  request.topics.emplace_back().topic_id = topic;
  auto& wanted = request.topics[0].partitions.emplace_back();
  wanted.partition = partition;
  wanted.fetch_offset = offset;
  wanted.partition_max_bytes = 1;  // the first batch comes whole (KIP-74)
  return request;
}

struct FetchedBatch {
  Bytes bytes;
  int64_t log_start = 0;
  int64_t base_offset = 0;
  bool lacks_timestamps = false;
};

Result<FetchedBatch> batch_in(const Result<wire::FetchResponse>& response) {
  TRY(response);
  if (response->error_code != 0) return error_from_wire(response->error_code);
  if (response->responses.empty() || response->responses[0].partitions.empty()) return ErrorCode::timed_out;
  const auto& answer = response->responses[0].partitions[0];
  if (answer.error_code != 0) return error_from_wire(answer.error_code);
  TRY_ASSIGN(const auto batch, record::BatchIterator(answer.records.view).next());
  if (!batch) return ErrorCode::timed_out;
  return FetchedBatch{Bytes(batch->bytes().begin(), batch->bytes().end()), answer.log_start_offset,
                      batch->base_offset().v, batch->record_count() > 0 && batch->max_timestamp() < 0};
}

std::string reason_of_deletion(int64_t from, int64_t own_start) {
  return fmt::format("this cluster has deleted the offsets {} to {}, which the source still has", from,
                     own_start - 1);
}

}  // namespace

void LogComparison::run(std::function<void(const Differences&)> done) {
  std::vector<std::pair<const Topic*, int32_t>> partitions;
  for (const Topic& topic : topics_) {
    differences_.emplace(topic.state->id, std::string());
    for (int32_t number = 0; const int64_t end : topic.state->ends) {
      if (end > 0) partitions.emplace_back(&topic, number);
      ++number;
    }
  }
  const size_t count = partitions.size();
  const auto compare = [this, partitions = std::move(partitions)](size_t i, const Next& next) {
    const auto [topic, number] = partitions[i];
    const Result<std::string>& known = differences_.at(topic->state->id);
    known && known->empty() ? read_own_end({*topic, number, next}) : next();
  };
  run_all(count, compare, [this, done] { done(differences_); });
}

void LogComparison::read_own_end(const Job& job) {
  const meta::MirroredTopic& state = *job.topic.state;
  const meta::Partition* partition = image().partition(state.id, PartitionId(job.partition));
  if (partition == nullptr) return differ(job, std::string("this cluster has lost it"));
  const int64_t end = state.ends[static_cast<size_t>(job.partition)];
  const auto read = [this, job, end](const Result<wire::FetchResponse>& response) {
    Result<FetchedBatch> own = batch_in(response);
    if (own.code() == ErrorCode::offset_out_of_range) return compare_start(job, end);  // the log is empty
    own ? compare_last_batch(job, std::move(own->bytes), own->log_start) : differ(job, own.error());
  };
  requests_of(state_).send(partition->leader, client::kLastFetchByName + 1,
                           request_for_batch(state.id, job.partition, end - 1), kMirrorCallMs, guarded(read));
}

void LogComparison::compare_last_batch(const Job& job, Bytes own_batch, int64_t own_start) {
  const int64_t last = job.topic.state->ends[static_cast<size_t>(job.partition)] - 1;
  const auto read = [this, job, last, own_batch = std::move(own_batch),
                     own_start](const Result<wire::FetchResponse>& response) {
    const Result<FetchedBatch> theirs = batch_in(response);
    if (!theirs && theirs.code() != ErrorCode::offset_out_of_range) return differ(job, theirs.error());
    if (theirs && theirs->bytes == own_batch) return compare_start(job, own_start);
    differ(job, fmt::format("the source does not have the batch that ends here at offset {}. Either this "
                            "cluster has lost and replaced records, or compaction or retention has removed "
                            "the evidence",
                            last));
  };
  fetch_from_source(job, last, read);
}

// The two clusters delete expired records at different times, so their starts need not be equal.
void LogComparison::compare_start(const Job& job, int64_t own_start) {
  if (own_start == 0) return job.next();
  fetch_from_source(job, own_start - 1, [this, job, own_start](const Result<wire::FetchResponse>& response) {
    const Result<FetchedBatch> deleted = batch_in(response);
    if (deleted.code() == ErrorCode::offset_out_of_range) return job.next();
    if (!deleted) return differ(job, deleted.error());
    // A search by time would pass over such records.
    if (deleted->lacks_timestamps && deleted->base_offset < own_start)
      return differ(job, reason_of_deletion(deleted->log_start, own_start));
    find_unexpired(job, own_start);
  });
}

void LogComparison::find_unexpired(const Job& job, int64_t own_start) {
  const client::TopicPartition where{job.topic.name, job.partition};
  const auto listed = [this, job, where, own_start](const auto& offsets) {
    if (!offsets) return differ(job, offsets.error());
    const auto first = offsets->find(where);
    if (first == offsets->end()) return differ(job, ErrorCode::unknown_topic_or_partition);
    if (first->second.error != ErrorCode::none) return differ(job, first->second.error);
    if (first->second.offset < 0 || first->second.offset >= own_start) return job.next();
    differ(job, reason_of_deletion(first->second.offset, own_start));
  };
  client::list_offsets(source_, {{where, job.topic.expired_before_ms}}, false, 0, guarded(listed));
}

void LogComparison::fetch_from_source(const Job& job, int64_t offset,
                                      std::function<void(const Result<wire::FetchResponse>&)> done) {
  source_.call<wire::FetchRequest>(
      client::Target::leader(job.topic.name, job.partition, client::Purpose::fetch),
      request_for_batch(job.topic.state->source_id, job.partition, offset), {.once = true}, nullptr,
      guarded(std::move(done)));
}

void LogComparison::differ(const Job& job, const Result<std::string>& difference) {
  if (Result<std::string>& known = differences_.at(job.topic.state->id); known && known->empty()) {
    known = difference
                ? Result<std::string>(fmt::format("partition {}: {}", job.partition, *difference))
                : Error(difference.code(), fmt::format("partition {} cannot be compared yet: {}",
                                                       job.partition, text_of_error(difference.error())));
  }
  job.next();
}

}  // namespace millrace::broker
