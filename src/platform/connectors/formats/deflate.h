// Deflate without a frame, and zlib's checksum, for formats that have their own frames.
#pragma once

#include <string>

#include "base/result.h"

namespace millrace::connectors {

uint32_t crc32_of(std::string_view bytes, uint32_t crc = 0);

/// Appends blocks of RFC 1951. Unless they are the `last`, they end at a byte, and another call can continue the stream.
Status append_deflated(std::string_view bytes, int level, bool last, std::string& out);
/// Error: corrupt, also if the result would be longer than `bytes_max`.
Result<std::string> inflate_raw(std::string_view bytes, size_t bytes_max);

}  // namespace millrace::connectors
