// The data model has Protobuf's Timestamp and TimeOfDay in microseconds, so a decoder drops any finer digits.
#pragma once

#include "platform/serde/codec.h"

namespace millrace::serde::protobuf {

/// Afterwards a time with such digits is an invalid record, and `advice` ends the message. `decoder` must be that of a
/// Protobuf schema.
void reject_lost_nanoseconds(Decoder& decoder, std::string advice);

}  // namespace millrace::serde::protobuf
