#include "raft/election_timer.h"

#include <algorithm>

namespace millrace::raft {

namespace {

// The interval between voters that stand for election because the leader's process has ended. It is long
// enough for a pre-vote and a vote, including their writes.
constexpr int64_t kTurnMs = 40;
constexpr uint64_t kTurnSpreadMs = 10;

}  // namespace

void ElectionTimer::reset(int64_t now_ms) {
  const auto spread = static_cast<uint64_t>(timeout_ms_);
  deadline_ms_ = now_ms + timeout_ms_ + static_cast<int64_t>(next_random() % spread);
}

void ElectionTimer::on_campaign(const VoterSet& membership, int64_t now_ms) {
  const auto spread = static_cast<uint64_t>(campaign_backoff_ms_max_);
  deadline_ms_ = now_ms + campaign_timeout_ms_ + static_cast<int64_t>(next_random() % spread);
  if (now_ms < hasty_until_ms_) {
    // Try again soon: other voters may not know yet that the leader's process has ended, or may have stood at
    // the same time.
    deadline_ms_ =
        std::min(deadline_ms_, now_ms + 2 * kTurnMs + turn_ms(membership) +
                                   static_cast<int64_t>(next_random() % static_cast<uint64_t>(2 * kTurnMs)));
  }
}

void ElectionTimer::on_leader_gone(NodeId leader, const VoterSet& membership, bool may_stand,
                                   int64_t now_ms) {
  gone_ = leader;
  hasty_until_ms_ = now_ms + timeout_ms_;
  if (!may_stand) return;
  deadline_ms_ = std::min(deadline_ms_,
                          now_ms + turn_ms(membership) + static_cast<int64_t>(next_random() % kTurnSpreadMs));
}

/// How long this voter waits so that voters with lower ids can stand for election first.
int64_t ElectionTimer::turn_ms(const VoterSet& membership) const {
  int64_t before = 0;
  for (const NodeId node : membership.voters) before += node < self_ && node != gone_ ? 1 : 0;
  return std::min(before * kTurnMs, timeout_ms_ / 2);
}

// splitmix64
uint64_t ElectionTimer::next_random() {
  uint64_t z = (random_ += 0x9e3779b97f4a7c15ull);
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
  z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
  return z ^ (z >> 31);
}

}  // namespace millrace::raft
