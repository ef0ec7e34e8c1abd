// CRC-32C (Castagnoli), the checksum of record batches and producer snapshots. Test vectors: RFC 3720, B.4.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace millrace {

/// Continues `crc` (0 for a new checksum) over `data`. Uses the CPU's CRC instruction if there is one.
uint32_t crc32c(ByteView data, uint32_t crc = 0);
/// Copies `from` to `to`, and continues `crc` over these bytes. If `to` is not in the processor's cache, this
/// is faster than the copy alone: `to` is loaded while the checksum is computed.
uint32_t copy_with_crc32c(ByteView from, uint8_t* to, uint32_t crc);
/// Like crc32c(), but without CPU-specific instructions, for comparison in tests.
uint32_t crc32c_table(ByteView data, uint32_t crc = 0);

}  // namespace millrace
