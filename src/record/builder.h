// Builds record batches: for clients, for coordinators, and for compaction and conversion, which rewrite
// batches.
#pragma once

#include <initializer_list>
#include <optional>
#include <span>

#include "base/binary/byte_buffer.h"
#include "record/batch.h"
#include "record/codec.h"
#include "record/record.h"

namespace millrace::record {

/// Values of a batch header. Length and CRC are computed from the bytes.
struct BatchHeader {
  Offset base_offset{0};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Codec codec = Codec::none;
  TimestampType timestamp_type = TimestampType::create_time;
  bool transactional = false;
  bool control = false;
  bool delete_horizon = false;  // base_timestamp is then the horizon
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = kNoTimestamp;
  int64_t max_timestamp = kNoTimestamp;
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  int32_t base_sequence = kNoSequence;
  int32_t record_count = 0;

  static BatchHeader of(const BatchView& batch);
};

/// Writes the header with length and CRC into the first 61 bytes of `batch`. The records must be in place.
void seal_batch(MutableByteView batch, const BatchHeader& header);

/// Builds a complete batch, with length and CRC, from `header` and `records`, which must be compressed as
/// header.codec says.
Bytes assemble_batch(const BatchHeader& header, ByteView records);

struct BatchOptions {
  Codec codec = Codec::none;
  int level = kDefaultLevel;
  Offset base_offset{0};  // clients send 0
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  int32_t base_sequence = kNoSequence;
  bool transactional = false;
  bool control = false;
  TimestampType timestamp_type = TimestampType::create_time;
  /// If absent, the base timestamp is the timestamp of the first record.
  std::optional<int64_t> base_timestamp = std::nullopt;
  /// Sets the delete horizon, which takes the place of the base timestamp.
  std::optional<int64_t> delete_horizon_ms = std::nullopt;
  /// If absent, the max timestamp is the greatest timestamp of the records.
  std::optional<int64_t> max_timestamp = std::nullopt;
  /// If absent, the offset delta of the last record is used. Compaction passes the original batch's value,
  /// even if the last record was removed.
  std::optional<int32_t> last_offset_delta = std::nullopt;
};

class BatchBuilder {
 public:
  explicit BatchBuilder(BatchOptions options = {});

  /// Appends a record at the offset after the last one. Timestamp in Unix milliseconds, or kNoTimestamp.
  void append(int64_t timestamp_ms, OptionalBytes key, OptionalBytes value,
              std::span<const Header> headers = {});
  /// As append(), with headers that are encoded already.
  void append_encoded(int64_t timestamp_ms, const OptionalBytes& key, const OptionalBytes& value,
                      const HeaderRange& headers) {
    append_at(last_delta_ + 1, timestamp_ms, key, value, headers);
  }
  /// Appends a record from another batch at `offset_delta`, which must be greater than the last one.
  void append_copy(const Record& record, int32_t offset_delta, int64_t timestamp_ms) {
    append_at(offset_delta, timestamp_ms, record.key, record.value, record.headers);
  }

  /// Avoids copies while the batch grows to this size.
  void reserve(size_t bytes) { batch_.reserve(bytes); }

  int32_t count() const { return count_; }
  bool empty() const { return count_ == 0; }
  /// Bytes of the batch so far, before compression.
  size_t size() const { return batch_.size(); }
  /// The maximum number of bytes that append() of such a record would add.
  static size_t record_size_max(const OptionalBytes& key, const OptionalBytes& value,
                                std::span<const Header> headers = {});

  /// Returns the complete batch, with length and CRC. The builder is then empty and can be used again. The
  /// codec in the options must be none (asserted). A batch without records needs last_offset_delta in the
  /// options (asserted).
  Bytes build();
  /// Like build(), but compresses as the options say. Errors: those of Codecs::compress().
  Result<Bytes> build(Codecs& codecs);

 private:
  void append_at(int32_t offset_delta, int64_t timestamp_ms, const OptionalBytes& key,
                 const OptionalBytes& value, const HeaderRange& headers);
  /// Encodes a record up to its headers, and returns their place; `headers_size` is their encoded size.
  uint8_t* encode(int32_t offset_delta, int64_t timestamp_ms, const OptionalBytes& key,
                  const OptionalBytes& value, size_t headers_size);
  BatchHeader header() const;
  void clear();

  BatchOptions options_;
  ByteBuffer batch_;  // space for the header, then the records
  int32_t count_ = 0;
  int32_t last_delta_ = -1;
  int64_t base_timestamp_ = kNoTimestamp;
  int64_t max_timestamp_ = kNoTimestamp;
};

}  // namespace millrace::record
