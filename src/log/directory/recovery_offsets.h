// Combines what the checkpoint files and the commit file of a data directory record about one log. The broker
// and the offline tools both use this, so that they agree on what is damage.
#pragma once

#include <map>
#include <optional>

#include "base/ids.h"

namespace millrace::log {

/// The offset of `key` in a checkpoint or in a table of the commit file; nullopt if it has none.
template <class Key>
std::optional<Offset> offset_in(const std::map<Key, Offset>& offsets, const Key& key) {
  const auto entry = offsets.find(key);
  return entry == offsets.end() ? std::nullopt : std::optional(entry->second);
}

/// The entries of a log in the checkpoint files. Empty if they belong to another topic of the same name.
struct CheckpointEntry {
  std::optional<Offset> recovery_point;
  std::optional<Offset> log_start;
};

/// The entries of a log in the commit file.
struct CommitEntry {
  Offset durable_end{0};
  std::optional<Offset> recovery_cap;  // upper limit for the recovery point from the checkpoint file
  std::optional<Offset> log_start;     // recorded before records below it were removed
};

/// The offsets with which the recovery of a log begins.
struct RecoveryOffsets {
  bool clean = false;  // this log was closed cleanly
  Offset recovery_point{0};
  Offset durable_end{0};
  std::optional<Offset> log_start;
  bool log_start_exact = false;  // if true, a log that begins after log_start has lost segments
};

/// Whether the checkpoints are newer than the commit file, which has then lost its end.
bool is_ahead(const CheckpointEntry& checkpoint, const std::optional<CommitEntry>& commit);

/// `closed_cleanly`: the data directory has its clean-shutdown marker.
RecoveryOffsets recovery_offsets(const CheckpointEntry& checkpoint, const std::optional<CommitEntry>& commit,
                                 bool closed_cleanly);

}  // namespace millrace::log
