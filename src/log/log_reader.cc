#include "log/log_reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "log/compaction/log_compactor.h"
#include "log/log_damage.h"
#include "log/log_directory.h"
#include "log/producers/producer_history.h"
#include "log/segment/segment_list.h"
#include "record/opened_batch.h"

namespace millrace::log {

namespace {

constexpr size_t kReadWindow = 8192;
constexpr size_t kInflatedMax = 128u << 20;
constexpr size_t kComparedBatchesMax = 100'000;  // in a search for the greatest timestamp

/// BatchScanner::next() for a search that answers from a batch's timestamps, or passes over it because of them.
Result<bool> next_verified(BatchScanner& scanner) {
  TRY_ASSIGN(const bool more, scanner.next());
  if (more) TRY(scanner.verify());
  return more;
}

}  // namespace

Result<ReadResult> LogReader::read(Offset from, size_t max_bytes, Offset upper_bound, bool at_least_one,
                                   ReadMode mode) {
  const ScratchGuard guard(segments_.scratch());
  if (files_.closed()) return Error(ErrorCode::closed, fmt::format("{} is closed", files_.path()));
  if (from < segments_.log_start_offset() || from > segments_.log_end_offset()) {
    return Error(ErrorCode::offset_out_of_range,
                 fmt::format("offset {} is not within [{}, {}]", from.v, segments_.log_start_offset().v,
                             segments_.log_end_offset().v));
  }
  const Offset bound = std::min(upper_bound, segments_.log_end_offset());
  ReadResult result;
  for (size_t i = segments_.index_of(from); i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    const Offset at = std::max(from, segment.base_offset());
    if (at >= bound || (max_bytes == 0 && !at_least_one)) return result;
    TRY_ASSIGN(const std::optional<Place> start, segments_.locate(i, at, mode, result.would_block));
    if (result.would_block) return result;
    if (!start) {
      // Compaction may have removed the last batches of the segment. Otherwise bytes are missing, and they
      // are never skipped silently.
      if ((!config_.compact_policy && !given_up(damage_.lost(), at, segment.next_offset())) ||
          i + 1 == segments_.size()) {
        return Error(ErrorCode::corrupt,
                     fmt::format("{}: ends before offset {}", segment.file()->path(), at.v));
      }
      continue;
    }
    if (damage_.any()) {
      Place here = *start;  // checked first, because a damaged header may have a wrong offset
      TRY(damage_.check_undamaged(segment, *start, here, mode, result.would_block));
      if (result.would_block) return result;
    }
    if (start->offset >= bound) return result;
    TRY_ASSIGN(Place end, end_of_read(i, *start, max_bytes, bound, at_least_one, mode, result.would_block));
    if (result.would_block || end.position <= start->position) return result;
    if (damage_.any()) {
      TRY(damage_.check_undamaged(segment, *start, end, mode, result.would_block));
      if (result.would_block) return result;
    }
    result.bytes = static_cast<size_t>(end.position - start->position);
    result.regions.emplace_back(segment.file(), start->position, result.bytes);
    result.base_offset = start->offset;
    result.next_offset = end.offset;
    return result;
  }
  return result;
}

Result<ReadResult> LogReader::read_records(Offset from, size_t max_bytes, Offset upper_bound,
                                           bool at_least_one, ReadMode mode) {
  TRY_ASSIGN(ReadResult first, read(from, max_bytes, upper_bound, at_least_one, mode));
  ReadResult found = first;
  // With compact_policy every result is checked, because groups of segments are swapped in before
  // the cleaned end advances.
  while (!found.empty() && (config_.compact_policy || found.base_offset < compactor_.cleaned_end())) {
    const ScratchGuard guard(segments_.scratch());
    const io::FileRegion& region = found.regions.front();
    BatchScanner scanner(*region.file, region.position, region.position + region.length, segments_.scratch(),
                         kReadWindow, mode);
    bool any = false;
    while (!any) {
      // Damage ends the search. The reader of these bytes reports it.
      const Result<bool> more = scanner.next();
      if (scanner.would_block()) {
        found = {};
        found.would_block = true;
        return found;
      }
      if (!more || (*more && scanner.header().has_records())) any = true;
      if (more && !*more) break;
    }
    if (any) return found;
    if (found.next_offset >= std::min(upper_bound, segments_.log_end_offset())) return first;
    TRY_ASSIGN(found, read(found.next_offset, max_bytes, upper_bound, at_least_one, mode));
    if (found.empty() && !found.would_block) return first;
  }
  return found;
}

Result<Place> LogReader::end_of_read(size_t segment, const Place& start, size_t max_bytes, Offset bound,
                                     bool at_least_one, ReadMode mode, bool& would_block) {
  Segment& s = segments_[segment];
  const bool is_active = segment + 1 == segments_.size();
  Place end{s.size_bytes(), s.next_offset()};
  if (bound < s.next_offset()) {
    if (const Place* known = is_active ? segments_.places().place_of_bound(bound) : nullptr) {
      end = *known;
    } else {
      TRY_ASSIGN(const std::optional<Place> place, segments_.locate(segment, bound, mode, would_block));
      if (would_block) return start;
      if (place) end = *place;
      if (is_active && place) segments_.places().note_bound(bound, *place);
    }
    end.offset = std::min(end.offset, bound);
  }
  if (end.position - start.position <= max_bytes) return end;
  if (const auto* known = is_active && !at_least_one ? segments_.places().reached(start.offset) : nullptr;
      known != nullptr && known->batch_end > start.position + max_bytes) {
    return start;
  }

  // More bytes than allowed: find the last whole batch that fits. The index gives a position near it.
  if (!s.indexes_loaded()) {
    if (mode == ReadMode::cached_only) {
      would_block = true;
      return start;
    }
    TRY(s.load_indexes(segments_.scratch(), config_.index_interval_bytes, nullptr));
    segments_.note_index_use(s);
  }
  segments_.scratch().reserve(kReadWindow);  // in one step; near_position() needs less
  const uint64_t limit = start.position + max_bytes;
  const uint64_t position = s.near_position(limit, start.position, segments_.scratch(), mode);
  BatchScanner scanner(*s.file(), position, end.position, segments_.scratch(), kReadWindow, mode);
  Place last = start;
  for (Offset floor = start.offset;;) {
    TRY_ASSIGN(const bool more, scanner.next());
    // The index has confirmed the offset of the batch that it leads to. `start` may be a remembered place, whose batch was not read.
    const bool is_first = scanner.position() == position;
    if (more && is_first && position > start.position) floor = std::max(floor, scanner.header().base_offset);
    const Status placed = more ? scanner.check_offsets(floor, end.offset) : Status();
    if (scanner.would_block()) {
      would_block = true;
      return start;
    }
    // The records before a batch with a wrong offset may be served. The read that begins with it reports the damage.
    if (placed.code() == ErrorCode::corrupt && !is_first) return last;
    TRY(placed);
    if (!more) break;
    const bool fits = scanner.next_position() <= limit;
    if (!fits && !(at_least_one && scanner.position() == start.position)) {
      last = {scanner.position(), scanner.header().base_offset};
      break;
    }
    last = {scanner.next_position(), scanner.header().next_offset()};
    if (!fits) break;
  }
  // The offset at this position is known only if the scanner has read the batch there: after a hole it begins
  // later.
  if (is_active && scanner.position() == last.position)
    segments_.places().note_reached(last, scanner.next_position());
  return last;
}

Result<Bytes> read_bytes(const ReadResult& result) {
  Bytes out(result.bytes);
  size_t at = 0;
  for (const io::FileRegion& region : result.regions) {
    TRY_ASSIGN(const size_t got,
               region.file->read_at(region.position, MutableByteView(out).subspan(at, region.length)));
    if (got != region.length) {
      return Error(ErrorCode::corrupt, fmt::format("{}: file is shorter than it was", region.file->path()));
    }
    at += got;
  }
  return out;
}

bool LogReader::knows_aborted_transactions(Offset from, Offset upper_bound) const {
  const auto first = segments_.begin() + static_cast<std::ptrdiff_t>(segments_.index_of(from));
  for (auto it = first; it != segments_.end(); ++it) {
    if (!(*it)->txn_index_loaded()) return false;
    const TxnIndex* const index = (*it)->txn_index().value();
    // aborted_transactions() ends in this segment, and does not load the indexes of later ones.
    if (!index->empty() && index->entries().back().last_stable_offset >= upper_bound) break;
  }
  return true;
}

Result<std::vector<AbortedTxn>> LogReader::aborted_transactions(Offset from, Offset upper_bound) {
  const ScratchGuard guard(segments_.scratch());
  std::vector<AbortedTxn> out;
  for (size_t i = segments_.index_of(from); i < segments_.size(); ++i) {
    TRY_ASSIGN(const TxnIndex* const index, producers_.txn_index_of(i));
    const std::vector<AbortedTxn>& entries = index->entries();
    const auto first = std::partition_point(entries.begin(), entries.end(),
                                            [from](const AbortedTxn& t) { return t.last_offset < from; });
    for (const AbortedTxn& txn : std::span(first, entries.end())) {
      if (txn.first_offset < upper_bound) out.push_back(txn);
      // Everything below this last stable offset was decided when the entry was written, so later entries
      // belong to later transactions.
      if (txn.last_stable_offset >= upper_bound) return out;
    }
  }
  return out;
}

Result<std::optional<TimestampOffset>> find_in_batch(ByteView batch, int64_t timestamp, bool exactly,
                                                     Offset from) {
  using Found = std::optional<TimestampOffset>;
  TRY_ASSIGN(const record::BatchView view, record::BatchView::parse(batch));
  const BatchHeader header = BatchHeader::of(view);
  record::Codecs codecs;
  TRY_ASSIGN(const record::OpenedBatch opened, record::OpenedBatch::open(view, codecs, kInflatedMax));
  record::RecordReader reader = opened.reader();
  record::Record record;
  while (true) {
    TRY_ASSIGN(const bool any, reader.next(record));
    if (!any) break;
    const int64_t at = opened.timestamp_of(record);
    const Offset offset = opened.offset_of(record);
    if (offset < from || (exactly ? at != timestamp : at < timestamp)) continue;
    return Found({offset, at, header.leader_epoch});
  }
  // No record has the timestamp that the header promised. Batches may be large, so no other batch is
  // decompressed.
  if (header.base_offset >= from)
    return Found({header.base_offset, header.max_timestamp, header.leader_epoch});
  return Found();
}

Result<std::optional<TimestampOffset>> LogReader::find_record(Segment& segment, int64_t timestamp,
                                                              bool exactly, Offset from) {
  using Found = std::optional<TimestampOffset>;
  TRY(segment.load_indexes(segments_.scratch(), config_.index_interval_bytes, nullptr));
  Offset start = std::max(from, segment.base_offset());
  // The entry names the first batch that reached its timestamp: no batch before it has a later one.
  TRY_ASSIGN(const std::optional<TimeIndex::Entry> entry,
             segment.time_floor(timestamp, segments_.scratch(), config_.index_interval_bytes));
  if (entry) {
    start = std::max(start, segment.base_offset() + int64_t{entry->relative_offset});
  }
  bool would_block = false;
  TRY_ASSIGN(const std::optional<Place> place,
             segment.locate(start, segments_.scratch(), config_.index_interval_bytes, ReadMode::may_block,
                            would_block));
  if (!place) return Found();
  BatchScanner scanner(*segment.file(), place->position, segment.size_bytes(), segments_.scratch(),
                       kReadWindow);
  for (Offset floor = place->offset;;) {
    TRY_ASSIGN(const bool more, next_verified(scanner));
    if (!more) return Found();
    TRY(scanner.check_offsets(floor, segment.next_offset()));
    const BatchHeader header = scanner.header();
    // Compaction leaves batches without records.
    if (header.record_count == 0 || header.max_timestamp < timestamp || header.last_offset() < from) continue;
    if (exactly && header.is_control()) continue;
    TRY_ASSIGN(const ByteView bytes, scanner.bytes());
    TRY_ASSIGN(const Found found, find_in_batch(bytes, timestamp, exactly, from));
    if (found) return found;
  }
}

Result<std::optional<TimestampOffset>> LogReader::offset_for_timestamp(int64_t timestamp,
                                                                       Offset upper_bound) {
  const ScratchGuard guard(segments_.scratch());
  using Found = std::optional<TimestampOffset>;
  for (size_t i = segments_.index_of(segments_.log_start_offset()); i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    if (segment.base_offset() >= upper_bound) break;
    if (segment.empty()) continue;
    TRY_ASSIGN(const int64_t greatest,
               segment.max_timestamp(segments_.scratch(), config_.index_interval_bytes));
    if (i + 1 < segments_.size() && segment.indexes_loaded()) segments_.note_index_use(segment);
    if (greatest < timestamp) continue;
    TRY_ASSIGN(const Found found, find_record(segment, timestamp, false, segments_.log_start_offset()));
    if (found) return found->offset < upper_bound ? found : Found();
  }
  return Found();
}

Result<std::optional<TimestampOffset>> LogReader::offset_of_max_timestamp(Offset upper_bound) {
  const ScratchGuard guard(segments_.scratch());
  using Found = std::optional<TimestampOffset>;
  const size_t first = segments_.index_of(segments_.log_start_offset());
  int64_t greatest = -1;
  size_t where = first;
  for (size_t i = first; i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    if (segment.base_offset() >= upper_bound) break;
    int64_t candidate = -1;
    if (i == first && segment.base_offset() < segments_.log_start_offset()) {
      // The greatest timestamp of the segment may belong to a deleted record.
      bool would_block = false;
      TRY_ASSIGN(const std::optional<Place> place,
                 segments_.locate(i, segments_.log_start_offset(), ReadMode::may_block, would_block));
      BatchScanner scanner(*segment.file(), place ? place->position : segment.size_bytes(),
                           segment.size_bytes(), segments_.scratch(), 64 * 1024);
      while (true) {
        TRY_ASSIGN(const bool more, next_verified(scanner));
        if (!more || scanner.header().last_offset() >= upper_bound) break;
        candidate = std::max(candidate, scanner.header().indexed_timestamp());
      }
    } else if (!segment.empty()) {
      TRY_ASSIGN(candidate,
                 segment.max_timestamp_below(upper_bound, segments_.scratch(), config_.index_interval_bytes));
      if (i + 1 < segments_.size() && segment.indexes_loaded()) segments_.note_index_use(segment);
    }
    if (candidate > greatest) {
      greatest = candidate;
      where = i;
    }
  }
  if (greatest < 0) return Found();
  TRY_ASSIGN(const Found found, find_record(segments_[where], greatest, true, segments_.log_start_offset()));
  if (found && found->offset < upper_bound) return found;
  // The greatest timestamp belongs to a marker, or to a batch whose records compaction has removed.
  return scan_for_max_timestamp(upper_bound);
}

// Reads batch headers backwards, in ranges of growing length, until the time index shows that all earlier
// batches are older than the best one. Usually that is the case after the last transaction.
Result<std::optional<TimestampOffset>> LogReader::scan_for_max_timestamp(Offset upper_bound) {
  TimestampOffset best;
  TimestampOffset cut;
  size_t compared = 0;
  for (size_t i = segments_.size(); i-- > 0;) {
    Segment& segment = segments_[i];
    const Offset start = std::max(segment.base_offset(), segments_.log_start_offset());
    Offset end = std::min(upper_bound, segment.next_offset());
    for (int64_t length = 16; end > start && compared < kComparedBatchesMax; length *= 2) {
      TRY_ASSIGN(const int64_t possible,
                 segment.max_timestamp_below(end, segments_.scratch(), config_.index_interval_bytes));
      if (possible < best.timestamp) break;
      const Offset from = std::max(start, end - length);
      bool would_block = false;
      TRY_ASSIGN(const std::optional<Place> place,
                 segments_.locate(i, from, ReadMode::may_block, would_block));
      BatchScanner scanner(*segment.file(), place ? place->position : segment.size_bytes(),
                           segment.size_bytes(), segments_.scratch(), kReadWindow);
      for (;; ++compared) {
        TRY_ASSIGN(const bool more, next_verified(scanner));
        if (!more || scanner.header().last_offset() >= end) break;
        const BatchHeader& h = scanner.header();
        if (h.is_control() || h.indexed_timestamp() < best.timestamp) continue;
        // The timestamp of a partly deleted batch may be that of a deleted record.
        if (h.base_offset < start) {
          cut = {start, h.indexed_timestamp(), h.leader_epoch};
        } else if (h.indexed_timestamp() > best.timestamp || h.base_offset < best.offset) {
          best = {h.base_offset, h.max_timestamp, h.leader_epoch};
        }
      }
      end = from;
    }
  }
  for (const TimestampOffset& batch : {cut, best}) {
    if (batch.timestamp < std::max<int64_t>(best.timestamp, 0)) continue;
    TRY_ASSIGN(const std::optional<TimestampOffset> found,
               find_record(segments_[segments_.index_of(batch.offset)], batch.timestamp, true, batch.offset));
    if (found && found->offset < upper_bound) return found;
  }
  return std::optional<TimestampOffset>();
}

}  // namespace millrace::log
