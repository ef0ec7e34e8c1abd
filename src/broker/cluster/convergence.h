// Tracks how far each broker has published the metadata log (made it visible to clients). The response to a
// metadata change waits until the brokers have published the change, so the client then sees the change on
// every broker. Used by the node that leads the metadata log; runs on the control loop.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/ids.h"
#include "io/clock.h"
#include "wire/api_table.h"

namespace millrace::broker {

class Convergence {
 public:
  /// Asks `broker` to answer when it has published entry `index`. `done` is called once, later: true if the
  /// answer came in time.
  using Ask = std::function<void(BrokerId broker, LogIndex index, int64_t timeout_ms,
                                 std::function<void(bool)> done)>;

  /// How long a change waits for a broker that does not confirm it. After that, changes do not wait for this
  /// broker for kExcusedMs; by then it is fenced, or works again.
  static constexpr int64_t kHoldMs = 1'000;
  static constexpr int64_t kExcusedMs = 5'000;

  Convergence(const io::Clock& clock, Ask ask) : clock_(clock), ask_(std::move(ask)) {}

  /// Calls `f` once, when each of `brokers` has published entry `index` or has not confirmed it in time. The
  /// call is immediate if all of them are known to have published the entry.
  void when_published(LogIndex index, const std::vector<BrokerId>& brokers, std::function<void()> f);

 private:
  struct State {
    LogIndex published{0};
    int64_t excused_until_ms = 0;
  };

  const io::Clock& clock_;
  const Ask ask_;
  std::map<BrokerId, State> brokers_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
