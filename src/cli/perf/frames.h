// The request frames that the load generator sends: encoded once, then patched before every send. They are
// encoded by hand, not by the generated codec, because the positions of the fields that change (correlation
// id, partition, batch) must be known.
//
// Frame: size i32 | api key i16 | version i16 | correlation id i32 | client id string | tags | body.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "record/batch.h"

namespace millrace::cli::perf {

inline constexpr std::string_view kClientId = "millrace-perf";
inline constexpr size_t kCorrelationAt = 8;

// The protocol versions in use: flexible ones with topic names.
inline constexpr int16_t kProduceVersionMin = 9;
inline constexpr int16_t kProduceVersionMax = 12;
inline constexpr int16_t kFetchVersion = 12;
inline constexpr int16_t kCommitVersion = 8;

/// The size and content of the records in a batch.
struct RecordShape {
  int32_t records = 1;
  size_t key_bytes = 0;
  size_t value_bytes = 1024;
  int32_t random_percent = 50;  // random bytes in a value; the rest is text that compresses
  record::Codec codec = record::Codec::none;
};

/// To measure the time from producer to consumer, a batch carries its due time as its timestamp, which is outside
/// the compressed bytes. The stamp counts microseconds from a day in 2023, and wraps after 268 s, so that no two
/// timestamps differ by the default segment.ms.
int64_t stamp_of(int64_t due_ns);
/// Nanoseconds since a batch was due; nullopt if its timestamp is no stamp.
std::optional<int64_t> age_of_stamp(int64_t timestamp, int64_t at_ns);

struct ProduceFrame {
  struct Spot {
    size_t partition_at = 0;  // position of the partition number (i32) in the frame
    size_t batch_at = 0;
    size_t batch_bytes = 0;
  };
  Bytes bytes;
  std::vector<Spot> spots;  // one per partition of the request

  size_t batch_bytes() const;
};

/// Makes a batch without producer id. Different seeds give different bytes. Errors: those of compression.
Result<Bytes> make_batch(const RecordShape& shape, uint64_t seed);
/// A request for one topic, with the batch in each of `partitions` partitions. acks -1, 0 or 1.
ProduceFrame make_produce_frame(int16_t version, std::string_view topic, int16_t acks, int32_t timeout_ms,
                                ByteView batch, size_t partitions);
/// OffsetCommit of one partition for a group without members.
Bytes make_commit_frame(std::string_view group, std::string_view topic, int32_t partition, int64_t offset);

/// ApiVersions v0.
Bytes make_versions_frame();

struct FetchLimits {
  int32_t max_wait_ms = 500;
  int32_t min_bytes = 1;
  int32_t max_bytes = 50 << 20;
  int32_t partition_max_bytes = 1 << 20;  // only Fetch
  int32_t max_records = 500;              // only ShareFetch
};
struct FetchPosition {
  int32_t partition = 0;
  int64_t offset = 0;
};
/// Writes a Fetch request into `out`, whose capacity is reused. Without session: id 0, epoch -1.
void encode_fetch(Bytes& out, int32_t correlation_id, std::string_view topic, const FetchLimits& limits,
                  bool read_committed, int32_t session_id, int32_t session_epoch,
                  std::span<const FetchPosition> positions);

/// The error code in an answer that could be parsed.
struct Verdict {
  ErrorCode code = ErrorCode::none;
};
/// The first error code in a Produce answer, or ErrorCode::none. Errors: corrupt.
Result<Verdict> judge_produce(ByteView answer);
Result<Verdict> judge_commit(ByteView answer);
Result<Verdict> judge_versions(ByteView answer);

}  // namespace millrace::cli::perf
