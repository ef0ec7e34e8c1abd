// The delivery of one partition's records to one share group (KIP-932), as the partition's leader tracks it.
// A pure state machine: the caller reads the log, stores the changes and writes the dead letters.
//
//   available -> acquired -> acknowledged                  accepted
//                         -> available                     released, or the lock has ended
//                         -> [archiving ->] archived       rejected, or released at the delivery limit
//
// The records from the start offset to the end offset are in flight. They are kept as ranges with one state
// each, so the cost of a call does not depend on the number of records. Changes take effect at once; the
// caller confirms an acknowledgement only after version() is stored.
//
// A record with a delivery time, or with a delay before its next delivery, moves to delayed_records.h. Its range is then
// archived, so that it holds up no other record.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/time.h"
#include "share/delayed_records.h"

namespace millrace::share {

class SharePartition {
 public:
  /// Most records by which the end of a batch may exceed DeliveryLimits::in_flight_max.
  static constexpr int64_t kOvershootMax = 10'000;

  /// `stored` must have a start offset, and be the result of State::merge().
  SharePartition(const State& stored, DeliveryLimits limits);
  void set_limits(DeliveryLimits limits) {
    limits_ = limits;
    delayed_.set_limits(limits);
  }
  /// Its records are acquired there. Acknowledgements, locks, dead letters and changes are covered by this class.
  DelayedRecords& delayed() { return delayed_; }
  const DelayedRecords& delayed() const { return delayed_; }

  /// The first offset that can be acquired; nullopt if too many records are in flight.
  std::optional<Offset> next_offset() const;
  /// Call it before acquire(), with all delivery times of the log up to `to` that WaitingRecords::scanned_end() has not
  /// passed, by offset. Returns the `to` for acquire(), which is lower if a limit was reached.
  Offset schedule(std::span<const Due> times, Offset to, Now now);
  /// Acquires available records of `batches` and reduces `demand`. `batches` are all deliverable batches of
  /// the log between `from`, an earlier result of next_offset(), and `to` (excluded). Other offsets in that
  /// range (deleted or aborted records, markers) are archived.
  std::vector<Acquired> acquire(Holder holder, Offset from, Offset to, std::span<const LogBatch> batches,
                                Demand& demand, Now now);
  /// Applies all acknowledgements or none. Offsets below all incomplete records are ignored. Errors:
  /// invalid_request (malformed, or a renewal without `may_renew`), invalid_record_state (`holder` does not
  /// hold one of the records).
  ErrorCode acknowledge(Holder holder, std::span<const Acknowledgement> acknowledgements, bool may_renew,
                        Now now);
  /// Releases the records of a holder whose session has ended.
  void release_all(Holder holder, Now now);
  /// Releases the records whose locks have ended.
  void tick(Now now);
  /// When the next lock ends; kNoDeadline if no record is acquired.
  int64_t next_deadline_mono_ms() const {
    return std::min(next_deadline_ms_, delayed_.next_deadline_mono_ms());
  }

  /// The first `records_max` records in the state archiving.
  std::vector<DeadRange> dead_ranges(int64_t records_max) const;
  /// Archives records of dead_ranges().
  void archive(std::span<const DeadRange> written);

  /// Increases with every change that has to be stored.
  uint64_t version() const { return version_ + delayed_.version(); }
  /// Increases version() without a change, so that the state is written again.
  void touch() { ++version_; }
  /// The changes since the last call.
  State take_changes();

 private:
  struct Range {
    Offset end;  // excluded
    RecordState state = RecordState::available;
    int16_t deliveries = 0;
    bool rejected = false;
    bool waits = false;    // archived here because of its delivery times; not in flight
    bool changed = false;  // since take_changes()
    Holder holder{};       // these two are zero unless the range is acquired
    int64_t lock_end_ms = 0;
  };
  using Ranges = std::map<Offset, Range>;

  Ranges::iterator split(Offset at);
  template <class Change>
  void for_each_in(Offset from, Offset to, Change change);
  void skip(Offset from, Offset to);
  bool acquire_batch(Holder holder, Offset from, Offset to, Demand& demand, Now now,
                     std::vector<Acquired>& out);
  int64_t in_flight() const { return end_ - start_ - waiting_count_; }
  bool is_undelivered(Offset offset) const;
  template <class InOrder, class Delayed>
  bool for_each_part(Offset from, Offset to, InOrder in_order, Delayed delayed) const;
  bool holds(Holder holder, Offset first, Offset last) const;
  void settle(Offset first, Range& range, AcknowledgeType type, Now now = {});
  void normalize();

  DeliveryLimits limits_;
  Offset start_;
  Offset end_;
  Ranges ranges_;  // by first offset; they cover [start_, end_)
  DelayedRecords delayed_;
  int64_t waiting_count_ = 0;  // the records of the ranges that wait
  uint64_t version_ = 0;
  // Set by normalize().
  std::optional<Offset> first_available_;
  int64_t next_deadline_ms_ = kNoDeadline;
};

}  // namespace millrace::share
