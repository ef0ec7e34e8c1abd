// Records as a consumer returns them: as views into their batch, or as copies.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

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

/// Consecutive records of one batch. Copies share the immutable storage, and may be passed to other threads.
struct FetchedBatch {
  TopicPartition where;
  record::TimestampType timestamp_type = record::TimestampType::create_time;
  std::span<const FetchedRecord> records;  // a consumer returns no batch without records
  std::shared_ptr<const void> storage;
  size_t storage_bytes = 0;

  /// The records of `batch` from offset `from` on. Copies or decompresses the batch once, as a whole.
  /// Errors: corrupt, and those of Codecs::decompress().
  static Result<FetchedBatch> read(const TopicPartition& partition, const record::BatchView& batch,
                                   int64_t from, record::Codecs& codecs, size_t inflated_bytes_max);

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
