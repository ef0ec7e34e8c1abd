// The deadlines of the groups of one `__consumer_offsets` partition: at most one for each group, whatever its
// protocol is. Owned by the GroupShard. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "base/time.h"

namespace millrace::group {

class GroupTimers {
 public:
  /// Changes the group's deadline from `from_ms` to `to_ms`. Either may be kNoDeadline.
  void move(const std::string& group_id, int64_t from_ms, int64_t to_ms) {
    timers_.erase({from_ms, group_id});
    if (to_ms != kNoDeadline) timers_.emplace(to_ms, group_id);
  }
  bool contains(const std::string& group_id, int64_t at_ms) const {
    return timers_.contains({at_ms, group_id});
  }
  size_t size() const { return timers_.size(); }

  /// The earliest deadline, or kNoDeadline.
  int64_t next_ms() const { return timers_.empty() ? kNoDeadline : timers_.begin()->first; }
  /// The group with the earliest deadline. There must be one.
  const std::string& next_group() const { return timers_.begin()->second; }

 private:
  std::set<std::pair<int64_t, std::string>> timers_;
};

}  // namespace millrace::group
