// Checks the files of a data directory that belong to no partition.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/binary/zeros.h"
#include "log/directory/checked_file.h"
#include "log/directory/data_directory.h"
#include "log/directory/journal_file.h"
#include "log/directory/manifest.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/recovery_offsets.h"
#include "log/directory/tail_index.h"
#include "log/inspect/verify.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kDirectoryFileBytesMax = 256u << 20;

/// The content of a file; nullopt if it does not exist or cannot be read. The latter adds a finding.
std::optional<Bytes> content_of(io::Disk& disk, const std::string& path, Findings& findings) {
  Result<Bytes> content = path.ends_with("-checkpoint") ? read_checked_file(disk, path)
                                                        : disk.read_file(path, kDirectoryFileBytesMax);
  if (content) return std::move(*content);
  if (content.code() != ErrorCode::not_found) {
    findings.add({Severity::damage, path, {}, kNoOffset, content.error().message});
  }
  return std::nullopt;
}

/// The same, parsed. A file that does not parse adds a finding.
template <class Parse>
auto parsed_file(io::Disk& disk, const std::string& path, Findings& findings, Parse parse)
    -> std::optional<std::remove_cvref_t<decltype(*parse(ByteView()))>> {
  const std::optional<Bytes> content = content_of(disk, path, findings);
  if (!content) return std::nullopt;
  auto parsed = parse(ByteView(*content));
  if (parsed) return std::move(*parsed);
  findings.add({Severity::damage, path, {}, kNoOffset, parsed.error().message});
  return std::nullopt;
}

OffsetCheckpoint checkpoint_of(io::Disk& disk, const std::string& path, Findings& findings) {
  const auto parse = [](ByteView content) { return parse_checkpoint(as_text(content)); };
  return parsed_file(disk, path, findings, parse).value_or(OffsetCheckpoint());
}

/// Every log in the manifest must have its directory: after a clean stop the next start does not open the
/// logs to check. `closed`: broker epoch of the last clean stop; a manifest with another one is out of date.
void check_manifest(io::Disk& disk, std::optional<BrokerEpoch> closed, DirectoryVerdict& out) {
  const std::string path = io::join_path(out.path, kManifestName);
  const std::optional<Manifest> manifest = parsed_file(disk, path, out.findings, parse_manifest);
  if (!manifest || manifest->broker_epoch != closed) return;
  std::set<std::pair<Uuid, PartitionId>> here;
  std::map<TopicPartition, const PartitionDirectory*> without_id;
  for (const PartitionDirectory& d : out.partitions) {
    if (d.topic_id) {
      here.emplace(*d.topic_id, d.partition);
    } else {
      without_id[{d.topic, d.partition}] = &d;
    }
  }
  for (const Manifest::Topic& topic : manifest->topics) {
    for (const Manifest::Entry& e : topic.partitions) {
      if (!e.log.on_disk() || here.contains({topic.id, e.partition})) continue;
      if (const auto directory = without_id.find({topic.name, e.partition}); directory != without_id.end()) {
        // verify_partition() reports a file that exists, but is damaged.
        if (directory->second->metadata_error != ErrorCode::none) continue;
        out.findings.add({Severity::damage,
                          io::join_path(directory->second->path, kPartitionMetadataName),
                          {},
                          kNoOffset,
                          "the file with the topic's id is missing"});
        continue;
      }
      out.findings.add({Severity::damage,
                        path,
                        {},
                        e.log.log_end,
                        fmt::format("{}-{} was closed with records up to here and has no directory",
                                    topic.name, e.partition.v)});
    }
  }
}

/// Call it when the partition directories are known.
void add_pending(io::Disk& disk, const std::string& path, DirectoryVerdict& out) {
  const Result<PendingRecords> records = read_pending(disk, path);
  if (!records) {
    out.findings.add({Severity::damage, path, {}, kNoOffset, records.error().message});
    // A command that needs its records must fail.
    if (const std::optional<CommitKey> key = pending_key(path)) out.pending.push_back({path, {}, *key});
    return;
  }
  out.findings.add({Severity::note,
                    path,
                    {},
                    kNoOffset,
                    "the newest records of a partition whose directory was moved away"});
  const PartitionId number = parse_partition_directory(records->partition)->partition;
  const PendingFile file{path, records->partition, {records->topic_id, number}};
  out.pending.push_back(file);
  const auto partition =
      std::ranges::find_if(out.partitions, [&](const auto& p) { return file.may_belong_to(p); });
  if (partition == out.partitions.end()) return;
  std::map<Offset, uint64_t> first_positions;  // by segment
  for (const PendingRecords::Piece& piece : records->pieces) {
    uint64_t& first = first_positions.try_emplace(piece.segment, piece.position).first->second;
    first = std::min(first, piece.position);
  }
  for (const auto& [base, position] : first_positions) {
    // The records explain an incomplete segment only if they continue it without a gap.
    const auto segment =
        disk.open(io::join_path(partition->path, file_name(base, FileKind::log)), io::OpenMode::read);
    const Result<uint64_t> size = segment ? (*segment)->size() : segment.error();
    if (size && position <= *size) out.buffered[records->partition].insert(base);
  }
}

/// partition.metadata has no checksum. The next start corrects a flipped bit, too.
void correct_topic_id(PartitionDirectory& partition, DirectoryVerdict& out) {
  const auto correct = [&](const Uuid& id) {
    if (!partition.topic_id || !is_flipped(*partition.topic_id, id)) return;
    partition.topic_id = id;
    out.findings.add({Severity::note,
                      partition.path,
                      {},
                      kNoOffset,
                      "the topic id in partition.metadata has a flipped bit"});
  };
  const TopicPartition name{partition.topic, partition.partition};
  if (out.topic_ids && out.topic_ids->contains(name)) correct(out.topic_ids->at(name));
  if (!partition.topic_id || out.durable_ends.contains({*partition.topic_id, name.partition})) return;
  for (const auto& [key, end] : out.durable_ends) {
    if (key.partition == name.partition) correct(key.topic_id);
  }
}

void check_agreement(DirectoryVerdict& out) {
  const auto known = [&](const TopicPartition& key) {
    return std::ranges::any_of(out.partitions, [&](const PartitionDirectory& d) {
      return d.topic == key.topic && d.partition == key.partition;
    });
  };
  // The next start ignores the entries of an earlier topic of the same name.
  const auto is_outdated = [&](const TopicPartition& key) {
    if (!out.topic_ids || !out.topic_ids->contains(key)) return false;
    return std::ranges::none_of(out.partitions, [&](const PartitionDirectory& d) {
      return d.topic_id == out.topic_ids->at(key) && d.partition == key.partition;
    });
  };
  const std::string points = io::join_path(out.path, kRecoveryPointCheckpoint);
  for (const auto& [key, point] : out.recovery_points) {
    if (point > Offset(0) && !known(key)) {
      out.findings.add({Severity::note,
                        points,
                        {},
                        point,
                        fmt::format("{}-{} has no directory here", key.topic, key.partition.v)});
    }
    const auto start = out.log_starts.find(key);
    if (start != out.log_starts.end() && start->second > point && out.clean && !is_outdated(key)) {
      out.findings.add({Severity::damage,
                        points,
                        {},
                        point,
                        fmt::format("{}-{} begins at offset {}, beyond its recovery point", key.topic,
                                    key.partition.v, start->second.v)});
    }
  }
}

}  // namespace

bool PendingFile::may_belong_to(const PartitionDirectory& directory) const {
  if (directory.partition != key.partition || !directory.may_be_of(key.topic_id)) return false;
  return partition.empty() || partition == partition_directory_name(directory.topic, directory.partition);
}

Result<DirectoryVerdict> verify_directory(io::Disk& disk, const std::string& path) {
  DirectoryVerdict out;
  out.path = path;
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk.list(path));
  const auto add = [&](Severity severity, std::string where, std::string what) {
    out.findings.add({severity, std::move(where), {}, kNoOffset, std::move(what)});
  };
  const std::string meta_path = io::join_path(path, "meta.properties");
  if (const std::optional<Bytes> content = content_of(disk, meta_path, out.findings)) {
    Result<MetaProperties> meta = parse_meta_properties(as_text(*content));
    if (meta) {
      out.meta = *meta;
    } else {
      add(Severity::damage, meta_path, meta.error().message);
    }
  } else {
    add(Severity::damage, meta_path, "is missing: this is not a data directory, or it is incomplete");
  }
  const std::optional<Bytes> marker = content_of(disk, io::join_path(path, kCleanMarkerName), out.findings);
  out.clean = marker.has_value();
  if (!out.clean) add(Severity::note, path, "was not closed cleanly: the next start recovers its logs");
  out.recovery_points = checkpoint_of(disk, io::join_path(path, kRecoveryPointCheckpoint), out.findings);
  out.log_starts = checkpoint_of(disk, io::join_path(path, kLogStartCheckpoint), out.findings);
  out.high_watermarks = checkpoint_of(disk, io::join_path(path, kHighWatermarkCheckpoint), out.findings);
  out.cleaned_ends = checkpoint_of(disk, io::join_path(path, kCleanerCheckpoint), out.findings);
  if (Result<std::optional<TopicIdCheckpoint>> topic_ids = read_topic_ids(disk, path)) {
    out.topic_ids = std::move(*topic_ids);
  } else {
    add(Severity::damage, io::join_path(path, kTopicIdCheckpoint), topic_ids.error().message);
    out.topic_ids.emplace();  // the next start ignores the checkpoints
  }
  const std::string commit_path = io::join_path(path, kCommitFileName);
  if (const std::optional<Bytes> content = content_of(disk, commit_path, out.findings)) {
    CommitFile::Replayed known = CommitFile::replay(*content);
    const size_t sound = known.bytes;
    out.durable_ends = std::move(known.ends);
    out.recovery_caps = std::move(known.caps);
    out.recorded_starts = std::move(known.starts);
    if (known.damaged) add(Severity::damage, commit_path, "a frame in the middle does not verify");
    // Zeros at the end are space that was reserved for appends.
    if (!is_all_zeros(ByteView(*content).subspan(sound))) {
      out.findings.add(
          {Severity::note, commit_path, sound, kNoOffset,
           fmt::format("{} bytes at the end are not a valid frame (a torn tail)", content->size() - sound)});
    }
  }
  if (Result<std::map<std::string, Offset>> journaled = read_journal(disk, path); !journaled.ok()) {
    add(Severity::damage, path, journaled.error().message);
  } else if (!journaled->empty()) {
    out.journaled = std::move(*journaled);
    add(Severity::note, path,
        fmt::format("the next start restores records of {} partitions from the journal",
                    out.journaled.size()));
  }
  if (const Result<std::vector<TailEntry>> tails = read_tail_index(disk, path); !tails.ok()) {
    add(Severity::damage, path, tails.error().message);
  } else if (!tails->empty()) {
    for (const TailEntry& e : *tails) out.buffered[e.segment.partition].insert(e.segment.base_offset);
    add(Severity::note, path,
        fmt::format("the next start completes {} partitions from the tail buffer", out.buffered.size()));
  }
  for (const io::DirectoryEntry& entry : entries) {
    const std::string where = io::join_path(path, entry.name);
    if (!entry.is_directory) {
      if (entry.name.ends_with(".tmp") && !entry.name.ends_with("-checkpoint.tmp"))
        add(Severity::note, where, "left by an interrupted replacement");
      continue;
    }
    const std::optional<PartitionName> name = parse_partition_directory(entry.name);
    if (!name) {
      add(Severity::note, where, "is no partition");
      continue;
    }
    if (name->being_deleted) {
      add(Severity::note, where, "a deleted partition; removed at the next start");
      continue;
    }
    if (name->future) {
      add(Severity::note, where, "an unfinished copy of a partition of another data directory");
      continue;
    }
    PartitionDirectory partition{where, name->topic, name->partition, std::nullopt};
    const Result<std::optional<PartitionMetadata>> metadata = read_partition_metadata(disk, where);
    if (metadata && *metadata) partition.topic_id = (*metadata)->topic_id;
    partition.metadata_error = metadata.code();
    correct_topic_id(partition, out);
    out.partitions.push_back(std::move(partition));
  }
  for (const io::DirectoryEntry& entry : entries) {
    if (!entry.is_directory && is_pending_name(entry.name))
      add_pending(disk, io::join_path(path, entry.name), out);
  }
  check_agreement(out);
  if (marker) check_manifest(disk, marker_broker_epoch(as_text(*marker)), out);
  return out;
}

PartitionCheck check_of(const DirectoryVerdict& directory, const PartitionDirectory& partition) {
  const TopicPartition key{partition.topic, partition.partition};
  const auto id = directory.topic_ids ? directory.topic_ids->find(key) : TopicIdCheckpoint::const_iterator();
  const bool of_another_topic =
      directory.topic_ids && (id == directory.topic_ids->end() || id->second != partition.topic_id);
  CheckpointEntry checkpoint;
  if (!of_another_topic)
    checkpoint = {offset_in(directory.recovery_points, key), offset_in(directory.log_starts, key)};
  std::optional<CommitEntry> commit;
  if (partition.topic_id) {
    const CommitKey commit_key{*partition.topic_id, partition.partition};
    commit = {offset_in(directory.durable_ends, commit_key).value_or(Offset(0)),
              offset_in(directory.recovery_caps, commit_key),
              offset_in(directory.recorded_starts, commit_key)};
  }
  const RecoveryOffsets offsets = recovery_offsets(checkpoint, commit, directory.clean);
  PartitionCheck check;
  check.clean = offsets.clean;
  check.recovery_point = offsets.recovery_point;
  check.durable_end = offsets.durable_end;
  check.log_start = offsets.log_start;
  check.log_start_exact = offsets.log_start_exact;
  const std::string name = partition_directory_name(key.topic, key.partition);
  if (const auto it = directory.buffered.find(name); it != directory.buffered.end())
    check.buffered = it->second;
  const auto journaled = directory.journaled.find(name);
  check.written_here = std::max(check.recovery_point, check.durable_end) > Offset(0) ||
                       !check.buffered.empty() || journaled != directory.journaled.end();
  if (journaled != directory.journaled.end())
    check.durable_end = std::min(check.durable_end, journaled->second);
  return check;
}

PartitionCheck recorded_of(const DirectoryVerdict& directory, PartitionDirectory partition,
                           const std::optional<Uuid>& assumed_id) {
  const TopicPartition key{partition.topic, partition.partition};
  const std::string name = partition_directory_name(key.topic, key.partition);
  const auto pending = std::ranges::find(directory.pending, name, &PendingFile::partition);
  if (!partition.topic_id) partition.topic_id = assumed_id;
  if (!partition.topic_id && pending != directory.pending.end()) partition.topic_id = pending->key.topic_id;
  if (!partition.topic_id && directory.topic_ids && directory.topic_ids->contains(key))
    partition.topic_id = directory.topic_ids->at(key);
  return check_of(directory, partition);
}

}  // namespace millrace::log
