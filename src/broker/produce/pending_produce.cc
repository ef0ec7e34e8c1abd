#include "broker/produce/pending_produce.h"

#include <algorithm>
#include <utility>

namespace millrace::broker {
namespace {

// If the disk takes longer than this, every producer has given up (delivery.timeout.ms). It is then unknown
// whether the records will be synced, and REQUEST_TIMED_OUT says so.
constexpr int64_t kDiskWaitMaxMs = 120'000;

}  // namespace

PendingProduce::PendingProduce(Produce&& produce, size_t held) : produce_(std::move(produce)) {
  waiting_.reserve(produce_.awaited().size() + held);
  for (const AwaitedCommit& a : produce_.awaited())
    waiting_.push_back({a.tag, a.number, a.partition, a.committed_at});
}

void PendingProduce::await_commits() {
  for (const AwaitedCommit& a : produce_.take_awaited()) await(a);
}

void PendingProduce::start_timeout() {
  if (!answered_) start_timer(std::max(produce_.timeout_ms(), 0));
}

void PendingProduce::await(const AwaitedCommit& a) {
  if (a.partition->await_commit(a.committed_at, shared_from_this(), a.tag, a.what))
    on_commit(a.tag, ErrorCode::none);
}

void PendingProduce::on_held_done(uint64_t tag) {
  const std::vector<AwaitedCommit> awaited = produce_.take_awaited();
  if (!awaited.empty()) {
    Waiting& waiting = *find(tag);
    waiting.partition = awaited.front().partition;
    waiting.committed_at = awaited.front().committed_at;
    await(awaited.front());
    if (replicas_late_) stop_waiting_for_replicas();
    return;
  }
  settle(tag);
  answer_if_settled();
}

void PendingProduce::on_commit(uint64_t tag, ErrorCode outcome) {
  if (answered_) return;
  const Waiting& settled = settle(tag);
  produce_.on_commit(tag, settled.number, outcome, settled.appended());
  answer_if_settled();
}

// The waits end roughly in the order in which they began.
std::vector<PendingProduce::Waiting>::iterator PendingProduce::find(uint64_t tag) {
  const auto it = std::find_if(waiting_.begin() + static_cast<ptrdiff_t>(settled_), waiting_.end(),
                               [tag](const Waiting& w) { return w.tag == tag; });
  ASSERT(it != waiting_.end());
  return it;
}

// The wait for this partition is over.
PendingProduce::Waiting& PendingProduce::settle(uint64_t tag) {
  std::swap(*find(tag), waiting_[settled_]);
  return waiting_[settled_++];
}

void PendingProduce::answer_if_settled() {
  if (answered_ || settled_ < waiting_.size()) return;
  answered_ = true;
  if (timer_ != 0) loop().cancel(timer_);
  produce_.answer();
}

void PendingProduce::start_timer(int64_t after_ms) {
  timer_ = loop().call_after(after_ms, [self = shared_from_this()] {
    self->timer_ = 0;
    self->on_timer();
  });
}

void PendingProduce::on_timer() {
  if (std::exchange(replicas_late_, true)) {
    while (settled_ < waiting_.size()) time_out(waiting_[settled_].tag);
    return answer_if_settled();
  }
  stop_waiting_for_replicas();
  if (!answered_) start_timer(std::max(kDiskWaitMaxMs - produce_.timeout_ms(), int64_t{0}));
}

// Ends the waits that only lack other replicas. The others end when the disk here has synced the records.
void PendingProduce::stop_waiting_for_replicas() {
  for (size_t i = settled_; i < waiting_.size(); ++i) {
    const Waiting& w = waiting_[i];
    if (w.appended() && w.partition->stop_waiting_for_replicas(w.committed_at, *this, w.tag)) time_out(w.tag);
  }
  answer_if_settled();
}

void PendingProduce::time_out(uint64_t tag) {
  const Waiting& settled = settle(tag);
  produce_.on_timeout(tag, settled.number, settled.appended());
}

}  // namespace millrace::broker
