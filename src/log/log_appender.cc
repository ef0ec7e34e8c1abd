#include "log/log_appender.h"

#include <fmt/format.h>

#include <algorithm>

#include "log/log_directory.h"
#include "log/log_epochs.h"
#include "log/log_sync.h"
#include "log/producers/producer_history.h"
#include "log/segment/file_names.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

namespace {

/// Differs between segments and partitions, but is the same on every run: this folder uses no random numbers.
int64_t jitter_of(const std::string& directory, Offset base_offset, int64_t jitter_max) {
  if (jitter_max <= 0) return 0;
  uint64_t hash = 0xcbf29ce484222325ull ^ static_cast<uint64_t>(base_offset.v);
  for (const char c : directory) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3ull;
  return static_cast<int64_t>(hash % static_cast<uint64_t>(jitter_max));
}

/// After a failed write: whether the file certainly has no part of it. `padded`: zeros were written ahead.
bool wrote_nothing(const Segment& segment, bool padded) {
  const Result<uint64_t> size = segment.file()->size();
  if (!size.ok() || !padded) return size.ok() && *size == segment.size_bytes();
  const Result<bool> zeros = has_only_zeros(*segment.file(), segment.size_bytes(), *size);
  return zeros.ok() && *zeros;
}

}  // namespace

Result<AppendResult> LogAppender::append_as_leader(std::span<const MutableByteView> pieces, LeaderEpoch epoch,
                                                   Now now) {
  append_in_doubt_ = false;
  TRY(files_.usable());
  parsed_.clear();
  size_t bytes = 0;
  for (const MutableByteView piece : pieces) {
    TRY(parse(piece));
    bytes += piece.size();
  }
  ASSERT(!parsed_.empty());
  if (bytes > static_cast<size_t>(config_.segment_bytes)) {
    return Error(ErrorCode::record_list_too_large,
                 fmt::format("{} bytes do not fit a segment of {}", bytes, config_.segment_bytes));
  }
  Offset next = segments_.log_end_offset();
  for (ParsedBatch& p : parsed_) {
    p.header.base_offset = next;
    p.header.leader_epoch = epoch;
    next = p.header.next_offset();
  }
  if (next - segments_.log_end_offset() > INT32_MAX) {
    return Error(ErrorCode::record_list_too_large, "more offsets than a segment can hold");
  }
  std::optional<ProducerBatch> duplicate;
  TRY(check_producers(duplicate));
  if (duplicate) {
    return AppendResult{.base_offset = duplicate->first_offset(),
                        .last_offset = duplicate->last_offset,
                        .timestamp = duplicate->timestamp,
                        .log_start_offset = segments_.log_start_offset(),
                        .duplicate = true};
  }
  if (sync_.cut_unsynced())
    return Error(ErrorCode::no_space, fmt::format("{}: a failed write is being removed", files_.path()));
  bool rolled = false;
  TRY(make_room(bytes, segments_.log_end_offset(), next - 1, now, rolled));
  auto p = parsed_.begin();
  for (const MutableByteView piece : pieces) {
    for (size_t at = 0; at < piece.size(); at += p->header.size, ++p) {
      record::set_base_offset(piece.subspan(at), p->header.base_offset);
      record::set_leader_epoch(piece.subspan(at), epoch);
    }
  }
  ASSERT(p == parsed_.end());
  if (pieces.size() == 1) {
    const ByteView all = pieces.front();
    return commit_append({&all, 1}, now, rolled);
  }
  pieces_.assign(pieces.begin(), pieces.end());
  return commit_append(pieces_, now, rolled);
}

Result<AppendResult> LogAppender::append_as_follower(ByteView batches, Now now) {
  TRY(files_.usable());
  parsed_.clear();
  TRY(parse(batches));
  Offset next = segments_.log_end_offset();
  for (const ParsedBatch& p : parsed_) {
    if (p.header.base_offset < next) {
      return Error(ErrorCode::offset_out_of_range,
                   fmt::format("batch at offset {} does not continue at {}", p.header.base_offset.v, next.v));
    }
    next = p.header.next_offset();
  }
  if (next - 1 - parsed_.front().header.base_offset > INT32_MAX ||
      batches.size() > static_cast<size_t>(INT32_MAX)) {
    return Error(ErrorCode::record_list_too_large, "more offsets or bytes than a segment can hold");
  }
  bool rolled = false;
  TRY(make_room(batches.size(), parsed_.front().header.base_offset, next - 1, now, rolled));
  return commit_append({&batches, 1}, now, rolled);
}

Status LogAppender::parse(ByteView batches) {
  if (batches.empty()) return Error(ErrorCode::corrupt_message, "no batch");
  for (size_t at = 0; at < batches.size();) {
    Result<record::BatchView> batch = record::BatchView::parse(batches.subspan(at));
    if (!batch) return Error(ErrorCode::corrupt_message, std::move(batch).error().message);
    parsed_.push_back({BatchHeader::of(*batch), batch->bytes()});
    at += batch->size();
  }
  return {};
}

Status LogAppender::check_producers(std::optional<ProducerBatch>& duplicate) const {
  // The batches of one append may follow each other. `ahead` has the producers as the earlier batches leave
  // them.
  std::vector<ProducerEntry> ahead;
  for (const ParsedBatch& p : parsed_) {
    const BatchHeader& h = p.header;
    if (!h.has_producer() || h.is_control()) continue;
    const auto seen = std::ranges::find_if(ahead, [&](const auto& e) { return e.id == h.producer_id; });
    const ProducerEntry* known = seen != ahead.end() ? &*seen : producers_.state().find(h.producer_id);
    ProducerVerdict verdict = ProducerState::judge(h, known);
    if (verdict.error != ErrorCode::none) return Error(verdict.error, std::move(verdict.message));
    if (verdict.duplicate_of) {
      if (parsed_.size() > 1) {
        return Error(ErrorCode::duplicate_sequence_number, "a duplicate among several batches");
      }
      duplicate = verdict.duplicate_of;
      return {};
    }
    if (h.is_transactional() && config_.verify_transactions) TRY(txn_guard_.check_batch(h, known));
    if (parsed_.size() == 1) continue;
    if (seen == ahead.end()) {
      ahead.push_back(known != nullptr ? *known : ProducerEntry{});
      ProducerState::fold(ahead.back(), h, 0);
    } else {
      ProducerState::fold(*seen, h, 0);
    }
  }
  return {};
}

bool LogAppender::must_roll(uint64_t bytes, Offset last_offset, Now now) const {
  const Segment& segment = segments_.active();
  if (last_offset - segment.base_offset() > INT32_MAX) return true;
  if (segment.empty()) return false;
  if (segment.size_bytes() + bytes > static_cast<uint64_t>(config_.segment_bytes)) return true;
  const auto index_bytes = static_cast<size_t>(config_.segment_index_bytes);
  if ((segment.offset_index().size() + 1) * OffsetIndex::kEntrySize > index_bytes ||
      (segment.time_index().size() + 1) * TimeIndex::kEntrySize > index_bytes) {
    return true;
  }
  if (!segment.first_append_wall_ms) return false;
  const int64_t age = now.wall_ms - *segment.first_append_wall_ms;
  const int64_t age_max = config_.compact_policy ? std::min(config_.segment_ms, config_.max_compaction_lag_ms)
                                                 : config_.segment_ms;
  return age > age_max - jitter_of(files_.path(), segment.base_offset(), config_.segment_jitter_ms);
}

Status LogAppender::make_room(uint64_t bytes, Offset first_offset, Offset last_offset, Now now,
                              bool& rolled) {
  if (must_roll(bytes, last_offset, now)) {
    // The new segment begins at the log end even if a compacted leader's log has a hole there, unless the
    // hole is too wide for one segment.
    const bool joins = last_offset - segments_.log_end_offset() <= int64_t{INT32_MAX};
    TRY(roll_at(joins ? segments_.log_end_offset() : first_offset, now));
    rolled = true;
  }
  return {};
}

Status LogAppender::roll(Now now) {
  TRY(files_.usable());
  if (segments_.active().empty()) return {};
  return roll_at(segments_.log_end_offset(), now);
}

Status LogAppender::roll_at(Offset base_offset, Now now) {
  Segment& old = segments_.active();
  // Appends to an open file do not notice that somebody has deleted or emptied the directory. As in Kafka, the data
  // directory then fails; the next start reports to the controller what is missing. One lost file costs only its replica.
  io::Disk& disk = files_.disk();
  if (const std::string path = old.path_of(FileKind::log); !disk.exists(path)) {
    if (!disk.exists(io::join_path(files_.path(), kPartitionMetadataName))) {
      files_.set_failed();
      return Error(ErrorCode::kafka_storage_error,
                   files_.path() + " was deleted or moved while it was in use; restart the broker");
    }
    // With another segment behind it, the next start could overlook the loss, or take it for a gap of compaction.
    if (!old.empty()) {
      files_.set_failed();
      files_.trace().error("{} was deleted while it was in use; the replica is offline", path);
      return Error(ErrorCode::corrupt, path + " is gone");
    }
  }
  if (old.empty()) {
    // The active segment is empty. It is replaced, unless it already has the wanted base offset.
    if (old.base_offset() == base_offset) return {};
  } else {
    old.finish_time_index();
    TRY(old.write_indexes(files_.unsynced()));
    TRY(producers_.write_snapshot());
    note_trim();
    TRY(writer_.seal(old));
  }
  TRY(segments_.begin_segment(base_offset, now));
  writer_.reset();  // also if an empty segment was replaced
  sync_.rolled();
  files_.trace().debug("{}: new segment at offset {}", files_.path(), base_offset.v);
  return {};
}

Status LogAppender::trim() {
  note_trim();
  return writer_.trim(segments_.active());
}

// In a closed segment, or after a clean stop, zeros at the end count as damage. So their removal is synced
// before the recovery point passes them.
void LogAppender::note_trim() {
  if (!writer_.padded()) return;
  segments_.active().dirty = true;
  sync_.trimmed();
}

Status LogAppender::write_out(std::span<const ByteView> pieces, size_t bytes, Now now) {
  Segment& segment = segments_.active();
  Status written = writer_.write(segment, pieces, bytes, now);
  if (written) return written;
  const Error error(written.code(), fmt::format("{}: {}", segment.file()->path(), written.error().message));
  if (wrote_nothing(segment, writer_.padded())) return error;
  // A part may have been written (a full disk takes what fits). Cut it off before anything else is appended.
  append_in_doubt_ = true;
  segment.dirty = true;
  sync_.write_torn();
  const Status cut = segment.file()->truncate(segment.size_bytes());
  writer_.reset();
  if (!cut) {
    files_.set_failed();
    files_.trace().error("{}: could not truncate a failed write at position {}: {}", segment.file()->path(),
                         segment.size_bytes(), cut.error().message);
  }
  return error;
}

Result<AppendResult> LogAppender::commit_append(std::span<const ByteView> pieces, Now now, bool rolled) {
  size_t bytes = 0;
  for (const ByteView piece : pieces) bytes += piece.size();
  TRY(write_out(pieces, bytes, now));
  Segment& segment = segments_.active();
  if (!segment.first_append_wall_ms) segment.first_append_wall_ms = now.wall_ms;
  segment.last_append_wall_ms = now.wall_ms;
  for (const ParsedBatch& p : parsed_) {
    epochs_.note_appended(p.header.leader_epoch, p.header.base_offset);
    segments_.note_appended(p.header);
    const std::optional<AbortedTxn> aborted = apply_batch(producers_.state(), p.header, p.bytes, now.mono_ms);
    const Status noted = aborted ? segment.note_aborted(*aborted) : Status();
    if (!noted) {
      // The records are in the log, but the transaction index lacks the abort. The next open rebuilds it.
      files_.set_failed();
      files_.trace().error("{}: {}", files_.path(), noted.error().message);
    }
  }
  return AppendResult{.base_offset = parsed_.front().header.base_offset,
                      .last_offset = segments_.log_end_offset() - 1,
                      .timestamp = parsed_.back().header.max_timestamp,
                      .log_start_offset = segments_.log_start_offset(),
                      .bytes = bytes,
                      .batches = parsed_.size(),
                      .rolled = rolled};
}

}  // namespace millrace::log
