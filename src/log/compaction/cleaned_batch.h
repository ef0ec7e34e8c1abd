// The rules for compacting one batch; no I/O. The rules decide which records and which transaction markers
// stay, and build the batch that holds them. Kafka's rules (KIP-58, KIP-98, KIP-280, KIP-534):
//
//   a record stays        if the OffsetMap has no later offset for its key; a record without a key is dropped
//   a tombstone stays     until the delete horizon of its batch: `delete.retention.ms` after the first
//                         compaction that found it as the last record of its key (attribute bit 6 is set,
//                         and the base timestamp is the horizon)
//   aborted data          is dropped at once
//   a marker stays        while data of its transaction is in the log, and after that until its own horizon;
//                         the last one of a producer stays whole, because some clients cannot read an empty one
//   an empty batch stays  if it carries the last sequence of a producer
//
// Records that stay keep their offsets. Their batch keeps base offset, last offset, leader epoch, producer
// fields, timestamp type and codec. A batch that keeps every record is not changed, unless it gets a delete
// horizon.
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "log/compaction/offset_map.h"
#include "log/segment/txn_index.h"
#include "record/batch.h"
#include "record/codec.h"

namespace millrace::log {

/// Tracks the transactions of a range of batches that are passed in order.
class PassingTransactions {
 public:
  PassingTransactions() = default;
  /// `aborted` lists every aborted transaction with records in the range. Transactions that ended before
  /// `from` are ignored.
  PassingTransactions(std::vector<AbortedTxn> aborted, Offset from);

  /// True if the batch is no longer needed: it is data of an aborted transaction, or a marker whose
  /// transaction has no data left. Errors: corrupt (a control batch that cannot be read).
  Result<bool> needless(const record::BatchView& batch);
  /// Returns the new entries for the transaction index: the aborted transactions whose markers were passed to
  /// needless() since the last call, and that still have data or empty batches.
  std::vector<AbortedTxn> take_index_entries();

 private:
  struct Open {
    AbortedTxn txn;
    bool data_seen = false;
  };
  std::vector<AbortedTxn> aborted_;  // by first offset
  size_t next_ = 0;
  std::map<ProducerId, Open> open_aborted_;
  std::map<ProducerId, bool> open_committed_;
  std::vector<AbortedTxn> entries_;
};

/// The last batch of a producer in the log.
struct LastOfProducer {
  Offset data_offset = kNoOffset;          // its batches from this offset on are kept
  ProducerEpoch epoch = kNoProducerEpoch;  // set if this epoch has only markers
};

struct CleaningRules {
  Offset log_start{0};
  int64_t now_wall_ms = 0;
  int64_t delete_retention_ms = 0;
  const OffsetMap* map = nullptr;
  Offset map_end{0};                // the map covers all offsets below it
  Offset removable_end{INT64_MAX};  // tombstones and markers of batches that end beyond it stay
  const std::unordered_map<ProducerId, LastOfProducer>* producers = nullptr;
};

enum class BatchFate : uint8_t {
  keep,     // byte for byte
  rebuild,  // some records are dropped, or the batch gets a delete horizon
  drop,
};

struct CleanedBatch {
  BatchFate fate = BatchFate::keep;
  Bytes rebuilt;
  uint32_t records_kept = 0;
  uint32_t records_dropped = 0;
  bool expired = false;  // a tombstone or marker is dropped after its delete horizon
};

/// Applies the rules to one verified batch. `needless` is the result of PassingTransactions::needless().
/// Errors: corrupt, limit_exceeded (inflated beyond kBatchInflatedMax), unsupported_compression_type.
Result<CleanedBatch> clean_batch(const CleaningRules& rules, const record::BatchView& batch, bool needless,
                                 record::Codecs& codecs);

/// Builds a batch without records for the offsets [base, next). It fills the gap between the last batch that
/// a cleaned segment keeps and the next segment.
Bytes filler_batch(Offset base, Offset next, LeaderEpoch epoch, int64_t max_timestamp);

inline constexpr size_t kBatchInflatedMax = 256u << 20;

}  // namespace millrace::log
