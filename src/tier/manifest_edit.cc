#include "tier/manifest_edit.h"

#include "base/binary/crc32c.h"
#include "record/batch_iterator.h"
#include "tier/object_names.h"

namespace millrace::tier {

// Replaces a page by its blocks.
Status ManifestEdit::unpack(size_t index, const RemoteStorage& storage, const WaiterRef& waiter) {
  TRY_ASSIGN(const auto page, storage.page(extents_[index], waiter));
  const auto place = extents_.erase(extents_.begin() + static_cast<ptrdiff_t>(index));
  extents_.insert(place, page->extents.begin(), page->extents.end());
  return {};
}

Status ManifestEdit::expire(const RetentionLimits& limits, const RemoteStorage& storage,
                            const WaiterRef& waiter) {
  state_.start = std::max(state_.start, limits.start);
  while (!extents_.empty()) {
    const Extent& first = extents_.front();
    if (limits.expires(first, state_)) {
      state_.start = std::max(state_.start, first.end);
      state_.bytes -= std::min(state_.bytes, first.bytes);
      extents_.erase(extents_.begin());
    } else if (first.is_page) {
      TRY(unpack(0, storage, waiter));
    } else {
      break;
    }
  }
  if (extents_.empty()) state_.epochs.clear();
  return {};
}

Status ManifestEdit::truncate(Offset end, const RemoteStorage& storage, const WaiterRef& waiter) {
  while (!extents_.empty() && extents_.back().end > end) {
    if (extents_.back().begin >= end) {
      extents_.pop_back();
    } else if (extents_.back().is_page) {
      TRY(unpack(extents_.size() - 1, storage, waiter));
    } else {
      extents_.back().end = end;
    }
  }
  state_.start = std::min(state_.start, end);
  state_.end = std::min(state_.end, end);
  state_.bytes = Extent::spanning(extents_).bytes;
  std::erase_if(state_.epochs, [&](const auto& epoch) { return epoch.start >= end; });
  return {};
}

Status ManifestEdit::find_split_aborts(const RemoteStorage& storage, const WaiterRef& waiter) {
  if (extents_.empty() || extents_.back().last_abort < extents_.back().end) return {};
  const auto found = RemoteLog(storage, state_, extents_.back().end, waiter).split_aborts();
  if (!found) return is_lost(found.code()) ? Status() : found.error();
  split_aborts_ = *found;
  return {};
}

void ManifestEdit::append(const Batches& batches, int64_t now_ms, NewObject& piece) {
  if (state_.history.end != state_.covered_end()) state_.history = {.begin = state_.covered_end()};
  std::vector<log::AbortedTxn> aborted = overlapping_aborts(batches, split_aborts_);
  Bytes trailer = Block::encode_trailer(aborted);
  Extent extent{
      .range = {piece.key, piece.content.size(), static_cast<uint32_t>(batches.bytes.size() + trailer.size()),
                crc32c(trailer, crc32c(batches.bytes.view()))},
      .begin = state_.covered_end(),
      .bytes = batches.bytes.size(),
      .history = state_.history};
  state_.history = extend_history(state_.history, batches.bytes.view());
  record::BatchIterator all(batches.bytes.view());
  for (auto batch = all.next(); batch && *batch; batch = all.next()) {
    const auto header = log::BatchHeader::of(**batch);
    const int64_t timestamp = header.indexed_timestamp();
    extent.end = header.next_offset();
    extent.max_timestamp = std::max(extent.max_timestamp, timestamp);
    if (!header.is_control()) extent.max_data_timestamp = std::max(extent.max_data_timestamp, timestamp);
    extent.retention_timestamp = std::max(extent.retention_timestamp, timestamp < 0 ? now_ms : timestamp);
    if (state_.epochs.empty() || state_.epochs.back().epoch < header.leader_epoch)
      state_.epochs.push_back({header.leader_epoch, header.base_offset});
    if (state_.epochs.size() > meta::TierState::kEpochsMax) state_.epochs.erase(state_.epochs.begin());
  }
  for (const log::AbortedTxn& txn : aborted) extent.last_abort = std::max(extent.last_abort, txn.last_offset);
  split_aborts_ = split_at(std::move(aborted), extent.end);
  state_.end = extent.end;
  extents_.push_back(std::move(extent));
  piece.content.append(batches.bytes);
  piece.content.append(Slice(std::move(trailer)));
}

Result<std::vector<Extent*>> ManifestEdit::next_foreign_blocks(std::string_view own, size_t bytes_max,
                                                               const RemoteStorage& storage,
                                                               const WaiterRef& waiter) {
  meta::Borrowed& borrowed = state_.borrowed;
  auto next = std::ranges::upper_bound(extents_, borrowed.copied_end, {}, &Extent::end);
  if (next != extents_.end() && next->is_page) {
    TRY(unpack(static_cast<size_t>(next - extents_.begin()), storage, waiter));
    next = std::ranges::upper_bound(extents_, borrowed.copied_end, {}, &Extent::end);
  }
  std::vector<Extent*> blocks;
  for (size_t bytes = 0;
       next != extents_.end() && !next->is_page && (bytes == 0 || bytes + next->range.size <= bytes_max);
       ++next) {
    if (next->range.key.starts_with(own)) continue;
    blocks.push_back(&*next);
    bytes += next->range.size;
  }
  borrowed.copied_end = next == extents_.end() ? borrowed.end : std::min(next->begin, borrowed.end);
  return blocks;
}

std::vector<NewObject> ManifestEdit::finish(const Uuid& topic_id, PartitionId partition, bool is_tiered,
                                            size_t page_extents,
                                            const std::function<std::string(std::string_view)>& new_key) {
  std::vector<NewObject> objects;
  const auto add = [&](std::string_view suffix, const Manifest& list) {
    const Slice bytes(list.encode());
    objects.push_back({new_key(suffix), Payload(bytes)});
    return meta::ObjectRange{objects.back().key, 0, static_cast<uint32_t>(bytes.size()),
                             crc32c(bytes.view())};
  };
  const Extent all = Extent::spanning(extents_);
  state_.bytes = all.bytes;
  state_.max_timestamp = all.max_timestamp;
  state_.manifest = {};
  state_.cut.reset();
  if (extents_.empty() || all.begin >= state_.borrowed.end) state_.borrowed = {};
  if (extents_.empty()) return objects;

  // The first block stays in the manifest, where it shows when retention has work to do.
  std::vector<Extent> packed;
  size_t loose = 0;
  for (Extent& extent : extents_) {
    loose = extent.is_page || packed.empty() ? 0 : loose + 1;
    packed.push_back(std::move(extent));
    if (loose < page_extents) continue;
    const auto first = packed.end() - static_cast<ptrdiff_t>(std::exchange(loose, 0));
    const Manifest page{{first, packed.end()}};
    packed.erase(first, packed.end());
    packed.emplace_back(Extent::spanning(page.extents)).range = add(kPageSuffix, page);
  }
  extents_ = std::move(packed);
  state_.manifest =
      add(kManifestSuffix, {extents_, meta::TierRecord{topic_id, partition, state_}, is_tiered});
  return objects;
}

}  // namespace millrace::tier
