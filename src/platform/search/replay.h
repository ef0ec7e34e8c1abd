// Sends dead letters back to the topics that they came from. Kafka Connect names that place in the headers
// __connect.errors.topic and __connect.errors.partition (KIP-298).
//
// A record keeps the bytes of its key, its value and its own headers, and loses the headers that describe the error. It
// returns to its old partition, because its producer may have used another partitioner than ours.
#pragma once

#include "platform/blocking/producer.h"
#include "platform/search/scan.h"

namespace millrace::search {

/// For replays and imports: the producer stores no record twice, and none behind a missing one of its partition.
client::ProducerOptions options_for_copies(const blocking::Session& session);

/// The first record whose delivery has failed, and what became of the records after it.
struct FirstFailure {
  size_t index = 0;
  ErrorCode code = ErrorCode::none;
  std::string description;  ///< the end of a sentence about the record: "was rejected: REASON (CODE)."
  size_t later_stored = 0;
  size_t later_uncertain = 0;  ///< they have failed, but may be stored
};
std::optional<FirstFailure> first_failure(const blocking::Deliveries& deliveries);

struct ReplayOptions {
  std::string target{};  ///< empty: the topic that each record names
  /// By default a record gets the present time. With its old one, retention may delete it before it is read.
  bool keeps_timestamps = false;
};

struct ReplayReport {
  std::map<std::string, int64_t> by_topic{};  ///< records that were counted, or acknowledged
  OffsetRanges left{};                        ///< a replay of these continues this one, and skips no record

  int64_t total() const;
};

/// Called after each 500 records that were sent, and some times a second. False stops the work with `cancelled`.
using ReplayProgress = std::function<bool()>;

/// Counts what replay() would send. Of `scan`, it uses `topic`, `topic_id`, `ranges` and `matches`. Errors:
/// invalid_argument (a record names no topic, or the target is the source), offset_out_of_range (a range has been
/// deleted or is not committed), unknown_topic_or_partition, and those of run_scan().
Status count_replay(blocking::Session& session, const Scan& scan, const ReplayOptions& options,
                    ReplayReport& report, const ReplayProgress& progress);
/// Oldest first, and each record once unless the error says otherwise. `report` is valid after an error, too. Errors:
/// those of count_replay(), and the first of the brokers, with the offset of its record.
Status replay(blocking::Session& session, const Scan& scan, const ReplayOptions& options,
              ReplayReport& report, const ReplayProgress& progress);

}  // namespace millrace::search
