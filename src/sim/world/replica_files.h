// Reads the batches of one replica from a simulated disk, independent of how they are divided into segments.
#pragma once

#include <string>

#include "sim/world/disk.h"

namespace millrace::sim {

/// The batches that have records in [begin, end), one after the other.
Bytes replica_bytes(const SimDisk& disk, const std::string& directory, int64_t begin, int64_t end);

}  // namespace millrace::sim
