#include "cli/records/last_records.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "client/consumer.h"

namespace millrace::cli {
namespace {

constexpr int64_t kStretchOffsetsMax = 1 << 22;  // of all partitions together

using RecordOffsets = std::map<client::TopicPartition, std::vector<int64_t>>;

/// On the session's loop. Reads until each partition of `from` has reached its place in `until`.
class OffsetScan : public std::enable_shared_from_this<OffsetScan> {
 public:
  OffsetScan(client::Client& client, const PartitionPositions& from, PartitionPositions until,
             bool read_committed)
      : client_(client), consumer_(client, options_of(read_committed)), until_(std::move(until)) {
    consumer_.assign(from);
  }

  void run(int64_t timeout_ms, client::Done<RecordOffsets> done) {
    bool is_over = true;
    for (const auto& [where, position] : consumer_.positions()) {
      if (position >= until_.at(where)) {
        consumer_.pause({where});
      } else {
        is_over = false;
      }
    }
    if (is_over) return done(std::move(found_));
    if (client_.now_ms() - progress_ms_ > timeout_ms)
      return done(Error(ErrorCode::timed_out, "reading the last records"));
    consumer_.poll_batches(
        kWaitMs, kRecordsAtOnce,
        [this, timeout_ms, done](const Result<std::vector<client::FetchedBatch>>& batches) {
          if (!batches.ok()) return done(batches.error());
          for (const client::FetchedBatch& batch : *batches) note(batch);
          client_.loop().post([weak = weak_from_this(), timeout_ms, done] {
            if (const auto self = weak.lock()) self->run(timeout_ms, done);
          });
        });
  }

 private:
  static constexpr int64_t kWaitMs = 500;
  static constexpr size_t kRecordsAtOnce = 10'000;

  static client::ConsumerOptions options_of(bool read_committed) {
    client::ConsumerOptions options;
    options.read_committed = read_committed;
    options.start = client::StartAt::beginning;
    return options;
  }

  void note(const client::FetchedBatch& batch) {
    progress_ms_ = client_.now_ms();
    const int64_t end = until_.at(batch.where);
    std::vector<int64_t>& offsets = found_[batch.where];
    for (const client::FetchedRecord& record : batch.records) {
      if (record.offset < end) offsets.push_back(record.offset);
    }
  }

  client::Client& client_;
  client::Consumer consumer_;
  const PartitionPositions until_;
  RecordOffsets found_;
  int64_t progress_ms_ = client_.now_ms();
};

Result<RecordOffsets> record_offsets(client::Session& session, const PartitionPositions& from,
                                     const PartitionPositions& until, bool read_committed) {
  std::shared_ptr<OffsetScan> scan;
  session.on_loop(
      [&] { scan = std::make_shared<OffsetScan>(session.client(), from, until, read_committed); });
  Result<RecordOffsets> found = session.wait<RecordOffsets>(
      [&](const client::Done<RecordOffsets>& done) { scan->run(session.timeout_ms(), done); });
  session.on_loop([&] { scan.reset(); });
  return found;
}

}  // namespace

// Goes backwards in stretches that grow fourfold, so that a sparse partition needs few rounds.
Result<PartitionPositions> start_of_last_records(client::Session& session, const PartitionPositions& starts,
                                                 PartitionPositions ends, int64_t count,
                                                 bool read_committed) {
  PartitionPositions missing;
  for (auto& [where, end] : ends) {
    if (end - starts.at(where) <= count) end = starts.at(where);
    if (end > starts.at(where) && count > 0) missing[where] = count;
  }
  for (int64_t stretch = count; !missing.empty(); stretch *= 4) {
    stretch = std::min(stretch, std::max<int64_t>(kStretchOffsetsMax / std::ssize(missing), 1));
    PartitionPositions from;
    for (const auto& [where, records] : missing)
      from[where] = std::max(starts.at(where), ends[where] - stretch);
    TRY_ASSIGN(RecordOffsets found, record_offsets(session, from, ends, read_committed));
    for (const auto& [where, first] : from) {
      const std::vector<int64_t>& offsets = found[where];
      const int64_t surplus = std::ssize(offsets) - missing[where];
      ends[where] = surplus >= 0 ? offsets[static_cast<size_t>(surplus)] : first;
      missing[where] = -surplus;
      if (surplus >= 0 || first == starts.at(where)) missing.erase(where);
    }
  }
  return ends;
}

}  // namespace millrace::cli
