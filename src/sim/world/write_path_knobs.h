// Draws how a simulated broker writes its logs. All sizes are so small that a few batches reach each limit.
#pragma once

#include <cstdint>

#include "broker/request/write_path_options.h"
#include "sim/world/dice.h"
#include "sim/world/file_content.h"

namespace millrace::sim {

struct WritePathKnobs {
  broker::WritePathOptions options{};
  bool direct_writes = true;  // whether the file system has them
};

/// `journal_bytes_min`, `journal_bytes_max`: the range for the size of a journal file, if there is a journal.
inline WritePathKnobs draw_write_path(uint64_t seed, int64_t journal_bytes_min, int64_t journal_bytes_max) {
  Dice dice(seed, "write path");
  WritePathKnobs k;
  k.direct_writes = dice.percent(85);
  k.options.journal.file_bytes =
      dice.percent(25) ? 0 : static_cast<uint64_t>(dice.skewed(journal_bytes_min, journal_bytes_max));
  k.options.appends.busy_bytes = dice.percent(50) ? 0 : static_cast<uint32_t>(dice.skewed(64, 8'192));
  k.options.appends.zeros_bytes = dice.percent(30) ? 0 : uint32_t{256} << dice.index(5);
  partition::TailBuffer::Options& buffer = k.options.tail_buffer;
  buffer.piece_bytes = FileContent::kSector << (dice.percent(70) ? 0 : 1);
  buffer.bytes = dice.percent(25) ? 0 : buffer.piece_bytes * static_cast<uint64_t>(dice.between(8, 64));
  buffer.check_ms = dice.skewed(100, 10'000);
  if (dice.percent(40)) k.options.journal.sync_bytes_max = static_cast<uint64_t>(dice.skewed(64, 4'096));
  return k;
}

}  // namespace millrace::sim
