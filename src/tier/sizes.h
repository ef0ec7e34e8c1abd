// The sizes of tiered storage. Simulations use small ones.
#pragma once

#include <cstddef>
#include <cstdint>

namespace millrace::tier {

struct Sizes {
  size_t block_bytes = size_t{4} << 20;   ///< one GET; a larger batch has a block of its own
  size_t piece_bytes = size_t{32} << 20;  ///< one PUT
  size_t page_extents = 256;
  size_t cache_bytes = size_t{256} << 20;  ///< remote.log.cache.bytes; the others have no keys
  /// Between the stages of a cut. Without it, simulations hardly ever meet the races that the stages prevent.
  int64_t cut_pause_ms = 0;
};

}  // namespace millrace::tier
