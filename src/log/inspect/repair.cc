#include "log/inspect/repair.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "log/compaction/cleaned_batch.h"
#include "log/compaction/compaction_horizon.h"
#include "log/directory/checked_file.h"
#include "log/directory/commit_file.h"
#include "log/directory/manifest.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/recovery_offsets.h"
#include "log/epoch_cache.h"
#include "log/inspect/lost_markers.h"
#include "log/inspect/lost_ranges.h"
#include "log/producers/producer_history.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kCopyPiece = 1 << 20;
constexpr size_t kRepairFileBytesMax = 256u << 20;

struct Names {
  std::vector<Offset> segments;
  std::vector<Offset> snapshots;
  std::vector<Offset> txn_indexes;
  std::vector<LostRange> lost;
  CompactionHorizon horizon;
  std::string nested_partition;  // a directory in this one that is named like a partition, if there is one
};

Result<Names> names_in(io::Disk& disk, const std::string& directory) {
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk.list(directory));
  Names out;
  for (const io::DirectoryEntry& entry : entries) {
    if (const std::optional<LostRange> lost = parse_lost_name(entry.name)) out.lost.push_back(*lost);
    if (const auto horizon = parse_horizon_name(entry.name)) out.horizon = out.horizon.raised_to(*horizon);
    if (entry.is_directory && (parse_partition_directory(entry.name) || entry.name.ends_with(kStraySuffix)))
      out.nested_partition = entry.name;
    const std::optional<FileName> name = parse_file_name(entry.name);
    if (!name || name->stage != FileStage::live) continue;
    if (name->kind == FileKind::log) out.segments.push_back(name->offset);
    if (name->kind == FileKind::snapshot) out.snapshots.push_back(name->offset);
    if (name->kind == FileKind::txn_index) out.txn_indexes.push_back(name->offset);
  }
  std::sort(out.segments.begin(), out.segments.end());
  std::sort(out.snapshots.begin(), out.snapshots.end());
  return out;
}

/// Copies bytes [from, to) of `source` to `target` at `at`.
Status copy_bytes(const io::File& source, uint64_t from, uint64_t to, io::File& target, uint64_t at) {
  Bytes piece;
  while (from < to) {
    piece.resize(static_cast<size_t>(std::min<uint64_t>(kCopyPiece, to - from)));
    TRY_ASSIGN(const size_t got, source.read_at(from, piece));
    if (got == 0) return Error(ErrorCode::io_error, source.path() + ": shorter than it was");
    TRY(target.write_at(at, ByteView(piece).first(got)));
    from += got;
    at += got;
  }
  return {};
}

Status remove_indexes(io::Disk& disk, const std::string& directory, Offset base) {
  TRY(disk.remove_if_exists(io::join_path(directory, file_name(base, FileKind::offset_index))));
  TRY(disk.remove_if_exists(io::join_path(directory, file_name(base, FileKind::time_index))));
  return {};
}

/// Copies the damaged bytes to a .lost file.
Status keep_aside(io::Disk& disk, const RepairPlan& plan, const Loss& loss) {
  const LostRange range{loss.from, loss.to, loss.position};
  // A drop leaves no gap. If it is interrupted, the next repair must still see the missing segments.
  const std::string path = io::join_path(
      plan.directory, plan.mode == RepairMode::drop_from_damage ? withdrawn_name(range) : lost_name(range));
  TRY_ASSIGN(const std::shared_ptr<io::File> source, disk.open(loss.path, io::OpenMode::read));
  TRY_ASSIGN(const std::shared_ptr<io::File> target, disk.open(path, io::OpenMode::create));
  TRY(target->truncate(0));
  TRY(copy_bytes(*source, loss.position, loss.position + loss.bytes, *target, 0));
  return target->sync();
}

/// Writes the restored markers with offsets in [from, to) at `position`. Returns the position after them.
Result<uint64_t> write_markers(const RepairPlan& plan, Offset from, Offset to, io::File& segment,
                               uint64_t position) {
  for (const RestoredMarker& marker : plan.markers) {
    if (marker.offset < from || marker.offset >= to) continue;
    Bytes batch = record::build_marker(marker.content, marker.timestamp_ms);
    store_be(batch.data(), marker.offset.v);
    store_be(batch.data() + kEpochPosition, marker.leader_epoch.v);
    TRY(segment.write_at(position, batch));
    position += batch.size();
  }
  return position;
}

// The old indexes are needed until the markers are on disk, because an interrupted repair is planned again.
Status rebuild_txn_indexes(io::Disk& disk, const RepairPlan& plan, const Names& names) {
  const auto path_of = [&](Offset base, FileKind kind) {
    return io::join_path(plan.directory, file_name(base, kind));
  };
  ProducerState producers;
  for (const Offset base : names.txn_indexes) {
    if (!std::ranges::binary_search(names.segments, base))
      TRY(disk.remove(path_of(base, FileKind::txn_index)));
  }
  for (const Offset base : names.segments) {
    TxnIndex index;
    TRY(walk_segment(disk, path_of(base, FileKind::log), base, Offset(INT64_MAX),
                     [&](const WalkedBatch& batch) {
                       if (const auto aborted = apply_batch(producers, batch.header, batch.bytes, 0))
                         index.append(*aborted);
                       producers.on_high_watermark(batch.header.next_offset());
                     }));
    const std::string path = path_of(base, FileKind::txn_index);
    TRY(index.empty() ? disk.remove_if_exists(path) : disk.replace_file(path, index.encode()));
  }
  return {};
}

/// Replaces the segment by one without the bytes of `losses`, in one atomic step.
Status rewrite_without(io::Disk& disk, const RepairPlan& plan, const std::string& path,
                       const std::vector<Loss>& losses) {
  const std::string fresh = path + ".tmp";
  TRY_ASSIGN(const std::shared_ptr<io::File> source, disk.open(path, io::OpenMode::read));
  TRY_ASSIGN(const uint64_t size, source->size());
  TRY_ASSIGN(const std::shared_ptr<io::File> target, disk.open(fresh, io::OpenMode::create));
  TRY(target->truncate(0));
  uint64_t from = 0;
  uint64_t at = 0;
  for (const Loss& loss : losses) {
    TRY(copy_bytes(*source, from, loss.position, *target, at));
    TRY_ASSIGN(
        at, write_markers(plan, loss.from, std::min(loss.to, plan.end), *target, at + loss.position - from));
    from = loss.position + loss.bytes;
  }
  TRY(copy_bytes(*source, from, size, *target, at));
  TRY(target->sync());
  return disk.rename(fresh, path);
}

Status cut_file(io::Disk& disk, const std::string& path, uint64_t size) {
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::write));
  TRY(file->truncate(size));
  return file->sync();
}

Status cut_epochs(io::Disk& disk, const std::string& directory, Offset end) {
  const std::string path = io::join_path(directory, kEpochCheckpointName);
  const Result<Bytes> content = disk.read_file(path, kRepairFileBytesMax);
  if (!content) return content.code() == ErrorCode::not_found ? Status() : Status(content.error());
  Result<EpochCache> epochs = EpochCache::parse(as_text(*content));
  if (!epochs) return disk.remove_if_exists(path);  // rebuilt at the next start
  if (!epochs->truncate_from_end(end)) return {};
  return disk.replace_file(path, as_bytes(epochs->encode()));
}

// The repaired log differs from other replicas at offsets that have the same leader epoch. With a horizon beyond its
// end it leads only after an unclean election, and either it or all the others are rebuilt (replica/follower.h).
Status mark_incomplete(io::Disk& disk, const RepairPlan& plan) {
  return write_horizon(disk, plan.directory,
                       CompactionHorizon::at(std::max(plan.log_end(), plan.losses.back().to) + 1));
}

/// What a walk over all segments has found.
struct Survey {
  std::vector<Loss> damage;           // ascending: damaged bytes, and offsets between segments
  std::vector<Loss> from_damage_on;   // everything from the first damaged byte on
  std::optional<Loss> first_missing;  // of the offsets between segments
  std::vector<std::pair<std::string, uint64_t>> zeros;
  Offset end;            // of the last intact batch
  Offset end_at_damage;  // of the last batch before `from_damage_on`
};

Result<Survey> survey_segments(io::Disk& disk, const RepairPlan& plan, const Names& names,
                               const PartitionCheck& check) {
  Survey out;
  out.end = plan.start;
  for (size_t i = 0; i < names.segments.size(); ++i) {
    const Offset base = names.segments[i];
    const std::string path = io::join_path(plan.directory, file_name(base, FileKind::log));
    const bool last = i + 1 == names.segments.size();
    const Offset limit = last ? Offset(INT64_MAX) : names.segments[i + 1];
    TRY_ASSIGN(SegmentWalk walk,
               walk_segment(disk, path, base, limit, nullptr, last ? plan.recorded_end : kNoOffset));
    const Offset earlier_end = out.end;
    if (walk.batches > 0) out.end = walk.end;
    const bool ends_intact = walk.damaged.empty() || walk.damaged.back().next != kNoOffset;
    if (!walk.damaged.empty() &&
        is_written_ahead(walk.damaged.front(), check, last ? std::nullopt : std::optional(limit))) {
      out.zeros.emplace_back(path, walk.damaged.front().position);
      walk.damaged.clear();
    }
    if (!out.from_damage_on.empty()) {
      out.from_damage_on.push_back({path, 0, walk.file_bytes, base, last ? std::max(walk.end, base) : limit,
                                    "comes after the damage"});
    } else if (!walk.damaged.empty()) {
      const DamagedSpan& first = walk.damaged.front();
      out.end_at_damage = first.position > 0 ? first.expected : earlier_end;
      out.from_damage_on.push_back({path, first.position, walk.file_bytes - first.position, first.expected,
                                    last ? std::max(walk.end, first.expected) : limit, first.what});
    }
    for (const DamagedSpan& span : walk.damaged) {
      const Offset to = span.next != kNoOffset ? span.next : last ? span.expected : limit;
      out.damage.push_back(
          {path, span.position, span.bytes, span.expected, std::max(to, span.expected), span.what});
    }
    if (!last && ends_intact && std::max(walk.end, plan.start) < limit &&
        !given_up(names.lost, walk.end, limit)) {
      out.damage.push_back({path, walk.file_bytes, 0, walk.end, limit, "is in no segment"});
      if (out.from_damage_on.empty() && !out.first_missing) out.first_missing = out.damage.back();
    }
  }
  return out;
}

/// Adds the offsets below `reached` that were durable once and do not exist any more.
void add_lost_tail(std::vector<Loss>& losses, Offset end, Offset reached) {
  for (const Loss& loss : losses) end = std::max(end, loss.to);
  if (reached > end) losses.push_back({"", 0, 0, end, reached, "was durable but is missing"});
}

}  // namespace

Result<RepairPlan> plan_repair(io::Disk& disk, const std::string& directory, RepairMode mode,
                               const PartitionCheck& check, const TxnDecisions& decisions) {
  TRY_ASSIGN(const Names names, names_in(disk, directory));
  const Offset recorded_start = check.log_start.value_or(Offset(0));
  RepairPlan plan;
  plan.directory = directory;
  plan.mode = mode;
  plan.segments = names.segments;
  plan.start = names.segments.empty() ? recorded_start : std::max(recorded_start, names.segments.front());
  const Offset reached = std::max(check.recovery_point, check.durable_end);
  plan.recorded_end = names.horizon.recorded_end(reached);
  TRY_ASSIGN(Survey survey, survey_segments(disk, plan, names, check));
  add_lost_tail(survey.damage, survey.end, reached);
  plan.zeros = std::move(survey.zeros);
  plan.end = survey.end;
  if (mode == RepairMode::skip_damaged) {
    plan.losses = survey.damage;
  } else if (survey.first_missing) {
    // Kafka's compaction leaves such gaps, too, so they are no reason to drop the records after them.
    return Error(
        ErrorCode::invalid_argument,
        fmt::format(
            "offsets {} to {} are in no segment, and no batch before them is damaged: use --skip-damaged",
            survey.first_missing->from.v, survey.first_missing->to.v - 1));
  } else {
    plan.losses = std::move(survey.from_damage_on);
    if (!plan.losses.empty()) plan.end = survey.end_at_damage;
    add_lost_tail(plan.losses, plan.end, reached);
  }
  if (!plan.losses.empty())
    TRY(find_lost_markers(disk, check.recovery_point, survey.damage, decisions, plan));
  if (check.log_start_exact && recorded_start < plan.start)
    plan.losses.insert(plan.losses.begin(), {"", 0, 0, recorded_start, plan.start, "is in no segment"});
  return plan;
}

Status carry_out(io::Disk& disk, const RepairPlan& plan) {
  if (!plan.undecided.empty())
    return Error(ErrorCode::invalid_argument, "the outcome of a transaction is not known");
  if (!plan.losses.empty()) TRY(mark_incomplete(disk, plan));
  for (const Loss& loss : plan.losses) {
    if (loss.bytes > 0) TRY(keep_aside(disk, plan, loss));
  }
  TRY(disk.sync_directory(plan.directory));
  // The next start would not cut them, because the recovery point will be above them.
  for (const auto& [path, position] : plan.zeros) TRY(cut_file(disk, path, position));
  // After an interrupted drop the log must end at a segment boundary, so it begins with the last segment. A skip
  // begins with the first, because a restored marker must be on disk before later gaps stop counting as damage.
  const bool drop = plan.mode == RepairMode::drop_from_damage;
  std::vector<Offset> in_order = plan.segments;
  if (drop) std::ranges::reverse(in_order);
  for (const Offset base : in_order) {
    const std::string path = io::join_path(plan.directory, file_name(base, FileKind::log));
    std::vector<Loss> here;
    for (const Loss& loss : plan.losses) {
      if (loss.path == path) here.push_back(loss);
    }
    // Consumers and followers would wait in a gap at the end of the log, so no segment stays after the last batch.
    const bool is_beyond = base > plan.end && !plan.losses.empty();
    if (here.empty() && !is_beyond) continue;
    TRY(remove_indexes(disk, plan.directory, base));
    if (is_beyond) {
      TRY(disk.remove(path));
    } else if (drop) {
      TRY(cut_file(disk, path, here.front().position));
    } else {
      TRY(rewrite_without(disk, plan, path, here));
    }
    TRY(disk.sync_directory(plan.directory));
    // An empty .lost file accepts a gap between segments, so it must follow the markers in that gap.
    if (!is_beyond && here.back().bytes == 0 && here.back().from < here.back().to)
      TRY(keep_aside(disk, plan, here.back()));
  }
  TRY_ASSIGN(Names names, names_in(disk, plan.directory));
  TRY(withdraw_lost_ranges(disk, plan.directory, plan.end, names.lost));
  for (const Offset base : names.segments) {
    const std::string path = io::join_path(plan.directory, file_name(base, FileKind::log));
    TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::write));
    TRY_ASSIGN(const uint64_t size, file->size());
    if (base == names.segments.back()) TRY(write_markers(plan, plan.end, plan.log_end(), *file, size));
    TRY(file->sync());  // the end is about to be recorded as durable
  }
  // Later snapshots describe batches and markers that the log no longer has in these places.
  Offset unchanged_end = plan.end;
  for (const Loss& loss : plan.losses) {
    if (loss.to > plan.start) unchanged_end = std::min(unchanged_end, loss.from);
  }
  for (const Offset snapshot : names.snapshots) {
    if (snapshot > unchanged_end)
      TRY(disk.remove(io::join_path(plan.directory, file_name(snapshot, FileKind::snapshot))));
  }
  if (!names.txn_indexes.empty() || !plan.markers.empty()) TRY(rebuild_txn_indexes(disk, plan, names));
  TRY(cut_epochs(disk, plan.directory, plan.end));
  return disk.sync_directory(plan.directory);
}

Status leave_manifest(io::Disk& disk, const std::string& data_directory, const TopicPartition& name) {
  const std::string path = io::join_path(data_directory, kManifestName);
  const Result<Bytes> content = disk.read_file(path, kManifestBytesMax);
  if (!content && content.code() == ErrorCode::not_found) return {};
  if (!content) return content.error();
  Result<Manifest> manifest = parse_manifest(*content);
  if (!manifest) return disk.remove(path);
  for (Manifest::Topic& topic : manifest->topics) {
    if (topic.name != name.topic) continue;
    std::erase_if(topic.partitions, [&](const Manifest::Entry& e) { return e.partition == name.partition; });
  }
  return disk.replace_file(path, encode_manifest(*manifest));
}

Status record_end(io::Disk& disk, const std::string& data_directory, const PartitionKey& key,
                  std::optional<Offset> end, Offset start, Offset committed_max) {
  TRY(leave_manifest(disk, data_directory, key.name));
  const std::string commit_path = io::join_path(data_directory, kCommitFileName);
  std::optional<CommitFile::Replayed> known;
  if (key.topic_id) {
    const Result<Bytes> content = disk.read_file(commit_path, kRepairFileBytesMax);
    if (!content && content.code() != ErrorCode::not_found) return content.error();
    if (content) known = CommitFile::replay(*content);  // a torn tail is ignored
  }
  if (known) {
    const CommitKey commit_key{*key.topic_id, key.name.partition};
    known->caps.erase(commit_key);  // the recovery point that is written below is valid
    start = std::max(start, offset_in(known->starts, commit_key).value_or(Offset(0)));
    if (end) {
      known->ends[commit_key] = *end;
      // The checkpoint is not enough: it may be missing, damaged, or older than the topic.
      if (start > Offset(0)) known->starts[commit_key] = std::min(*end, start);
    } else {
      known->ends.erase(commit_key);
      known->starts.erase(commit_key);
    }
  }
  for (const std::string_view name :
       {kRecoveryPointCheckpoint, kHighWatermarkCheckpoint, kLogStartCheckpoint, kCleanerCheckpoint}) {
    const std::string path = io::join_path(data_directory, name);
    const Result<Bytes> content = read_checked_file(disk, path);
    // The next start ignores a damaged checkpoint, too.
    if (content.code() == ErrorCode::not_found || content.code() == ErrorCode::corrupt) continue;
    if (!content) return content.error();
    Result<OffsetCheckpoint> checkpoint = parse_checkpoint(as_text(*content));
    if (!checkpoint) return Error(ErrorCode::corrupt, path + ": " + checkpoint.error().message);
    const auto it = checkpoint->find(key.name);
    if (!end) {
      if (it == checkpoint->end()) continue;
      checkpoint->erase(it);
    } else if (name == kRecoveryPointCheckpoint) {
      (*checkpoint)[key.name] = *end;
    } else if (name == kLogStartCheckpoint && start > Offset(0)) {
      (*checkpoint)[key.name] = std::min(*end, start);
    } else {
      const Offset most = name == kHighWatermarkCheckpoint ? std::min(*end, committed_max) : *end;
      if (it == checkpoint->end() || it->second <= most) continue;
      it->second = most;
    }
    // A directory of Kafka gets no checksums before its topic ids: see read_topic_ids().
    const std::string text = encode_checkpoint(*checkpoint);
    TRY_ASSIGN(const bool checked, has_checksum(disk, path));
    TRY(checked ? replace_checked_file(disk, path, as_bytes(text)) : disk.replace_file(path, as_bytes(text)));
  }
  return known ? disk.replace_file(commit_path, CommitFile::encode_all(*known)) : Status();
}

Status vouch(io::Disk& disk, const std::string& data_directory, const CommitKey& key, Offset end,
             std::optional<Offset> start) {
  const std::string path = io::join_path(data_directory, kCommitFileName);
  const Result<Bytes> content = disk.read_file(path, kRepairFileBytesMax);
  if (!content && content.code() != ErrorCode::not_found) return content.error();
  if (!content && !start) return {};
  CommitFile::Replayed known = content ? CommitFile::replay(*content) : CommitFile::Replayed();
  known.ends[key] = end;
  if (start) known.starts[key] = *start;
  return disk.replace_file(path, CommitFile::encode_all(known));
}

namespace {

// Ends a segment with a batch without records, as our own compaction does, so that the log has no gap between
// segments. Its cleanup policy can then change, and a segment that is lost later is still noticed.
struct GapFiller {
  uint64_t position = 0;
  Bytes batch;
};

Result<Bytes> filler_of_gap(const std::string& path, Offset from, Offset to, int64_t max_timestamp,
                            const Adoption& adoption) {
  if (adoption.compacted) return filler_batch(from, to, adoption.leader_epoch, max_timestamp);
  return Error(
      ErrorCode::invalid_argument,
      fmt::format("offsets {} to {} are missing after {}. Check that every segment was copied. If so, "
                  "and Kafka has compacted this topic, add --compacted",
                  from.v, to.v - 1, path));
}

}  // namespace

Result<Adopted> adopt(io::Disk& disk, const std::string& directory, const Adoption& adoption) {
  TRY_ASSIGN(const Names names, names_in(disk, directory));
  // `mv` and `cp -r` put a directory into their target if that exists.
  if (!names.nested_partition.empty()) {
    return Error(
        ErrorCode::invalid_argument,
        fmt::format("{} contains the partition directory {}, whose records would not be served. Move "
                    "the outer directory away, and put the inner one in its place",
                    directory, names.nested_partition));
  }
  Adopted out;
  if (!names.segments.empty()) out.start = out.end = names.segments.front();
  // The directory may be the log from which these records were deleted, or a copy that is meant to restore them.
  if (!adoption.log_start && adoption.recorded_start > out.start) {
    return Error(
        ErrorCode::invalid_argument,
        fmt::format("{} has records below offset {}, which were deleted from this partition. Add "
                    "--log-start-offset {} to keep them deleted, or --log-start-offset 0 to serve them",
                    directory, adoption.recorded_start.v, adoption.recorded_start.v));
  }
  // Everything is read before anything is changed.
  std::vector<std::vector<uint64_t>> to_patch(names.segments.size());
  std::vector<GapFiller> fillers(names.segments.size());
  std::optional<Offset> first;
  int64_t last_timestamp = -1;
  for (size_t i = 0; i < names.segments.size(); ++i) {
    const std::string path = io::join_path(directory, file_name(names.segments[i], FileKind::log));
    const bool last = i + 1 == names.segments.size();
    TRY_ASSIGN(const SegmentWalk walk,
               walk_segment(disk, path, names.segments[i], last ? Offset(INT64_MAX) : names.segments[i + 1],
                            [&](const WalkedBatch& b) {
                              ++out.batches;
                              fillers[i].position = b.position + b.bytes.size();
                              last_timestamp = b.header.max_timestamp;
                              if (!first) first = b.header.base_offset;
                              if (b.header.leader_epoch != adoption.leader_epoch)
                                to_patch[i].push_back(b.position);
                            }));
    out.end = walk.end;
    for (const DamagedSpan& span : walk.damaged) {
      // A torn tail, or zeros that were written ahead: the next start cuts them.
      if (last ? span.next == kNoOffset : is_written_ahead(span, {}, names.segments[i + 1])) continue;
      return Error(ErrorCode::corrupt,
                   fmt::format("{}: {} at position {}, offset {}: repair it first (`millrace disk repair`)",
                               path, span.what, span.position, span.expected.v));
    }
    const Offset next = last ? walk.end : names.segments[i + 1];
    if (walk.end >= next || adoption.log_start >= next || given_up(names.lost, walk.end, next)) continue;
    // No batch can close a gap that is wider than a segment; such a log must stay compacted.
    if (adoption.compacted && next - names.segments[i] > INT32_MAX) continue;
    TRY_ASSIGN(fillers[i].batch, filler_of_gap(path, walk.end, next, last_timestamp, adoption));
    if (!first) first = walk.end;
  }
  if (adoption.log_start > out.end) {
    return Error(ErrorCode::invalid_argument,
                 fmt::format("{} ends at offset {}, so it cannot begin at offset {}", directory, out.end.v,
                             adoption.log_start->v));
  }
  out.start = std::max(out.start, adoption.log_start.value_or(Offset(0)));
  // A new replica must know that records and markers may have been removed. Once the gaps are filled, nothing else shows it.
  if (adoption.compacted && names.segments.size() > 1)
    TRY(write_horizon(disk, directory,
                      names.horizon.raised_to(CompactionHorizon::at(names.segments.back()))));
  Bytes epoch(4);
  store_be(epoch.data(), adoption.leader_epoch.v);
  for (size_t i = 0; i < names.segments.size(); ++i) {
    const std::string path = io::join_path(directory, file_name(names.segments[i], FileKind::log));
    TRY_ASSIGN(const std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::write));
    for (const uint64_t position : to_patch[i]) TRY(file->write_at(position + kEpochPosition, epoch));
    if (const GapFiller& filler = fillers[i]; !filler.batch.empty()) {
      TRY(file->truncate(filler.position));
      TRY(file->write_at(filler.position, filler.batch));
    }
    TRY(file->sync());
    out.rewritten += to_patch[i].size();
  }
  EpochCache epochs;
  if (first) (void)epochs.assign(adoption.leader_epoch, *first);
  TRY(disk.replace_file(io::join_path(directory, kEpochCheckpointName), as_bytes(epochs.encode())));
  TRY(disk.remove_if_exists(io::join_path(directory, kUnconfirmedCopyName)));
  TRY(write_partition_metadata(disk, directory, adoption.topic_id));
  return out;
}

}  // namespace millrace::log
