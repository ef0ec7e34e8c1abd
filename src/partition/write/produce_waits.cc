#include "partition/write/produce_waits.h"

#include <algorithm>
#include <utility>

namespace millrace::partition {

void ProduceWaits::add(Offset end, std::shared_ptr<CommitWaiter> waiter, uint64_t tag, Awaited missing) {
  CommitWaits& waits = !missing.flushed    ? commit_waits_
                       : missing.committed ? flush_commit_waits_
                                           : flush_waits_;
  waits.add(end, std::move(waiter), tag);
}

bool ProduceWaits::stop_waiting_for_replicas(Offset end, const CommitWaiter& waiter, uint64_t tag,
                                             bool stored) {
  CommitWaits over;
  if (commit_waits_.move_one(end, waiter, tag, stored ? over : late_waits_)) return stored;
  (void)flush_commit_waits_.move_one(end, waiter, tag, late_waits_);
  return false;  // also if its callback is already on its way
}

// The next three run for every append, and most of their queues are empty most of the time.
void ProduceWaits::on_durable_end(Offset durable_end, Notices& notices) {
  if (flush_waits_.empty() && flush_commit_waits_.empty()) return;
  flush_waits_.take_up_to(durable_end, notices.commits);
  flush_commit_waits_.move_up_to(durable_end, commit_waits_);
}

void ProduceWaits::on_high_watermark(Offset high_watermark, Notices& notices) {
  if (commit_waits_.empty()) return;
  commit_waits_.take_up_to(high_watermark, notices.commits);
}

void ProduceWaits::complete_late(Offset high_watermark, Offset durable_end, Notices& notices) {
  if (late_waits_.empty()) return;
  late_waits_.take_up_to(std::min(high_watermark, durable_end), notices.commits);
  late_waits_.take_up_to(durable_end, notices.commits, ErrorCode::request_timed_out);
}

void ProduceWaits::time_out_all(Notices& notices) {
  for (CommitWaits* waits : {&commit_waits_, &flush_waits_, &flush_commit_waits_, &late_waits_})
    waits->take_all(ErrorCode::request_timed_out, notices.commits);
}

bool ProduceWaits::need_sync(bool fsync) const {
  return (fsync && !commit_waits_.empty()) || !flush_waits_.empty() || !flush_commit_waits_.empty() ||
         !late_waits_.empty();
}

size_t ProduceWaits::size() const {
  return commit_waits_.size() + flush_waits_.size() + flush_commit_waits_.size() + late_waits_.size();
}

}  // namespace millrace::partition
