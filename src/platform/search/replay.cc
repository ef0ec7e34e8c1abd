#include "platform/search/replay.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "client/admin/topics/expiry_check.h"
#include "client/admin/topics/records.h"

namespace millrace::search {
namespace {

constexpr std::string_view kConnectHeaders = "__connect.errors.";
constexpr std::string_view kShareGroupHeaders = "__dlq.errors.";
constexpr size_t kChunkRecordsMax = 500;
constexpr size_t kChunkBytesMax = 4 << 20;
constexpr size_t kTargetsMax = 1'000;
constexpr int64_t kNoLimitMs = INT64_MAX / 2;

/// Removes the prefix from the key of a header that describes a dead letter. False for other keys.
bool take_error_prefix(std::string_view& key) {
  return take_prefix(key, kConnectHeaders) || take_prefix(key, kShareGroupHeaders);
}

/// The last header counts, as a record that has failed twice has two.
std::string_view error_header(const client::FetchedRecord& record, std::string_view name) {
  std::string_view found;
  for (const record::Header& header : record.headers) {
    if (std::string_view key = as_text(header.key); take_error_prefix(key) && key == name)
      found = as_text(header.value.value_or(ByteView()));
  }
  return found;
}

/// A replay must not report success for records that it could not read.
Status check_readable(blocking::Session& session, const std::string& topic, const OffsetRanges& ranges) {
  client::Partitions partitions;
  for (const auto& [partition, range] : ranges) {
    if (range.begin < range.end) partitions.push_back({topic, partition});
  }
  if (partitions.empty()) return {};
  TRY_ASSIGN(const auto starts, client::log_offsets(session, partitions, client::kEarliest));
  TRY_ASSIGN(const auto ends, client::log_offsets(session, partitions, client::kLatest, true));
  for (const client::TopicPartition& where : partitions) {
    const OffsetRange range = ranges.at(where.partition);
    if (range.begin < starts.at(where))
      return Error(
          ErrorCode::offset_out_of_range,
          fmt::format("The offsets {} to {} of partition {} have been deleted, so they cannot be replayed. "
                      "The partition begins at offset {} now.",
                      range.begin, std::min(range.end, starts.at(where)) - 1, where.partition,
                      starts.at(where)));
    if (range.end > ends.at(where))
      return Error(
          ErrorCode::offset_out_of_range,
          fmt::format(
              "Partition {} can be replayed only before offset {}, where it ends or has an open transaction.",
              where.partition, ends.at(where)));
  }
  return {};
}

class Replayer {
 public:
  Replayer(blocking::Session& session, const ReplayOptions& options, ReplayReport& report, bool sends)
      : session_(session), options_(options), report_(report) {
    if (sends) producer_.emplace(session, options_for_copies(session));
  }

  Status run(Scan scan, const ReplayProgress& progress) {
    source_ = scan.topic;
    report_ = {.left = scan.ranges};
    TRY(check_readable(session_, source_, scan.ranges));
    scan.fails_at_gaps = true;
    scan.order = Scan::Order::oldest_first;
    scan.read_committed = true;
    scan.records_max = INT32_MAX;
    scan.bytes_max = INT64_MAX;
    scan.ms_max = kNoLimitMs;
    Status status;
    const Error stopped(ErrorCode::cancelled, "The replay was stopped.");
    scan.found = [&](const FoundRecord& found) {
      if (status.ok()) status = add(found);
      if (!status.ok() || (chunk_.size() < kChunkRecordsMax && chunk_bytes_ < kChunkBytesMax)) return;
      // A caller that goes away must know of all but the last chunk.
      status = send();
      if (status.ok() && !progress()) status = stopped;
    };
    scan.progress = [&](const ScanProgress& reached) {
      if (status.ok()) status = send();
      if (status.ok()) report_.left = reached.left;
      return status.ok() && progress();
    };
    const Result<Scan::End> end = run_scan(session_, scan);
    std::erase_if(report_.left, [](const auto& entry) { return entry.second.begin >= entry.second.end; });
    TRY(status);
    if (end.code() == ErrorCode::offset_out_of_range) TRY(check_readable(session_, source_, report_.left));
    TRY(end);
    return report_.left.empty() ? Status() : stopped;
  }

 private:
  Status add(const FoundRecord& found) {
    const client::FetchedRecord& record = found.record;
    const std::string_view origin = error_header(record, "topic");
    client::ProducerRecord out;
    out.topic = options_.target.empty() ? origin : options_.target;
    if (out.topic.empty())
      return Error(
          ErrorCode::invalid_argument,
          fmt::format(
              "The record at offset {} of partition {} does not say which topic it came from. Name the "
              "topic to send to.",
              record.offset, found.partition));
    TRY_ASSIGN(const int32_t partitions, partitions_of(out.topic));
    if (!record.key && !record.value && !error_header(record, "group").empty())
      return Error(ErrorCode::invalid_argument,
                   fmt::format("The dead letter at offset {} of partition {} has no copy of its record, "
                               "which is at offset {} of {}.",
                               record.offset, found.partition, bounded_text(error_header(record, "offset")),
                               bounded_text(origin)));
    if (const Status kept = expiry_.check(out.topic, options_.keeps_timestamps ? record.timestamp_ms : -1);
        !kept.ok())
      return Error(kept.code(), fmt::format("The timestamp at offset {} of partition {} cannot be kept: {}.",
                                            record.offset, found.partition, kept.error().message));
    if (!producer_) {
      ++report_.by_topic[out.topic];
      return {};
    }
    if (out.topic == origin)
      out.partition = parse_integer<int32_t>(error_header(record, "partition"), 0, partitions - 1);
    if (record.key) out.key.emplace(record.key->begin(), record.key->end());
    if (record.value) out.value.emplace(record.value->begin(), record.value->end());
    if (options_.keeps_timestamps) out.timestamp_ms = record.timestamp_ms;
    for (const record::Header& header : record.headers) {
      if (std::string_view key = as_text(header.key); take_error_prefix(key)) continue;
      auto& copy = out.headers.emplace_back(as_text(header.key), std::nullopt);
      if (header.value) copy.second.emplace(header.value->begin(), header.value->end());
    }
    chunk_bytes_ += payload_bytes(record);
    chunk_.push_back(std::move(out));
    places_.emplace_back(found.partition, record.offset);
    return {};
  }

  Result<int32_t> partitions_of(const std::string& topic) {
    if (const auto known = partitions_.find(topic); known != partitions_.end()) return known->second;
    if (topic == source_)
      return Error(ErrorCode::invalid_argument, "The records would be sent to the topic that they are in.");
    if (partitions_.size() == kTargetsMax)
      return Error(ErrorCode::limit_exceeded, "The records name more than 1,000 topics.");
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector{topic}));
    if (view.topic(topic) == nullptr)
      return Error(view.topic_error(topic),
                   fmt::format("The records cannot be sent to the topic '{}' ({}).", bounded_text(topic),
                               error_name(view.topic_error(topic))));
    return partitions_[topic] = static_cast<int32_t>(view.topic(topic)->partitions.size());
  }

  Status send() {
    if (chunk_.empty()) return {};
    const std::vector<client::ProducerRecord> records = std::exchange(chunk_, {});
    const auto places = std::exchange(places_, {});
    chunk_bytes_ = 0;
    const blocking::Deliveries deliveries = producer_->send(records);
    const std::optional<FirstFailure> failure = first_failure(deliveries);
    for (size_t i = 0; i < records.size(); ++i) {
      if (!failure || i < failure->index) report_.left[places[i].first].begin = places[i].second + 1;
      if (deliveries[i].ok()) ++report_.by_topic[records[i].topic];
    }
    if (!failure) return {};
    const auto [partition, offset] = places[failure->index];
    std::string message =
        fmt::format("The record at offset {} of partition {} {}", offset, partition, failure->description);
    if (failure->later_stored > 0)
      message += fmt::format(" {} of the records after it were stored, and continuing sends them again.",
                             failure->later_stored);
    if (failure->later_uncertain > 0)
      message += fmt::format(" {} of the records after it may be stored, and continuing sends them again.",
                             failure->later_uncertain);
    return Error(failure->code, message);
  }

  blocking::Session& session_;
  const ReplayOptions& options_;
  ReplayReport& report_;
  client::ExpiryCheck expiry_{session_};
  std::optional<blocking::Producer> producer_;  // none while counting
  std::string source_;
  std::map<std::string, int32_t> partitions_;  // their number, by topic
  std::vector<client::ProducerRecord> chunk_;
  std::vector<std::pair<int32_t, int64_t>> places_;  // of the chunk's records in the source
  size_t chunk_bytes_ = 0;
};

}  // namespace

client::ProducerOptions options_for_copies(const blocking::Session& session) {
  return {.idempotent = true,
          .delivery_timeout_ms = 3 * session.timeout_ms(),
          .request_timeout_ms = session.timeout_ms(),
          .create_topics = false,
          .seed = static_cast<uint64_t>(session.wall_ms()),
          .stops_at_failure = true};
}

std::optional<FirstFailure> first_failure(const blocking::Deliveries& deliveries) {
  const auto failed = std::ranges::find_if(deliveries, [](const auto& d) { return !d.ok(); });
  if (failed == deliveries.end()) return std::nullopt;
  const Error& why = failed->error();
  const char* outcome = client::may_be_stored(why.code) ? "may or may not be stored" : "was rejected";
  FirstFailure failure{static_cast<size_t>(failed - deliveries.begin()), why.code,
                       fmt::format("{}: {} ({}).", outcome, why.message, error_name(why.code))};
  for (const auto& later : std::span(deliveries).subspan(failure.index + 1)) {
    if (later.ok()) ++failure.later_stored;
    if (client::may_be_stored(later.code())) ++failure.later_uncertain;
  }
  return failure;
}

int64_t ReplayReport::total() const {
  int64_t sum = 0;
  for (const auto& [topic, records] : by_topic) sum += records;
  return sum;
}

Status count_replay(blocking::Session& session, const Scan& scan, const ReplayOptions& options,
                    ReplayReport& report, const ReplayProgress& progress) {
  return Replayer(session, options, report, false).run(scan, progress);
}

Status replay(blocking::Session& session, const Scan& scan, const ReplayOptions& options,
              ReplayReport& report, const ReplayProgress& progress) {
  return Replayer(session, options, report, true).run(scan, progress);
}

}  // namespace millrace::search
