// What a leader checks in a batch from a producer, and what it changes in the batch before the append. Pure
// functions: the rules and the time are parameters. Followers and coordinators append without these checks.
//
// Errors for the client: corrupt_message (2) for sizes or CRC; message_too_large (10) past max_message_bytes,
// before or after conversion, or past inflated_max when inflated; invalid_timestamp (32);
// unsupported_compression_type (76); invalid_record (87) for everything else.
//
// Every record is checked, also in compressed batches, because a consumer cannot get past a record that it
// cannot read (codec.h lists what the common clients can read). Retention and lookups by time use the
// greatest timestamp in the header, so that field is corrected if it does not match the records.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "record/batch.h"
#include "record/codec.h"

namespace millrace::record {

inline constexpr size_t kMaxMessageBytesDefault = 1048588;
inline constexpr int64_t kTimestampAfterMaxDefaultMs = 3'600'000;
/// The largest decompressed size that librdkafka accepts by default (receive.message.max.bytes). Other
/// clients accept more.
inline constexpr size_t kInflatedMaxDefault = 100'000'000;
/// At most this many record errors are reported. The whole batch is refused in any case.
inline constexpr size_t kRecordErrorsMax = 100;

struct ValidationRules {
  size_t max_message_bytes = kMaxMessageBytesDefault;
  TimestampType timestamp_type = TimestampType::create_time;
  int64_t timestamp_before_max_ms = INT64_MAX;  // how far behind the broker's clock a record may be
  int64_t timestamp_after_max_ms = kTimestampAfterMaxDefaultMs;  // how far ahead of it
  bool compacted = false;                                        // every record needs a key
  TopicCompression compression = std::nullopt;                   // nullopt: as the producer sent it
  int compression_level = kDefaultLevel;
  /// If false, a compressed batch is inflated only if another rule needs its records (compacted topic,
  /// another codec, limit for old timestamps). The header of a batch that is not inflated is trusted.
  bool open_compressed = true;
  size_t inflated_max = kInflatedMaxDefault;
  int16_t produce_version = INT16_MAX;  // version of the Produce request; zstd needs at least 7
  bool has_delivery_times = true;       // the header deliver-at is checked (delivery_time.h)
  int64_t retention_ms = -1;            // how long a record is kept after its timestamp; negative: no limit
};

/// Why one record was refused: `batch_index` counts from 0 within the batch (produce v8, KIP-467).
struct RecordError {
  int32_t batch_index = 0;
  std::string message;
};

/// A batch that is ready to be appended, except that base offset and leader epoch must be set in `bytes`.
struct ValidatedBatch {
  MutableByteView bytes;                      // the caller's buffer, or `rebuilt`
  Bytes rebuilt;                              // not empty if the batch had to be rebuilt
  bool opened = false;                        // every record was checked
  int64_t log_append_time_ms = kNoTimestamp;  // only set if the topic uses LogAppendTime

  ValidatedBatch() = default;
  ValidatedBatch(ValidatedBatch&&) = default;
  ValidatedBatch& operator=(ValidatedBatch&&) = default;
  ValidatedBatch(const ValidatedBatch&) = delete;  // `bytes` may point into `rebuilt`
  ValidatedBatch& operator=(const ValidatedBatch&) = delete;
};

/// Checks the one batch in `record_set`. May change it in place: for LogAppendTime, or if its max timestamp
/// is not that of its records. Rebuilds it if the topic has another codec, or if its offset deltas are not 0,
/// 1, 2, ... `record_errors` (may be null) receives the invalid records. After an error the bytes are
/// unchanged.
Result<ValidatedBatch> validate(MutableByteView record_set, const ValidationRules& rules, Now now,
                                Codecs& codecs, std::vector<RecordError>* record_errors = nullptr);

}  // namespace millrace::record
