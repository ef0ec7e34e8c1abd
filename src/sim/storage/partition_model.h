// The expected content of one partition, against which the storage simulation checks the real one. The model
// has every batch that was appended, and tracks which records are "promised": acknowledged, consumed or
// synced. For a compacted log, a plain map of key to last value decides which records may be gone. A "survey"
// is one read of the whole log that notes which records are missing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "log/segment/txn_index.h"
#include "record/batch.h"

namespace millrace::sim {

struct ModelRecord {
  int64_t timestamp = 0;
  int32_t key = -1;  // -1: none (markers)
  bool tombstone = false;
  bool gone = false;      // removed by compaction, according to the last survey
  bool was_gone = false;  // as `gone`, according to the survey before the last
};

struct ModelBatch {
  int64_t base = 0;
  int64_t last = 0;
  int32_t epoch = 0;
  Bytes bytes;  // as sent; its base offset and epoch are not compared
  std::vector<ModelRecord> records;
  int64_t written_wall_ms = 0;
  int64_t producer = -1;
  int16_t producer_epoch = -1;
  int32_t sequence = -1;
  bool transactional = false;
  bool control = false;
  bool commit = false;       // for a transaction marker: commit, not abort
  bool second_copy = false;  // a retry that was stored again, because the first copy is damaged
  /// Tombstones must be kept until this time: delete.retention.ms after compaction first read them.
  int64_t tombstones_until_ms = INT64_MAX;
  std::optional<bool> once;  // set if the transaction's marker was written and then lost; true: commit

  int32_t next_sequence() const {
    return record::advance_sequence(sequence, static_cast<int32_t>(records.size()));
  }
};

/// What retention may delete, by the topic's configuration.
struct RetentionRules {
  bool deletes = false;          // cleanup.policy has `delete`
  int64_t retention_ms = -1;     // -1: no limit
  int64_t retention_bytes = -1;  // -1: no limit
};

enum class Expect : uint8_t { anything, append, duplicate, duplicate_or_refusal, refusal };
enum class Fate : uint8_t { open, committed, aborted };

class PartitionModel {
 public:
  void reset(int64_t start) {
    batches_.clear();
    maybe_.clear();
    log_start = end_ = start;
    deleted_below = promised = promised_start = 0;
    damaged = cut_short = loose_epochs = compacted = lost_marker = stale = false;
  }

  // --- events ---
  void append(ModelBatch batch);
  /// The batch was being written when power failed: it may be at the end of the log.
  void may_appear(ModelBatch batch) { maybe_.push_back(std::move(batch)); }
  void promise(int64_t end) { promised = std::max(promised, end); }
  /// Everything is synced: batches that were cut cannot come back.
  void settled() { maybe_.clear(); }
  /// Recovery found the log to be [start, end). Until the recovered log is synced, a power cut may bring
  /// missing batches back.
  void recovered(int64_t start, int64_t end);
  /// A follower truncated its log to `end`, as its leader's answer required. The removed records were never
  /// promised by the leader.
  void truncate(int64_t end);
  /// A follower starts again with an empty log at `offset`.
  void restart_at(int64_t offset);
  /// A compaction of everything below `end` begins. Tombstones that no compaction has read before may be
  /// removed from `until_ms` on.
  void compacting(int64_t end, int64_t until_ms);

  // --- checks: they return what is wrong, or an empty string ---
  /// Checks a batch that the partition returned. With `adopt`, a batch from may_appear() is accepted at the
  /// end of the log. During a survey of a compacted log, also notes which records are missing.
  std::string judge(const record::BatchView& batch, bool adopt);
  /// Begins a survey. Call judge() for every batch from the log start on, then end_survey().
  void begin_survey();
  /// Ends a survey that read up to `end`. Checks that compaction was allowed to remove the missing records,
  /// and that no deleted value has come back.
  std::string end_survey(int64_t end, bool complete, int64_t wall_ms);
  /// The log is compacted below `end`: checks that no key has two values there.
  std::string judge_cleaned(int64_t end) const;
  /// The write time of the oldest tombstone that no compaction has read yet.
  std::optional<int64_t> oldest_new_tombstone_ms() const;
  /// Retention has moved the log start to `start`. Checks that every deleted batch is older than
  /// retention.ms, or that the batches after it have at least retention.bytes.
  std::string judge_retention(int64_t start, const RetentionRules& rules, int64_t wall_ms) const;
  /// Whether the log has no record in [from, to).
  bool nothing_between(int64_t from, int64_t to) const;
  /// Checks that a read_committed consumer sees exactly the committed records, if it is given these batches
  /// and the partition's list of aborted transactions.
  std::string judge_committed(const std::vector<record::BatchView>& batches,
                              const std::vector<log::AbortedTxn>& aborted) const;

  /// The expected result of appending this batch of an idempotent producer. `original`: the batch that it
  /// repeats, or nullptr.
  Expect expect(const ModelBatch& batch, const ModelBatch** original) const;
  /// Looks for a marker of the producer's open transaction that was written and then lost. Returns true for a
  /// commit marker, false for an abort marker, and nullopt if there is none.
  std::optional<bool> decided_before(int64_t producer) const;
  /// The last stable offset. A result below the log start means that a transaction's beginning was deleted;
  /// the partition may have forgotten that transaction. With `decided`, a transaction counts as ended once
  /// its marker is in the log, even above the high watermark, as happens after a restart. With `cleaned`, a
  /// transaction begins at its first batch that compaction has not emptied.
  int64_t last_stable(int64_t high_watermark, bool decided = false, bool cleaned = false) const;
  /// First record at or after the log start with a timestamp >= `timestamp`, below `bound`; -1: none.
  int64_t offset_for_timestamp(int64_t timestamp, int64_t bound) const;

  int64_t end() const { return end_; }
  const std::vector<ModelBatch>& batches() const { return batches_; }
  const ModelBatch* batch_at(int64_t base) const;

  int64_t log_start = 0;
  int64_t promised = 0;        // a power cut must not lose records below it
  int64_t promised_start = 0;  // records below it must not come back
  int64_t deleted_below = 0;   // the greatest earlier log start; records below it may be missing
  bool damaged = false;        // records were damaged on purpose: errors are allowed, wrong data are not
  bool cut_short = false;      // a fault truncated one of the log's files, maybe while it was open
  bool compacted = false;      // the log was compacted, or may have been
  bool loose_epochs = false;   // a read has flipped a bit of a leader epoch, which no checksum covers
  bool stale = false;          // the last survey could not read everything
  bool relaxed = false;        // committed records need not be synced
  bool lost_marker = false;    // a power cut removed the end marker of a transaction

 private:
  void cut_to(int64_t start, int64_t end);
  /// Remembers the batches at or beyond `end`: they may appear again.
  void keep_from(int64_t end);
  ModelBatch* find(int64_t base);
  void drop_last();
  std::string judge_rebuilt(ModelBatch& known, const record::BatchView& batch);
  Fate fate_of(size_t batch) const;

  std::vector<ModelBatch> batches_;  // ascending; never pruned at the front, only at the end
  std::vector<ModelBatch> maybe_;
  int64_t end_ = 0;
  bool surveying_ = false;
};

}  // namespace millrace::sim
