#include "log/segment/segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>

#include "base/binary/endian.h"

namespace millrace::log {

namespace {

constexpr size_t kIndexFileBytesMax = 1u << 30;
constexpr size_t kScanWindow = 256 * 1024;

/// The content of an index file; nullopt if there is none.
Result<std::optional<Bytes>> read_index_file(io::Disk& disk, const std::string& path) {
  Result<Bytes> content = disk.read_file(path, kIndexFileBytesMax);
  if (content) return std::optional<Bytes>(std::move(*content));
  if (content.code() == ErrorCode::not_found) return std::optional<Bytes>();
  return std::move(content).error();
}

/// A stand-in for the header of a batch with a wrong checksum. Retention must not believe its timestamp, or one
/// flipped bit would delete new records on all replicas. `latest_ms` is a time by which the batch was written. It
/// never lowers the timestamp, because the clock may be wrong, too.
BatchHeader with_safe_timestamp(BatchHeader damaged, int64_t latest_ms) {
  damaged.max_timestamp = std::max(damaged.max_timestamp, latest_ms);
  damaged.record_count = std::max(damaged.record_count, 1);
  return damaged;
}

}  // namespace

Result<std::unique_ptr<Segment>> Segment::create(io::Disk& disk, const std::string& directory,
                                                 Offset base_offset) {
  const std::string path = io::join_path(directory, file_name(base_offset, FileKind::log));
  TRY_ASSIGN(std::shared_ptr<io::File> file, disk.open(path, io::OpenMode::create_new));
  return std::make_unique<Segment>(disk, directory, base_offset, std::move(file), 0);
}

std::string Segment::path_of(FileKind kind) const {
  return io::join_path(directory_, file_name(base_offset_, kind));
}

// --- growth ---

void Segment::note_timestamp(const BatchHeader& batch) {
  if (batch.indexed_timestamp() <= max_timestamp_) return;
  max_timestamp_ = batch.max_timestamp;
  max_timestamp_offset_ = batch.last_offset();
}

void Segment::index_batch(const BatchHeader& batch, uint64_t position, int32_t index_interval_bytes) {
  note_timestamp(batch);
  const uint64_t last_entry =
      offset_index_.empty() ? 0 : static_cast<uint64_t>(offset_index_.entries().back().position);
  if (position - last_entry <= static_cast<uint64_t>(index_interval_bytes)) return;
  offset_index_.append(static_cast<int32_t>(batch.last_offset() - base_offset_),
                       static_cast<int32_t>(position));
  (void)time_index_.append_if_later(max_timestamp_,
                                    static_cast<int32_t>(max_timestamp_offset_ - base_offset_));
}

void Segment::note_appended(const BatchHeader& batch, int32_t index_interval_bytes) {
  ASSERT(batch.base_offset >= next_offset_);
  ASSERT(batch.last_offset() - base_offset_ <= INT32_MAX);
  index_batch(batch, size_bytes_, index_interval_bytes);
  size_bytes_ += batch.size;
  next_offset_ = batch.next_offset();
  dirty = true;
}

void Segment::finish_time_index() {
  if (max_timestamp_ >= 0) {
    (void)time_index_.append_if_later(max_timestamp_,
                                      static_cast<int32_t>(max_timestamp_offset_ - base_offset_));
  }
}

Status Segment::truncate_to(Offset offset, Bytes& scratch) {
  ASSERT(indexes_loaded_);
  const int64_t relative = offset - base_offset_;
  uint64_t position = 0;
  if (const auto entry = offset_index_.floor_offset(relative - 1))
    position = static_cast<uint64_t>(entry->position);
  BatchScanner scanner(*file_, position, size_bytes_, scratch);
  Offset end = base_offset_;
  while (position > 0 || offset > base_offset_) {
    TRY_ASSIGN(const bool more, scanner.next());
    // A compacted segment may have no batch at `offset` or later. It then ends with its last batch.
    if (!more || scanner.header().last_offset() >= offset) break;
    TRY(scanner.check_offsets(end, next_offset_));
    position = scanner.next_position();
  }
  TRY(file_->truncate(position));
  dirty = true;
  size_bytes_ = position;
  next_offset_ = end;
  if (empty()) first_append_wall_ms.reset();
  offset_index_.truncate_to_position(position);
  offset_index_.truncate_to_offset(end - base_offset_);
  TRY(truncate_txn_index(end));
  // The timestamps after the last time entry are found again by reading from the last offset entry.
  time_index_.truncate_to_offset(end - base_offset_);
  offset_entries_written_ = std::min(offset_entries_written_, offset_index_.size());
  time_entries_written_ = std::min(time_entries_written_, time_index_.size());
  if (index_files_ == FileState::prefix) index_files_ = FileState::longer;
  const int64_t greatest_before = max_timestamp_;
  max_timestamp_ = time_index_.empty() ? -1 : time_index_.last()->timestamp;
  max_timestamp_offset_ =
      time_index_.empty() ? kNoOffset : base_offset_ + int64_t{time_index_.last()->relative_offset};
  const uint64_t from = time_index_.empty() || offset_index_.empty()
                            ? 0
                            : static_cast<uint64_t>(offset_index_.entries().back().position);
  BatchScanner again(*file_, from, size_bytes_, scratch);
  while (true) {
    TRY_ASSIGN(const bool more, again.next());
    if (!more) break;
    TRY_ASSIGN(const bool is_intact, again.crc_matches());
    note_timestamp(is_intact ? again.header() : with_safe_timestamp(again.header(), greatest_before));
  }
  max_timestamp_known_ = true;
  return {};
}

// --- indexes ---

void Segment::clear_indexes() {
  offset_index_ = OffsetIndex();
  time_index_ = TimeIndex();
  max_timestamp_ = -1;
  max_timestamp_offset_ = kNoOffset;
  max_timestamp_known_ = true;
  offset_entries_written_ = time_entries_written_ = 0;
  index_files_ = FileState::unknown;
  ++indexings_;
}

bool Segment::take_over(const Segment& copy) {
  ASSERT(copy.file_ == file_ && copy.size_bytes_ <= size_bytes_);
  if (!txn_loaded_ && copy.txn_loaded_) {
    txn_index_ = copy.txn_index_;
    txn_entries_written_ = copy.txn_entries_written_;
    txn_file_ = copy.txn_file_;
    txn_loaded_ = true;
  }
  const bool reindexed = copy.indexings_ != indexings_;
  if (!copy.indexes_loaded_ || (indexes_loaded_ && !reindexed)) {
    if (max_timestamp_known_ || !copy.max_timestamp_known_) return false;
    max_timestamp_ = copy.max_timestamp_;
    max_timestamp_offset_ = copy.max_timestamp_offset_;
    max_timestamp_known_ = true;
    return false;
  }
  OffsetIndex offsets = copy.offset_index_;
  TimeIndex times = copy.time_index_;
  // Entries that were appended since the copy was made are right.
  for (const OffsetIndex::Entry& e : offset_index_.entries()) {
    if (static_cast<uint64_t>(e.position) >= copy.size_bytes_) offsets.append(e.relative_offset, e.position);
  }
  for (size_t i = 0; i < time_index_.size(); ++i) {
    const TimeIndex::Entry e = time_index_.entry(i);
    if (base_offset_ + int64_t{e.relative_offset} >= copy.next_offset_)
      (void)times.append_if_later(e.timestamp, e.relative_offset);
  }
  offset_index_ = std::move(offsets);
  time_index_ = std::move(times);
  offset_entries_written_ = copy.offset_entries_written_;
  time_entries_written_ = copy.time_entries_written_;
  index_files_ = copy.index_files_;
  indexings_ = copy.indexings_;
  if (!max_timestamp_known_ || max_timestamp_offset_ < copy.next_offset_) {
    max_timestamp_ = copy.max_timestamp_;
    max_timestamp_offset_ = copy.max_timestamp_offset_;
    max_timestamp_known_ = true;
  }
  return !std::exchange(indexes_loaded_, true);
}

Status Segment::load_indexes(Bytes& scratch, int32_t index_interval_bytes, uint32_t* rebuilt) {
  if (indexes_loaded_) return {};
  TRY_ASSIGN(const std::optional<Bytes> offsets, read_index_file(disk_, path_of(FileKind::offset_index)));
  TRY_ASSIGN(const std::optional<Bytes> times, read_index_file(disk_, path_of(FileKind::time_index)));
  if (offsets && times) {
    Result<OffsetIndex> offset_index = OffsetIndex::parse(*offsets, size_bytes_);
    Result<TimeIndex> time_index = TimeIndex::parse(*times);
    const int64_t last = next_offset_ - base_offset_ - 1;
    if (offset_index && time_index &&
        (offset_index->empty() || offset_index->entries().back().relative_offset <= last) &&
        (time_index->empty() || time_index->last()->relative_offset <= last)) {
      offset_index_ = std::move(*offset_index);
      time_index_ = std::move(*time_index);
      offset_entries_written_ = offset_index_.size();
      time_entries_written_ = time_index_.size();
      index_files_ = FileState::prefix;
      // The last entry stands for the whole segment: if it is wrong, lookups by time miss the segment.
      const auto tail =
          static_cast<uint64_t>(offset_index_.empty() ? 0 : offset_index_.entries().back().position);
      if (time_index_.empty() ? !has_timestamps(scratch)
                              : names_a_batch(*time_index_.last(), scratch) &&
                                    !has_later_timestamp(tail, time_index_.last()->timestamp, scratch)) {
        max_timestamp_ = time_index_.empty() ? -1 : time_index_.last()->timestamp;
        max_timestamp_offset_ =
            time_index_.empty() ? kNoOffset : base_offset_ + int64_t{time_index_.last()->relative_offset};
        max_timestamp_known_ = indexes_loaded_ = true;
        return {};
      }
    }
  }
  if (rebuilt != nullptr) ++*rebuilt;
  return rebuild_indexes(scratch, index_interval_bytes);
}

// True if the first batch has a timestamp. An empty time index is then damage from a power failure.
bool Segment::has_timestamps(Bytes& scratch) const {
  BatchScanner scanner(*file_, 0, size_bytes_, scratch);
  const Result<bool> more = scanner.next();
  return more && *more && scanner.header().max_timestamp >= 0;
}

// Index files can end early, for example if the disk was full when they had to be replaced. The batches after the
// last offset entry show that, and are few otherwise.
bool Segment::has_later_timestamp(uint64_t from, int64_t timestamp, Bytes& scratch) const {
  BatchScanner scanner(*file_, from, size_bytes_, scratch);
  while (true) {
    const Result<bool> more = scanner.next();
    if (!more || !*more) return false;
    if (scanner.header().indexed_timestamp() <= timestamp) continue;
    const Result<bool> sound = scanner.crc_matches();
    return sound && *sound;
  }
}

bool Segment::holds_records(Bytes& scratch) const {
  BatchScanner scanner(*file_, 0, size_bytes_, scratch);
  while (true) {
    const Result<bool> more = scanner.next();
    if (!more) return true;
    if (!*more) return false;
    if (scanner.header().has_records()) return true;
  }
}

bool Segment::names_a_batch(const TimeIndex::Entry& entry, Bytes& scratch) const {
  const std::optional<OffsetIndex::Entry> near = offset_index_.floor_offset(entry.relative_offset);
  return names_a_batch(entry, near ? static_cast<uint64_t>(near->position) : 0, scratch);
}

/// `from`: the position of a batch at or before the entry's batch.
bool Segment::names_a_batch(const TimeIndex::Entry& entry, uint64_t from, Bytes& scratch) const {
  BatchScanner scanner(*file_, from, size_bytes_, scratch);
  while (true) {
    const Result<bool> more = scanner.next();
    if (!more || !*more) return false;
    const int64_t last = scanner.header().last_offset() - base_offset_;
    if (last < entry.relative_offset) continue;
    if (last == entry.relative_offset && scanner.header().max_timestamp == entry.timestamp) return true;
    // A damaged batch does not refute the entry: an index made from it would hide its records from a search.
    const Result<bool> sound = scanner.crc_matches();
    return last == entry.relative_offset && sound && !*sound;
  }
}

Result<std::optional<TimeIndex::Entry>> Segment::time_floor(int64_t timestamp, Bytes& scratch,
                                                            int32_t index_interval_bytes) {
  const std::optional<TimeIndex::Entry> entry = time_index_.floor(timestamp);
  if (!entry || names_a_batch(*entry, scratch)) return entry;
  TRY(rebuild_indexes(scratch, index_interval_bytes));
  return time_index_.floor(timestamp);
}

// An incomplete index would hide the rest of the segment. So after an error the old indexes are put back.
Status Segment::rebuild_indexes(Bytes& scratch, int32_t index_interval_bytes) {
  OffsetIndex offset_index = std::move(offset_index_);
  TimeIndex time_index = std::move(time_index_);
  const auto before = std::tuple(max_timestamp_, max_timestamp_offset_, max_timestamp_known_,
                                 offset_entries_written_, time_entries_written_, index_files_);
  Status rebuilt = index_whole_file(scratch, index_interval_bytes);
  if (rebuilt) {
    indexes_loaded_ = true;
    return rebuilt;
  }
  offset_index_ = std::move(offset_index);
  time_index_ = std::move(time_index);
  std::tie(max_timestamp_, max_timestamp_offset_, max_timestamp_known_, offset_entries_written_,
           time_entries_written_, index_files_) = before;
  --indexings_;
  return rebuilt;
}

Status Segment::index_whole_file(Bytes& scratch, int32_t index_interval_bytes) {
  clear_indexes();
  BatchScanner scanner(*file_, 0, size_bytes_, scratch, kScanWindow);
  const Offset limit = base_offset_ + std::min<int64_t>(next_offset_ - base_offset_, int64_t{INT32_MAX} + 1);
  for (Offset floor = base_offset_;;) {
    TRY_ASSIGN(const bool more, scanner.next());
    if (!more) break;
    TRY(scanner.verify());  // retention and searches by time would trust a damaged timestamp
    TRY(scanner.check_offsets(floor, limit));
    index_batch(scanner.header(), scanner.position(), index_interval_bytes);
  }
  finish_time_index();
  return {};
}

Status Segment::replace_index_files_unless_full() {
  const Status replaced = replace_index_files();
  return replaced.code() == ErrorCode::no_space ? Status() : replaced;
}

Status Segment::replace_index_files() {
  if (indexes_loaded_ && index_files_ == FileState::unknown) {
    // In this order: an offset entry on disk means that the time entries before it are on disk too.
    TRY(disk_.replace_file(path_of(FileKind::time_index), time_index_.encode()));
    TRY(disk_.replace_file(path_of(FileKind::offset_index), offset_index_.encode()));
    offset_entries_written_ = offset_index_.size();
    time_entries_written_ = time_index_.size();
    index_files_ = FileState::prefix;
  }
  // A file that is cut and written again could lose entries in a power cut, and nothing would show that. The recovery
  // point on disk may still be beyond them, if this start could not read it.
  if (txn_loaded_ && (txn_file_ == FileState::unknown || txn_file_ == FileState::longer)) {
    TRY(disk_.replace_file(path_of(FileKind::txn_index), txn_index_.encode()));
    txn_entries_written_ = txn_index_.size();
    txn_file_ = FileState::prefix;
  }
  return {};
}

void Segment::unload_indexes() {
  if (!indexes_loaded_ || index_files_ != FileState::prefix ||
      offset_entries_written_ != offset_index_.size() || time_entries_written_ != time_index_.size()) {
    return;
  }
  offset_index_ = OffsetIndex();
  time_index_ = TimeIndex();
  indexes_loaded_ = false;
}

Status Segment::write_index(FileKind kind, FileState state, const Bytes& bytes, size_t keep_bytes,
                            std::vector<std::shared_ptr<io::File>>& files) {
  ASSERT(state != FileState::unknown);
  TRY_ASSIGN(const std::shared_ptr<io::File> file, disk_.open(path_of(kind), io::OpenMode::create));
  if (state == FileState::longer) TRY(file->truncate(keep_bytes));
  if (!bytes.empty()) TRY(file->write_at(keep_bytes, bytes));
  files.push_back(file);
  return {};
}

Status Segment::write_indexes(std::vector<std::shared_ptr<io::File>>& files) {
  ASSERT(indexes_loaded_);
  if (index_files_ == FileState::unknown) return write_txn_index(files);
  // If a write fails, the files may hold entries that are not counted. They must not outlive a truncation.
  const FileState state = std::exchange(index_files_, FileState::longer);
  const bool all = state != FileState::prefix;
  if (all || offset_entries_written_ != offset_index_.size()) {
    TRY(write_index(FileKind::offset_index, state, offset_index_.encode(offset_entries_written_),
                    offset_entries_written_ * OffsetIndex::kEntrySize, files));
  }
  if (all || time_entries_written_ != time_index_.size()) {
    TRY(write_index(FileKind::time_index, state, time_index_.encode(time_entries_written_),
                    time_entries_written_ * TimeIndex::kEntrySize, files));
  }
  offset_entries_written_ = offset_index_.size();
  time_entries_written_ = time_index_.size();
  index_files_ = FileState::prefix;
  return write_txn_index(files);
}

bool Segment::indexes_written() const {
  if (indexes_loaded_ &&
      (index_files_ != FileState::prefix || offset_entries_written_ != offset_index_.size() ||
       time_entries_written_ != time_index_.size())) {
    return false;
  }
  return !txn_loaded_ || ((txn_file_ == FileState::prefix || txn_file_ == FileState::absent) &&
                          txn_entries_written_ == txn_index_.size());
}

Status Segment::write_txn_index(std::vector<std::shared_ptr<io::File>>& files) {
  if (!txn_loaded_ || txn_file_ == FileState::unknown) return {};
  const bool clean = txn_file_ == FileState::prefix || txn_file_ == FileState::absent;
  if (clean && txn_entries_written_ == txn_index_.size()) return {};
  const FileState state = std::exchange(txn_file_, FileState::longer);  // as in write_indexes()
  TRY(write_index(FileKind::txn_index, state, txn_index_.encode(txn_entries_written_),
                  txn_entries_written_ * TxnIndex::kEntrySize, files));
  txn_entries_written_ = txn_index_.size();
  txn_file_ = FileState::prefix;
  return {};
}

Result<std::optional<Place>> Segment::locate(Offset offset, Bytes& scratch, int32_t index_interval_bytes,
                                             ReadMode mode, bool& would_block) {
  if (!indexes_loaded_) {
    if (mode == ReadMode::cached_only) {
      would_block = true;
      return std::optional<Place>();
    }
    TRY(load_indexes(scratch, index_interval_bytes, nullptr));
  }
  for (const bool last_try : {false, true}) {
    const std::optional<OffsetIndex::Entry> entry = offset_index_.floor_offset(offset - base_offset_);
    BatchScanner scanner(*file_, entry ? static_cast<uint64_t>(entry->position) : 0, size_bytes_, scratch,
                         8192, mode);
    bool check_entry = entry.has_value();
    bool rebuild = false;
    Status misplaced;                // the first batch with impossible offsets
    std::optional<uint64_t> before;  // position of the last batch that ends below `offset`
    Offset floor = base_offset_;     // the end of that one
    while (true) {
      Result<bool> more = scanner.next();
      if (scanner.would_block()) {
        would_block = true;
        return std::optional<Place>();
      }
      // A read that failed says nothing about the index.
      if (!more && more.code() != ErrorCode::corrupt &&
          more.code() != ErrorCode::unsupported_for_message_format) {
        return std::move(more).error();
      }
      if (check_entry &&
          (!more || !*more || scanner.header().last_offset() - base_offset_ != entry->relative_offset)) {
        rebuild = true;
        break;
      }
      if (!more) return std::move(more).error();
      if (std::exchange(check_entry, false)) floor = std::max(floor, scanner.header().base_offset);
      const Status placed = *more ? scanner.check_offsets(floor, next_offset_) : Status();
      if (scanner.would_block()) {
        would_block = true;
        return std::optional<Place>();
      }
      if (placed.code() == ErrorCode::corrupt) {  // the batches after this one may still be found
        if (misplaced.ok()) misplaced = placed;
        continue;
      }
      TRY(placed);
      const bool found = *more && scanner.header().last_offset() >= offset;
      if (!*more || (found && scanner.header().base_offset > offset)) TRY(misplaced);
      if (*more && !found) {
        before = scanner.position();
        continue;
      }
      std::optional<Place> place;
      if (found) place = Place{scanner.position(), scanner.header().base_offset};
      // No batch contains `offset`. Compaction leaves such gaps, but so does a damaged last offset delta in
      // the batch before.
      if (before && offset < (place ? place->offset : next_offset_)) {
        BatchScanner last(*file_, *before, size_bytes_, scratch, 8192, mode);
        TRY(last.next());
        if (!last.would_block()) TRY(last.verify());
        if (last.would_block()) {
          would_block = true;
          return std::optional<Place>();
        }
      }
      return place;
    }
    if (!rebuild || last_try) break;
    if (mode == ReadMode::cached_only) {
      would_block = true;
      return std::optional<Place>();
    }
    TRY(rebuild_indexes(scratch, index_interval_bytes));
  }
  return Error(ErrorCode::corrupt,
               fmt::format("{}: index and file do not agree about offset {}", file_->path(), offset.v));
}

uint64_t Segment::near_position(uint64_t position, uint64_t at_least, Bytes& scratch, ReadMode mode) const {
  const std::optional<OffsetIndex::Entry> entry = offset_index_.floor_position(position);
  if (!entry || static_cast<uint64_t>(entry->position) <= at_least) return at_least;
  BatchScanner probe(*file_, static_cast<uint64_t>(entry->position), size_bytes_, scratch, 512, mode);
  const Result<bool> found = probe.next();
  const bool fits = found && *found && probe.header().last_offset() - base_offset_ == entry->relative_offset;
  return fits ? static_cast<uint64_t>(entry->position) : at_least;
}

// --- transactions and timestamps ---

Result<TxnIndex*> Segment::txn_index() {
  if (!txn_loaded_) {
    TRY_ASSIGN(const std::optional<Bytes> content, read_index_file(disk_, path_of(FileKind::txn_index)));
    if (content) {
      Result<TxnIndex> parsed = TxnIndex::parse(*content, base_offset_);
      if (!parsed) {
        return Error(ErrorCode::corrupt,
                     fmt::format("{}: {}", path_of(FileKind::txn_index), parsed.error().message));
      }
      txn_index_ = std::move(*parsed);
    }
    txn_entries_written_ = txn_index_.size();
    txn_file_ = content ? FileState::prefix : FileState::absent;
    txn_loaded_ = true;
  }
  return &txn_index_;
}

Status Segment::note_aborted(const AbortedTxn& txn) {
  TRY_ASSIGN(TxnIndex* const index, txn_index());
  if (index->empty() || index->entries().back().last_offset < txn.last_offset) index->append(txn);
  return {};
}

Status Segment::truncate_txn_index(Offset offset) {
  TRY_ASSIGN(TxnIndex* const index, txn_index());
  index->truncate_to_offset(offset);
  txn_entries_written_ = std::min(txn_entries_written_, index->size());
  // Written again even if nothing was cut off: after an unclean start the disk may have more than was read.
  if (txn_file_ == FileState::prefix) txn_file_ = FileState::longer;
  return {};
}

void Segment::forget_txn_index() {
  txn_index_ = TxnIndex();
  txn_loaded_ = true;
  txn_entries_written_ = 0;
  txn_file_ = FileState::unknown;
}

const TxnIndex& Segment::correct_txn_index(TxnIndex rebuilt, Offset end) {
  rebuilt.truncate_to_offset(end);
  for (const AbortedTxn& txn : txn_index_.entries()) {
    if (txn.last_offset >= end && txn.last_offset < next_offset_) rebuilt.append(txn);
  }
  forget_txn_index();
  txn_index_ = std::move(rebuilt);
  return txn_index_;
}

void Segment::txn_file_replaced(size_t entries) {
  txn_entries_written_ = entries;
  txn_file_ = FileState::prefix;
}

// A lookup by time needs this of every segment of a log. It takes a few small reads, where the whole index
// files may have megabytes.
void Segment::find_max_timestamp(Bytes& scratch) {
  const auto times = disk_.open(path_of(FileKind::time_index), io::OpenMode::read);
  const auto offsets = disk_.open(path_of(FileKind::offset_index), io::OpenMode::read);
  if (!times || !offsets) return;
  const auto read = [](const io::File& file, uint64_t at, MutableByteView out) {
    const Result<size_t> got = file.read_at(at, out);
    return got && *got == out.size();
  };
  std::array<uint8_t, TimeIndex::kEntrySize> bytes{};
  const Result<uint64_t> size = (*times)->size();
  if (!size || *size < bytes.size() || !read(**times, *size - bytes.size(), bytes)) return;
  const TimeIndex::Entry last{load_be<int64_t>(bytes.data()), load_be<int32_t>(&bytes[8])};
  const Result<uint64_t> offsets_size = (*offsets)->size();
  const uint64_t entries = offsets_size ? *offsets_size / OffsetIndex::kEntrySize : 0;
  const MutableByteView entry = MutableByteView(bytes).first(OffsetIndex::kEntrySize);
  uint64_t below = 0;  // number of offset index entries that do not lie beyond it
  uint64_t beyond = entries;
  uint64_t position = 0;
  while (below < beyond) {
    const uint64_t middle = (below + beyond) / 2;
    if (!read(**offsets, middle * OffsetIndex::kEntrySize, entry)) return;
    if (load_be<int32_t>(entry.data()) > last.relative_offset) {
      beyond = middle;
    } else {
      below = middle + 1;
      position = load_be<uint32_t>(&entry[4]);
    }
  }
  if (!names_a_batch(last, position, scratch)) return;
  if (below < entries) {
    if (!read(**offsets, (entries - 1) * OffsetIndex::kEntrySize, entry)) return;
    position = load_be<uint32_t>(&entry[4]);
  }
  if (position >= size_bytes_ || has_later_timestamp(position, last.timestamp, scratch)) return;
  max_timestamp_ = last.timestamp;
  max_timestamp_offset_ = base_offset_ + int64_t{last.relative_offset};
  max_timestamp_known_ = true;
}

Result<int64_t> Segment::max_timestamp(Bytes& scratch, int32_t index_interval_bytes) {
  if (!max_timestamp_known_) find_max_timestamp(scratch);
  if (!max_timestamp_known_) TRY(load_indexes(scratch, index_interval_bytes, nullptr));
  ASSERT(max_timestamp_known_);
  return max_timestamp_;
}

// The time entries made up to an entry of the offset index cover all batches before it. The batches after it
// are read.
Result<int64_t> Segment::max_timestamp_below(Offset bound, Bytes& scratch, int32_t index_interval_bytes) {
  TRY_ASSIGN(int64_t greatest, max_timestamp(scratch, index_interval_bytes));
  if (next_offset_ <= bound || max_timestamp_offset_ < bound) return greatest;
  TRY(load_indexes(scratch, index_interval_bytes, nullptr));
  greatest = -1;
  uint64_t position = 0;
  if (const auto entry = offset_index_.floor_offset(bound - 1 - base_offset_)) {
    position = static_cast<uint64_t>(entry->position);
    size_t i = time_index_.size();
    while (i > 0 && time_index_.entry(i - 1).relative_offset > entry->relative_offset) --i;
    if (i > 0) greatest = time_index_.entry(i - 1).timestamp;
  }
  BatchScanner scanner(*file_, position, size_bytes_, scratch);
  while (true) {
    TRY_ASSIGN(const bool more, scanner.next());
    if (!more || scanner.header().last_offset() >= bound) return greatest;
    greatest = std::max(greatest, scanner.header().indexed_timestamp());
  }
}

// --- opening ---

void Segment::set_closed(Offset next_segment_base) {
  next_offset_ = next_segment_base;
  indexes_loaded_ = false;
  max_timestamp_known_ = false;
  txn_loaded_ = false;
  index_files_ = FileState::prefix;  // load_indexes() checks them
}

// Takes over the part of the index files below `trusted` (a relative offset). Returns the position where the
// scan continues.
Result<uint64_t> Segment::adopt_indexes(int64_t trusted, Bytes& scratch) {
  TRY_ASSIGN(const std::optional<Bytes> offsets, read_index_file(disk_, path_of(FileKind::offset_index)));
  TRY_ASSIGN(const std::optional<Bytes> times, read_index_file(disk_, path_of(FileKind::time_index)));
  if (!offsets || !times) return uint64_t{0};
  OffsetIndex offset_index = OffsetIndex::sound_prefix(*offsets, size_bytes_);
  offset_index.truncate_to_offset(trusted);
  if (offset_index.empty()) return uint64_t{0};
  const OffsetIndex::Entry last = offset_index.entries().back();
  // A time entry is never ahead of the offset entry that was made with it (the closing entry is made again).
  // So the time index is complete if all of it is valid, or if it reaches beyond the last offset entry.
  bool whole = false;
  TimeIndex time_index = TimeIndex::sound_prefix(*times, whole);
  if (!whole && (time_index.empty() || time_index.last()->relative_offset <= last.relative_offset)) {
    return uint64_t{0};
  }
  time_index.truncate_to_offset(int64_t{last.relative_offset} + 1);
  BatchScanner probe(*file_, static_cast<uint64_t>(last.position), size_bytes_, scratch, 512);
  const Result<bool> found = probe.next();
  if (!found || !*found || probe.header().last_offset() - base_offset_ != last.relative_offset)
    return uint64_t{0};
  // The last time entry gives the segment's greatest timestamp so far, by which retention goes.
  const std::optional<TimeIndex::Entry> newest = time_index.last();
  if (probe.header().indexed_timestamp() > (newest ? newest->timestamp : -1)) return uint64_t{0};
  if (newest) {
    const auto near = offset_index.floor_offset(newest->relative_offset);
    if (!names_a_batch(*newest, near ? static_cast<uint64_t>(near->position) : 0, scratch))
      return uint64_t{0};
  }
  offset_index_ = std::move(offset_index);
  time_index_ = std::move(time_index);
  offset_entries_written_ = offset_index_.size();
  time_entries_written_ = time_index_.size();
  index_files_ = FileState::longer;
  if (newest) {
    max_timestamp_ = newest->timestamp;
    max_timestamp_offset_ = base_offset_ + int64_t{newest->relative_offset};
  }
  return static_cast<uint64_t>(last.position);
}

Result<Segment::ScanResult> Segment::scan(const ScanParams& params, Bytes& scratch, LeaderEpoch epoch_before,
                                          const std::function<void(const BatchHeader&)>& each) {
  int64_t trusted = params.checksums_from > base_offset_ ? params.checksums_from - base_offset_ : 0;
  clear_indexes();
  uint64_t start = 0;
  if (params.trust_index_below && trusted > 0) {
    TRY_ASSIGN(start, adopt_indexes(trusted, scratch));
  }
  Result<ScanResult> result = walk(params, start, scratch, epoch_before, each);
  // If nothing below the recovery point is indexed, the files have no entry that must be kept. Without a recovery
  // point that is not known: this start may have failed to read a checkpoint that the next one trusts.
  const auto has_entries = [this](FileKind kind) {
    return disk_.read_file(path_of(kind), 0).code() == ErrorCode::limit_exceeded;
  };
  const bool may_be_trusted = params.checksums_from == Offset(0) &&
                              (has_entries(FileKind::time_index) || has_entries(FileKind::offset_index));
  if (index_files_ == FileState::unknown && !offset_index_.floor_offset(trusted - 1) && !may_be_trusted) {
    index_files_ = FileState::longer;
  }
  return result;
}

// A batch is accepted only when it is known what follows it. Damage in its length or offsets shows as a fault
// of the next batch, and would otherwise move the end of the log past synced records, which are then cut off.
Result<Segment::ScanResult> Segment::walk(const ScanParams& params, uint64_t start, Bytes& scratch,
                                          LeaderEpoch epoch_before,
                                          const std::function<void(const BatchHeader&)>& each) {
  const uint64_t file_bytes = size_bytes_;
  indexes_loaded_ = true;
  txn_loaded_ = false;
  size_bytes_ = start;
  next_offset_ = base_offset_;
  ScanResult result;
  result.last_epoch = epoch_before;
  std::optional<BatchHeader> last;  // at size_bytes_; not accepted yet
  bool is_last_intact = true;
  const auto accept_last = [&] {
    if (!last) return;
    result.last_epoch = std::max(result.last_epoch, last->leader_epoch);
    result.bytes_scanned += last->size;
    each(*last);
    // No entries are added to a taken-over index below the recovery point: a new offset entry could reach the
    // disk without its time entry, and the next start would trust both files.
    const bool settled = start > 0 && last->next_offset() <= params.checksums_from;
    note_appended(*last, settled ? INT32_MAX : params.index_interval_bytes);
  };
  const auto damaged_at = [&](uint64_t position, std::string_view what) {
    result.damaged = true;
    result.damage = fmt::format("{}: {} at position {}", file_->path(), what, position);
  };
  // What is wrong with a header that follows `last`; empty: nothing.
  const auto fault_of = [&](const BatchHeader& h) -> std::string_view {
    if (h.base_offset < (last ? last->next_offset() : base_offset_) || h.base_offset > params.stop_at ||
        h.last_offset() - base_offset_ > INT32_MAX)
      return "offset out of order";
    const LeaderEpoch epoch = std::max(result.last_epoch, last ? last->leader_epoch : kNoLeaderEpoch);
    const bool older_content = h.next_offset() > params.checksums_from && h.leader_epoch < epoch;
    return older_content ? "leader epoch goes backwards" : "";
  };
  // The gap before the batch at `start` is not known, but an index entry has confirmed that one.
  const auto is_last_moved = [&](Offset next) {
    return last && (start == 0 || size_bytes_ > start) && last->is_moved_up(next_offset_, next);
  };
  BatchScanner scanner(*file_, start, file_bytes, scratch, kScanWindow);
  while (!result.damaged && !result.overrun) {
    Result<bool> more = scanner.next();
    if (!more) {
      if (more.code() == ErrorCode::io_error) return std::move(more).error();
      result.damaged = true;
      result.damage = more.error().message;
      break;
    }
    if (!*more) break;
    const BatchHeader& h = scanner.header();
    const bool unsynced = h.next_offset() > params.checksums_from;
    if (is_last_moved(h.base_offset) && h.base_offset == next_offset_ + last->last_offset_delta + 1) {
      last.reset();
      damaged_at(size_bytes_, "offset out of order");
    } else if (const std::string_view fault = fault_of(h); !fault.empty()) {
      damaged_at(scanner.position(), fault);
    } else {
      // A synced batch stays in the log although it is damaged: the scrub and its readers report it.
      TRY_ASSIGN(const bool matches, scanner.crc_matches());
      if (!matches && unsynced) {
        damaged_at(scanner.position(), "checksum does not match");
      } else if (h.next_offset() > params.stop_at) {
        result.overrun = true;
      } else {
        accept_last();
        last = matches ? h : with_safe_timestamp(h, params.wall_ms);
        is_last_intact = matches;
      }
    }
  }
  if ((result.damaged || result.overrun) && last && !is_last_intact) {
    last.reset();
    result.overrun = false;
    damaged_at(size_bytes_, "checksum does not match");
  }
  if (is_last_moved(params.recorded_end)) {
    last.reset();
    result.overrun = false;
    damaged_at(size_bytes_, "offset out of order");
  }
  accept_last();
  return result;
}

Status Segment::cut_at_end() {
  TRY(file_->truncate(size_bytes_));
  return file_->sync();
}

Result<std::optional<BatchHeader>> Segment::first_header(Bytes& scratch) {
  BatchScanner scanner(*file_, 0, size_bytes_, scratch, 512);
  TRY_ASSIGN(const bool any, scanner.next());
  if (!any) return std::optional<BatchHeader>();
  return std::optional<BatchHeader>(scanner.header());
}

}  // namespace millrace::log
