#include "log/directory/recovery_offsets.h"

#include <algorithm>

namespace millrace::log {

// Durable ends are written before recovery points. Only a truncation, which records a cap, lowers them.
bool is_ahead(const CheckpointEntry& checkpoint, const std::optional<CommitEntry>& commit) {
  if (!checkpoint.recovery_point || !checkpoint.log_start) return false;
  return !commit || (!commit->recovery_cap && *checkpoint.recovery_point > commit->durable_end);
}

RecoveryOffsets recovery_offsets(const CheckpointEntry& checkpoint, const std::optional<CommitEntry>& commit,
                                 bool closed_cleanly) {
  RecoveryOffsets out;
  // A log that no checkpoint lists may have been moved in from another directory.
  out.clean = closed_cleanly && checkpoint.recovery_point;
  out.recovery_point = checkpoint.recovery_point.value_or(Offset(0));
  // The log that the checkpoint files describe has left the directory, and a later one has recorded no log start.
  const bool has_left = commit && commit->recovery_cap == Offset(0) && !commit->log_start;
  if (!has_left) out.log_start = checkpoint.log_start;
  out.log_start_exact = out.clean && out.log_start;
  if (!commit) return out;
  out.durable_end = commit->durable_end;
  if (commit->recovery_cap) out.recovery_point = std::min(out.recovery_point, *commit->recovery_cap);
  if (!commit->log_start) return out;
  out.log_start = commit->log_start;
  // The checkpoint of a clean stop is never outdated, but a damaged commit file may have lost a deletion.
  const bool is_final = out.clean && checkpoint.log_start && !commit->recovery_cap;
  if (is_final || is_ahead(checkpoint, commit))
    out.log_start = std::max(checkpoint.log_start, commit->log_start);
  // A log start alone may be what is left of a commit file that has lost its end. The log may be far beyond
  // it, and must not go back. A follower that is about to go back has recorded a cap first.
  out.log_start_exact = commit->recovery_cap || std::max(out.durable_end, out.recovery_point) > Offset(0);
  return out;
}

}  // namespace millrace::log
