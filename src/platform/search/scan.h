// Finds records in the partitions of a topic, and merges them by time. It joins no group and commits nothing.
#pragma once

#include "platform/blocking/consumer.h"

namespace millrace::search {

/// The offsets of a partition that are still to be looked at: from `begin` to before `end`.
struct OffsetRange {
  int64_t begin = 0;
  int64_t end = 0;
};
using OffsetRanges = std::map<int32_t, OffsetRange>;

/// "0:10-500,2:0-7"
std::string format_ranges(const OffsetRanges& ranges);
/// The reverse. Error: invalid_argument, also for a partition that the topic does not have.
Result<OffsetRanges> parse_ranges(std::string_view text, const client::TopicInfo& topic);

/// Offsets that were chosen earlier belong to the topic with the id `expected`, which can be empty. Error: invalid_argument.
Status check_topic_id(const client::TopicInfo& topic, std::string_view expected);

struct FoundRecord {
  int32_t partition = 0;
  const client::FetchedRecord& record;
  record::TimestampType timestamp_type = record::TimestampType::create_time;
};

/// Of its key, value and headers.
inline size_t payload_bytes(const client::FetchedRecord& r) {
  return r.key.value_or(ByteView()).size() + r.value.value_or(ByteView()).size() + r.headers.encoded().size();
}

struct ScanProgress {
  OffsetRanges left{};  ///< a scan of these continues this one, without a gap or a repeat
  int64_t records = 0;
  int64_t bytes = 0;
};

struct Scan {
  enum class Order : uint8_t {
    newest_first,
    oldest_first,
    as_they_arrive,  ///< waits for new records until the time is over; the ranges' ends are ignored
  };
  enum class End : uint8_t { finished, enough, bytes, time, stopped };

  std::string topic;
  OffsetRanges ranges{};
  Order order = Order::newest_first;
  bool read_committed = true;
  size_t records_max = 0;
  int64_t bytes_max = 0;
  int64_t ms_max = 0;

  std::function<bool(int32_t partition, const client::FetchedRecord&)> matches{};
  Uuid topic_id{};  ///< unless it is zero, a topic that is created again ends the scan with an error
  bool fails_at_gaps = false;  ///< else offsets that have been deleted meanwhile are passed over
  /// Optional. Gets many records as the log has them. True means that none of them matches, unless it names a schema.
  std::function<bool(ByteView)> rules_out{};
  std::function<void(const FoundRecord&)> found{};
  /// Called between the calls of `found`, some times a second and at the end. False stops the scan.
  std::function<bool(const ScanProgress&)> progress{};
};

/// A partition's records keep the order of their offsets. Errors: leader_not_available, and those of Consumer::poll().
Result<Scan::End> run_scan(blocking::Session& session, const Scan& scan);

}  // namespace millrace::search
