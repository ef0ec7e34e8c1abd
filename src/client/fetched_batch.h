// Records as a consumer returns them: as views into their batch, or as copies.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/uuid.h"
#include "client/topic_partition.h"
#include "record/batch.h"
#include "record/codec.h"
#include "record/record.h"

namespace millrace::client {

/// Valid as long as its FetchedBatch, or a copy of that, exists.
struct FetchedRecord {
  int64_t offset = 0;
  int64_t timestamp_ms = -1;
  record::OptionalBytes key;
  record::OptionalBytes value;
  record::HeaderRange headers;
};

/// The records of a batch that have no views yet. A reader that makes a few views at a time, right before it uses
/// them, finds both views and bytes in the processor's cache.
class UnreadRecords {
 public:
  UnreadRecords() = default;
  /// `bytes` are the uncompressed records of `batch`. Those before offset `from` are passed over.
  UnreadRecords(const record::BatchView& batch, ByteView bytes, int64_t from);

  bool empty() const { return count_ == 0 && bytes_.empty(); }
  /// The unread records as the log has them.
  ByteView bytes() const { return bytes_; }
  /// Returns the part of `views` that it has filled: all, unless no record is left. Error: corrupt.
  Result<std::span<const FetchedRecord>> read(std::span<FetchedRecord> views);

 private:
  ByteView bytes_;
  uint32_t count_ = 0;
  int32_t last_offset_delta_ = 0;
  int64_t base_offset_ = 0;
  int64_t from_ = 0;
  int64_t base_timestamp_ = 0;
  bool has_append_time_ = false;  // it is `base_timestamp_`
};

/// Consecutive records of one batch. Copies share the immutable storage, and may be passed to other threads.
struct FetchedBatch {
  TopicPartition where;
  record::TimestampType timestamp_type = record::TimestampType::create_time;
  std::span<const FetchedRecord> records;  // a consumer returns no batch without records
  std::shared_ptr<const void> storage;
  size_t storage_bytes = 0;
  UnreadRecords rest{};  ///< behind `records`; empty unless the reader has limited the views
  Uuid topic_id{};       ///< by which a consumer has fetched it (KIP-516); zero if it is unknown
  /// The batch may have come through another connection than the partition's previous one. The broker can have
  /// been restored in between, so that these records do not continue the earlier ones.
  bool after_reconnect = false;

  /// The records of `batch` from offset `from` on. Copies or decompresses the batch once, as a whole.
  /// Errors: corrupt, and those of Codecs::decompress().
  static Result<FetchedBatch> read(const TopicPartition& partition, const record::BatchView& batch,
                                   int64_t from, record::Codecs& codecs, size_t inflated_bytes_max,
                                   size_t views_max = SIZE_MAX);

  /// After `records`.
  int64_t next_offset() const { return records.back().offset + 1; }
};

struct ConsumedRecord {
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t timestamp_ms = -1;
  record::TimestampType timestamp_type = record::TimestampType::create_time;
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
};

std::vector<ConsumedRecord> copy_records(const std::vector<FetchedBatch>& batches);

}  // namespace millrace::client
