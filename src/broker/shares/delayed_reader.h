// Reads the log for the delayed records of one share-partition (share/delayed_records.h), on the disk's pool: searches it
// for waiting records, and makes the copies of those that are due soon (share/delayed_copies.h). Runs on the loop of the group.
//
// Waiting records in damaged batches are set aside, so that they hold up no others. They return when the batches can be read.
#pragma once

#include <functional>
#include <memory>

#include "broker/request/view.h"
#include "record/opened_batch.h"
#include "share/delayed_copies.h"

namespace millrace::broker {

class ShareRead;
struct LoopState;
struct ShareDelivery;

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
  bool has_due(Now now) const { return copies_ && copies_->has_due(now); }
  /// `bytes_max` may be exceeded by one record, if `demand.any` is false.
  ShareDelivery deliver(share::Holder holder, share::Demand& demand, size_t bytes_max, Now now);

 private:
  /// One of the kinds of reads, each of which runs beside the others.
  struct Job {
    bool is_running = false;
    int failures = 0;  // consecutive ones
  };
  struct Pass;
  using PassRef = std::shared_ptr<Pass>;
  using Reached = std::function<void(Result<Offset>)>;

  /// Runs `work` on the pool with the batches from `from` on. `done` gets the offset up to which the log has no others.
  void read(Offset from, size_t bytes, std::function<void(const ShareRead&)> work, Reached done);
  /// Ends the job, after a pause if it has failed.
  void end(Job& job, const Status& outcome);
  Now now() const;

  void begin(Job& job, std::vector<share::Due> wanted);
  void advance(const PassRef& pass);
  void take_copies(Pass& pass, Offset end);

  void find_times(Job& job, Offset from, std::function<void(std::span<const share::Due>, Offset to)> take);
  /// If the read at `at` has failed because of damage, `done` gets the first offset behind it. Otherwise it gets `why`.
  void set_aside(Offset at, const Error& why, const Reached& done);
  void find_edge(Offset damaged, Offset beyond, int64_t stride, const Reached& done);

  LoopState& state_;
  const PartitionRef partition_;
  const LeaderEpoch epoch_;
  share::DelayedRecords& records_;
  const Owner owner_;

  std::optional<share::DelayedCopies> copies_;
  std::vector<share::Due> offered_;
  size_t record_bytes_ = 256;  // in the log; an estimate
  int64_t next_ahead_mono_ms_ = 0;
  Job search_;
  Job search_aside_;
  Job copy_ahead_;
  Job copy_due_;  // the records that are due and have no copy, such as released ones
};

}  // namespace millrace::broker
