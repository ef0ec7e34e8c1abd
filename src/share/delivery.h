// The terms in which a share-partition delivers records and takes acknowledgements.
#pragma once

#include <algorithm>
#include <vector>

#include "share/state.h"

namespace millrace::share {

/// The holder of acquisition locks: a number for the member's share session.
using Holder = Strong<struct HolderTag, uint64_t>;

enum class AcknowledgeType : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

struct DeliveryLimits {
  int64_t lock_ms = 30'000;             // share.record.lock.duration.ms
  int16_t deliveries_max = 5;           // share.delivery.count.limit
  int64_t in_flight_max = 2'000;        // share.partition.max.record.locks
  bool dead_letters = false;            // the group has a dead letter topic
  int64_t redelivery_delay_ms = 0;      // share.redelivery.delay.ms
  int64_t redelivery_delay_max_ms = 0;  // share.redelivery.delay.max.ms

  /// A record that has used half of its deliveries is the only one of its fetch, so that it cannot cause others to fail.
  bool is_delivered_alone(int16_t deliveries) const {
    return deliveries >= std::max(2, (deliveries_max + 1) / 2);
  }
  /// The wait after this many deliveries, at least one.
  int64_t delay_after(int16_t deliveries) const {
    return std::min(redelivery_delay_ms << std::min(deliveries - 1, 31),
                    std::max(redelivery_delay_ms, redelivery_delay_max_ms));
  }
  RecordState state_after(AcknowledgeType type, int16_t deliveries) const {
    if (type == AcknowledgeType::accept) return RecordState::acknowledged;
    if (type == AcknowledgeType::release && deliveries < deliveries_max) return RecordState::available;
    return type != AcknowledgeType::gap && dead_letters ? RecordState::archiving : RecordState::archived;
  }
};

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

}  // namespace millrace::share
