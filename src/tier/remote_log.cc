#include "tier/remote_log.h"

#include <fmt/format.h>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"
#include "record/batch_iterator.h"

namespace millrace::tier {
namespace {

constexpr size_t kManifestCacheBytes = 32 << 20;
constexpr int64_t kManifestProtectedMs = 200;
constexpr int64_t kBlockProtectedMs = 2'000;
// For a reader that has already used a block that was read ahead. Any other gets one, because it may want only a sample.
constexpr size_t kBlocksAhead = 8;

Error not_listed(Offset offset) {
  return Error(ErrorCode::corrupt, fmt::format("the manifest does not list offset {}", offset.v));
}

Result<Extent> extent_at(const Manifest& list, Offset offset) {
  const auto found = std::ranges::upper_bound(list.extents, offset, {}, &Extent::end);
  if (found == list.extents.end() || found->begin > offset) return not_listed(offset);
  return *found;
}

}  // namespace

meta::TierHistory extend_history(meta::TierHistory history, ByteView batches) {
  record::BatchIterator all(batches);
  for (auto batch = all.next(); batch && *batch; batch = all.next()) {
    uint8_t link[sizeof(int64_t) + sizeof(uint32_t)];
    store_be(link, (*batch)->base_offset().v);
    store_be(link + sizeof(int64_t), (*batch)->crc());
    history = {history.begin, (*batch)->next_offset(), crc32c(link, history.crc), (*batch)->crc()};
  }
  return history;
}

RemoteStorage::RemoteStorage(io::ObjectStore& objects, const io::Clock& clock, size_t cache_bytes,
                             const OnReadError& on_error)
    : store(objects),
      blocks(new RangeCache<Block>(objects, clock, {cache_bytes, kBlockProtectedMs, on_error})),
      manifests(
          new RangeCache<Manifest>(objects, clock, {kManifestCacheBytes, kManifestProtectedMs, on_error})) {}

Result<std::shared_ptr<const Manifest>> RemoteStorage::page(const Extent& extent,
                                                            const WaiterRef& waiter) const {
  TRY_ASSIGN(auto list, manifests->get(extent.range, waiter));
  if (list->record || list->extents.front().begin != extent.begin || list->extents.back().end != extent.end)
    return Error(ErrorCode::corrupt, extent.range.key + " is not the page that its manifest describes");
  return list;
}

// The operator gives up a lost object by deleting the records before the offset in the error. Until its first upload, a branch can have
// objects that reach beyond the borrowed records, where it has records of its own.
Error RemoteLog::report_loss(const Error& why, const meta::ObjectRange& range, Offset range_end) const {
  const Offset end = std::min(range_end, std::max(state_.end, end_));
  const Error lost(why.code, fmt::format("{} (this affects records before offset {})", why.message, end.v));
  storage_.blocks->report(range, lost);
  return lost;
}

Result<std::shared_ptr<const Manifest>> RemoteLog::manifest() const {
  auto root = storage_.manifests->get(state_.manifest, waiter_);
  if (is_lost(root.code())) return report_loss(root.error(), state_.manifest, state_.end);
  return root;
}

Result<Extent> RemoteLog::block_at(Offset offset) const {
  TRY_ASSIGN(const auto root, manifest());
  TRY_ASSIGN(Extent extent, extent_at(*root, offset));
  if (!extent.is_page) return extent;
  const auto page = storage_.page(extent, waiter_);
  if (is_lost(page.code())) return report_loss(page.error(), extent.range, extent.end);
  TRY(page);
  return extent_at(**page, offset);
}

Result<Batches> RemoteLog::read(Offset from, size_t bytes_max, bool at_least_one) const {
  TRY_ASSIGN(const Extent extent, block_at(from));
  const auto cached = storage_.blocks->get(extent.range, waiter_);
  if (is_lost(cached.code())) return report_loss(cached.error(), extent.range, extent.end);
  TRY_ASSIGN(const auto block, cached);
  const Offset to = std::min(extent.end, end_);
  Offset next;
  Batches batches = block->read(from, to, bytes_max, at_least_one, next);
  if (batches.bytes.empty() && at_least_one) return not_listed(from);

  size_t ahead = storage_.blocks->was_read_ahead(extent.range) ? kBlocksAhead : 1;
  if (next >= to) storage_.blocks->release(extent.range);
  for (Offset at = to; ahead > 0 && at < end_; --ahead) {
    const Result<Extent> following = block_at(at);
    if (!following) break;  // the read of that block will meet the error again
    storage_.blocks->read_ahead(following->range, waiter_->loop);
    at = following->end;
  }
  return batches;
}

Result<meta::TierHistory> RemoteLog::history() const {
  TRY_ASSIGN(const Extent extent, block_at(end_ - 1));
  TRY_ASSIGN(const auto block, storage_.blocks->get(extent.range, waiter_));
  Offset next;
  return extend_history(extent.history, block->read(Offset(0), end_, SIZE_MAX, true, next).bytes.view());
}

Result<std::vector<log::AbortedTxn>> RemoteLog::split_aborts() const {
  TRY_ASSIGN(const Extent extent, block_at(end_ - 1));
  TRY_ASSIGN(const auto block, storage_.blocks->get(extent.range, waiter_));
  Offset next;
  const Batches last = block->read(end_ - 1, end_, 1, true, next);
  storage_.blocks->release(extent.range);
  return split_at(last.aborted, end_);
}

Result<std::optional<Extent>> RemoteLog::first_page_from(Offset offset) const {
  TRY_ASSIGN(const auto root, manifest());
  for (const Extent& extent : root->extents) {
    if (extent.is_page && std::max(extent.begin, offset) < std::min(extent.end, end_))
      return std::optional(extent);
  }
  return std::optional<Extent>();
}

Result<std::vector<Extent>> RemoteLog::adjacent_blocks(Offset offset, size_t bytes_max) const {
  std::vector<Extent> blocks;
  for (size_t bytes = 0; offset < end_; offset = blocks.back().end) {
    TRY_ASSIGN(Extent block, block_at(offset));
    const bool follows = blocks.empty() || (block.range.key == blocks[0].range.key &&
                                            block.range.position == blocks[0].range.position + bytes &&
                                            bytes + block.range.size <= bytes_max);
    if (!follows) break;
    bytes += block.range.size;
    blocks.push_back(std::move(block));
  }
  return blocks;
}

// Visits the batches of the blocks that `wanted` accepts. A page that it rejects is not read.
Status RemoteLog::scan(const Manifest& list, const Filter& wanted, const BatchVisitor& visit) const {
  for (const Extent& extent : list.extents) {
    if (extent.end <= state_.start || extent.begin >= end_ || !wanted(extent)) continue;
    if (extent.is_page) {
      TRY_ASSIGN(const auto page, storage_.page(extent, waiter_));
      TRY(scan(*page, wanted, visit));
      continue;
    }
    TRY_ASSIGN(const auto block, storage_.blocks->get(extent.range, waiter_));
    Offset next;
    const Batches all =
        block->read(std::max(extent.begin, state_.start), std::min(extent.end, end_), SIZE_MAX, true, next);
    record::BatchIterator batches(all.bytes.view());
    for (auto batch = batches.next(); batch && *batch; batch = batches.next())
      visit(log::BatchHeader::of(**batch), (*batch)->bytes());
    // A search that needs a second block reads the partly deleted one again.
    if (extent.begin >= state_.start) storage_.blocks->release(extent.range);
  }
  return {};
}

Result<std::vector<Bytes>> RemoteLog::first_batches_since(int64_t timestamp, bool only_data) const {
  std::vector<Bytes> found;
  if (state_.end < end_) return not_listed(state_.end);
  if (timestamp > state_.max_timestamp) return found;
  bool is_complete = false;
  const auto wanted = [&](const Extent& extent) {
    return !is_complete && (only_data ? extent.max_data_timestamp : extent.max_timestamp) >= timestamp;
  };
  TRY_ASSIGN(const auto root, manifest());
  TRY(scan(*root, wanted, [&](const log::BatchHeader& header, ByteView batch) {
    if (is_complete || header.indexed_timestamp() < timestamp || (only_data && header.is_control())) return;
    found.push_back(to_bytes(batch));
    is_complete = header.base_offset >= state_.start;
  }));
  return found;
}

Result<int64_t> RemoteLog::max_data_timestamp() const {
  int64_t greatest = -1;
  const auto counts_partly = [&](const Extent& extent) {
    if (extent.begin >= state_.start && extent.end <= end_)
      greatest = std::max(greatest, extent.max_data_timestamp);
    return extent.max_data_timestamp > greatest;
  };
  TRY_ASSIGN(const auto root, manifest());
  TRY(scan(*root, counts_partly, [&](const log::BatchHeader& header, ByteView) {
    if (!header.is_control()) greatest = std::max(greatest, header.indexed_timestamp());
  }));
  return greatest;
}

}  // namespace millrace::tier
