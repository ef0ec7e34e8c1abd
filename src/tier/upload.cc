#include "tier/upload.h"

#include <fmt/format.h>

namespace millrace::tier {
namespace {

class Upload {
 public:
  Upload(const LeaderContext& leader, UploadKind kind, int64_t now_ms)
      : leader_(leader), kind_(kind), now_ms_(now_ms) {}

  Task<Uploaded> run() {
    if (kind_ == UploadKind::replace || kind_ == UploadKind::renew) {
      begin_again();
    } else if (const Status trimmed = co_await load_and_trim(); !trimmed) {
      if (leader_.is_tiered || !is_lost(trimmed.code())) co_return trimmed.error();
      begin_again();
    }
    if (kind_ != UploadKind::none) CO_TRY(co_await add_blocks());

    const meta::TierState& before = leader_.state;
    const bool drops_blocks = edit_.oldest() ? edit_.state() != before : !before.manifest.key.empty();
    if (bytes_ > 0 || drops_blocks || kind_ == UploadKind::replace || before.cut) {
      if (piece_.content.size() > 0) CO_TRY(co_await put_piece());
      CO_TRY(co_await store_and_commit(leader_, edit_, before.sequence + 1));
    }
    co_return Uploaded{bytes_, edit_.oldest()};
  }

 private:
  void begin_again() {
    ASSERT(!leader_.is_tiered);
    kind_ = UploadKind::replace;
    edit_ = ManifestEdit({.start = leader_.local_start, .end = leader_.local_start}, {});
    piece_.content = {};
  }

  Task<> load_and_trim() {
    const meta::TierState& before = leader_.state;
    if (leader_.is_tiered && !before.empty() && before.end < leader_.local_start) {
      co_return Error(
          ErrorCode::corrupt,
          fmt::format("the offsets {} to {} are neither on this broker nor in the object store; see "
                      "\"Missing or damaged objects\" in docs/operating/tiered-storage.md",
                      before.end.v, leader_.local_start.v - 1));
    }
    CO_TRY_ASSIGN(edit_, co_await begin_edit(leader_));
    if (before.empty()) edit_.state().start = std::max(before.start, leader_.local_start);
    co_return co_await leader_.store.read_cached([&](const WaiterRef& waiter) -> Status {
      if (before.cut && edit_.oldest()) TRY(edit_.truncate(before.end, leader_.storage, waiter));
      TRY(edit_.expire(leader_.limits, leader_.storage, waiter));
      return kind_ == UploadKind::none ? Status() : edit_.find_split_aborts(leader_.storage, waiter);
    });
  }

  Task<> add_blocks() {
    const Sizes& sizes = leader_.sizes;
    for (Offset from; (from = edit_.state().covered_end()) < leader_.stable_end;) {
      if (piece_.content.size() > 0 && piece_.content.size() + sizes.block_bytes > sizes.piece_bytes) {
        if (!takes_all_) break;
        CO_TRY(co_await put_piece());
      }
      CO_TRY_ASSIGN(const LocalBatches read, co_await leader_.read(from, sizes.block_bytes));
      // Blocks that were uploaded before a tombstone or a marker was removed would bring back what it has deleted.
      if (!leader_.is_tiered && read.horizon.removed_end > from) {
        if (kind_ != UploadKind::replace) {
          begin_again();
          continue;
        }
        if (read.removals != leader_.removals)
          co_return Error(ErrorCode::cancelled, "compaction has removed tombstones during the upload");
        takes_all_ = true;
      }
      if (read.batches.bytes.empty())
        co_return takes_all_ ? Status(ErrorCode::offset_not_available) : Status();
      add(read);
    }
    co_return {};
  }

  void add(const LocalBatches& read) {
    meta::TierState& state = edit_.state();
    if (!leader_.is_tiered && !edit_.oldest()) {
      state.begun_ms = now_ms_;
      state.begun_cleaned_end = leader_.cleaned_end;
    }
    if (read.horizon.compacted_end > state.covered_end())
      state.compacted_end = std::max(state.compacted_end, read.horizon.compacted_end);
    bytes_ += read.batches.bytes.size();
    edit_.append(read.batches, now_ms_, piece_);
  }

  NewObject new_piece() const { return {leader_.new_key(leader_.state.sequence + 1, kPieceSuffix)}; }

  Callback<> put_piece() {
    NewObject full = std::exchange(piece_, new_piece());
    return leader_.store.put(std::move(full.key), std::move(full.content));
  }

  const LeaderContext& leader_;
  UploadKind kind_;
  const int64_t now_ms_;
  // Until the seal is in the store, a new leader may need the records of the cut.
  bool takes_all_ = leader_.state.cut.has_value() || kind_ == UploadKind::renew;
  ManifestEdit edit_{leader_.state, {}};
  NewObject piece_ = new_piece();
  uint64_t bytes_ = 0;
};

}  // namespace

bool needs_refresh(const meta::TierState& backup, const CompactedLog& log, uint64_t slack_bytes,
                   int64_t now_ms, int64_t age_ms_max) {
  if (backup.empty()) return false;
  if (backup.bytes > 2 * log.bytes + slack_bytes) return true;
  // A time in the future is that of a wrong clock.
  return log.cleaned_end > backup.begun_cleaned_end && std::abs(now_ms - backup.begun_ms) >= age_ms_max;
}

Task<ManifestEdit> begin_edit(const LeaderContext& leader) {
  meta::TierState state = leader.state;
  if (state.empty()) co_return ManifestEdit(std::move(state), {});
  const auto manifest = co_await read_manifest(leader.store, leader.storage, state.manifest);
  if (manifest) co_return ManifestEdit(std::move(state), (*manifest)->extents);
  // The metadata come from an old copy of the disks, and the retention has removed everything since.
  const bool has_expired = state.max_timestamp >= 0 && state.max_timestamp < leader.limits.timestamp_min;
  if (manifest.code() != ErrorCode::not_found || !has_expired)
    co_return Error(manifest.code(), fmt::format("{} (it lists the records before offset {})",
                                                 manifest.error().message, state.end.v));
  state.start = state.end;
  co_return ManifestEdit(std::move(state), {});
}

Task<> store_and_commit(const LeaderContext& leader, ManifestEdit& edit, int64_t sequence) {
  ASSERT(sequence > leader.state.sequence);
  edit.state().sequence = sequence;
  std::vector<NewObject> objects =
      edit.finish(leader.key.topic_id, leader.key.partition, leader.is_tiered, leader.sizes.page_extents,
                  [&](std::string_view suffix) { return leader.new_key(sequence, suffix); });
  ASSERT(objects.empty() || objects.back().key == edit.state().manifest.key);
  for (NewObject& object : objects) CO_TRY(co_await leader.store.put(object.key, std::move(object.content)));
  co_return co_await leader.commit(edit.state());
}

Task<Uploaded> upload(LeaderContext leader, UploadKind kind, int64_t now_ms) {
  Upload job(leader, kind, now_ms);
  co_return co_await job.run();
}

Task<Uploaded> copy_borrowed(LeaderContext leader) {
  const int64_t sequence = leader.state.sequence + 1;
  CO_TRY_ASSIGN(ManifestEdit edit, co_await begin_edit(leader));
  std::vector<Extent*> blocks;
  CO_TRY(co_await leader.store.read_cached([&](const WaiterRef& waiter) -> Status {
    TRY_ASSIGN(blocks, edit.next_foreign_blocks(cluster_folder(leader.cluster), leader.sizes.piece_bytes,
                                                leader.storage, waiter));
    return {};
  }));
  NewObject piece{leader.new_key(sequence, kPieceSuffix)};
  for (Extent* block : blocks) {
    const Result<Slice> bytes = co_await leader.store.get(block->range);
    if (!bytes)
      co_return Error(bytes.code(), fmt::format("the object {} of the restored cluster cannot be copied: {}",
                                                block->range.key, bytes.error().message));
    block->range.key = piece.key;
    block->range.position = piece.content.size();
    piece.content.append(*bytes);
  }
  const uint64_t copied = piece.content.size();
  if (copied > 0) CO_TRY(co_await leader.store.put(piece.key, std::move(piece.content)));
  CO_TRY(co_await store_and_commit(leader, edit, sequence));
  co_return Uploaded{copied, edit.oldest()};
}

}  // namespace millrace::tier
