// The deadlines of the groups of one `__consumer_offsets` partition: at most one for each group, whatever its
// protocol is. Owned by the GroupShard. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "base/time.h"
#include "group/group_type.h"

namespace millrace::group {

class GroupTimers {
 public:
  struct Timer {
    int64_t at_ms;
    std::string group_id;
    GroupType type;
    auto operator<=>(const Timer&) const = default;
  };

  /// Changes the group's deadline from `from_ms` to `to_ms`. Either may be kNoDeadline.
  void move(GroupType type, const std::string& group_id, int64_t from_ms, int64_t to_ms) {
    timers_.erase(Timer{from_ms, group_id, type});
    if (to_ms != kNoDeadline) timers_.insert(Timer{to_ms, group_id, type});
  }
  /// The earliest first.
  const std::set<Timer>& all() const { return timers_; }
  /// The earliest deadline, or kNoDeadline.
  int64_t next_ms() const { return timers_.empty() ? kNoDeadline : timers_.begin()->at_ms; }

 private:
  std::set<Timer> timers_;
};

}  // namespace millrace::group
