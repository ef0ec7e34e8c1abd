// Reads the log for the delayed records of one share-partition (share/delayed_records.h), on the disk's pool: searches it
// for waiting records, and keeps copies of those that are due soon.
//
// Records that are due together can lie in many different batches. So they are copied ahead of their time, many in one pass
// in the order of the log. A second kind of pass gets those that are due and have no copy. Runs on the loop of the group.
#pragma once

#include <functional>
#include <memory>
#include <unordered_map>

#include "broker/request/view.h"
#include "record/opened_batch.h"
#include "share/delayed_records.h"

namespace millrace::broker {

class ShareRead;
struct LoopState;
struct ShareDelivery;

/// The readers of a loop that hold a reference to this object have equal parts of its memory for copies.
struct DelayedCopyMemory {
  static constexpr size_t kBytes = 32u << 20;
};

class DelayedReader final : public std::enable_shared_from_this<DelayedReader> {
 public:
  struct Owner {
    std::function<partition::Isolation()> isolation;
    std::function<void()> on_change;
    /// Calls `again` after a pause that grows with `failures`.
    std::function<void(const Error&, int& failures, std::function<void()> again)> retry;
  };

  /// `records` must outlive this object.
  DelayedReader(LoopState& state, PartitionRef partition, LeaderEpoch epoch, share::DelayedRecords& records,
                Owner owner)
      : state_(state),
        partition_(std::move(partition)),
        epoch_(epoch),
        records_(records),
        owner_(std::move(owner)) {}

  /// Starts the reads that are needed now. Call it after each change, and every second. Without consumers, no copies are kept.
  void step(Now now, bool has_consumers);
  /// Offers a record that is about to be scheduled, which saves a read if it is due soon.
  void offer(share::Due due, const record::OpenedBatch& batch, const record::Record& record, Now now);
  /// Drops the offered copies of the records that were not delayed after all.
  void keep_offered_if_delayed();

  /// Whether deliver() has a record.
  bool has_due(Now now) const;
  /// `bytes_max` may be exceeded by one record, if `demand.any` is false.
  ShareDelivery deliver(share::Holder holder, share::Demand& demand, size_t bytes_max, Now now);

 private:
  struct Pass;
  using PassRef = std::shared_ptr<Pass>;

  /// Runs `work` on the pool with the batches from `from` on. `done` gets the offset up to which the log has no others.
  void read(Offset from, size_t bytes, std::function<void(const ShareRead&)> work,
            std::function<void(Result<Offset>)> done);
  void search();
  void copy_due(Now now);
  void copy_ahead(Now now);
  void begin(bool& is_running, std::vector<share::Due> wanted, size_t bytes_max);
  void advance(const PassRef& pass);
  void take_copies(Pass& pass, Offset end);
  void keep(Offset offset, Bytes copy);
  Bytes take(Offset offset);
  size_t room() const;

  LoopState& state_;
  const PartitionRef partition_;
  const LeaderEpoch epoch_;
  share::DelayedRecords& records_;
  const Owner owner_;

  std::shared_ptr<const DelayedCopyMemory> memory_;  // null while nothing is copied ahead
  std::unordered_map<int64_t, Bytes> copies_;        // by offset, each a batch of one record
  std::vector<share::Due> offered_;
  size_t copy_bytes_ = 0;
  size_t record_bytes_ = 256;  // estimates: in the log, and as a copy
  size_t bytes_per_copy_ = 512;
  int64_t next_ahead_mono_ms_ = 0;
  int failures_ = 0;
  bool is_searching_ = false;
  bool is_copying_due_ = false;
  bool is_copying_ahead_ = false;
};

}  // namespace millrace::broker
