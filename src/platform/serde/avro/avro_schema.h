// What the registry needs of an Avro schema beyond ParsedSchema.
#pragma once

#include "platform/serde/parsed_schema.h"

namespace millrace::serde {

/// Two Avro schemas resemble each other if they have the same such text. Error: the text would be too large.
Result<std::string> comparable_avro_text(const ParsedSchema& schema);

}  // namespace millrace::serde
