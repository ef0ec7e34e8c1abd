// Makes appends to one partition wait: while its closed log is being opened, and while its leadership or its
// log is being moved. It also admits transactions to the partition. Thread-safe; never blocks.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/result.h"
#include "io/loop.h"
#include "log/producers/txn_guard.h"

namespace millrace::partition {

class LocalReplica;
class LogRest;
class PartitionLog;

class AppendGate {
 public:
  AppendGate(LocalReplica& local, PartitionLog& log, LogRest& rest);
  ~AppendGate();

  /// True if Partition::append() can be called at once, without opening files. If false, `then` is called on
  /// `loop` as soon as appending is possible, or with an error if the log could not be opened (nothing was
  /// appended). Callers of one loop continue in the order of their calls.
  bool wake(io::Loop& loop, std::function<void(const Status&)> then);
  /// Whether wake() would return true.
  bool awake_for(const io::Loop& loop) const;
  /// Pauses appends. Call it with `for_others` true before leadership moves to another broker, and with false
  /// before the log moves to another data directory. Callers of wake() then wait until release_appends();
  /// Partition::append() without wake() still works. A follower whose log moves stops fetching until
  /// release_appends(). Returns false if this call paused neither appends nor fetches.
  bool hold_appends(bool for_others = true);
  /// Lets the callers of wake() continue. Their appends are refused if another broker leads by now.
  void release_appends();
  /// Whether this follower must not fetch now. The caller holds the partition's lock.
  bool fetch_held_locked() const { return fetch_held_; }
  /// Whether an append with acks=all is likely to be refused: there are too few replicas in sync, the disk is
  /// nearly full, or this broker does not lead.
  bool refusal_likely() const;

  /// The two steps of verifying a transactional producer; see log::TxnGuard. Nullopt: the batch can go to
  /// Partition::append() without a verification. That includes the cases in which the append will fail.
  std::optional<log::Verification> begin_verification(ProducerId producer, ProducerEpoch epoch);
  void confirm_verification(const log::Verification& verification, bool added);

 private:
  struct Waking;  // callers that wait for the log to be opened, or for release_appends()
  void begin_waking_locked();
  void end_waking_locked();
  void woken(const Status& outcome);
  void drain_woken(io::Loop& loop);

  LocalReplica& local_;
  PartitionLog& log_;
  LogRest& rest_;
  std::unique_ptr<Waking> waking_;
  std::atomic<bool> has_waking_ = false;  // waking_ != nullptr; read without the lock
  bool fetch_held_ = false;               // hold_appends() has paused this follower's fetches
};

}  // namespace millrace::partition
