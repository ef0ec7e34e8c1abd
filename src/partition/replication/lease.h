// This broker's lease: the time until which the controller counts this broker as alive, according to the
// controller's last answers. Also records which replicas still fetch from this broker. If neither the
// controller nor the ISR has contacted a leader for a session timeout, another leader may have been elected.
// Records that the old leader accepts then could never be committed, and would be truncated later.
//
// One object per broker, shared by its partitions. The control loop records the controller's answers, the
// data loops record fetches. Any thread may read it. While the lease is valid, a check costs one atomic read.
#pragma once

#include <atomic>
#include <map>
#include <mutex>

#include "base/ids.h"
#include "base/time.h"

namespace millrace::partition {

class Lease {
 public:
  /// Extends the lease to `mono_ms`. A replica that sends no fetch for `silence_ms` counts as silent. With
  /// `mono_ms` = kNoDeadline the lease never expires; use that if no other broker could take over.
  void hold_until(int64_t mono_ms, int64_t silence_ms);
  bool session_over(int64_t now_mono_ms) const {
    return now_mono_ms > until_ms_.load(std::memory_order_relaxed);
  }
  /// The end of the current lease; INT64_MIN before the first one.
  int64_t session_ends_mono_ms() const { return until_ms_.load(std::memory_order_relaxed); }

  /// A leader that is alone in its ISR has no follower to show that it still leads. After the session, it continues
  /// only while the control loop extends this time.
  void lead_alone_until(int64_t mono_ms) { alone_until_ms_.store(mono_ms, std::memory_order_relaxed); }
  bool may_lead_alone(int64_t now_mono_ms) const {
    return now_mono_ms <= alone_until_ms_.load(std::memory_order_relaxed);
  }

  /// Records a replica's fetch.
  void note_fetch(BrokerId replica, int64_t now_mono_ms);
  /// Whether `replica` fetches from this broker. After a silence, it must have fetched for a moment (500 ms)
  /// before this is true again. If this process was paused, old requests waiting in its sockets do not prove
  /// that the replica still follows this broker.
  bool hears(BrokerId replica, int64_t now_mono_ms) const;

  /// Set by the control loop. True if the lease has expired and this broker can serve no partition as leader.
  /// Metadata responses then omit this broker.
  void set_aside(bool aside) { aside_.store(aside, std::memory_order_relaxed); }
  bool aside() const { return aside_.load(std::memory_order_relaxed); }

 private:
  struct Heard {
    int64_t since_ms = 0;  // time of the first fetch after the last silence
    int64_t last_ms = 0;
  };

  std::atomic<int64_t> until_ms_ = INT64_MIN;
  std::atomic<int64_t> alone_until_ms_ = kNoDeadline;
  std::atomic<bool> aside_ = false;
  mutable std::mutex mutex_;
  int64_t silence_ms_ = 0;
  std::map<BrokerId, Heard> heard_;  // one entry for each broker that fetches
};

}  // namespace millrace::partition
