// The idempotent and transactional producers of one partition: the last five batches of each producer (to
// answer retries with the original offset), its epoch and its open transaction. This state follows from the
// batches of the log; the snapshot file only shortens their replay. Owned by the partition log, no threads.
//
// Snapshot file `<offset>.snapshot` (big-endian), the state before the record at `offset`:
//   0 version i16 = 1 | 2 CRC-32C of everything after it u32 | 6 entries i32 | 10 entries, 46 bytes each:
//     0 producer id i64 | 8 epoch i16 | 10 last sequence i32 | 14 last offset i64 | 22 offset delta i32
//     26 timestamp i64 | 34 coordinator epoch i32 | 38 first offset of the open transaction i64 or -1
// The file has only the last batch of each producer. After a restart the log searches a limited part of its
// segments for the earlier batches (ProducerHistory::recall_in_flight).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "log/segment/batch_header.h"
#include "log/segment/txn_index.h"

namespace millrace::log {

inline constexpr size_t kProducerBatchesKept = 5;
inline constexpr size_t kSnapshotBytesMax = 512u << 20;
inline constexpr int32_t kNoCoordinatorEpoch = -1;

struct ProducerBatch {
  int32_t last_sequence = -1;
  int32_t offset_delta = 0;  // last offset - first offset
  Offset last_offset = kNoOffset;
  int64_t timestamp = -1;  // greatest timestamp of the batch

  int32_t first_sequence() const;
  Offset first_offset() const { return last_offset - offset_delta; }
};

struct ProducerEntry {
  ProducerId id = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  int32_t coordinator_epoch = kNoCoordinatorEpoch;
  Offset txn_first_offset = kNoOffset;  // first offset of the open transaction
  int64_t last_timestamp = -1;          // of the last batch or marker
  int64_t touched_mono_ms = 0;          // when this broker last saw the producer; expiry counts from here
  std::array<ProducerBatch, kProducerBatchesKept> batches;  // the first `batch_count`, oldest first
  uint8_t batch_count = 0;

  int32_t last_sequence() const { return batch_count == 0 ? -1 : batches[batch_count - 1u].last_sequence; }
  Offset last_offset() const { return batch_count == 0 ? kNoOffset : batches[batch_count - 1u].last_offset; }
  bool in_transaction() const { return txn_first_offset != kNoOffset; }
  void add(const ProducerBatch& batch);
};

/// The decision about a batch that a client wants to append.
struct ProducerVerdict {
  ErrorCode error = ErrorCode::none;          // wrong sequence, producer epoch or transaction state
  std::optional<ProducerBatch> duplicate_of;  // for a retry: the original batch; `error` is none
  std::string message;
};

/// A transaction that ended with a marker at `last_offset`.
struct CompletedTxn {
  ProducerId producer_id;
  Offset first_offset;
  Offset last_offset;
  bool aborted = false;
};

class ProducerState {
 public:
  /// `entries_max`: if there are more producers, those not seen for the longest time are dropped, but never
  /// one in a transaction.
  explicit ProducerState(uint32_t entries_max = 100'000) : entries_max_(entries_max) {}

  /// Whether the client's batch may be appended now (epoch, then sequence; KIP-98, KIP-360). Changes nothing.
  ProducerVerdict check(const BatchHeader& batch) const;
  /// judge() does what check() does, for a producer with the state `known` (may be null); fold() updates that
  /// state with an appended batch. Together they check several batches of one producer in one append.
  static ProducerVerdict judge(const BatchHeader& batch, const ProducerEntry* known);
  static void fold(ProducerEntry& entry, const BatchHeader& batch, int64_t mono_ms);
  /// Updates the state with an appended data batch, without checks.
  void apply_data(const BatchHeader& batch, int64_t mono_ms);
  /// Updates the state with a commit or abort marker. Returns the transaction that it ended, if one was open.
  std::optional<CompletedTxn> apply_marker(const BatchHeader& batch, bool aborted, int32_t coordinator_epoch,
                                           int64_t mono_ms);

  /// The first offset that is not both decided and replicated: the beginning of the oldest open transaction,
  /// or of the oldest completed one whose marker is at or above `high_watermark`. nullopt if there is none.
  std::optional<Offset> first_unstable_offset(Offset high_watermark) const;
  /// The last stable offset once `txn` and all other completed transactions are replicated. It is stored in
  /// the transaction index entry of `txn`.
  Offset last_stable_offset_after(const CompletedTxn& txn) const;
  /// Drops completed transactions whose marker is below the high watermark.
  void on_high_watermark(Offset high_watermark);

  /// Completed transactions that are not known to be replicated and whose marker is below `end`. A snapshot
  /// does not contain them.
  std::vector<CompletedTxn> completed_below(Offset end) const;
  void restore_completed(const std::vector<CompletedTxn>& txns);

  /// What is remembered of the batches below `at`, without transactions. It lets a log that begins there detect retries of them.
  ProducerState sequences_below(Offset at) const;
  /// True if a transaction is open that began below `at`.
  bool in_transaction_below(Offset at) const { return !open_txns_.empty() && open_txns_.begin()->first < at; }

  /// Drops producers not seen for `expiration_ms`, except those in a transaction. Returns how many.
  size_t expire(int64_t mono_ms, int64_t expiration_ms);
  void set_entries_max(uint32_t entries_max) { entries_max_ = entries_max; }
  void clear();

  Bytes encode_snapshot() const;
  /// Replaces the state by a snapshot. Its producers count as seen at `mono_ms`. Errors: corrupt (nothing
  /// changed).
  Status load_snapshot(ByteView file, int64_t mono_ms);

  const ProducerEntry* find(ProducerId id) const;
  size_t size() const { return entries_.size(); }
  template <class Visit>
  void for_each(Visit visit) const {
    for (const auto& [id, entry] : entries_) visit(entry);
  }
  /// All entries ordered by id (DescribeProducers, dump).
  std::vector<const ProducerEntry*> sorted() const;

  static Result<std::vector<ProducerEntry>> decode_snapshot(ByteView file);

 private:
  void make_room();

  uint32_t entries_max_;
  std::unordered_map<ProducerId, ProducerEntry> entries_;
  std::map<Offset, ProducerId> open_txns_;         // by first offset
  std::map<Offset, CompletedTxn> completed_txns_;  // by first offset; until replicated
};

}  // namespace millrace::log
