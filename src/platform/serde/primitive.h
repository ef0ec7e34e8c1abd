// The formats of Kafka's own serializers (ksqlDB's KAFKA): big-endian numbers, one byte for a boolean, and
// strings and bytes unchanged. Null is the absent key or value of a record, so the caller handles it.
#pragma once

#include <memory>

#include "platform/serde/codec.h"

namespace millrace::serde {

// INVALID_ARGUMENT for other types.
Result<std::unique_ptr<Decoder>> primitive_decoder(const Schema& schema);
Result<std::unique_ptr<Encoder>> primitive_encoder(const Schema& schema);

}  // namespace millrace::serde
