// A block is what one GET reads: consecutive batches, and the aborted transactions that overlap them. Only records below
// the last stable offset are uploaded, so that list is final. A piece is an object of several blocks. Big-endian:
//
//   batches, as in a segment | for each transaction: producer id i64, first offset i64, marker's offset i64 | count u32
#pragma once

#include <vector>

#include "base/bytes.h"
#include "log/segment/txn_index.h"

namespace millrace::tier {

/// Whole batches, and the aborted transactions that overlap them.
struct Batches {
  Slice bytes{};
  std::vector<log::AbortedTxn> aborted{};
  size_t block_bytes = 0;  ///< from a Block: so much memory stays in use while `bytes` exist
};

/// Those of `aborted` that have records below `end`, but not their marker.
std::vector<log::AbortedTxn> split_at(std::vector<log::AbortedTxn> aborted, Offset end);

/// All aborted transactions that overlap `batches`. A read of the local log may list only those that have records among the
/// batches, so `split` are those that began earlier. Where the batches contradict `split`, as after an unclean election, they decide.
std::vector<log::AbortedTxn> overlapping_aborts(const Batches& batches,
                                                const std::vector<log::AbortedTxn>& split);

class Block {
 public:
  /// The bytes that follow the batches.
  static Bytes encode_trailer(const std::vector<log::AbortedTxn>& aborted);
  /// The caller has verified the checksum of `bytes`. Error: corrupt.
  static Result<Block> decode(const Slice& bytes);

  /// The batches that overlap [from, to), as far as they fit. `at_least_one`: the first may exceed `bytes_max`.
  /// Sets `next` to the offset after them.
  Batches read(Offset from, Offset to, size_t bytes_max, bool at_least_one, Offset& next) const;

 private:
  struct BatchEnd {
    Offset offset;
    size_t position;
  };

  Batches all_;
  std::vector<BatchEnd> ends_;
};

}  // namespace millrace::tier
