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
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/error.h"
#include "base/time.h"
#include "share/state.h"

namespace millrace::share {

/// The holder of acquisition locks: a number for the member's share session.
using Holder = Strong<struct HolderTag, uint64_t>;

struct DeliveryLimits {
  int64_t lock_ms = 30'000;       // share.record.lock.duration.ms
  int16_t deliveries_max = 5;     // share.delivery.count.limit
  int64_t in_flight_max = 2'000;  // share.partition.max.record.locks
  bool dead_letters = false;      // the group has a dead letter topic
};

enum class AcknowledgeType : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

/// As in a request, not validated. `types` has one AcknowledgeType for all records, or one for each.
struct Acknowledgement {
  Offset first;
  Offset last;
  std::vector<int8_t> types;
};

/// The offsets of a record batch that may be delivered; `last` is included.
struct LogBatch {
  Offset first;
  Offset last;
};

/// What one ShareFetch may still acquire, in all its partitions.
struct Demand {
  int64_t records = 0;
  bool exact = false;  // record_limit mode (KIP-1206); otherwise the last batch is acquired to its end
  bool any = false;    // the fetch has acquired records
};

struct Acquired {
  Offset first;
  Offset last;
  int16_t deliveries = 0;  // including this one
  bool operator==(const Acquired&) const = default;
};

/// Records that have to be written to the dead letter topic.
struct DeadRange {
  Offset first;
  Offset last;
  int16_t deliveries = 0;
  bool rejected = false;  // false: the delivery limit was reached
};

class SharePartition {
 public:
  /// Most records by which the end of a batch may exceed DeliveryLimits::in_flight_max.
  static constexpr int64_t kOvershootMax = 10'000;

  /// `stored` must have a start offset, and be the result of State::merge().
  SharePartition(const State& stored, DeliveryLimits limits);
  void set_limits(DeliveryLimits limits) { limits_ = limits; }

  /// The first offset that can be acquired; nullopt if too many records are in flight.
  std::optional<Offset> next_offset() const;
  /// Acquires available records of `batches` and reduces `demand`. `batches` are all deliverable batches of
  /// the log between `from`, an earlier result of next_offset(), and `to` (excluded). Other offsets in that
  /// range (deleted or aborted records, markers) are archived. A record that has used half of its deliveries
  /// is the only one of its fetch, so that it cannot cause other records to fail.
  std::vector<Acquired> acquire(Holder holder, Offset from, Offset to, std::span<const LogBatch> batches,
                                Demand& demand, Now now);
  /// Applies all acknowledgements or none. Offsets below the start offset are ignored. Errors:
  /// invalid_request (malformed, or a renewal without `may_renew`), invalid_record_state (`holder` does not
  /// hold one of the records).
  ErrorCode acknowledge(Holder holder, std::span<const Acknowledgement> acknowledgements, bool may_renew,
                        Now now);
  /// Releases the records of a holder whose session has ended.
  void release_all(Holder holder);
  /// Releases the records whose locks have ended.
  void tick(Now now);
  /// When the next lock ends; kNoDeadline if no record is acquired.
  int64_t next_deadline_mono_ms() const { return next_deadline_ms_; }

  /// The first `records_max` records in the state archiving.
  std::vector<DeadRange> dead_ranges(int64_t records_max) const;
  /// Archives records of dead_ranges().
  void archive(std::span<const DeadRange> written);

  /// Increases with every change that has to be stored.
  uint64_t version() const { return version_; }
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
  bool holds(Holder holder, Offset first, Offset last) const;
  void settle(Range& range, AcknowledgeType type);
  void normalize();

  DeliveryLimits limits_;
  Offset start_;
  Offset end_;
  Ranges ranges_;  // by first offset; they cover [start_, end_)
  uint64_t version_ = 0;
  // Set by normalize().
  std::optional<Offset> first_available_;
  int64_t next_deadline_ms_ = kNoDeadline;
};

}  // namespace millrace::share
