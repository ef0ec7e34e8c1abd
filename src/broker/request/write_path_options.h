// How the logs of each data directory are written. Simulations make all sizes much smaller.
#pragma once

#include "log/segment/segment_writer.h"
#include "partition/write/shared_sync.h"
#include "partition/write/tail_buffer.h"

namespace millrace::broker {

struct WritePathOptions {
  partition::SharedSync::Options journal{};
  partition::TailBuffer::Options tail_buffer{};
  /// Zeros are written ahead only in directories for which log::has_large_pages() is true.
  log::WriteOptions appends{.zeros_bytes = log::WriteOptions::kZerosBytes};
};

}  // namespace millrace::broker
