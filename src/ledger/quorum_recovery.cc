#include "ledger/quorum_recovery.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "ledger/raft_store.h"
#include "meta/image.h"
#include "raft/entry_log.h"

namespace millrace::ledger {
namespace {

constexpr size_t kIdentityFileMax = 64 * 1024;
constexpr size_t kGenerationFileMax = size_t{4} << 20;
constexpr size_t kRecoveryRecordsPerEntry = 1'000;

// A term or epoch above all that were used in the history which is lost. A fixed step would give the same number
// again if one backup is restored twice, so the result is at least the number of seconds since 2020.
int32_t skip_ahead(int64_t stored, const io::Clock& clock) {
  constexpr int64_t kStep = 10'000;
  constexpr int64_t kYear2020 = 1'577'836'800;
  constexpr int64_t kSecondsMax = 2'000'000'000;  // leaves room below 2^31, whatever the clock says
  const int64_t seconds = std::clamp<int64_t>(clock.now().wall_ms / 1'000 - kYear2020, 0, kSecondsMax);
  return static_cast<int32_t>(std::max(stored + kStep + seconds % kStep, seconds));
}

std::vector<meta::Record> distrust(const meta::Image& image, const io::Clock& clock) {
  std::vector<meta::Record> records;
  image.topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      meta::Partition p = topic->partitions[i];
      p.leader = kNoBroker;
      p.leader_recovering = false;
      p.isr.clear();
      p.elr.clear();
      p.last_known_elr = p.replicas;
      p.leader_epoch = LeaderEpoch(skip_ahead(p.leader_epoch.v, clock));
      p.unclean_epoch = p.leader_epoch;
      ++p.partition_epoch;
      records.emplace_back(
          meta::PartitionRecord{topic->id, PartitionId(static_cast<int32_t>(i)), std::move(p)});
    }
  });
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    records.emplace_back(meta::BrokerChangeRecord{.id = id, .epoch = broker->epoch, .fenced = true});
  });
  records.emplace_back(
      meta::ClusterRecord{image.cluster_id(), BrokerEpoch(skip_ahead(image.next_broker_epoch().v, clock))});
  return records;
}

Result<raft::EntryLog> entries_of(RaftStore& store, raft::SnapshotMeta base, const std::string& path) {
  raft::EntryLog log(std::move(base));
  for (raft::Entry& e : store.take_entries()) {
    if (e.index <= log.base_index()) continue;
    const bool decodes =
        e.kind != raft::EntryKind::membership || raft::decode_membership(e.payload.view()).ok();
    if (e.index != log.last_index() + 1 || e.term < log.last_term() || !decodes)
      return Error(ErrorCode::corrupt, path + ": entry " + std::to_string(e.index.v) + " is damaged");
    log.append(std::move(e));
  }
  if (log.last_index() == LogIndex(0)) return Error(ErrorCode::not_found, path + " has no entries");
  return log;
}

Result<meta::Image> image_of(const std::optional<raft::Snapshot>& snapshot, const raft::EntryLog& log) {
  meta::Image image;
  if (snapshot) {
    TRY_ASSIGN(image, meta::decode_snapshot(snapshot->data.view()));
  }
  for (LogIndex i = log.base_index() + 1; i <= log.last_index(); ++i) {
    if (log.at(i).kind != raft::EntryKind::payload) continue;
    TRY_ASSIGN(const std::vector<meta::Record> records, meta::decode_entry(log.at(i).payload.view()));
    TRY(image.apply(records));
  }
  return image;
}

// Whether the log ends with the entries of a recovery. No other term begins with a membership.
bool ends_with_recovery(const raft::EntryLog& log) {
  const LogIndex at = log.membership_index();
  return at > log.base_index() && log.term_at(at) == log.last_term() &&
         log.term_at(at - 1) != log.last_term();
}

// The node begins a new series of generations, so the other nodes do not reject it as an old copy. It tells them a
// number of its old series that no directory has reached, so that they do reject all its other states from now on.
Status retire_generation(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                         const Uuid& series) {
  constexpr int64_t kMargin = 60;  // each start adds a number, so a series can be ahead of the time of day
  const std::string path = io::join_path(data_directory, kGenerationFile);
  std::optional<GenerationFile> file = read_generation_file(disk, data_directory);
  if (!file) {
    TRY(disk.remove_if_exists(path));
    return disk.sync_directory(data_directory);
  }
  const BrokerId node = file->own.node;
  const int64_t last =
      std::max(std::min(file->own.number, INT64_MAX / 2), clock.now().wall_ms / kGenerationMs) + kMargin;
  std::erase_if(file->others, [node](const Generation& g) { return g.node != node; });
  file->others.push_back({node, file->own.series, series, last});
  file->own = {node, series, {}, last + 1};
  file->directories.clear();
  return disk.replace_file(path, encode(*file));
}

// Until the identity is written, the log names a voter whose directory id no node has, so nothing is elected.
Status begin_quorum(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                    const FoundingVoter& voter, bool restored) {
  TRY_ASSIGN(const StoredIdentity old, read_stored_identity(disk, data_directory));
  const std::string path = io::join_path(data_directory, kMetadataLogDirectory);
  RaftStore store(disk, clock, Trace());
  TRY(store.open(path, true));
  const std::optional<raft::Snapshot> snapshot = store.take_snapshot();
  const raft::SnapshotMeta beginning{LogIndex(0), Term(0), old.founding.membership()};
  TRY_ASSIGN(raft::EntryLog log, entries_of(store, snapshot ? snapshot->meta : beginning, path));

  const bool recovered = old.founding.recovery && log.membership().votes_with(voter.node, old.directory) &&
                         log.membership().directories == old.founding.membership().directories;
  // A second recovery would not name the quorum that the other nodes are still in.
  if (recovered && (!restored || ends_with_recovery(log))) return store.close();
  if (ends_with_recovery(log)) log.truncate_from(log.membership_index());  // it was interrupted
  TRY_ASSIGN(const meta::Image image, image_of(snapshot, log));

  const Recovery from{old.founding.quorum_id(), log.last_index(), log.last_term()};
  const Founding founding{old.founding.cluster_id, {voter}, true, from};
  const Term term(skip_ahead(std::max(store.hard_state().term, from.term).v, clock));
  std::vector<raft::Entry> entries{{from.index + 1, term, raft::EntryKind::membership,
                                    Slice(raft::encode_membership(founding.membership()))}};
  const std::vector<meta::Record> records = distrust(image, clock);
  for (size_t at = 0; at < records.size(); at += kRecoveryRecordsPerEntry) {
    const auto part = std::span(records).subspan(at, std::min(kRecoveryRecordsPerEntry, records.size() - at));
    entries.push_back(
        {entries.back().index + 1, term, raft::EntryKind::payload, Slice(meta::encode_entry(part))});
  }
  TRY(store.write_hard_state({term, kNoBroker}));
  TRY(store.append(entries));
  TRY(store.close());
  // Before the identity, because a recovery that finds its identity written is not repeated.
  if (!restored) TRY(retire_generation(disk, clock, data_directory, voter.directory));
  return disk.replace_file(io::join_path(data_directory, kFoundingFile),
                           encode(StoredIdentity{founding, voter.directory, true, false}));
}

}  // namespace

Result<StoredIdentity> read_stored_identity(io::Disk& disk, const std::string& data_directory) {
  const std::string path = io::join_path(data_directory, kFoundingFile);
  TRY_ASSIGN(const Bytes bytes, disk.read_file(path, kIdentityFileMax));
  Result<StoredIdentity> identity = decode_stored_identity(bytes);
  if (!identity.ok()) return Error(ErrorCode::corrupt, path + ": " + identity.error().message);
  return identity;
}

std::optional<GenerationFile> read_generation_file(io::Disk& disk, const std::string& data_directory) {
  const Result<Bytes> bytes =
      disk.read_file(io::join_path(data_directory, kGenerationFile), kGenerationFileMax);
  Result<GenerationFile> file = bytes.ok() ? decode_generation_file(*bytes) : bytes.error();
  return file.ok() ? std::optional(std::move(*file)) : std::nullopt;
}

Status recover_quorum(io::Disk& disk, const io::Clock& clock, const std::string& data_directory,
                      BrokerId node, const Uuid& voter_directory) {
  return begin_quorum(disk, clock, data_directory, {node, voter_directory}, /*restored=*/false);
}

Status accept_backup(io::Disk& disk, const io::Clock& clock, const std::string& data_directory, BrokerId node,
                     const Uuid& voter_directory) {
  TRY_ASSIGN(StoredIdentity identity, read_stored_identity(disk, data_directory));
  if (identity.votes_alone(node)) {
    TRY(begin_quorum(disk, clock, data_directory, {node, voter_directory}, /*restored=*/true));
  } else {
    identity.founding.may_vote = false;
    identity.directory = voter_directory;
    identity.restored = true;
    TRY(disk.replace_file(io::join_path(data_directory, kFoundingFile), encode(identity)));
  }
  return retire_generation(disk, clock, data_directory, voter_directory);
}

}  // namespace millrace::ledger
