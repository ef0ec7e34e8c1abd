// MurmurHash3, the 128 bit variant for x64, with the seed of Kafka Streams' foreign-key join.
#pragma once

#include <array>

#include "base/bytes.h"

namespace millrace::streams {

/// Both halves are big-endian.
std::array<uint8_t, 16> murmur3(ByteView data, uint32_t seed = 104729);

}  // namespace millrace::streams
