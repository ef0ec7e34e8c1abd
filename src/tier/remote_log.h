// Reads the records of one partition from the object store. All functions can fail with kPending (range_cache.h), with
// corrupt, and with the errors of the store. None of them skips a record that it cannot read.
#pragma once

#include "log/segment/batch_header.h"
#include "tier/block.h"
#include "tier/manifest.h"
#include "tier/range_cache.h"

namespace millrace::tier {

/// One broker's access to its object store. Thread-safe.
struct RemoteStorage {
  /// `on_error`: see RangeCache::Options.
  RemoteStorage(io::ObjectStore& objects, const io::Clock& clock, size_t cache_bytes,
                const OnReadError& on_error);

  /// The blocks that the page `extent` lists.
  Result<std::shared_ptr<const Manifest>> page(const Extent& extent, const WaiterRef& waiter) const;

  io::ObjectStore& store;
  const std::shared_ptr<RangeCache<Block>> blocks;
  const std::shared_ptr<RangeCache<Manifest>> manifests;
};

/// `batches` are whole.
meta::TierHistory extend_history(meta::TierHistory history, ByteView batches);

class RemoteLog {
 public:
  /// The records of `state` below `end`. The object must not outlive its arguments.
  RemoteLog(const RemoteStorage& storage, const meta::TierState& state, Offset end, const WaiterRef& waiter)
      : storage_(storage), state_(state), end_(end), waiter_(waiter) {}

  /// As Block::read(), from one block. Starts to download the blocks that follow it.
  Result<Batches> read(Offset from, size_t bytes_max, bool at_least_one) const;
  /// The first batch with a timestamp of at least `timestamp`, if there is one. If the log start lies within that batch,
  /// the result also has the next such batch. `only_data` leaves out transaction markers.
  Result<std::vector<Bytes>> first_batches_since(int64_t timestamp, bool only_data) const;
  /// The greatest timestamp of a batch that is no transaction marker; -1 if there is none.
  Result<int64_t> max_data_timestamp() const;
  /// The history up to the batch that has the last of these records. Reads one block.
  Result<meta::TierHistory> history() const;
  /// The aborted transactions that have some of these records, but whose marker follows them. Reads one block.
  Result<std::vector<log::AbortedTxn>> split_aborts() const;
  /// The first page that lists some of these records from `offset` on, if there is one. Does not read it.
  Result<std::optional<Extent>> first_page_from(Offset offset) const;
  /// The block that has `offset`, and those of these records that follow it in its piece, up to `bytes_max`. Reads no block.
  Result<std::vector<Extent>> adjacent_blocks(Offset offset, size_t bytes_max) const;

 private:
  using Filter = std::function<bool(const Extent&)>;
  using BatchVisitor = std::function<void(const log::BatchHeader&, ByteView)>;

  Error report_loss(const Error& why, const meta::ObjectRange& range, Offset range_end) const;
  Result<std::shared_ptr<const Manifest>> manifest() const;
  Result<Extent> block_at(Offset offset) const;
  Status scan(const Manifest& list, const Filter& wanted, const BatchVisitor& visit) const;

  const RemoteStorage& storage_;
  const meta::TierState& state_;
  const Offset end_;
  const WaiterRef& waiter_;
};

}  // namespace millrace::tier
