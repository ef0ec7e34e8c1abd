// Tracks which changes of a Raft node's state are unwritten, being written, or durable. Also holds the
// messages that may be sent only after a write. Owned by Raft.
//
// Every change of the hard state or the log gets a number. A ticket is the number of the last change that a
// write contains.
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "raft/entry_log.h"
#include "raft/output.h"

namespace millrace::raft {

class WriteTracker {
 public:
  /// `durable`: the last index of the stored log.
  explicit WriteTracker(LogIndex durable) : durable_(durable) {}

  // Call the matching function after each change to the hard state or the log in memory.
  void hard_state_changed();
  void appended(LogIndex index);
  void truncated(LogIndex from);
  /// The leader's snapshot has replaced the whole log.
  void installed(Snapshot snapshot);

  /// If there are new changes, puts them and their ticket into `out`.
  void take(const HardState& hard, const EntryLog& log, Output& out);
  /// Everything up to `ticket` is durable. Moves the messages that waited for it to `outbox`.
  void persisted(uint64_t ticket, std::vector<Message>& outbox);

  /// Keeps the message until all changes so far are durable.
  void hold(Message message) { held_.emplace_back(changes_, std::move(message)); }
  void drop_held() { held_.clear(); }

  uint64_t last_change() const { return changes_; }
  bool is_durable(uint64_t change) const { return change <= changes_durable_; }
  /// The log is durable up to this entry.
  LogIndex durable_index() const { return durable_; }
  /// The first entry that take() has not returned yet.
  std::optional<LogIndex> first_untaken() const { return write_from_; }
  bool has_untaken_snapshot() const { return install_.has_value(); }

 private:
  struct PendingWrite {
    uint64_t ticket;
    LogIndex last;  // last index of the log when written, lowered if the log was truncated since
  };

  uint64_t changes_ = 0;
  uint64_t changes_taken_ = 0;
  uint64_t changes_durable_ = 0;
  bool hard_changed_ = false;
  std::optional<LogIndex> write_from_;
  std::optional<Snapshot> install_;
  std::deque<PendingWrite> writes_;
  LogIndex durable_{0};
  std::vector<std::pair<uint64_t, Message>> held_;
};

}  // namespace millrace::raft
