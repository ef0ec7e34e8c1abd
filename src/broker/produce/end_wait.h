// Waits until the high watermarks of partitions reach their current log ends. Records produced with acks=1
// are acknowledged shortly before they are committed, so a request that is answered from the high watermark
// would miss them. The wait has a deadline. Runs on the loop of its request.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/request/call.h"

namespace millrace::broker {

class EndWait final : public partition::DataWaiter, public std::enable_shared_from_this<EndWait> {
 public:
  EndWait(SharedCall call, int64_t deadline_mono_ms, std::function<void()> done)
      : call_(std::move(call)), deadline_ms_(deadline_mono_ms), done_(std::move(done)) {}

  /// Starts the needed syncs at the end of this loop iteration. Calls `done` once: when every high watermark
  /// has reached the present log end or cannot reach it (another broker leads, the ISR is too small), at the
  /// deadline, or when the client has disconnected. The call is immediate if there is nothing to wait for.
  void start(const std::vector<PartitionRef>& partitions);

  io::Loop& loop() override { return call_->loop(); }
  void on_data(uint64_t tag) override;

 private:
  struct Awaited {
    PartitionRef partition;
    Offset end;
    partition::DataWatches::Id watch = 0;  // 0: the wait is over
  };
  /// Whether the high watermark is below `end` and can still reach it. Lowers `end` after a log truncation.
  bool advances_to(const partition::Partition& partition, Offset& end) const;
  void look_at(Awaited& awaited);
  void arm_timer();
  void finish();

  const SharedCall call_;
  const int64_t deadline_ms_;
  std::function<void()> done_;
  std::vector<Awaited> awaited_;
  size_t left_ = 0;
  io::TimerId timer_ = 0;
};

}  // namespace millrace::broker
