// The metadata log on disk. It is an ordinary partition log (`__cluster_metadata-0`) with the same recovery,
// rolling and tools. One Raft entry is one batch with one record:
//
//   record key              entry kind, one byte
//   record value            payload
//   batch offset            entry index - 1
//   batch leader epoch      term
//
// Other files in the directory:
//
//   quorum-state                              term and vote, as text: "version: 1", "term: N", "vote: N"
//                                             (-1: none) and "crc32c: N" of these lines; replaced atomically
//   <index, 20 digits>-<term, 10>.checkpoint  a snapshot of the state: CRC-32C of the rest (u32) | length of
//                                             the label (u32) | label (RaftSnapshotMeta) | state
//   commit-file                               the durable end of the log, at most a second old: damage below
//                                             it is an error, damage above it is a torn tail
//
// Every call blocks; call them on the disk's pool, one at a time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "base/result.h"
#include "io/clock.h"
#include "io/disk.h"
#include "log/directory/commit_file.h"
#include "log/log.h"
#include "raft/types.h"

namespace millrace::ledger {

inline constexpr std::string_view kHardStateFile = "quorum-state";
std::string hard_state_text(const raft::HardState& state);
/// Errors: corrupt.
Result<raft::HardState> parse_hard_state(std::string_view text);
/// Empty if the metadata log in `directory` has no snapshot. Errors: corrupt, io_error.
Result<std::optional<raft::Snapshot>> read_newest_snapshot(io::Disk& disk, const std::string& directory);

class RaftStore {
 public:
  RaftStore(io::Disk& disk, const io::Clock& clock, Trace trace)
      : disk_(disk), clock_(clock), trace_(std::move(trace)) {}

  /// Opens or creates the log in `directory` and reads everything. After an unclean stop the log is scanned.
  /// Errors: corrupt (damage below the recorded durable end, a snapshot that does not verify), io_error.
  /// `alone`: there is no other voter. A damaged quorum-state is then replaced by a new one. This is safe
  /// because the node cannot vote for two different candidates in one term.
  Status open(const std::string& directory, bool alone);
  /// What open() has read; returned once. Entries that the snapshot covers may be included.
  std::vector<raft::Entry> take_entries() { return std::exchange(entries_, {}); }
  std::optional<raft::Snapshot> take_snapshot() { return std::exchange(snapshot_, std::nullopt); }
  const raft::HardState& hard_state() const { return hard_state_; }
  /// Whether open() found no quorum-state: this directory has never been part of a quorum, or has lost its
  /// state.
  bool is_blank() const { return blank_; }

  /// Writes term and vote; they are durable when the call returns.
  Status write_hard_state(const raft::HardState& state);
  /// Appends `entries`, first truncating the log at the index of the first of them. Durable when it returns.
  /// After no_space nothing was appended, and the call may be repeated.
  Status append(const std::vector<raft::Entry>& entries);
  /// Writes a snapshot; durable when it returns. Older snapshots are removed, and so are segments that only
  /// hold entries before `entries_from`.
  Status write_snapshot(const raft::Snapshot& snapshot, LogIndex entries_from);
  /// Replaces the whole log by a snapshot from the leader. The log continues after the snapshot's index.
  Status install_snapshot(const raft::Snapshot& snapshot);
  Status close(bool clean = true);

 private:
  Status read_entries();
  Status check_has_log();
  Status read_hard_state();
  Status renew_hard_state(const Error& damage);
  /// Removes log entries that do not follow on from the snapshot. Such entries remain if install_snapshot()
  /// wrote the snapshot, but a crash came before it removed the old log.
  Status join_snapshot();
  Status put_snapshot(const raft::Snapshot& snapshot);
  Status restart_log(Offset at);
  Status note_durable(Offset end, bool must_sync);

  io::Disk& disk_;
  const io::Clock& clock_;
  Trace trace_;
  std::string directory_;
  std::unique_ptr<log::Log> log_;
  std::unique_ptr<log::CommitFile> commits_;
  std::vector<raft::Entry> entries_;
  std::optional<raft::Snapshot> snapshot_;
  raft::HardState hard_state_;
  bool blank_ = true;
  int64_t commits_synced_ms_ = 0;
};

}  // namespace millrace::ledger
