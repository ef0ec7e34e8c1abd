// What the owner of a Raft node must persist, send and apply. raft.h shows the order.
#pragma once

#include <optional>
#include <vector>

#include "raft/types.h"

namespace millrace::raft {

/// Whether this node leads and has applied all entries of earlier terms.
struct Leadership {
  bool leading = false;
  Term term;
};

struct Output {
  /// If not 0: persist `hard_state`, `snapshot` and `entries`, in one write or in this order. Then pass the
  /// ticket to Raft::persisted().
  uint64_t ticket = 0;
  std::optional<HardState> hard_state;
  /// Replaces the whole log and the state machine's state. The log continues after the snapshot's index.
  std::optional<Snapshot> snapshot;
  /// Entries to append. The store must first remove its entries at and after entries.front().index.
  std::vector<Entry> entries;

  std::vector<Message> send;
  /// Newly committed entries, in order, each once. Apply them after `snapshot`.
  std::vector<Entry> committed;
  /// Set if the leadership has changed. Takes effect after `committed` has been applied.
  std::optional<Leadership> leadership;
};

}  // namespace millrace::raft
