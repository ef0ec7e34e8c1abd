#include "broker/produce/end_wait.h"

#include <algorithm>
#include <set>

namespace millrace::broker {
namespace {

constexpr int64_t kClientLookMs =
    1'000;  // how often a waiting request checks whether its client is still connected

}  // namespace

void EndWait::start(const std::vector<PartitionRef>& partitions) {
  std::set<const partition::Partition*> seen;  // a partition that is named several times is watched once
  for (const PartitionRef& p : partitions) {
    Offset end{INT64_MAX};
    if (!advances_to(*p, end) || !seen.insert(p.get()).second) continue;
    awaited_.push_back({p, end});
  }
  left_ = awaited_.size();
  for (size_t i = 0; i < awaited_.size(); ++i) {
    awaited_[i].watch = awaited_[i].partition->watch(shared_from_this(), i);
    awaited_[i].partition->group_commit().sync_tail(loop());
  }
  for (Awaited& a : awaited_) look_at(a);  // for what changed before the watch
  if (left_ == 0) return finish();
  arm_timer();
}

bool EndWait::advances_to(const partition::Partition& partition, Offset& end) const {
  const Result<partition::Offsets> offsets = partition.offsets();
  if (!offsets.ok() || partition.in_doubt(call_->now())) return false;  // the response will have the error
  // A log that was cut meanwhile never reaches its old end.
  end = std::min(end, offsets->log_end);
  return offsets->high_watermark < end && !partition.usage().under_min_isr;
}

void EndWait::on_data(uint64_t tag) {
  if (!done_) return;
  Awaited& a = awaited_[tag];
  if (a.watch == 0) return;
  a.partition->rearm(a.watch);
  look_at(a);
  if (left_ == 0) finish();
}

void EndWait::look_at(Awaited& awaited) {
  if (awaited.watch == 0 || advances_to(*awaited.partition, awaited.end)) return;
  awaited.partition->unwatch(std::exchange(awaited.watch, 0));
  --left_;
}

void EndWait::arm_timer() {
  const int64_t left_ms = deadline_ms_ - call_->now().mono_ms;
  if (left_ms <= 0 || !call_->connected()) return finish();
  timer_ = loop().call_after(std::min(left_ms, kClientLookMs), [self = shared_from_this()] {
    self->timer_ = 0;
    if (self->done_) self->arm_timer();
  });
}

void EndWait::finish() {
  if (timer_ != 0) loop().cancel(std::exchange(timer_, 0));
  for (Awaited& a : awaited_) {
    if (a.watch != 0) a.partition->unwatch(std::exchange(a.watch, 0));
  }
  std::exchange(done_, nullptr)();
}

}  // namespace millrace::broker
