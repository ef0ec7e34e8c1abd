// A manifest lists the blocks of a partition (block.h), and is replaced by each upload. To keep it small, older entries
// move to pages, which have the same format: a TierManifest (proto/tier.proto), and then its CRC-32C as a big-endian u32.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "meta/records.h"

namespace millrace::tier {

/// No block, page or manifest is larger.
inline constexpr size_t kRangeBytesMax = size_t{512} << 20;

/// The offsets [begin, end), which are in one block, or in the blocks of one page. A block may have further records,
/// which do not count.
struct Extent {
  meta::ObjectRange range{};
  bool is_page = false;
  Offset begin{0};
  Offset end{0};
  uint64_t bytes = 0;  ///< of the batches
  int64_t max_timestamp = -1;
  int64_t max_data_timestamp = -1;  ///< without transaction markers
  /// `max_timestamp`, or the time of the upload for records without timestamps.
  int64_t retention_timestamp = -1;
  meta::TierHistory history{};  ///< of a block: `begin` and `crc` before its first batch
  /// The last marker of the aborted transactions that it lists, which can lie beyond `end`.
  Offset last_abort{0};

  /// The sum of consecutive extents, without a range.
  static Extent spanning(std::span<const Extent> parts);
};

struct Manifest {
  std::vector<Extent> extents{};  ///< ascending and without gaps
  /// The record that was to commit this manifest, without the reference to it. A page has none.
  std::optional<meta::TierRecord> record{};
  bool is_tiered = false;  ///< the brokers may have deleted these records; false in a page

  Bytes encode() const;
  /// Errors: corrupt, unsupported_version.
  static Result<Manifest> decode(const Slice& bytes);
};

}  // namespace millrace::tier
