#include "broker/cluster/cluster_clock.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

namespace millrace::broker {
namespace {

// How long an answer or a comparison counts. Other nodes are asked every five seconds.
constexpr int64_t kClockFreshMs = 15'000;
// If no other node answers for this long, the machine's clock is accepted: retention must not stop for ever.
constexpr int64_t kClockPatienceMs = 3'600'000;
constexpr int64_t kWallMsMax = int64_t{1} << 53;  // keeps sums of received times from overflowing
constexpr size_t kClockSamplesMax = 10'000;

int64_t wall_offset_ms(Now now) {
  return now.wall_ms - now.mono_ms;
}

std::string skew_text(int64_t skew_ms) {
  return fmt::format("the clock of this node is {} s {}", std::abs(skew_ms) / 1'000,
                     skew_ms > 0 ? "ahead of" : "behind");
}

}  // namespace

ClusterClock::ClusterClock(const io::Clock& machine, int64_t skew_ms_max, Trace trace)
    : machine_(machine),
      skew_ms_max_(skew_ms_max),
      trace_(std::move(trace)),
      offset_ms_(wall_offset_ms(machine.now())),
      settled_ms_(machine.now().mono_ms),
      compared_ms_(settled_ms_) {}

bool ClusterClock::agree(int64_t a_ms, int64_t b_ms) const {
  return std::abs(a_ms - b_ms) <= skew_ms_max_;
}

Now ClusterClock::now() const {
  Now now = machine_.now();
  const int64_t offset_ms = offset_ms_.load(std::memory_order_relaxed);
  if (!agree(wall_offset_ms(now), offset_ms)) now.wall_ms = std::max<int64_t>(now.mono_ms + offset_ms, 0);
  return now;
}

bool ClusterClock::trusted(Now now) const {
  const int64_t offset_ms = offset_ms_;
  return now.mono_ms < trusted_until_ms_ && agree(wall_offset_ms(now), offset_ms) &&
         agree(wall_offset_ms(machine_.now()), offset_ms);
}

ledger::ClockReading ClusterClock::reading() const {
  const Now machine = machine_.now();
  ledger::ClockReading out{machine.wall_ms, std::nullopt};
  if (confirmed_ && machine.mono_ms - compared_ms_ < kClockFreshMs) out.cluster_ms = now().wall_ms;
  return out;
}

// The other clock was read after `asked_mono_ms`, so its offset is never underestimated. That is the safe side
// for timestamps.
void ClusterClock::learn(BrokerId node, int64_t asked_mono_ms, const ledger::ClockReading& reading) {
  if (machine_.now().mono_ms - asked_mono_ms > skew_ms_max_ / 2 || samples_.size() >= kClockSamplesMax)
    return;
  const auto offset_of = [&](int64_t wall_ms) {
    return std::clamp<int64_t>(wall_ms, 0, kWallMsMax) - asked_mono_ms;
  };
  samples_[node] = {asked_mono_ms, offset_of(reading.machine_ms), reading.cluster_ms.transform(offset_of)};
}

void ClusterClock::recall(int64_t last_wall_ms, std::string remedy) {
  accepted_offset_ms_ = last_wall_ms - machine_.now().mono_ms;
  remedy_ = std::move(remedy);
}

void ClusterClock::compare(std::span<const BrokerId> others) {
  const Now machine = machine_.now();
  // The process did not run, or the monotonic clock has jumped, too. Other nodes have to confirm the time again.
  if (machine.mono_ms - std::exchange(compared_ms_, machine.mono_ms) >= kClockFreshMs && !others.empty()) {
    accepted_offset_ms_.reset();
    confirmed_ = false;
    settled_ms_ = machine.mono_ms;
  }
  std::erase_if(samples_,
                [&](const auto& s) { return machine.mono_ms - s.second.asked_ms >= kClockFreshMs; });
  std::vector<Sample> answers;
  bool some_silent = false;
  for (const BrokerId node : others) {
    const auto found = samples_.find(node);
    if (found == samples_.end()) {
      some_silent = true;
    } else {
      answers.push_back(found->second);
    }
  }
  if (answers.empty()) return compare_alone(some_silent, machine);
  compare_with(answers, machine);
}

bool ClusterClock::is_skewed(BrokerId node) const {
  const auto found = samples_.find(node);
  return found != samples_.end() && !agree(found->second.machine_offset_ms, offset_ms_);
}

void ClusterClock::compare_with(std::span<const Sample> samples, Now machine) {
  settled_ms_ = machine.mono_ms;
  const int64_t own = wall_offset_ms(machine);
  std::vector<int64_t> all{own};
  for (const Sample& s : samples) all.push_back(s.machine_offset_ms);
  std::ranges::sort(all);
  const int64_t median = all[all.size() / 2];
  if (2 * std::ranges::count_if(all, [&](int64_t o) { return agree(o, median); }) > std::ssize(all)) {
    skew_ms_ = own - median;
    confirmed_ = true;
    if (agree(own, median)) return accept(machine);
    // An offset that still fits is kept, so that timestamps do not go back and forth with each answer.
    if (!accepted_offset_ms_ || !agree(*accepted_offset_ms_, median)) accepted_offset_ms_ = median;
    return suspend(*accepted_offset_ms_, skew_text(skew_ms_) + " the clocks of most other nodes");
  }
  // Without a majority, the time of the last majority continues. If no node has one, the latest clock is used,
  // because a timestamp that is too late only delays a deletion.
  for (const Sample& s : samples) {
    if (confirmed_ || !s.cluster_offset_ms) continue;
    accepted_offset_ms_ = s.cluster_offset_ms;
    confirmed_ = true;
  }
  if (!confirmed_) accepted_offset_ms_.reset();
  skew_ms_ = own - (agree(own, all.back()) ? all.front() : all.back());
  suspend(accepted_offset_ms_.value_or(all.back()),
          skew_text(skew_ms_) + " that of another node, and no majority of the nodes agrees on the time");
}

// A jump may be a correction. It is accepted when the clock has stayed there for as long as the jump was large.
void ClusterClock::compare_alone(bool others_exist, Now machine) {
  const int64_t own = wall_offset_ms(machine);
  if (!others_exist) confirmed_ = false;
  skew_ms_ = own - accepted_offset_ms_.value_or(own);
  if (accepted_offset_ms_ && agree(own, *accepted_offset_ms_)) return accept(machine);
  const int64_t waited_ms = machine.mono_ms - settled_ms_;
  if (waited_ms >= std::abs(skew_ms_) + (others_exist ? kClockPatienceMs : 0)) {
    confirmed_ = false;
    return accept(machine);
  }
  if (accepted_offset_ms_) {
    suspend(confirmed_ ? *accepted_offset_ms_ : std::max(own, *accepted_offset_ms_),
            fmt::format("{} its earlier time (if it is right now, {}restart the node)", skew_text(skew_ms_),
                        remedy_));
  } else if (waited_ms >= kClockFreshMs) {
    suspend(std::max<int64_t>(own, offset_ms_), "no other node has confirmed the clock of this node");
  }
}

void ClusterClock::accept(Now machine) {
  accepted_offset_ms_ = wall_offset_ms(machine);
  offset_ms_ = *accepted_offset_ms_;
  trusted_until_ms_ = machine.mono_ms + kClockFreshMs;
  settled_ms_ = machine.mono_ms;
  if (!problem_.empty()) trace_.info("the clock of this node is trusted again; deletion by age resumes");
  problem_.clear();
  remedy_.clear();
}

void ClusterClock::suspend(int64_t offset_ms, const std::string& why) {
  trusted_until_ms_ = INT64_MIN;  // before the offset changes; trusted() reads them in the opposite order
  offset_ms_ = offset_ms;
  const bool first = problem_.empty();
  problem_ = why + "; retention by age, compaction and expiry are suspended on this node (clock.skew.max.ms)";
  if (first) trace_.warn("{}", problem_);
}

void ClusterClock::register_metrics(MetricsRegistry& metrics) const {
  metrics.single_gauge(
      "millrace_clock_skew_seconds",
      "How far the clock of this node is ahead of the other nodes; negative if it is behind.",
      [this] { return static_cast<double>(skew_ms_) / 1'000; });
  metrics.single_gauge("millrace_clock_untrusted",
                       "1 while this node deletes nothing by age because of its clock.",
                       [this] { return problem_.empty() ? 0.0 : 1.0; });
}

}  // namespace millrace::broker
