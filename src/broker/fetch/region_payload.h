// Puts a range of a segment into the response to a fetch.
#pragma once

#include <memory>
#include <utility>

#include "io/disk.h"

namespace millrace::broker {

/// Copies a small region, which is cheaper than a send call of its own. A large one is sent from the page
/// cache, and all but the smallest from the tail buffer. Never blocks.
inline void append_region(Payload& out, std::shared_ptr<const io::FileRegion>&& region) {
  constexpr size_t kCopyMax = 64 * 1024;
  constexpr size_t kBufferedCopyMax = 4 * 1024;
  if (region->length < kBufferedCopyMax ||
      (region->length < kCopyMax && region->file->source_of(region->position, 1).file != nullptr)) {
    Bytes copy(region->length);
    const auto got = region->file->read_at_cached(region->position, copy);
    if (got.ok() && got->has_value() && **got == copy.size()) return out.append(Slice(std::move(copy)));
  }
  // Large, or not in the page cache: the network layer reads it, where blocking is allowed if necessary.
  out.append(std::shared_ptr<const ForeignBytes>(std::move(region)));
}

}  // namespace millrace::broker
