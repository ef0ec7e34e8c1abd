// The Raft entries in memory, from the last compaction on, and the memberships that they contain.
#pragma once

#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace millrace::raft {

class EntryLog {
 public:
  /// An empty log whose first entry will follow `base`.
  explicit EntryLog(SnapshotMeta base);

  /// Entries up to this index are in a snapshot and no longer in memory.
  LogIndex base_index() const { return base_index_; }
  LogIndex last_index() const { return base_index_ + static_cast<int64_t>(entries_.size()); }
  Term last_term() const { return entries_.empty() ? base_term_ : entries_.back().term; }
  /// nullopt for an index before the base or after the end.
  std::optional<Term> term_at(LogIndex index) const;
  const Entry& at(LogIndex index) const;

  /// Appends the next entry. Asserts that a membership entry can be decoded, so the caller must check first.
  void append(Entry entry);
  void truncate_from(LogIndex index);
  /// Drops the entries up to and including `index`.
  void compact_to(LogIndex index);

  /// The entries starting at `from` that fit in `bytes_max`. The first is returned even if it is larger.
  std::vector<Entry> slice(LogIndex from, size_t bytes_max) const;
  /// The newest index <= `upto` whose term is <= `term`; the base if there is none.
  LogIndex newest_at_or_below(LogIndex upto, Term term) const;

  /// The membership in force: the newest one in the log, committed or not (thesis 4.1).
  const VoterSet& membership() const { return memberships_.back().second; }
  LogIndex membership_index() const { return memberships_.back().first; }
  /// The membership as of `index`, which must not be before the base.
  const VoterSet& membership_at(LogIndex index) const;

 private:
  LogIndex base_index_;
  Term base_term_;
  std::deque<Entry> entries_;
  std::vector<std::pair<LogIndex, VoterSet>> memberships_;  // never empty; [0] is as of base_index_
};

}  // namespace millrace::raft
