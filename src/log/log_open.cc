// Opens a log: the files in the directory become segments. After an unclean stop everything past the recovery
// point is read and verified, and a torn tail is cut off.
#include <fmt/format.h>

#include <algorithm>

#include "log/directory/partition_metadata.h"
#include "log/epoch_recovery.h"
#include "log/log.h"
#include "log/segment/file_names.h"

namespace millrace::log {

namespace {

constexpr size_t kOpenWindow = 256 * 1024;

class LogOpener {
 public:
  LogOpener(Log& log, LogEpochs& epochs, const OpenParams& params, RecoveryStats& stats)
      : log_(log), epochs_(epochs), params_(params), stats_(stats) {}

  Status run();

 private:
  Status name_the_topic();
  Status clean_up_names();
  Status finish_swap(Offset offset);
  Status cut_txn_indexes();
  Status drop_deleted();
  Status check_may_be_empty() const;
  Status scan_segments();
  Status cut(size_t segment, const Segment::ScanResult& scan);
  Status count_cut(const Segment& segment);
  Status check_ends();
  Status rewrite_unsynced();
  Status note_first_append();
  Status restore_horizon();
  std::string path(std::string_view name) const { return io::join_path(files_.path(), name); }
  Status remove_leftover(const std::string& name);
  /// Invalid bytes below this offset are damage, never a torn tail.
  Offset known_durable() const { return std::max(params_.recovery_point, params_.durable_end); }

  Log& log_;
  LogDirectory& files_ = log_.files();
  SegmentList& segments_ = log_.segment_list();
  ProducerHistory& producers_ = log_.producer_history();
  LogSync& sync_ = log_.sync();
  LogEpochs& epochs_;
  const OpenParams& params_;
  RecoveryStats& stats_;
  EpochRecovery epoch_recovery_{files_, segments_, epochs_, params_};
  std::vector<Offset> bases_;
  CompactionHorizon horizon_;
  std::vector<size_t> scanned_;  // the segments that may have records past the recovery point
};

}  // namespace

Result<std::unique_ptr<Log>> Log::open(io::Disk& disk, OpenParams params, Trace trace, RecoveryStats* stats) {
  std::unique_ptr<Log> log(new Log(disk, params.directory, params.config, std::move(trace),
                                   std::make_shared<std::atomic<uint64_t>>(0)));
  RecoveryStats own;
  TRY(LogOpener(*log, log->epochs_, params, stats != nullptr ? *stats : own).run());
  Bytes().swap(log->segments_.scratch());
  return log;
}

Status LogOpener::run() {
  if (!files_.disk().exists(files_.path())) {
    if (!params_.create) return Error(ErrorCode::not_found, fmt::format("{} does not exist", files_.path()));
    TRY(check_may_be_empty());
    TRY(files_.disk().make_directories(files_.path()));
    files_.note_created();
  }
  if (!params_.clean_shutdown || params_.create) {
    // An earlier opening that failed half-way, or the previous process, may have created names without
    // syncing them.
    files_.note_created();
  }
  if (!params_.topic_id.is_zero()) TRY(name_the_topic());
  TRY(clean_up_names());
  if (bases_.empty()) {
    TRY(check_may_be_empty());
    TRY(segments_.begin_segment(params_.log_start_offset, params_.now));
  } else {
    TRY(segments_.load(bases_));
  }
  TRY(epoch_recovery_.load());
  TRY(scan_segments());
  TRY(check_ends());
  TRY(epoch_recovery_.compare_with_batches());
  TRY(rewrite_unsynced());
  TRY(note_first_append());
  TRY(cut_txn_indexes());
  TRY_ASSIGN(const TxnIndex* const aborted, producers_.txn_index_of(segments_.size() - 1));
  // A damaged entry beyond the log end would hide the transactions that are aborted from now on.
  if (!aborted->empty() && aborted->entries().back().last_offset >= segments_.log_end_offset())
    TRY(segments_.active().truncate_txn_index(segments_.log_end_offset()));
  // The snapshot at the first segment can be trusted: it was on disk before the segments below were removed.
  const Offset trusted = std::max(sync_.recovery_point(), segments_.front().base_offset());
  TRY(producers_.rebuild(params_.clean_shutdown ? segments_.log_end_offset() : trusted, params_.now.mono_ms,
                         &stats_));
  for (const auto& segment : segments_) {
    TRY(segment->replace_index_files_unless_full());  // there is no time for it while the log serves
    if (segment.get() != &segments_.active()) TRY(segment->write_txn_index(files_.unsynced()));
  }
  if (!params_.clean_shutdown) TRY(producers_.sync_snapshots());
  stats_.segments = static_cast<uint32_t>(segments_.size());
  log_.compactor().set_cleaned_end(params_.cleaned_end);
  return restore_horizon();
}

// If the log is clean beyond its horizon, Kafka or an earlier release has compacted it, or the file is lost.
Status LogOpener::restore_horizon() {
  const Offset cleaned_end = log_.compactor().cleaned_end();
  if (cleaned_end > std::max(horizon_.compacted_end, segments_.log_start_offset())) {
    horizon_ = CompactionHorizon::at(cleaned_end);
    const Status written = write_horizon(files_.disk(), files_.path(), horizon_);
    if (written.code() != ErrorCode::no_space) TRY(written);  // otherwise the next open repeats this
  }
  log_.compactor().set_horizon(horizon_);
  return {};
}

// The replay of the producers adds the aborted transactions past the recovery point again. The files stay as they are
// until then. It does not restore those below that point, so damaged indexes are rebuilt here.
Status LogOpener::cut_txn_indexes() {
  for (const size_t i : scanned_) {
    if (i >= segments_.size()) break;
    const Status known = segments_[i].truncate_txn_index(params_.recovery_point);
    if (known.code() != ErrorCode::corrupt) {
      TRY(known);
      continue;
    }
    ++stats_.indexes_rebuilt;
    TRY(producers_.txn_index_of(i));
  }
  return {};
}

Status LogOpener::remove_leftover(const std::string& name) {
  TRY(files_.disk().remove_if_exists(path(name)));
  ++stats_.leftovers_removed;
  files_.note_names_changed();
  return {};
}

// partition.metadata is created before the first segment and synced before the first record, so that records
// never lie in a directory that does not name their topic.
Status LogOpener::name_the_topic() {
  const Result<std::optional<PartitionMetadata>> known =
      read_partition_metadata(files_.disk(), files_.path());
  const bool named = known && known->has_value() && !is_flipped((*known)->topic_id, params_.topic_id);
  if (named) {
    // After an unclean stop, or an opening that failed half-way, the file may not be on disk: it is written
    // again and synced with the records.
    if ((*known)->topic_id == params_.topic_id && params_.clean_shutdown && !params_.create) return {};
    if ((*known)->topic_id != params_.topic_id) {
      return Error(ErrorCode::corrupt,
                   fmt::format("{} belongs to topic id {}, not {}", files_.path(),
                               (*known)->topic_id.to_string(), params_.topic_id.to_string()));
    }
  }
  if (!known && !is_metadata_damage(known.code())) return known.error();
  // Only the commit file or a checkpoint names the topic of these records now, and an idle log has no next sync.
  if (!named && known_durable() > Offset(0)) {
    const Status replaced = write_partition_metadata(files_.disk(), files_.path(), params_.topic_id);
    if (replaced.code() != ErrorCode::no_space) return replaced;
  }
  TRY_ASSIGN(const std::shared_ptr<io::File> file,
             files_.disk().open(path(kPartitionMetadataName), io::OpenMode::create));
  Status written = named ? Status() : file->truncate(0);
  if (written.ok())
    written = file->write_at(0, as_bytes(encode_partition_metadata({.topic_id = params_.topic_id})));
  if (!written.ok()) {
    if (!named)
      (void)files_.disk().remove(path(kPartitionMetadataName));  // half a file would count as damage
    return written;
  }
  files_.unsynced().push_back(file);
  files_.note_names_changed();
  return {};
}

// Sorts the files by name: segments, snapshots, and leftovers of an interrupted deletion or compaction.
Status LogOpener::clean_up_names() {
  TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, files_.disk().list(files_.path()));
  std::vector<Offset> swaps;
  std::vector<std::pair<std::string, FileName>> indexes;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.is_directory) continue;
    const std::optional<FileName> name = parse_file_name(entry.name);
    if (!name) {
      if (const std::optional<LostRange> lost = parse_lost_name(entry.name)) log_.damage().note_lost(*lost);
      if (const auto horizon = parse_horizon_name(entry.name)) horizon_ = horizon_.raised_to(*horizon);
      if (entry.name.ends_with(".tmp")) TRY(remove_leftover(entry.name));  // of an interrupted replace_file
      // This copy is about to get records that the original, if it ever returns, does not have.
      if (entry.name == kUnconfirmedCopyName && !params_.clean_shutdown) TRY(remove_leftover(entry.name));
      continue;
    }
    if (name->stage == FileStage::deleted || name->stage == FileStage::cleaned) {
      TRY(remove_leftover(entry.name));
    } else if (name->stage == FileStage::swap) {
      // The indexes of a swapped segment are rebuilt.
      if (name->kind == FileKind::log) {
        swaps.push_back(name->offset);
      } else {
        TRY(remove_leftover(entry.name));
      }
    } else if (name->kind == FileKind::log) {
      bases_.push_back(name->offset);
    } else if (name->kind == FileKind::snapshot) {
      producers_.note_snapshot(name->offset);
    } else {
      indexes.emplace_back(entry.name, *name);
    }
  }
  std::sort(bases_.begin(), bases_.end());
  for (const Offset offset : swaps) TRY(finish_swap(offset));
  TRY(drop_deleted());
  for (const auto& [name, parsed] : indexes) {
    if (!std::binary_search(bases_.begin(), bases_.end(), parsed.offset)) TRY(remove_leftover(name));
  }
  return {};
}

// Completes the swap of a .swap file: it replaces the segments that it covers.
Status LogOpener::finish_swap(Offset offset) {
  const std::string swap = path(file_name(offset, FileKind::log) + std::string(kSwapSuffix));
  TRY_ASSIGN(const std::shared_ptr<io::File> file, files_.disk().open(swap, io::OpenMode::read));
  TRY_ASSIGN(const uint64_t size, file->size());
  BatchScanner scanner(*file, 0, size, segments_.scratch(), kOpenWindow);
  Offset end = offset;
  while (true) {
    TRY_ASSIGN(const bool more, scanner.next());
    if (!more) break;
    end = scanner.header().next_offset();
  }
  for (auto it = bases_.begin(); it != bases_.end();) {
    if (*it < offset || (*it > offset && *it >= end)) {
      ++it;
      continue;
    }
    for (const FileKind kind : kSegmentFileKinds) {
      const std::string name = file_name(*it, kind);
      if (files_.disk().exists(path(name))) TRY(remove_leftover(name));
    }
    it = bases_.erase(it);
  }
  TRY(files_.disk().rename(swap, path(file_name(offset, FileKind::log))));
  files_.note_names_changed();
  bases_.insert(std::lower_bound(bases_.begin(), bases_.end(), offset), offset);
  return {};
}

// If records were synced before, an empty directory means missing files, not an empty log.
Status LogOpener::check_may_be_empty() const {
  if (known_durable() > params_.log_start_offset) {
    return Error(ErrorCode::corrupt,
                 fmt::format("{}: no segments, but everything below offset {} was synced: files are missing. "
                             "Move them back, or see docs/operating/recovery.md",
                             files_.path(), known_durable().v));
  }
  return {};
}

// Removes segments below the log start, whose deletion was not complete. Damage in them, or a gap between
// them, loses no record and must not cause the segments above to be cut off.
Status LogOpener::drop_deleted() {
  if (params_.clean_shutdown) return {};
  size_t gone = 0;
  while (gone + 1 < bases_.size() && bases_[gone + 1] <= params_.log_start_offset) ++gone;
  if (gone == 0) return {};
  const auto deleted = std::span(bases_).first(gone);
  const Result<ProducerState> producers =
      producers_.producers_of_unloaded(deleted, bases_[gone], params_.recovery_point, params_.now.mono_ms);
  // The new log start was recorded at once, but the snapshot there is only certain once retention has run. Without it,
  // a replica would append a retry of a batch again that is still in tiered storage.
  const auto save = [&] {
    return producers ? producers_.replace_snapshot(*producers, bases_[gone]) : producers.error();
  };
  Status saved = save();
  if (saved.code() == ErrorCode::io_error) return saved;
  for (const Offset base : deleted) TRY(remove_leftover(file_name(base, FileKind::log)));
  if (saved.code() == ErrorCode::no_space) saved = save();
  if (saved.code() == ErrorCode::io_error) return saved;
  if (!saved)
    files_.trace().warn("{}; the producers of deleted records may be forgotten", saved.error().message);
  bases_.erase(bases_.begin(), bases_.begin() + static_cast<std::ptrdiff_t>(gone));
  return {};
}

Status LogOpener::scan_segments() {
  const Offset checksums_from = params_.clean_shutdown ? Offset(INT64_MAX) : params_.recovery_point;
  const auto note_epoch = [this](const BatchHeader& h) { epoch_recovery_.note_batch(h); };
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  for (size_t i = 0; i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    const bool is_active = i + 1 == segments_.size();
    const bool beyond = !is_active && !params_.clean_shutdown && segment.next_offset() >= checksums_from;
    if (!is_active && !beyond && !epoch_recovery_.lost()) continue;
    const Offset next_base = is_active ? kNoOffset : segment.next_offset();
    const bool whole = epoch_recovery_.lost() && (is_active || beyond);
    if (!is_active && !beyond) {
      TRY(epoch_recovery_.note_segment(segment));  // only its epochs are needed
      continue;
    }
    TRY_ASSIGN(Segment::ScanResult scan,
               segment.scan({.checksums_from = checksums_from,
                             .wall_ms = params_.now.wall_ms,
                             .index_interval_bytes = params_.config.index_interval_bytes,
                             .stop_at = is_active ? Offset(INT64_MAX) : next_base,
                             .recorded_end = is_active ? horizon_.recorded_end(known_durable()) : kNoOffset,
                             .trust_index_below = !whole},
                            segments_.scratch(), last_epoch, note_epoch));
    last_epoch = scan.last_epoch;
    if (!params_.clean_shutdown) {
      ++stats_.segments_scanned;
      stats_.bytes_scanned += scan.bytes_scanned;
      scanned_.push_back(i);
    }
    const bool complete = !is_active && (segment.next_offset() == next_base ||
                                         given_up(log_.damage().lost(), segment.next_offset(), next_base));
    // Kafka's compaction leaves holes between segments. A gap can only be such a hole if it begins below the
    // end of what was compacted or synced.
    const bool may_be_hole = params_.config.compact_policy &&
                             segment.next_offset() < std::max(params_.cleaned_end, known_durable());
    if ((scan.overrun && may_be_hole) || ((scan.overrun || scan.damaged) && complete)) {
      // Bytes that were cut off without a sync before the next segment was begun are back. They contain
      // nothing that is missing.
      TRY(count_cut(segment));
      TRY(segment.cut_at_end());
      scan.damaged = false;
    }
    if (scan.damaged) {
      TRY(cut(i, scan));
      break;
    }
    if (!is_active) {
      segment.finish_time_index();
      TRY(segment.replace_index_files_unless_full());
      TRY(segment.write_indexes(files_.unsynced()));
      segments_.note_index_use(segment);
      if (complete || may_be_hole) continue;
      // Every batch is valid, but the next segment does not continue here: unsynced bytes were lost at a
      // batch boundary.
      scan.damage = fmt::format("{}: ends at offset {}, the next segment begins at {}",
                                segment.file()->path(), segment.next_offset().v, next_base.v);
      TRY(cut(i, scan));
      break;
    }
  }
  return {};
}

// Cuts off the torn tail: the segment ends before the damage, and the segments after it are removed.
Status LogOpener::cut(size_t at, const Segment::ScanResult& scan) {
  Segment& segment = segments_[at];
  if (params_.clean_shutdown) {
    return Error(ErrorCode::corrupt,
                 fmt::format("{}; the log was closed cleanly, so this is not a torn tail", scan.damage));
  }
  // Also among deleted records: acknowledged ones may follow that the commit file does not know yet.
  if (segment.next_offset() < known_durable()) {
    return Error(ErrorCode::corrupt,
                 fmt::format("{}; readable up to offset {}, but everything below offset {} was synced",
                             scan.damage, segment.next_offset().v, known_durable().v));
  }
  TRY(count_cut(segment));
  while (segments_.size() > at + 1) {
    Segment& last = segments_.active();
    stats_.bytes_cut += last.size_bytes();
    for (const FileKind kind : kSegmentFileKinds) {
      TRY(files_.disk().remove_if_exists(last.path_of(kind)));
    }
    ++stats_.segments_removed;
    files_.note_names_changed();
    segments_.drop_last();
  }
  TRY(segment.cut_at_end());
  TRY(segments_.sync_cut());
  if (stats_.bytes_cut == 0 && stats_.segments_removed == 0) return {};
  stats_.cut_reason = scan.damage;
  files_.trace().warn("{}: {} bytes truncated at offset {}: {}", files_.path(), stats_.bytes_cut,
                      segment.next_offset().v, scan.damage);
  return {};
}

// Zeros after the last batch were written ahead, and are no loss.
Status LogOpener::count_cut(const Segment& segment) {
  TRY_ASSIGN(const uint64_t file_bytes, segment.file()->size());
  TRY_ASSIGN(const bool zeros, has_only_zeros(*segment.file(), segment.size_bytes(), file_bytes));
  if (!zeros) stats_.bytes_cut += file_bytes - segment.size_bytes();
  return {};
}

Status LogOpener::check_ends() {
  const Offset end = segments_.active().next_offset();
  // Synced records may be missing only if all of them have been deleted since.
  if (end < known_durable() && known_durable() > params_.log_start_offset) {
    return Error(
        ErrorCode::corrupt,
        fmt::format("{}: ends at position {} with offset {}, but everything below offset {} was synced",
                    segments_.active().file()->path(), segments_.active().size_bytes(), end.v,
                    known_durable().v));
  }
  const Offset first = segments_.front().base_offset();
  const bool begins_late = params_.log_start_exact && first > params_.log_start_offset;
  // A late beginning is damage, unless a follower was about to restart at a lower offset: its durable end is
  // 0 until it has done so (CommitRecorder::lower).
  if (begins_late && known_durable() > Offset(0)) {
    return Error(ErrorCode::corrupt,
                 fmt::format("{}: the first segment begins at offset {}, the log at {}: segments are missing",
                             files_.path(), first.v, params_.log_start_offset.v));
  }
  segments_.set_range(std::max(params_.log_start_offset, first), end);
  log_.retention().set_written_before(params_.written_wall_ms >= 0 ? params_.written_wall_ms
                                                                   : params_.now.wall_ms);
  if (params_.clean_shutdown) {
    sync_.opened_clean();
  } else {
    sync_.opened_unclean(params_.recovery_point, params_.durable_end);
  }
  if (begins_late && !params_.clean_shutdown && segments_.size_bytes() == 0) {
    // A follower was about to restart at a lower offset. A log with records stays as it is, because a commit
    // file that has lost its end looks the same; a follower's leader makes it restart again.
    TRY(log_.truncate_fully_and_start_at(params_.log_start_offset, params_.now));
  } else if (segments_.log_start_offset() > end) {
    // Records up to the log start were deleted, and the tail that reached it was lost: nothing is left.
    TRY(log_.truncate_fully_and_start_at(segments_.log_start_offset(), params_.now));
  }
  // An unclean election needs this epoch to tell to which history the deleted records belonged.
  const std::optional<LeaderEpoch> emptied_in = epoch_recovery_.epoch_of_emptied_log();
  epochs_.truncate_from_end(segments_.log_end_offset());
  if (emptied_in) epochs_.assign(*emptied_in, segments_.log_end_offset());
  epochs_.truncate_from_start(segments_.log_start_offset());
  return {};
}

// After a failed fsync the page cache can hold pages that are marked clean but never reached the disk. They
// read correctly until they are dropped. So everything that is not known to be synced is written again, and
// the first sync after the open covers it.
Status LogOpener::rewrite_unsynced() {
  if (params_.clean_shutdown) return {};
  // The page cache may also show a file size that is too small: the padding may still be on disk.
  for (const auto& segment : segments_) {
    if (segment->dirty || segment.get() == &segments_.active())
      TRY(segment->file()->truncate(segment->size_bytes()));
  }
  const Offset from = std::max(sync_.durable_end(), segments_.front().base_offset());
  for (size_t i = segments_.index_of(from); i < segments_.size(); ++i) {
    const Segment& segment = segments_[i];
    if (segment.empty() || segment.next_offset() <= from) continue;
    bool would_block = false;
    TRY_ASSIGN(const std::optional<Place> place,
               segments_.locate(i, std::max(from, segment.base_offset()), ReadMode::may_block, would_block));
    if (!place) continue;
    // Verified again, so that a bit that flipped while reading is not written over good data.
    BatchScanner scanner(*segment.file(), place->position, segment.size_bytes(), segments_.scratch(),
                         kOpenWindow);
    Bytes window;
    uint64_t at = place->position;
    while (true) {
      TRY_ASSIGN(const bool more, scanner.next());
      if (more) {
        TRY_ASSIGN(const ByteView bytes, scanner.bytes());
        const Result<record::BatchView> batch = record::BatchView::parse(bytes);
        if (!batch || !batch->crc_matches())
          return Error(ErrorCode::corrupt, fmt::format("{}: reads differently at position {} the second time",
                                                       segment.file()->path(), at + window.size()));
        window.insert(window.end(), bytes.begin(), bytes.end());
      }
      if (window.size() < kOpenWindow && more) continue;
      TRY(segment.file()->write_at(at, window));
      at += window.size();
      window.clear();
      if (!more) break;
    }
    if (at != segment.size_bytes())
      return Error(ErrorCode::corrupt, fmt::format("{}: ends at position {}", segment.file()->path(), at));
  }
  return {};
}

Status LogOpener::note_first_append() {
  Segment& segment = segments_.active();
  TRY_ASSIGN(const std::optional<BatchHeader> first, segment.first_header(segments_.scratch()));
  if (!first) return {};
  const int64_t stamped = first->max_timestamp;
  segment.first_append_wall_ms = stamped >= 0 ? std::min(stamped, params_.now.wall_ms) : params_.now.wall_ms;
  return {};
}

}  // namespace millrace::log
