// The records of a share-partition that are delivered in the order of time and not of offsets: those with a delivery
// time, and those that wait for a redelivery. They go through the states of share_partition.h, one record at a time.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "base/time.h"
#include "share/delivery.h"
#include "share/waiting_records.h"

namespace millrace::share {

class DelayedRecords {
 public:
  /// With this many records that have a state of their own, no further ones are begun. Waiting records do not count.
  static constexpr size_t kOpenMax = 10'000;

  DelayedRecords(const State& stored, DeliveryLimits limits);
  void set_limits(DeliveryLimits limits) { limits_ = limits; }

  /// Whether any record has ever had a delivery time or a delay.
  bool is_used() const { return is_used_; }
  bool empty() const { return open_.empty() && waiting_.empty(); }
  bool is_full() const { return open_.size() >= kOpenMax; }
  const WaitingRecords& waiting() const { return waiting_; }
  /// No record below this offset is here; INT64_MAX if there are none.
  Offset first_offset() const;

  /// Takes a record that was never delivered. False: its time has come, and it stays in the order of offsets.
  bool add(Due due, Now now);
  void set_scanned_end(Offset end) { waiting_.set_scanned_end(end); }
  /// Takes a record that was released.
  void add_released(Offset offset, int16_t deliveries, Now now);
  /// See WaitingRecords::on_searched().
  void on_searched(std::span<const Due> found, Offset to);
  /// See WaitingRecords::set_aside().
  void set_aside(Offset first, Offset end);
  /// Whether offsets are set aside, and take_back() would accept their records now.
  bool can_take_back() const { return !waiting_.aside().empty() && !waiting_.search() && !is_full(); }
  /// `found`: the records with delivery times from AsideSpan::first up to `to`, and perhaps others, by offset.
  void take_back(std::span<const Due> found, Offset to);

  /// Makes waiting records available whose time has come.
  void release_due(Now now);
  /// Calls `visit` for the records that can be acquired, the earliest first, until it returns false.
  void for_each_due(Now now, const std::function<bool(Due)>& visit) const;
  /// Like WaitingRecords::upcoming(), with the available records.
  std::vector<Due> upcoming(Due after, Due last, size_t count_max) const;
  /// The earliest time after `wall_ms` at which a record becomes due, or kNoDeadline.
  int64_t next_due_ms(int64_t wall_ms) const;
  /// Whether this result of upcoming() or for_each_due() is still to be acquired.
  bool is_ahead(Due due) const;
  /// Acquires a record of for_each_due(), and reduces `demand`. Returns its deliveries; 0 if a limit forbids it.
  int16_t acquire(Holder holder, Offset offset, Demand& demand, Now now);
  /// Archives an available record that the log no longer has.
  void forget(Offset offset);

  /// The lowest offset from `from` on that has a state here; INT64_MAX if there is none.
  Offset next_open(Offset from) const;
  /// `offset` is a result of next_open(). acknowledge() needs an acquired record.
  bool is_held_by(Holder holder, Offset offset) const;
  void acknowledge(Offset offset, AcknowledgeType type, Now now);

  // As in SharePartition.
  void release_all(Holder holder, Now now);
  void tick(Now now);
  int64_t next_deadline_mono_ms() const { return locks_.empty() ? kNoDeadline : locks_.begin()->first; }
  std::vector<DeadRange> dead_ranges(int64_t records_max) const;
  /// False if the range is not one of dead_ranges().
  bool archive(const DeadRange& written);
  uint64_t version() const { return version_; }
  DelayState take_changes();

 private:
  struct Open : DelayedRecord {
    bool rejected = false;
    Holder holder{};
    int64_t lock_end_ms = 0;
  };

  /// All changes go through these two, which keep the indexes.
  void put(const Open& record);
  Open take(Offset offset);
  /// Like put(), for a change that has to be stored. A complete record is removed.
  void store(const Open& record);
  size_t window() const { return std::min(static_cast<size_t>(limits_.in_flight_max), kOpenMax / 4); }

  DeliveryLimits limits_;
  WaitingRecords waiting_;
  std::map<Offset, Open> open_;
  std::set<Due> available_;
  std::set<std::pair<int64_t, Offset>> locks_;  // by their ends
  std::set<Offset> archiving_;
  size_t undelivered_ = 0;  // available records without a delivery
  std::map<Offset, DelayedRecord> changes_;
  uint64_t version_ = 0;
  int64_t sequence_;
  bool is_used_;
};

}  // namespace millrace::share
