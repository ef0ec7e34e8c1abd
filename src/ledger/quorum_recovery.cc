#include "ledger/quorum_recovery.h"

#include <vector>

#include "ledger/raft_store.h"

namespace millrace::ledger {
namespace {

constexpr size_t kSeatFileMax = 64 * 1024;
// Other nodes may be in later terms of the old quorum than the survivor.
constexpr int64_t kSkippedTerms = 1'000;

}  // namespace

Result<QuorumSeat> read_quorum_seat(io::Disk& disk, const std::string& data_directory) {
  const std::string path = io::join_path(data_directory, kFoundingFile);
  TRY_ASSIGN(const Bytes bytes, disk.read_file(path, kSeatFileMax));
  Result<QuorumSeat> seat = decode_quorum_seat(bytes);
  if (!seat.ok()) return Error(ErrorCode::corrupt, path + ": " + seat.error().message);
  return seat;
}

// Until the seat is written, the log names a voter whose directory id no node has, so nothing is elected.
Status recover_quorum(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                      BrokerId node, const Uuid& voter_directory) {
  TRY_ASSIGN(const QuorumSeat old, read_quorum_seat(disk, data_directory));
  const std::string path = io::join_path(data_directory, kMetadataLogDirectory);
  RaftStore store(disk, clock, Trace());
  TRY(store.open(path, true));
  Recovery from{old.founding.quorum_id()};
  if (const auto snapshot = store.take_snapshot())
    from = {from.replaced_quorum, snapshot->meta.index, snapshot->meta.term};
  if (const auto entries = store.take_entries(); !entries.empty())
    from = {from.replaced_quorum, entries.back().index, entries.back().term};
  if (from.index == LogIndex(0)) return Error(ErrorCode::not_found, path + " has no entries");

  const Founding founding{old.founding.cluster_id, {{node, voter_directory}}, true, from};
  const Term term = std::max(store.hard_state().term, from.term) + kSkippedTerms;
  TRY(store.write_hard_state({term, kNoBroker}));
  const Slice membership(raft::encode_membership(founding.membership()));
  TRY(store.append({{from.index + 1, term, raft::EntryKind::membership, membership}}));
  TRY(store.close());
  return disk.replace_file(io::join_path(data_directory, kFoundingFile),
                           encode(QuorumSeat{founding, voter_directory, true, false}));
}

}  // namespace millrace::ledger
