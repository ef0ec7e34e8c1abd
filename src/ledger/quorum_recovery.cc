#include "ledger/quorum_recovery.h"

#include <optional>
#include <utility>

#include "ledger/raft_store.h"
#include "raft/entry_log.h"

namespace millrace::ledger {
namespace {

constexpr size_t kIdentityFileMax = 64 * 1024;
// Other nodes may be in later terms of the old quorum than the survivor.
constexpr int64_t kSkippedTerms = 1'000;

}  // namespace

Result<StoredIdentity> read_stored_identity(io::Disk& disk, const std::string& data_directory) {
  const std::string path = io::join_path(data_directory, kFoundingFile);
  TRY_ASSIGN(const Bytes bytes, disk.read_file(path, kIdentityFileMax));
  Result<StoredIdentity> identity = decode_stored_identity(bytes);
  if (!identity.ok()) return Error(ErrorCode::corrupt, path + ": " + identity.error().message);
  return identity;
}

// Until the identity is written, the log names a voter whose directory id no node has, so nothing is elected.
Status recover_quorum(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                      BrokerId node, const Uuid& voter_directory) {
  TRY_ASSIGN(const StoredIdentity old, read_stored_identity(disk, data_directory));
  const std::string path = io::join_path(data_directory, kMetadataLogDirectory);
  RaftStore store(disk, clock, Trace());
  TRY(store.open(path, true));
  const std::optional<raft::Snapshot> snapshot = store.take_snapshot();
  raft::EntryLog log(snapshot ? snapshot->meta
                              : raft::SnapshotMeta{LogIndex(0), Term(0), old.founding.membership()});
  for (raft::Entry& e : store.take_entries()) {
    if (e.index <= log.base_index()) continue;
    const bool decodes =
        e.kind != raft::EntryKind::membership || raft::decode_membership(e.payload.view()).ok();
    if (e.index != log.last_index() + 1 || e.term < log.last_term() || !decodes)
      return Error(ErrorCode::corrupt, path + ": entry " + std::to_string(e.index.v) + " is damaged");
    log.append(std::move(e));
  }
  if (log.last_index() == LogIndex(0)) return Error(ErrorCode::not_found, path + " has no entries");
  // A second recovery would not name the quorum that the other nodes are still in.
  if (old.founding.recovery && log.membership().directories == old.founding.membership().directories &&
      log.membership().is_voter(node))
    return store.close();
  // Only an interrupted recovery leaves a term that begins with a membership.
  const LogIndex last = log.last_index();
  if (last > log.base_index() && log.membership_index() == last && log.term_at(last - 1) != log.last_term())
    log.truncate_from(last);

  const Recovery from{old.founding.quorum_id(), log.last_index(), log.last_term()};
  const Founding founding{old.founding.cluster_id, {{node, voter_directory}}, true, from};
  const Term term = std::max(store.hard_state().term, from.term) + kSkippedTerms;
  TRY(store.write_hard_state({term, kNoBroker}));
  const Slice membership(raft::encode_membership(founding.membership()));
  TRY(store.append({{from.index + 1, term, raft::EntryKind::membership, membership}}));
  TRY(store.close());
  return disk.replace_file(io::join_path(data_directory, kFoundingFile),
                           encode(StoredIdentity{founding, voter_directory, true, false}));
}

}  // namespace millrace::ledger
