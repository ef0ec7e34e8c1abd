// Which rows can no longer appear. A row gets its number or its time when it is written, but becomes visible when its
// transaction commits. A poll that has read a later row in between would never read this one.
//
// The horizon is a time, on the database's clock, such that every transaction that began before it has ended. Rows
// with an earlier default timestamp are complete, and so are those below a number that was visible before it.
#pragma once

#include "platform/connectors/database/connection.h"

namespace millrace::connectors::jdbc {

class CommitHorizon {
 public:
  /// Before every time of a row, and far from an overflow.
  static constexpr int64_t kUnknownMs = INT64_MIN / 2;

  /// `only_writers` is enough for numbers. A time can be that of a transaction that has not written yet.
  /// `wait_ms_max` is -1 for no limit.
  CommitHorizon(bool only_writers, int64_t wait_ms_max)
      : only_writers_(only_writers), wait_ms_max_(wait_ms_max) {}

  /// `open` was listed after `now_ms` was read. Returns the transactions that have just passed the limit.
  std::vector<std::string> observe(int64_t now_ms, std::span<const database::OpenTransaction> open);

  /// Instead of observe(), if the transactions cannot be seen.
  void assume(int64_t time_ms) {
    time_ms_ = time_ms;
    holder_.clear();
  }

  /// Is `now_ms` only if nothing is open.
  int64_t time_ms() const { return time_ms_; }
  /// The transaction that holds the horizon back, and for how long; empty if there is none.
  const std::string& holder() const { return holder_; }

 private:
  struct Known {
    int64_t start_ms = 0;  // not after the true start
    int64_t seen_ms = 0;
    bool given_up = false;
  };

  bool only_writers_;
  int64_t wait_ms_max_;
  std::map<std::string, Known> known_;  // by id; those of the last call
  int64_t observed_ms_ = kUnknownMs;
  int64_t predecessors_ms_ =
      kUnknownMs;  // the earliest start of work that may be listed under another id next time
  int64_t time_ms_ = kUnknownMs;
  std::string holder_;
};

}  // namespace millrace::connectors::jdbc
