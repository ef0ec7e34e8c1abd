// Makes producers wait while this broker hands the partitions that it leads to other brokers: otherwise they
// could write records that the next leader does not have. Records that were appended before are committed
// first, so no producer gets an uncertain result. A waiting producer then gets an answer that
// names the new leader, and needs only one retry. Runs on the control loop.
#pragma once

#include <functional>
#include <vector>

#include "broker/request/view.h"
#include "io/clock.h"
#include "io/loop.h"

namespace millrace::broker {

class HandOver {
 public:
  HandOver(io::Loop& loop, const io::Clock& clock) : loop_(loop), clock_(clock) {}
  ~HandOver() { stop(); }

  /// Starts to hold back produce requests for those `partitions` that this broker leads and that have other
  /// replicas. `then` is called when all appended records are committed, or after a fraction of a second.
  void begin(const std::vector<PartitionRef>& partitions, std::function<void()> then);
  /// Call it when new metadata is visible to request handlers: producers of partitions that have another
  /// leader now stop waiting and are refused.
  void on_published();
  /// Releases all producers that still wait. Called when the hand-over has ended or takes too long.
  void end();
  /// Cancels the timers and calls end().
  void stop();

 private:
  void settle();

  io::Loop& loop_;
  const io::Clock& clock_;
  std::vector<PartitionRef> held_;
  std::vector<PartitionRef> unsettled_;
  int64_t settle_until_ms_ = 0;
  std::function<void()> then_;
  io::TimerId step_ = 0;
  io::TimerId limit_ = 0;
};

}  // namespace millrace::broker
