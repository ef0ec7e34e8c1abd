// Before a leader deletes uploaded records from its disk, it checks that the store has their objects undamaged. If a bucket was emptied or
// its server is gone for good, the disks have the last copy. Runs on the control loop.
#pragma once

#include "broker/tiering/uploads.h"

namespace millrace::broker {

class RetentionChecks {
 public:
  using Done = std::function<void(Offset confirmed_end)>;

  RetentionChecks(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                  ControllerChannel& controller)
      : env_(env), config_(config), views_(views), controller_(controller) {}

  /// Verifies the pages and blocks of the local records below `end`, and then the manifest. Finally it
  /// brings the metadata up to date. Tries until that succeeds, the leader epoch of the partition ends, its tiering was switched off, or
  /// the next call has kNoOffset. A check that is running keeps its own end if that is lower, so that it finishes in a log that keeps growing.
  void request(const PartitionRef& partition, Offset end, Done done);
  /// Gives a problem to the topics that have none, and whose checks have had to wait long for an object.
  void report(std::map<std::string, TieredTopic>& topics) const;
  void begin_stop() { stopping_ = true; }

 private:
  struct Check {
    PartitionRef partition;
    Offset end;
    // When either has changed, other objects than those that were found may have the records.
    LeaderEpoch leader_epoch;
    uint32_t tier_resets;
    Done done{};
    Offset pages_end{0};   // the pages of the records below it were found
    Offset pieces_end{0};  // the same for their pieces
    /// Since when it has been waiting for its next object, on the monotonic clock. Unset until its first turn.
    std::optional<int64_t> waits_since_ms{};
    std::string failure{};  // of the last turn
    bool has_begun_again = false;
  };
  using CheckRef = std::shared_ptr<Check>;

  struct Object {
    enum class Kind { page, piece, manifest };  // in the order of the check
    Kind kind = Kind::manifest;
    std::vector<meta::ObjectRange> ranges{};  // adjacent, in one object
    Offset end{0};                            // of the records that need it
  };

  bool is_current(const Check& check) const;
  meta::TierRef state_of(const Check& check) const;
  bool has_waited_long(const Check& check) const;
  void start_next();
  void take_turn(const CheckRef& check, const meta::TierRef& state);
  Result<Object> next_object(const Check& check, const meta::TierState& state,
                             const tier::WaiterRef& waiter) const;
  void probe(const CheckRef& check, const Object& object);
  void sync_metadata(const CheckRef& check);
  void end_turn(const CheckRef& check, const Status& status, bool is_complete);
  void confirm(const CheckRef& check);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const ViewPublisher& views_;
  ControllerChannel& controller_;
  std::map<meta::TierKey, CheckRef> checks_;
  std::deque<std::weak_ptr<Check>> queue_;
  size_t running_ = 0;
  bool stopping_ = false;
};

}  // namespace millrace::broker
