// The clock that all parts of a broker read. It is the machine's clock while that agrees with the clocks of most
// other nodes. Otherwise it continues their time on the monotonic clock, so that this node writes no timestamp
// which the others would take for expired, and trusted() is false, so that nothing is deleted by age here.
//
// The clocks of other nodes arrive in hello replies (broker/quorum/discovery.h). A jump of the machine's clock
// needs no message: each reading is compared with the monotonic clock. An "offset" is a wall time minus this
// machine's monotonic time. now(), mono_ns() and trusted() are thread-safe; the rest runs on the control loop.
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <span>
#include <string>

#include "base/ids.h"
#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "ledger/quorum_messages.h"

namespace millrace::broker {

class ClusterClock final : public io::Clock {
 public:
  /// Two clocks agree if they differ by at most `skew_ms_max` (clock.skew.max.ms).
  ClusterClock(const io::Clock& machine, int64_t skew_ms_max, Trace trace);

  Now now() const override;
  int64_t mono_ns() const override { return machine_.mono_ns(); }
  /// Whether `now`, a result of now(), may be used to delete something because of its age.
  bool trusted(Now now) const;

  /// What this node answers to other nodes.
  ledger::ClockReading reading() const;
  /// Takes the answer of `node` to a request that was sent at `asked_mono_ms`.
  void learn(BrokerId node, int64_t asked_mono_ms, const ledger::ClockReading& reading);
  /// Compares the machine's clock with those of `others`, which is empty in a cluster of one node. Call it at
  /// least once a second.
  void compare(std::span<const BrokerId> others);
  /// Whether a recent answer of `node` shows that its machine's clock disagrees with now().
  bool is_skewed(BrokerId node) const;

  /// For a node that has no other to ask: treats the time since `last_wall_ms` like a jump of the clock, until accept_jump()
  /// or until as much time has passed again. `remedy` tells the operator how to end that. Call it before compare().
  void recall(int64_t last_wall_ms, std::string remedy);
  void accept_jump() { accept(machine_.now()); }

  /// Why deletion by age is suspended, as text for the operator. Empty if it is not, and in the first seconds
  /// of waiting for other nodes.
  const std::string& problem() const { return problem_; }
  void register_metrics(MetricsRegistry& metrics) const;

 private:
  struct Sample {
    int64_t asked_ms = 0;
    int64_t machine_offset_ms = 0;
    std::optional<int64_t> cluster_offset_ms;
  };

  bool agree(int64_t a_ms, int64_t b_ms) const;
  void compare_with(std::span<const Sample> samples, Now machine);
  void compare_alone(bool others_exist, Now machine);
  void accept(Now machine);
  void suspend(int64_t offset_ms, const std::string& why);

  const io::Clock& machine_;
  const int64_t skew_ms_max_;
  const Trace trace_;
  std::atomic<int64_t> offset_ms_;                    // of the time that now() follows
  std::atomic<int64_t> trusted_until_ms_{INT64_MIN};  // monotonic
  std::map<BrokerId, Sample> samples_;
  std::optional<int64_t> accepted_offset_ms_;  // the last one that counted as correct
  bool confirmed_ = false;                     // a majority of several nodes had that offset
  int64_t settled_ms_ = 0;                     // when the clock was last accepted or compared with another
  int64_t compared_ms_ = 0;                    // when compare() last ran
  int64_t skew_ms_ = 0;                        // positive: the machine's clock is ahead
  std::string problem_;
  std::string remedy_;  // of recall(), until the clock is accepted
};

}  // namespace millrace::broker
