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
  /// Not 0: persist the next three, in one write or in this order.
  uint64_t ticket = 0;
  std::optional<HardState> hard_state;
  /// Replaces the whole log and the state machine's state. The log continues after the snapshot's index.
  std::optional<Snapshot> snapshot;
  /// To be appended, after the store has removed its entries from the first one's index on.
  std::vector<Entry> entries;

  std::vector<Message> send;
  /// Newly committed entries, in order, each once. Apply them after `snapshot`.
  std::vector<Entry> committed;
  /// Set if it has changed. Valid after `committed` has been applied.
  std::optional<Leadership> leadership;
};

}  // namespace millrace::raft
