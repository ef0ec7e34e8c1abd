#include "log/producers/producer_history.h"

#include <algorithm>
#include <unordered_map>

#include "log/log_directory.h"
#include "log/segment/file_names.h"
#include "log/segment/segment_list.h"
#include "record/control_batch.h"

namespace millrace::log {

namespace {

constexpr size_t kReplayWindow = 256 * 1024;
constexpr uint64_t kRecallBytes = 1u << 20;  // searched before a snapshot, see recall_in_flight()

Result<std::optional<AbortedTxn>> apply_scanned(ProducerState& state, BatchScanner& scanner,
                                                int64_t mono_ms) {
  const BatchHeader header = scanner.header();
  // One flipped bit could turn an abort into a commit, or a marker into data whose transaction never ends.
  if (header.has_producer()) TRY(scanner.verify());
  ByteView bytes;
  if (header.is_control() && header.has_producer()) {
    TRY_ASSIGN(bytes, scanner.bytes());
  }
  return apply_batch(state, header, bytes, mono_ms);
}

}  // namespace

std::optional<AbortedTxn> apply_batch(ProducerState& state, const BatchHeader& header, ByteView batch,
                                      int64_t mono_ms) {
  if (header.is_seal()) state.clear();
  if (!header.has_producer()) return std::nullopt;
  if (!header.is_control()) {
    state.apply_data(header, mono_ms);
    return std::nullopt;
  }
  const Result<record::BatchView> view = record::BatchView::parse(batch);
  if (!view) return std::nullopt;
  const Result<record::EndTransactionMarker> marker = record::read_marker(*view);
  if (!marker) return std::nullopt;  // a control batch that ends no transaction
  const std::optional<CompletedTxn> completed =
      state.apply_marker(header, !marker->commit, marker->coordinator_epoch, mono_ms);
  if (!completed || !completed->aborted) return std::nullopt;
  return AbortedTxn{.producer_id = completed->producer_id,
                    .first_offset = completed->first_offset,
                    .last_offset = completed->last_offset,
                    .last_stable_offset = state.last_stable_offset_after(*completed)};
}

Offset ProducerHistory::last_stable_offset(Offset high_watermark) const {
  const std::optional<Offset> unstable = state_.first_unstable_offset(high_watermark);
  return unstable ? std::min(*unstable, high_watermark) : high_watermark;
}

size_t ProducerHistory::expire_producers(Now now) {
  return state_.expire(now.mono_ms, config_.producer_id_expiration_ms);
}

// --- snapshots ---

std::string ProducerHistory::snapshot_path(Offset at) const {
  return io::join_path(files_.path(), file_name(at, FileKind::snapshot));
}

Result<Bytes> ProducerHistory::read_snapshot(Offset at) const {
  return files_.disk().read_file(snapshot_path(at), kSnapshotBytesMax);
}

std::optional<ProducerState> ProducerHistory::load_snapshot(Offset at, int64_t mono_ms) const {
  if (!has_snapshot_at(at)) return std::nullopt;
  ProducerState state(config_.producer_ids_max);
  const Result<Bytes> content = read_snapshot(at);
  if (!content || !state.load_snapshot(*content, mono_ms)) return std::nullopt;
  return state;
}

void ProducerHistory::note_snapshot(Offset at) {
  const auto place = std::lower_bound(snapshots_.begin(), snapshots_.end(), at);
  if (place == snapshots_.end() || *place != at) snapshots_.insert(place, at);
}

bool ProducerHistory::has_snapshot_at(Offset at) const {
  return std::binary_search(snapshots_.begin(), snapshots_.end(), at);
}

bool ProducerHistory::has_snapshot_at_end() const {
  return !snapshots_.empty() && snapshots_.back() == segments_.log_end_offset();
}

// An existing snapshot at this offset has the same content, and is on disk or part of the next sync.
Status ProducerHistory::write_snapshot() {
  if (has_snapshot_at_end()) return {};
  // This segment needs the snapshot at its beginning, the newest one and, until that is on disk, the one
  // before it.
  const Offset before = snapshots_.empty() ? Offset(0) : snapshots_.back();
  TRY(write_snapshot_of(state_, segments_.log_end_offset()));
  remove_snapshots(segments_.active().base_offset() + 1, before);
  return {};
}

Status ProducerHistory::write_snapshot_of(const ProducerState& state, Offset at) {
  const std::string path = snapshot_path(at);
  TRY_ASSIGN(const std::shared_ptr<io::File> file, files_.disk().open(path, io::OpenMode::create));
  // Writing the same bytes over an existing snapshot needs no free space, and cannot tear it.
  const Bytes content = state.encode_snapshot();
  Status written = file->write_at(0, content);
  if (written.ok()) written = file->truncate(content.size());
  if (!written.ok()) {
    std::erase(snapshots_, at);
    (void)files_.disk().remove(path);  // an incomplete snapshot would count as damage
    files_.note_names_changed();
    return written;
  }
  files_.unsynced().push_back(file);
  files_.note_names_changed();
  note_snapshot(at);
  return {};
}

void ProducerHistory::remove_snapshots(Offset from, Offset below) {
  std::erase_if(snapshots_, [&](Offset at) {
    if (at < from || at >= below) return false;
    // If this fails, the next open removes the file.
    (void)files_.disk().remove(snapshot_path(at));
    files_.note_names_changed();
    return true;
  });
}

// The previous process may have written snapshots without syncing them. Later recovery points rely on the
// last one, and truncation relies on the one at the log's beginning. Those between them stay, so that
// retention need not replay each segment that it deletes. It syncs them before it relies on them.
Status ProducerHistory::sync_snapshots() {
  if (snapshots_.empty()) return {};
  const Offset used = snapshots_.back();
  const Offset front = segments_.front().base_offset();
  for (const Offset at : std::vector(snapshots_)) {
    const Result<Bytes> content = read_snapshot(at);
    const bool sound = content && ProducerState::decode_snapshot(*content);
    if (!sound && at != used) {
      remove_snapshots(at, at + 1);
      continue;
    }
    if (at > front && at < used) continue;
    TRY_ASSIGN(std::shared_ptr<io::File> file, files_.disk().open(snapshot_path(at), io::OpenMode::write));
    // After a failed sync the page cache shows bytes that no later sync writes. So they are written again.
    if (sound) TRY(file->write_at(0, *content));
    files_.unsynced().push_back(std::move(file));
  }
  return {};
}

// --- replay ---

// Loads the newest usable snapshot at or below `snapshot_max`, then replays every batch from there to the
// end. Later snapshots are removed, because they may contain batches that were cut off. Snapshots below the
// first segment are removed too: the batches between them and the segment are unknown, and a producer without
// any state may continue.
Status ProducerHistory::rebuild(Offset snapshot_max, int64_t mono_ms, RecoveryStats* stats) {
  remove_snapshots(snapshot_max + 1, Offset(INT64_MAX));
  remove_snapshots(Offset(0), segments_.front().base_offset());
  state_.clear();
  Offset from = segments_.front().base_offset();
  while (!snapshots_.empty()) {
    const Offset at = snapshots_.back();
    Result<Bytes> content = read_snapshot(at);
    Status loaded = content ? state_.load_snapshot(*content, mono_ms) : Status(content.error());
    if (loaded) {
      from = std::max(from, at);
      if (stats != nullptr) stats->snapshot_used = at;
      break;
    }
    if (loaded.code() == ErrorCode::io_error) return loaded;
    files_.trace().warn("{}: snapshot at {} is unusable: {}", files_.path(), at.v, loaded.error().message);
    remove_snapshots(at, at + 1);
  }
  if (from > segments_.front().base_offset()) recall_in_flight(from, mono_ms);
  // The replay adds aborted transactions to these indexes. One that a power failure left damaged is rebuilt
  // first.
  for (size_t i = segments_.index_of(from); i < segments_.size(); ++i) TRY(txn_index_of(i));
  return replay(
      state_, from, Offset(INT64_MAX), mono_ms,
      [](Segment& segment, const AbortedTxn& txn) { return segment.note_aborted(txn); }, stats);
}

// A snapshot has only the last batch of each producer. But a producer may have up to five batches in flight
// that were appended and not answered, and it sends them again to a broker that has just started and become
// leader. So the earlier batches are read from the log, at most kRecallBytes back; small segments before the
// last one are included. Batches that cannot be read stay unknown.
void ProducerHistory::recall_in_flight(Offset end, int64_t mono_ms) {
  if (state_.size() == 0) return;
  const size_t last = segments_.index_of(end - 1);
  if (segments_[last].empty()) return;
  bool would_block = false;
  const Result<std::optional<Place>> place =
      segments_.locate(last, end - 1, ReadMode::may_block, would_block);
  if (!place || !*place) return;
  uint64_t reach = (*place)->position;
  uint64_t begin = 0;
  size_t first = last;
  if (reach > kRecallBytes) {
    const auto entry = segments_[last].offset_index().floor_position(reach - kRecallBytes);
    if (entry) begin = static_cast<uint64_t>(entry->position);
  }
  while (first > 0 && reach + segments_[first - 1].size_bytes() <= kRecallBytes)
    reach += segments_[--first].size_bytes();
  std::unordered_map<ProducerId, std::vector<BatchHeader>> recent;
  for (size_t i = first; i <= last; ++i) {
    const Segment& segment = segments_[i];
    BatchScanner scanner(*segment.file(), i == last ? begin : 0, segment.size_bytes(), segments_.scratch(),
                         kReplayWindow);
    while (true) {
      const Result<bool> more = scanner.next();
      if (!more || !*more || scanner.header().base_offset >= end) break;
      const BatchHeader& h = scanner.header();
      if (h.is_seal()) recent.clear();
      if (!h.has_producer() || h.is_control() || h.base_sequence < 0) continue;
      const ProducerEntry* known = state_.find(h.producer_id);
      if (known == nullptr || known->in_transaction() || h.is_transactional()) continue;
      // With a damaged sequence number, a new batch could be taken for a retry and dropped.
      if (known->epoch != h.producer_epoch || !scanner.verify().ok()) continue;
      std::vector<BatchHeader>& batches = recent[h.producer_id];
      if (batches.size() == kProducerBatchesKept) batches.erase(batches.begin());
      batches.push_back(h);
    }
  }
  for (const auto& [id, batches] : recent) {
    const ProducerEntry* known = state_.find(id);
    if (known->batch_count == 0 || batches.back().last_sequence() != known->last_sequence()) continue;
    for (const BatchHeader& h : batches) state_.apply_data(h, mono_ms);
  }
}

// Returns the offset of the newest usable snapshot in [from, to], or `from` if there is none.
Offset ProducerHistory::load_newest_snapshot(ProducerState& state, Offset from, Offset to,
                                             int64_t mono_ms) const {
  for (auto known = snapshots_.rbegin(); known != snapshots_.rend(); ++known) {
    if (*known > to || *known < from) continue;
    const Result<Bytes> content = read_snapshot(*known);
    if (content && state.load_snapshot(*content, mono_ms)) return *known;
  }
  return from;
}

Result<ProducerState> ProducerHistory::producers_at(Offset at, int64_t mono_ms) {
  const ScratchGuard guard(segments_.scratch());
  ProducerState state(config_.producer_ids_max);
  const Offset from = load_newest_snapshot(state, segments_.front().base_offset(), at, mono_ms);
  const auto ignore = [](Segment&, const AbortedTxn&) { return Status(); };
  TRY(replay(state, from, at, mono_ms, ignore, nullptr));
  return state;
}

Result<ProducerState> ProducerHistory::producers_of_unloaded(std::span<const Offset> bases, Offset end,
                                                             Offset recovery_point, int64_t mono_ms) {
  ProducerState state(config_.producer_ids_max);
  const Result<Bytes> known = read_snapshot(end);
  if (known && state.load_snapshot(*known, mono_ms)) return state;
  const Offset from =
      load_newest_snapshot(state, bases.front(), std::clamp(recovery_point, bases.front(), end), mono_ms);
  for (size_t i = 0; i < bases.size(); ++i) {
    const Offset next = i + 1 < bases.size() ? bases[i + 1] : end;
    if (next > from) TRY(replay_file(state, bases[i], from, next, mono_ms));
  }
  return state;
}

// A sync of an existing file would not do, because after a failed sync the page cache shows bytes that no later sync writes.
Status ProducerHistory::replace_snapshot(const ProducerState& state, Offset at) {
  TRY(files_.disk().replace_file(snapshot_path(at), state.encode_snapshot()));
  note_snapshot(at);
  return {};
}

Status ProducerHistory::replay_file(ProducerState& state, Offset base, Offset from, Offset end,
                                    int64_t mono_ms) {
  const std::string path = io::join_path(files_.path(), file_name(base, FileKind::log));
  TRY_ASSIGN(const std::shared_ptr<io::File> file, files_.disk().open(path, io::OpenMode::read));
  TRY_ASSIGN(const uint64_t size, file->size());
  BatchScanner scanner(*file, 0, size, segments_.scratch(), kReplayWindow);
  for (Offset next = base; next < end;) {
    TRY_ASSIGN(const bool more, scanner.next());
    if (!more) return Error(ErrorCode::corrupt, fmt::format("{} ends before offset {}", path, end.v));
    TRY(scanner.check_offsets(next, end));
    if (scanner.header().base_offset >= from) TRY(apply_scanned(state, scanner, mono_ms));
  }
  return {};
}

Result<TxnIndex*> ProducerHistory::txn_index_of(size_t segment) {
  Result<TxnIndex*> index = segments_[segment].txn_index();
  if (index || index.code() != ErrorCode::corrupt) return index;
  files_.trace().warn("{}; the index is rebuilt", index.error().message);
  return rebuild_txn_index(segment);
}

// Replays the batches since the last snapshot before the segment.
Result<TxnIndex*> ProducerHistory::rebuild_txn_index(size_t segment) {
  Segment& s = segments_[segment];
  s.forget_txn_index();
  ProducerState state(config_.producer_ids_max);
  Offset from = segments_.front().base_offset();
  for (auto at = snapshots_.rbegin(); at != snapshots_.rend(); ++at) {
    if (*at > s.base_offset()) continue;
    const Result<Bytes> content = read_snapshot(*at);
    if (!content || !state.load_snapshot(*content, 0)) continue;
    from = std::max(from, *at);
    break;
  }
  TRY(replay(
      state, from, s.next_offset(), 0,
      [&s](Segment& in, const AbortedTxn& txn) { return &in == &s ? in.note_aborted(txn) : Status(); },
      nullptr));
  return s.txn_index();
}

Status ProducerHistory::replay(ProducerState& state, Offset from, Offset to, int64_t mono_ms,
                               const std::function<Status(Segment&, const AbortedTxn&)>& on_aborted,
                               RecoveryStats* stats) {
  for (size_t i = segments_.index_of(from); i < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    const Offset start = std::max(from, segment.base_offset());
    if (start >= to) break;
    if (segment.empty() || start >= segment.next_offset()) continue;
    bool would_block = false;
    TRY_ASSIGN(const std::optional<Place> place,
               segments_.locate(i, start, ReadMode::may_block, would_block));
    if (!place) continue;
    BatchScanner scanner(*segment.file(), place->position, segment.size_bytes(), segments_.scratch(),
                         kReplayWindow);
    for (Offset next = place->offset; next < to;) {
      TRY_ASSIGN(const bool more, scanner.next());
      if (more) TRY(scanner.check_offsets(next, segment.next_offset()));
      if (!more || scanner.header().base_offset >= to) break;
      TRY_ASSIGN(const std::optional<AbortedTxn> aborted, apply_scanned(state, scanner, mono_ms));
      if (aborted) TRY(on_aborted(segment, *aborted));
      if (stats != nullptr) ++stats->batches_replayed;
    }
  }
  return {};
}

}  // namespace millrace::log
