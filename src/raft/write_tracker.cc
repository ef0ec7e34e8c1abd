#include "raft/write_tracker.h"

#include <algorithm>

#include "base/assert.h"

namespace millrace::raft {

void WriteTracker::hard_state_changed() {
  hard_changed_ = true;
  ++changes_;
}

void WriteTracker::appended(LogIndex index) {
  write_from_ = std::min(write_from_.value_or(index), index);
  ++changes_;
}

void WriteTracker::truncated(LogIndex from) {
  const LogIndex last = from - 1;
  durable_ = std::min(durable_, last);
  for (PendingWrite& w : writes_) w.last = std::min(w.last, last);
  write_from_ = std::min(write_from_.value_or(from), from);
  ++changes_;
}

void WriteTracker::installed(Snapshot snapshot) {
  durable_ = LogIndex(0);
  for (PendingWrite& w : writes_) w.last = LogIndex(0);
  write_from_.reset();
  ++changes_;
  install_ = std::move(snapshot);
}

void WriteTracker::take(const HardState& hard, const EntryLog& log, Output& out) {
  if (changes_ == changes_taken_) return;
  out.ticket = changes_;
  changes_taken_ = changes_;
  if (std::exchange(hard_changed_, false)) out.hard_state = hard;
  out.snapshot = std::exchange(install_, std::nullopt);
  if (write_from_) {
    for (LogIndex i = *write_from_; i <= log.last_index(); ++i) out.entries.push_back(log.at(i));
    write_from_.reset();
  }
  writes_.push_back({out.ticket, log.last_index()});
}

void WriteTracker::persisted(uint64_t ticket, std::vector<Message>& outbox) {
  ASSERT(ticket <= changes_taken_);
  changes_durable_ = std::max(changes_durable_, ticket);
  while (!writes_.empty() && writes_.front().ticket <= ticket) {
    durable_ = std::max(durable_, writes_.front().last);
    writes_.pop_front();
  }
  std::erase_if(held_, [&](std::pair<uint64_t, Message>& h) {
    if (h.first > changes_durable_) return false;
    outbox.push_back(std::move(h.second));
    return true;
  });
}

}  // namespace millrace::raft
