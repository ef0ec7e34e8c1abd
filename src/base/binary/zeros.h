// Zeros stand for space that was reserved or written ahead, in several file formats.
#pragma once

#include <algorithm>

#include "base/bytes.h"

namespace millrace {

/// True for an empty view, too.
inline bool is_all_zeros(ByteView bytes) {
  return std::ranges::all_of(bytes, [](uint8_t b) { return b == 0; });
}

}  // namespace millrace
