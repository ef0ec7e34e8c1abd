// Iterates over the batches in a byte range: a produce record set (exactly one batch), a fetch response or a
// piece of a segment (many batches, the last one possibly cut off).
#pragma once

#include <optional>

#include "record/batch.h"

namespace millrace::record {

class BatchIterator {
 public:
  explicit BatchIterator(ByteView range) : range_(range) {}

  /// The next whole batch; nullopt at the end of the range or before an incomplete last batch. Errors: as
  /// BatchView::parse(); the iterator then stays at the refused batch. The CRC is not checked.
  Result<std::optional<BatchView>> next();

  /// Total size of the batches returned so far.
  size_t position() const { return position_; }
  /// After next() returned nullopt: size of an incomplete batch at the end, 0 if there is none.
  size_t torn_bytes() const { return range_.size() - position_; }
  /// The full size of the incomplete batch according to its length field; 0 if the length field is incomplete
  /// too.
  size_t torn_batch_size() const { return BatchView::size_of(range_.subspan(position_)); }

 private:
  ByteView range_;
  size_t position_ = 0;
};

/// The one batch that a produce record set must hold. The errors are meant for the client: invalid_record (no
/// batch, several batches, magic other than 2), corrupt_message (sizes that do not agree). Does not check
/// other fields.
Result<BatchView> single_batch(ByteView record_set);

}  // namespace millrace::record
