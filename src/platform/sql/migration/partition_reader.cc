#include "platform/sql/migration/partition_reader.h"

#include "client/admin/topics/records.h"

namespace millrace::sql {

Result<std::vector<LogRange>> ranges_of_topic(client::Session& session, const std::string& topic) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::vector{topic}));
  std::vector<LogRange> ranges;
  if (view.topic_error(topic) == ErrorCode::unknown_topic_or_partition) return ranges;
  TRY_ASSIGN(const client::TopicInfo info, session.topic(topic));
  client::Partitions partitions;
  for (const client::PartitionInfo& partition : info.partitions) partitions.push_back({topic, partition.id});
  TRY_ASSIGN(const auto starts, client::log_offsets(session, partitions, client::kEarliest));
  TRY_ASSIGN(const auto ends, client::log_offsets(session, partitions, client::kLatest, true));
  for (const client::TopicPartition& where : partitions)
    ranges.push_back({where, starts.at(where), ends.at(where)});
  return ranges;
}

Result<std::optional<client::FetchedBatch>> PartitionReader::next() {
  if (batches_.empty()) TRY(fetch());
  if (batches_.empty() || batches_.front().records.front().offset >= range_.end)
    return std::optional<client::FetchedBatch>();
  client::FetchedBatch first = batches_.front();
  first.records = first.records.first(1);
  batches_.front().records = batches_.front().records.subspan(1);
  if (batches_.front().records.empty()) batches_.pop_front();
  return std::optional(std::move(first));
}

Status PartitionReader::fetch() {
  constexpr int64_t kPollMs = 200;
  constexpr size_t kBufferedBytes = 1 << 20;  // a query's partitions are all read at once
  int64_t deadline_ms = session_.mono_ms() + session_.timeout_ms();
  while (batches_.empty() && range_.start < range_.end) {
    if (stopped_) return Error(ErrorCode::cancelled, "the migration was stopped");
    if (session_.mono_ms() > deadline_ms)
      return Error(ErrorCode::timed_out, client::to_string(range_.where) + " cannot be read");
    if (!consumer_) {
      consumer_ = std::make_unique<blocking::Consumer>(
          session_,
          client::ConsumerOptions{
              .buffered_bytes_max = kBufferedBytes, .read_committed = true, .start = client::StartAt::fail});
      consumer_->assign({{range_.where, range_.start}});
    }
    TRY_ASSIGN(const std::vector<client::FetchedBatch> batches, consumer_->poll(kPollMs));
    batches_.assign(batches.begin(), batches.end());
    // The position also passes markers, aborted records and the gaps of compaction.
    if (const int64_t position = consumer_->positions()[range_.where]; position > range_.start) {
      range_.start = position;
      deadline_ms = session_.mono_ms() + session_.timeout_ms();
    }
  }
  if (range_.start >= range_.end) consumer_.reset();
  return {};
}

}  // namespace millrace::sql
