#include "partition/write/append_gate.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "partition/local_replica.h"
#include "partition/log_rest.h"

namespace millrace::partition {

// The callers that wait for the log to be opened, or for release_appends(). Callers of one loop are called
// back in the order of their calls, and no later caller of that loop overtakes them: the batches of one
// connection are appended in order.
struct AppendGate::Waking {
  struct Waiter {
    io::Loop* loop = nullptr;
    std::function<void(const Status&)> then;
  };
  std::deque<Waiter> waiters;
  std::optional<Status> outcome;  // nullopt: the log is being opened, or appends are held
  bool held = false;

  std::deque<Waiter>::iterator first_of(const io::Loop& loop) {
    return std::ranges::find_if(waiters, [&](const Waiter& w) { return w.loop == &loop; });
  }
};

AppendGate::AppendGate(LocalReplica& local, PartitionLog& log, LogRest& rest)
    : local_(local), log_(log), rest_(rest) {}

AppendGate::~AppendGate() = default;

bool AppendGate::awake_for(const io::Loop& loop) const {
  if (!log_.at_rest() && !has_waking_.load(std::memory_order_acquire)) return true;
  const std::lock_guard lock(local_.mutex());
  if (waking_) return waking_->outcome && waking_->first_of(loop) == waking_->waiters.end();
  return log_ || local_.stopped() != ErrorCode::none;
}

bool AppendGate::wake(io::Loop& loop, std::function<void(const Status&)> then) {
  {
    const std::lock_guard lock(local_.mutex());
    if (waking_) {
      if (waking_->outcome && waking_->first_of(loop) == waking_->waiters.end()) return true;
      waking_->waiters.push_back({&loop, std::move(then)});
      return false;
    }
    if (log_ || local_.stopped() != ErrorCode::none) return true;  // append() returns the reason
    begin_waking_locked();
    waking_->waiters.push_back({&loop, std::move(then)});
  }
  auto outcome = std::make_shared<Status>();
  local_.env().disk->run_in(
      io::Lane::read, loop, [self = local_.share(this), outcome] { *outcome = self->rest_.open(); },
      [self = local_.share(this), outcome] { self->woken(*outcome); });
  return false;
}

void AppendGate::woken(const Status& outcome) {
  std::vector<io::Loop*> loops;
  {
    const std::lock_guard lock(local_.mutex());
    waking_->outcome = outcome;
    for (const Waking::Waiter& w : waking_->waiters) {
      if (!std::ranges::contains(loops, w.loop)) loops.push_back(w.loop);
    }
  }
  for (io::Loop* loop : loops) {
    loop->post([self = local_.share(this), loop] { self->drain_woken(*loop); });
  }
}

void AppendGate::drain_woken(io::Loop& loop) {
  while (true) {
    std::function<void(const Status&)> then;
    Status outcome;
    {
      const std::lock_guard lock(local_.mutex());
      if (!waking_) return;
      const auto next = waking_->first_of(loop);
      if (next == waking_->waiters.end()) {
        if (waking_->waiters.empty()) end_waking_locked();
        return;
      }
      then = std::move(next->then);
      outcome = *waking_->outcome;
      waking_->waiters.erase(next);
    }
    then(outcome);
  }
}

void AppendGate::begin_waking_locked() {
  waking_ = std::make_unique<Waking>();
  has_waking_.store(true, std::memory_order_release);
}

void AppendGate::end_waking_locked() {
  waking_.reset();
  has_waking_.store(false, std::memory_order_release);
}

bool AppendGate::hold_appends(bool for_others) {
  const std::lock_guard lock(local_.mutex());
  if (local_.follower() && !for_others) return !std::exchange(fetch_held_, true);
  if (!local_.leader() || !log_ || (for_others && local_.replicas() < 2) || waking_) return false;
  begin_waking_locked();
  waking_->held = true;
  return true;
}

void AppendGate::release_appends() {
  {
    const std::lock_guard lock(local_.mutex());
    fetch_held_ = false;
    if (!waking_ || !std::exchange(waking_->held, false)) return;
    if (waking_->waiters.empty()) return end_waking_locked();
  }
  woken({});
}

bool AppendGate::refusal_likely() const {
  const std::lock_guard lock(local_.mutex());
  if (log_.home().state && !log_.home().state->serving()) return true;
  return !local_.leader() || !local_.leader()->enough_in_sync() || log_.exchanging();
}

std::optional<log::Verification> AppendGate::begin_verification(ProducerId producer, ProducerEpoch epoch) {
  const std::lock_guard lock(local_.mutex());
  if (!local_.leader() || !log_) return std::nullopt;
  log_.mark_used();
  return log_->txn_guard().begin({producer, epoch, local_.leader()->epoch(), log_->log_end_offset()},
                                 log_->producers().find(producer));
}

void AppendGate::confirm_verification(const log::Verification& verification, bool added) {
  const std::lock_guard lock(local_.mutex());
  if (log_) log_->txn_guard().confirm(verification, added);
}

}  // namespace millrace::partition
