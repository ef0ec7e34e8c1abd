// Sizes, ages and limits of one partition log. The module `partition` fills them in from topic and broker
// configuration; every field has Kafka's default.
#pragma once

#include <cstdint>

namespace millrace::log {

struct LogConfig {
  int32_t segment_bytes = 1 << 30;                       // segment.bytes: roll before it is exceeded
  int64_t segment_ms = int64_t{7} * 24 * 3600 * 1000;    // segment.ms: roll this long after the first append
  int64_t segment_jitter_ms = 0;                         // segment.jitter.ms: roll up to this much earlier
  int32_t index_interval_bytes = 4096;                   // index.interval.bytes: bytes per index entry
  int32_t segment_index_bytes = 10 << 20;                // segment.index.bytes: roll when an index is full
  int64_t retention_ms = int64_t{7} * 24 * 3600 * 1000;  // retention.ms; < 0: for ever
  int64_t retention_bytes = -1;                          // retention.bytes; < 0: no limit
  bool delete_policy = true;                             // cleanup.policy contains delete
  bool compact_policy = false;                           // cleanup.policy contains compact
  int64_t delete_retention_ms = 86'400'000;              // delete.retention.ms: how long tombstones stay
  int64_t min_compaction_lag_ms = 0;                     // min.compaction.lag.ms: newer records are kept
  int64_t max_compaction_lag_ms = INT64_MAX;             // max.compaction.lag.ms: age that forces compaction
  double min_cleanable_dirty_ratio = 0.5;                // min.cleanable.dirty.ratio
  int64_t file_delete_delay_ms = 60'000;                 // file.delete.delay.ms: from rename to removal
  int64_t producer_id_expiration_ms = 86'400'000;        // producer.id.expiration.ms
  uint32_t producer_ids_max = 100'000;                   // producers remembered; the oldest are dropped
  bool preallocate = false;                              // preallocate: reserve blocks ahead of the end
  bool verify_transactions = false;  // the leader applies log/producers/txn_guard.h to batches
};

}  // namespace millrace::log
