#include "platform/connect/task/topic_reading.h"

#include <algorithm>

#include "client/admin/groups/group_description.h"

namespace millrace::connect {

Result<TopicOffsets> topic_bounds(blocking::Session& session,
                                  const std::optional<std::vector<std::string>>& topics, int64_t which,
                                  bool only_committed) {
  TopicOffsets bounds;
  if (topics && topics->empty()) return bounds;
  TRY_ASSIGN(const client::ClusterView view, session.metadata(topics));
  for (const auto& [name, topic] : view.topics()) {
    if (topic.internal || (topics && std::ranges::count(*topics, name) == 0)) continue;
    for (const client::PartitionInfo& partition : topic.partitions) bounds[{name, partition.id}] = which;
  }
  if (bounds.empty()) return bounds;
  TRY_ASSIGN(const client::PartitionOffsets found, client::offsets_at(session, bounds, only_committed));
  for (const auto& [where, at] : found) {
    if (at.error != ErrorCode::none && topics)
      return Error(at.error, "cannot read the offsets of " + to_string(where));
    bounds[where] = at.error == ErrorCode::none ? at.offset : 0;
  }
  return bounds;
}

Status read_topics(blocking::Session& session, TopicOffsets& next, const TopicOffsets& ends,
                   bool only_committed, const VisitRecord& visit, const std::function<Status()>& after_poll) {
  constexpr size_t kPollRecords = 1024;
  constexpr int64_t kPollMs = 200;
  TopicOffsets open;
  for (const auto& [where, end] : ends) {
    if (next[where] < end) open[where] = next[where];
  }
  if (open.empty()) return {};
  blocking::Consumer consumer(session, {.fetch_wait_ms = 50,
                                        .fetch_bytes_max = 2 << 20,
                                        .buffered_bytes_max = 4 << 20,
                                        .read_committed = only_committed,
                                        .start = client::StartAt::beginning});
  consumer.assign(open);
  while (!open.empty()) {
    TRY_ASSIGN(const std::vector<client::FetchedBatch> batches, consumer.poll(kPollMs, kPollRecords));
    for (const client::FetchedBatch& batch : batches) {
      const int64_t end = ends.at(batch.where);
      for (const client::FetchedRecord& record : batch.records) {
        if (record.offset >= end) break;
        TRY(visit(batch.where, record));
      }
    }
    TRY(after_poll());
    for (const auto& [where, position] : consumer.positions()) {
      if (position < ends.at(where) || open.erase(where) == 0) continue;
      next[where] = ends.at(where);
      consumer.pause({where});
    }
  }
  return {};
}

}  // namespace millrace::connect
